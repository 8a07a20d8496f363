import { decodeResolution, encodeResolution, mergeResolutions, type Resolution } from '../../../protocol/resolution.ts';
import { isTerminal, type TaskState } from '../../../protocol/state.ts';
import type { CommandId, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { PullFacts } from '../../../protocol/watch.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue, Entry } from '../tasks/catalogue.ts';
import type { Pulls } from './pulls.ts';

/**
 * What people have made of ended tasks. A resolution comes from a command, from another peer, or from the state of the
 * task's pull request. It is stored with the task, broadcast once, and sent to every new neighbour.
 */
export class Resolutions {
  readonly #catalogue: Catalogue;
  readonly #pulls: Pulls;
  /** Not stored yet: a neighbour sends them before sync brings their tasks. Oldest first. */
  readonly #early = new Map<TaskId, Resolution>();

  constructor(catalogue: Catalogue, pulls: Pulls) {
    this.#catalogue = catalogue;
    this.#pulls = pulls;
  }

  resolve(id: CommandId, task: TaskId, resolution: Resolution, step: Step): void {
    this.#learn(task, resolution, step);
    step.broadcast({ type: 'pulls', pulls: [encodeResolution(task, resolution)] });
    step.reply(id, { type: 'resolved' });
  }

  /** This peer has polled these pull requests, so it tells all others. */
  tellPulls(id: CommandId, pulls: readonly PullFacts[], step: Step): void {
    this.onPulls(pulls, step);
    step.broadcast({ type: 'pulls', pulls: [...pulls] });
    step.reply(id, { type: 'pulls-noted' });
  }

  onPulls(facts: readonly PullFacts[], step: Step): void {
    const pulls: PullFacts[] = [];
    for (const one of facts) {
      const decoded = decodeResolution(one);
      if (decoded === null) pulls.push(one);
      else this.#learn(decoded.task, decoded.resolution, step);
    }
    for (const entry of this.#pulls.learn(pulls, step)) this.store(entry, step);
  }

  /** Pollers repeat the state of open pull requests. A client stays for one command, and cannot wait for that. */
  greet(peer: PeerId, isClient: boolean, step: Step): void {
    const own = this.#catalogue.all().flatMap((entry) => {
      const resolution = this.#pulls.of(entry) === null ? this.of(entry) : null;
      return resolution === null ? [] : [encodeResolution(entry.task.id, resolution)];
    });
    const pulls = [...this.#pulls.all().filter(({ state }) => isClient || state !== 'open'), ...own];
    for (let from = 0; from < pulls.length; from += Limits.pullsPerMessage)
      step.send(peer, { type: 'pulls', pulls: pulls.slice(from, from + Limits.pullsPerMessage) });
  }

  of(entry: Entry): Resolution | null {
    const { task, state, resolution: stored } = entry;
    if (!isTerminal(state)) return null;
    const pull = this.#pulls.of(entry);
    if (pull !== null) return ofPull(pull, stored);
    const known = mergeResolutions(stored ?? takenIn(state), this.#early.get(task.id) ?? null);
    const isBranchDeleted =
      known?.state === 'dismissed' && state.phase.name === 'done' && task.body.repository.type === 'path';
    return isBranchDeleted ? { ...known, state: 'closed' } : known;
  }

  /** Writes what is known of an ended task, if that has changed. */
  store(entry: Entry, step: Step): void {
    if (!isTerminal(entry.state)) return;
    const resolution = this.of(entry);
    this.#early.delete(entry.task.id);
    if (!isSame(resolution, entry.resolution)) this.#catalogue.resolve(entry.task.id, resolution, step);
  }

  #learn(task: TaskId, resolution: Resolution, step: Step): void {
    this.#early.set(task, mergeResolutions(this.#early.get(task) ?? null, resolution) ?? resolution);
    const entry = this.#catalogue.get(task);
    if (entry !== undefined) this.store(entry, step);
    for (const id of this.#early.keys()) {
      if (this.#early.size <= Limits.pulls) break;
      this.#early.delete(id);
    }
  }
}

/** If GitHub's time is not known, the first poll that saw the end stands in for it. */
function ofPull({ state, at, endedAt, endedBy }: PullFacts, stored: Resolution | null): Resolution | null {
  if (state === 'open') return null;
  const before = stored?.state === state ? stored : null;
  return { state, at: endedAt ?? before?.at ?? at, by: endedBy ?? before?.by ?? null };
}

function takenIn({ attempts }: TaskState): Resolution | null {
  const { outcome = null, endedAt = null } = attempts.at(-1) ?? {};
  if (outcome?.type !== 'failed' || outcome.takenBy === undefined || endedAt === null) return null;
  return { state: 'taken', at: endedAt, by: outcome.takenBy };
}

const isSame = (a: Resolution | null, b: Resolution | null): boolean =>
  a?.state === b?.state && a?.at === b?.at && a?.by === b?.by;
