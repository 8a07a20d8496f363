import type { WatchEntry } from '../../../src/protocol/watching/watch.ts';
import type { Observation, ObservationOf, Observer } from '../observers/observation.ts';
import type { IdOf, Report } from './oracle.ts';

/**
 * I15: an earlier edit of a watch never replaces a later one. Once faults stop, all peers know the same watches, and
 * agree on one peer that polls each: one that runs and can read it. Every labelled issue gets a task. If a peer with a newer
 * program is there, which nobody can talk to, all leave the repositories to it.
 */
export class AgreedWatches implements Observer {
  readonly #report: Report;
  readonly #idOf: IdOf;
  /** The entries on each peer since its start, by peer and key. */
  readonly #kept = new Map<string, Map<string, WatchEntry>>();
  /** The edit that a person saw when making another one. */
  readonly #before = new Map<string, string>();

  constructor(report: Report, idOf: IdOf) {
    this.#report = report;
    this.#idOf = idOf;
  }

  see(observation: Observation): void {
    if (observation.type === 'peer' && observation.change === 'started') this.#kept.delete(observation.peer);
    if (observation.type === 'watch-kept') this.#onKept(observation);
    if (observation.type === 'watched') this.#onEnd(observation);
  }

  #onKept({ at, peer, entry }: ObservationOf<'watch-kept'>): void {
    const kept = this.#kept.get(peer) ?? new Map<string, WatchEntry>();
    this.#kept.set(peer, kept);
    const before = kept.get(entry.key);
    kept.set(entry.key, entry);
    if (before === undefined) return;
    const [next, last] = [editText(entry), editText(before)];
    for (let earlier = this.#before.get(last); earlier !== undefined; earlier = this.#before.get(earlier))
      if (earlier === next) return this.#say(at, `${peer} replaces the edit ${last} with the earlier ${next}`);
    if (entry.edit.by === this.#idOf(peer) && !this.#before.has(next)) this.#before.set(next, last);
  }

  #onEnd({ at, last, newer, peers, labelled }: ObservationOf<'watched'>): void {
    const [first] = peers;
    if (first === undefined) return;
    for (const { peer, watches } of peers) {
      const [here, there] = [watches, first.watches].map((some) =>
        JSON.stringify(some.map(({ watch, poller }) => [watch, poller?.peer])),
      );
      if (here !== there) this.#say(at, `${peer} has the watches ${here}, and ${first.peer} ${there}`);
    }
    const isThere = last === null || first.watches.some(({ watch }) => watch.label === last.label);
    if (!isThere) this.#say(at, `the last edit, ${last.label}, is lost`);
    for (const { key, poller } of first.watches) {
      if (newer !== null) {
        if (poller?.peer !== newer) this.#say(at, `${key} is polled by ${poller?.name}, and by a newer peer`);
        continue;
      }
      const readers = peers.filter(({ reads }) => reads.includes(key)).map(({ peer }) => this.#idOf(peer));
      const isRight = poller === null ? readers.length === 0 : readers.includes(poller.peer);
      if (!isRight) this.#say(at, `${key} is polled by ${poller?.name ?? 'nobody'}, but can be read by ${readers}`);
      const missed = labelled.filter(({ watch, isKnown }) => watch === key && !isKnown);
      if (readers.length > 0 && missed.length > 0) this.#say(at, `${missed.map((one) => one.key)} was never submitted`);
    }
  }

  #say(at: number, text: string): void {
    this.#report({ invariant: 'I15', at, task: null, text });
  }
}

const editText = ({ key, edit }: WatchEntry): string => `${key} ${edit.count} by ${edit.by}`;
