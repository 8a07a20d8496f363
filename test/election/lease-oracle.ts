import type { CommittedWrite } from '../../src/election/proposer.ts';
import { compareVersions, describeVersion, type Version } from '../../src/protocol/coordination/ballot.ts';
import type { AcceptedValue } from '../../src/protocol/messages.ts';
import type { TaskState } from '../../src/protocol/state.ts';
import type { PeerId } from '../../src/protocol/values/ids.ts';

interface Point {
  readonly version: Version;
  readonly trail: string;
}

/** The writes that a value contains, in order: `1/2/5/`. */
export const trailOf = (state: TaskState): string => (typeof state.trail === 'string' ? state.trail : '');

/** Sees everything in true time, and checks the invariants I1 and I2. */
export class LeaseOracle {
  readonly wrong: string[] = [];
  readonly counts = { won: 0, inherited: 0, written: 0, released: 0 };
  readonly #majority: number;
  /** The electors that have ever stored each version. Its value is on their disks, so a majority is permanent. */
  readonly #stored = new Map<string, Set<PeerId>>();
  readonly #chosen: Point[] = [];
  #latest: Point | null = null;

  constructor(electors: number) {
    this.#majority = Math.floor(electors / 2) + 1;
  }

  note(what: string): void {
    this.wrong.push(what);
  }

  /** I1: at any true time at most one peer believes that it leads. */
  leaders(atMs: number, peers: readonly PeerId[]): void {
    if (peers.length > 1) this.note(`I1: ${peers.join(' and ')} lead at ${Math.round(atMs)} ms`);
  }

  /** I2: if majorities have stored two versions, the higher one contains everything in the lower one. */
  accepted(elector: PeerId, { version, value }: AcceptedValue): void {
    const name = describeVersion(version);
    const holders = this.#stored.get(name) ?? new Set();
    this.#stored.set(name, holders);
    if (holders.has(elector)) return;
    holders.add(elector);
    if (holders.size !== this.#majority) return;
    const point = { version, trail: trailOf(value) };
    for (const other of this.#chosen) {
      const [low, high] = compareVersions(other.version, version) < 0 ? [other, point] : [point, other];
      if (!high.trail.startsWith(low.trail)) this.#lost(low, high);
    }
    this.#chosen.push(point);
  }

  /** I2: the versions that proposers know to be committed only grow, and a new leader starts from the latest one. */
  committed(leader: PeerId, { version, value }: CommittedWrite, won: boolean): void {
    const point = { version, trail: trailOf(value) };
    if (version.ballot.peer !== leader) this.note(`${leader} has committed ${describeVersion(version)}`);
    if (this.#latest !== null && compareVersions(version, this.#latest.version) < 0) {
      this.note(`I2: ${describeVersion(version)} is committed after ${describeVersion(this.#latest.version)}`);
    }
    if (this.#latest !== null && !point.trail.startsWith(this.#latest.trail)) this.#lost(this.#latest, point);
    if (won) this.counts.won += 1;
    if (won && point.trail !== '') this.counts.inherited += 1;
    if (point.trail !== (this.#latest?.trail ?? '')) this.counts.written += 1;
    this.#latest = point;
  }

  #lost(low: Point, high: Point): void {
    const [a, b] = [low, high].map(({ version, trail }) => `${describeVersion(version)} (${trail})`);
    this.note(`I2: ${a} was committed and is not in ${b}`);
  }
}
