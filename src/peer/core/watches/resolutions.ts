import type { IssueReport, MessageOf } from '../../../protocol/messages.ts';
import { mergeResolutions, type Resolution } from '../../../protocol/resolution.ts';
import { isTerminal, type TaskState } from '../../../protocol/state.ts';
import type { PeerId, TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { inBatches, type PullRef, type PullRequestStatus, pullIdOf } from '../../../protocol/watching/watch.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import type { IssueReports } from './issue-reports.ts';
import { PrunedPulls } from './pruned-pulls.ts';
import type { PullRequestCache } from './pull-request-cache.ts';

/**
 * Tracks how users resolved ended tasks, for example by merging or dismissing them. A resolution comes from a command,
 * from another peer, or from the state of the task's pull request or parts. Each resolution is stored with its task,
 * broadcast, and sent to every new neighbour.
 */
export class Resolutions {
  readonly #catalogue: Catalogue;
  readonly #pullRequests: PullRequestCache;
  readonly #reports: IssueReports;
  readonly #prunedPulls: PrunedPulls;
  /**
   * Resolutions that wait for their task: a neighbour may send a resolution before sync delivers the ended task. Not
   * persisted. Oldest first.
   */
  readonly #pending = new Map<TaskId, Resolution>();

  constructor(catalogue: Catalogue, pulls: PullRequestCache, reports: IssueReports) {
    this.#catalogue = catalogue;
    this.#pullRequests = pulls;
    this.#reports = reports;
    this.#prunedPulls = new PrunedPulls(catalogue.tombstones);
  }

  /** What is news here may be news to the PCs that are no neighbours of the sender, so it is passed on. */
  onMissed(from: PeerId, { entries }: MessageOf<'resolutions'>, step: Step): void {
    for (const { task, resolution } of entries) {
      const before = this.#catalogue.get(task)?.resolution ?? null;
      this.record(task, resolution, step);
      if (!isSameResolution(before, this.#catalogue.get(task)?.resolution ?? null))
        step.broadcast({ type: 'resolution', task, resolution }, [from]);
    }
  }

  onPulls(pulls: readonly PullRequestStatus[], step: Step): void {
    for (const entry of this.#pullRequests.applyUpdates(pulls, step)) this.persist(entry, step);
    this.#prunedPulls.applyUpdates(pulls, step);
  }

  onReport(report: IssueReport, step: Step): void {
    for (const entry of this.#reports.apply(report, step)) this.persist(entry, step);
  }

  onEndQuery(from: PeerId, queries: readonly PullRef[], step: Step): void {
    // The neighbour has got the cached statuses already, and they have more details. But a cached "open" may be the
    // neighbour's own old status. Only a merge surely outdates that, because a closed pull request can be reopened.
    const news = this.#prunedPulls.answer(queries, step).filter((end) => {
      const cached = this.#pullRequests.get(end);
      return cached === null || (end.state === 'merged' && cached.state !== 'merged');
    });
    for (const pulls of inBatches(news)) step.send(from, { type: 'pulls', pulls });
  }

  /**
   * Sends a new neighbour what it has missed, and asks about the pull requests whose end this peer may have missed.
   * The statuses come before the query, because one of them may say that a pull request was reopened.
   */
  sendToNewPeer(peer: PeerId, step: Step): void {
    const resolutions = this.#catalogue.all().flatMap((entry) => {
      const hasStatus = (this.#pullRequests.statusOf(entry) ?? this.#reports.partsOf(entry)) !== null;
      const resolution = hasStatus ? null : this.resolutionOf(entry);
      return resolution === null ? [] : { task: entry.task.id, resolution };
    });
    const unresolved = [...this.#pullRequests.listUnresolved(), ...this.#prunedPulls.listUnresolved()];
    const queries = [...new Map(unresolved.map((pull) => [pullIdOf(pull), pull])).values()];
    for (const report of this.#reports.all()) step.send(peer, report);
    for (const entries of inBatches(resolutions)) step.send(peer, { type: 'resolutions', entries });
    for (const pulls of inBatches(this.#pullRequests.all())) step.send(peer, { type: 'pulls', pulls });
    for (const pulls of inBatches(queries)) step.send(peer, { type: 'end-query', pulls });
  }

  resolutionOf(entry: CatalogueEntry): Resolution | null {
    const { task, state, resolution: storedResolution } = entry;
    if (!isTerminal(state)) return null;
    const parts = this.#reports.partsOf(entry);
    if (parts !== null) return parts.state === 'closed' ? toResolution('closed', parts, storedResolution) : null;
    const pull = this.#pullRequests.statusOf(entry);
    if (pull !== null) return pull.state === 'open' ? null : toResolution(pull.state, pull, storedResolution);
    const combinedResolution = mergeResolutions(
      storedResolution ?? resolutionFromTakeover(state),
      this.#pending.get(task.id) ?? null,
    );
    const isBranchDeleted =
      combinedResolution?.state === 'dismissed' && state.phase.name === 'done' && task.body.repository.type === 'path';
    return isBranchDeleted ? { ...combinedResolution, state: 'closed' } : combinedResolution;
  }

  /** Whether the task's pull request or parts may still need it. */
  isFollowed(entry: CatalogueEntry, step: Step): boolean {
    return this.#reports.hasOpenParts(entry) || this.#pullRequests.isUnderReview(entry, step);
  }

  persist(entry: CatalogueEntry, step: Step): void {
    if (!isTerminal(entry.state)) return;
    const resolution = this.resolutionOf(entry);
    this.#pending.delete(entry.task.id);
    if (!isSameResolution(resolution, entry.resolution)) this.#catalogue.setResolution(entry.task.id, resolution, step);
  }

  record(task: TaskId, resolution: Resolution, step: Step): void {
    const merged = mergeResolutions(this.#pending.get(task) ?? null, resolution) ?? resolution;
    setBounded(this.#pending, task, merged, Limits.pulls);
    const entry = this.#catalogue.get(task);
    if (entry !== undefined) this.persist(entry, step);
  }
}

/** If the forge did not report when a pull request or an issue has ended, uses the time of the first poll that saw it. */
function toResolution(
  state: 'merged' | 'closed',
  { at, endedAt, endedBy }: Pick<PullRequestStatus, 'at' | 'endedAt' | 'endedBy'>,
  storedResolution: Resolution | null,
): Resolution {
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
