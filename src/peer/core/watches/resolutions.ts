import { decodeResolution, encodeResolution, mergeResolutions, type Resolution } from '../../../protocol/resolution.ts';
import { isTerminal, type TaskState } from '../../../protocol/state.ts';
import type { CommandId, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { type PullRequestStatus, pullIdOf } from '../../../protocol/watching/watch.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import { isEndQuery, PrunedPulls, toEndQuery } from './pruned-pulls.ts';
import type { PullRequestCache } from './pull-request-cache.ts';

/**
 * Tracks how users resolved ended tasks, for example by merging or dismissing them. A resolution comes from a command,
 * from another peer, or from the state of the task's pull request. Each resolution is stored with its task, broadcast
 * once, and sent to every new neighbour.
 */
export class Resolutions {
  readonly #catalogue: Catalogue;
  readonly #pullRequests: PullRequestCache;
  readonly #prunedPulls: PrunedPulls;
  /**
   * Resolutions that wait for their task: a neighbour may send a resolution before sync delivers the ended task. Not
   * persisted. Oldest first.
   */
  readonly #pending = new Map<TaskId, Resolution>();

  constructor(catalogue: Catalogue, pulls: PullRequestCache) {
    this.#catalogue = catalogue;
    this.#pullRequests = pulls;
    this.#prunedPulls = new PrunedPulls(catalogue.tombstones);
  }

  resolve(commandId: CommandId, task: TaskId, resolution: Resolution, step: Step): void {
    this.#record(task, resolution, step);
    step.broadcast({ type: 'pulls', pulls: [encodeResolution(task, resolution)] });
    step.reply(commandId, { type: 'resolved' });
  }

  /** Applies the pull request states that this peer has polled, and broadcasts them. */
  broadcastPulls(commandId: CommandId, pulls: readonly PullRequestStatus[], step: Step): void {
    this.#apply(pulls, step);
    step.broadcast({ type: 'pulls', pulls: [...pulls] });
    step.reply(commandId, { type: 'pulls-noted' });
  }

  /** Handles a `pulls` message. Each entry is a pull request state, an encoded resolution, or a query. */
  onPulls(from: PeerId, entries: readonly PullRequestStatus[], step: Step): void {
    // The states come first, because one of them may say that a pull request was reopened.
    this.#apply(
      entries.filter((entry) => !isEndQuery(entry)),
      step,
    );
    // The neighbour has got the cached statuses already, and they have more details.
    const queries = entries.filter((entry) => isEndQuery(entry) && this.#pullRequests.get(entry) === null);
    sendPulls(from, this.#prunedPulls.answer(queries, step), step);
  }

  #apply(updates: readonly PullRequestStatus[], step: Step): void {
    const pulls: PullRequestStatus[] = [];
    for (const update of updates) {
      const decoded = decodeResolution(update);
      if (decoded === null) pulls.push(update);
      else this.#record(decoded.task, decoded.resolution, step);
    }
    for (const entry of this.#pullRequests.applyUpdates(pulls, step)) this.persist(entry, step);
    this.#prunedPulls.applyUpdates(pulls, step);
  }

  /**
   * Sends the known pull requests and resolutions to a new neighbour, which has missed their broadcasts. Asks about the
   * pull requests whose end this peer may have missed.
   */
  sendToNewPeer(peer: PeerId, step: Step): void {
    const encodedResolutions = this.#catalogue.all().flatMap((entry) => {
      const resolution = this.#pullRequests.statusOf(entry) === null ? this.resolutionOf(entry) : null;
      return resolution === null ? [] : [encodeResolution(entry.task.id, resolution)];
    });
    const unresolved = [...this.#pullRequests.listUnresolved(), ...this.#prunedPulls.listUnresolved()];
    const queries = new Map(unresolved.map((pull) => [pullIdOf(pull), toEndQuery(pull)]));
    sendPulls(peer, [...this.#pullRequests.all(), ...encodedResolutions, ...queries.values()], step);
  }

  resolutionOf(entry: CatalogueEntry): Resolution | null {
    const { task, state, resolution: storedResolution } = entry;
    if (!isTerminal(state)) return null;
    const pull = this.#pullRequests.statusOf(entry);
    if (pull !== null) return resolutionFromPull(pull, storedResolution);
    const combinedResolution = mergeResolutions(
      storedResolution ?? resolutionFromTakeover(state),
      this.#pending.get(task.id) ?? null,
    );
    const isBranchDeleted =
      combinedResolution?.state === 'dismissed' && state.phase.name === 'done' && task.body.repository.type === 'path';
    return isBranchDeleted ? { ...combinedResolution, state: 'closed' } : combinedResolution;
  }

  persist(entry: CatalogueEntry, step: Step): void {
    if (!isTerminal(entry.state)) return;
    const resolution = this.resolutionOf(entry);
    this.#pending.delete(entry.task.id);
    if (!isSameResolution(resolution, entry.resolution)) this.#catalogue.setResolution(entry.task.id, resolution, step);
  }

  #record(task: TaskId, resolution: Resolution, step: Step): void {
    this.#pending.set(task, mergeResolutions(this.#pending.get(task) ?? null, resolution) ?? resolution);
    const entry = this.#catalogue.get(task);
    if (entry !== undefined) this.persist(entry, step);
    for (const id of this.#pending.keys()) {
      if (this.#pending.size <= Limits.pulls) break;
      this.#pending.delete(id);
    }
  }
}

function sendPulls(peer: PeerId, pulls: readonly PullRequestStatus[], step: Step): void {
  for (let offset = 0; offset < pulls.length; offset += Limits.pullsPerMessage)
    step.send(peer, { type: 'pulls', pulls: pulls.slice(offset, offset + Limits.pullsPerMessage) });
}

/**
 * Derives a resolution from a merged or closed pull request. If GitHub did not report when that happened, uses the time
 * of the first poll that detected it.
 */
function resolutionFromPull(
  { state, at, endedAt, endedBy }: PullRequestStatus,
  storedResolution: Resolution | null,
): Resolution | null {
  if (state === 'open') return null;
  const previous = storedResolution?.state === state ? storedResolution : null;
  return { state, at: endedAt ?? previous?.at ?? at, by: endedBy ?? previous?.by ?? null };
}

function resolutionFromTakeover({ attempts }: TaskState): Resolution | null {
  const { outcome = null, endedAt = null } = attempts.at(-1) ?? {};
  if (outcome?.type !== 'failed' || outcome.takenBy === undefined || endedAt === null) return null;
  return { state: 'taken', at: endedAt, by: outcome.takenBy };
}

const isSameResolution = (a: Resolution | null, b: Resolution | null): boolean =>
  a?.state === b?.state && a?.at === b?.at && a?.by === b?.by;
