import { decline } from '../../../election/placement/eligibility.ts';
import type { AgentReport, Job } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import { workMissingEvent } from '../../../protocol/checkpoint.ts';
import type { Decline } from '../../../protocol/coordination/bids.ts';
import type { Task } from '../../../protocol/record.ts';
import type { TaskHistoryEvent } from '../../../protocol/summary.ts';
import { isUnrestored } from '../../../protocol/task/findings.ts';
import { handoverOf } from '../../../protocol/task/source.ts';
import { type MonoMs, type PeerId, type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { Members } from '../mesh/members.ts';
import type { Membership } from '../mesh/membership.ts';
import type { EarlierWorkQueries } from '../step/claim-events.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import { shareEvent } from '../tasks/late-events.ts';
import { salvagedWorkOf, workExpiryOf } from '../tasks/saved-work.ts';
import { type Absences, detectionMs } from './absences.ts';

interface WorkLocatorDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly membership: Membership;
  readonly members: Members;
  readonly absences: Absences;
}

/** `holders` are the live PCs that did not deliver the work. One that reconnects is asked again. */
interface FailedFetch {
  readonly at: MonoMs;
  readonly holders: readonly PeerId[];
}

/**
 * Knows whether this PC can reach the work that an answer or a retry continues, and lets the side with that work go
 * first (C9). A record lists only the PCs that may have a copy: an elector that was away has none. So an attempt that
 * cannot fetch the work is refused, and this PC then waits as if no holder were live.
 */
export class WorkLocator implements EarlierWorkQueries {
  readonly #deps: WorkLocatorDeps;
  readonly #waitingSince = new WeakMap<Task, MonoMs>();
  readonly #failedFetches = new WeakMap<Task, FailedFetch>();
  /** These wait for the next tick, because an assignment can arrive before the task's first summary. */
  readonly #unshared: { readonly task: Task; readonly event: TaskHistoryEvent }[] = [];
  #declinedTasks: readonly Task[] = [];

  constructor(deps: WorkLocatorDeps) {
    this.#deps = deps;
  }

  /** Whether this side has the task's work, and another side may start without it. */
  goesFirst(entry: CatalogueEntry, now: MonoMs): boolean {
    return this.#deps.absences.isApart(now) && holdersOf(entry).length > 0 && !this.lacksWork(entry);
  }

  lacksWork(entry: CatalogueEntry, attempt?: number): boolean {
    const holders = holdersOf(entry, attempt);
    const asked = this.#failedFetches.get(entry.task)?.holders ?? [];
    return holders.length > 0 && holders.every((peer) => asked.includes(peer) || !this.#deps.membership.isLive(peer));
  }

  /** Returns the names of the PCs that may have the task's work and are out of reach. */
  nameAbsentHolders(entry: CatalogueEntry, attempt?: number): readonly string[] {
    const { membership, members } = this.#deps;
    return holdersOf(entry, attempt)
      .filter((peer) => !membership.isLive(peer) && members.statusOf(peer) !== 'removed')
      .map((peer) => membership.nameOf(peer));
  }

  findDecline(entry: CatalogueEntry, attempt: number, step: Step): Decline | null {
    const { task } = entry;
    const { timing } = this.#deps.config;
    if (!this.lacksWork(entry, attempt)) return null;
    const [holder] = this.nameAbsentHolders(entry, attempt);
    const why: Cause = { code: 'work-elsewhere', ...(holder !== undefined && { holder }) };
    // A holder that has just left still counts as live.
    const failedAt = this.#failedFetches.get(task)?.at ?? -Infinity;
    if (holder === undefined) return step.monoMs - failedAt < detectionMs(timing) ? decline(why) : null;
    if (isHandover(task)) return step.wallMs < this.#expiryOf(task) ? decline({ ...why, isHandover: true }) : null;
    const since = this.#waitingSince.getOrInsert(task, step.monoMs);
    const remainingMs = since + timing.savedWorkWaitMs - step.monoMs;
    return remainingMs > 0 ? decline(why, wallMs(Math.ceil(step.wallMs + remainingMs))) : null;
  }

  /** Forbids starting afresh while a holder may be out of reach. One that did not answer the submitter is no elector. */
  jobFieldsFor(entry: CatalogueEntry, attempt: number, now: MonoMs): Pick<Job, 'mustRestore'> {
    const { config, absences } = this.#deps;
    const { electorate, unsavedWork } = entry.task.body;
    const mayBeAway = (peer: PeerId): boolean =>
      peer !== config.self && (absences.isApart(now) || !electorate.includes(peer));
    if (unsavedWork !== undefined || this.lacksWork(entry, attempt)) return {};
    return holdersOf(entry, attempt).some(mayBeAway) ? { mustRestore: true } : {};
  }

  /** Tells people if the attempt starts without its work. A handover fails instead. */
  onRunStarted({ task, attempt }: Job, step: Step): void {
    const entry = this.#deps.catalogue.get(task.id);
    if (entry !== undefined && !isHandover(task) && this.lacksWork(entry, attempt))
      this.onStartedAfresh({ task, attempt }, step);
  }

  /** Also called by the run: after a takeover, only the fetch shows whether this side has the task's checkpoint. */
  onStartedAfresh({ task, attempt }: Pick<Job, 'task' | 'attempt'>, step: Step): void {
    const { config, membership } = this.#deps;
    const detail = `${membership.name} starts without the earlier work, because it reaches no PC that has a copy`;
    this.#unshared.push({
      task,
      event: { at: step.wallMs, by: config.self, event: workMissingEvent, detail, attempt },
    });
  }

  /** Records that a run could not fetch its work, and returns the report with that cause. */
  applyReport({ task, attempt }: Pick<Job, 'task' | 'attempt'>, report: AgentReport, step: Step): AgentReport {
    const { catalogue, membership } = this.#deps;
    if (report.type !== 'refused' || report.why.code !== 'work-moved' || !isUnrestored(report.why)) return report;
    const entry = catalogue.get(task.id);
    const holders = entry === undefined ? [] : holdersOf(entry, attempt);
    if (holders.length === 0) return report;
    this.#failedFetches.set(task, { at: step.monoMs, holders: holders.filter((peer) => membership.isLive(peer)) });
    return { type: 'refused', why: { code: 'work-elsewhere' } };
  }

  /** Returns whether a wait has ended since the last call. */
  refresh(step: Step): boolean {
    const { catalogue, membership } = this.#deps;
    this.#shareEvents(step);
    const waiting = catalogue.waitingTasks().filter((entry) => holdersOf(entry).length > 0);
    for (const entry of waiting) {
      const failed = this.#failedFetches.get(entry.task);
      const holders = failed?.holders.filter((peer) => membership.isLive(peer)) ?? [];
      if (failed !== undefined) this.#failedFetches.set(entry.task, { ...failed, holders });
      if (!this.lacksWork(entry)) this.#waitingSince.delete(entry.task);
    }
    const declinedBefore = this.#declinedTasks;
    this.#declinedTasks = waiting
      .filter((entry) => this.findDecline(entry, entry.state.attemptsStarted + 1, step) !== null)
      .map(({ task }) => task);
    return declinedBefore.some((task) => !this.#declinedTasks.includes(task));
  }

  #shareEvents(step: Step): void {
    const { catalogue } = this.#deps;
    for (const { task, event } of this.#unshared.splice(0)) {
      const isKnown = catalogue
        .get(task.id)
        ?.story.some((known) => known.event === event.event && known.attempt === event.attempt);
      if (!isKnown) shareEvent(catalogue, task.id, event, step);
    }
  }

  #expiryOf({ body: { savedWork, createdAt } }: Task): WallMs {
    const { config, catalogue } = this.#deps;
    const source = savedWork && catalogue.get(savedWork.task);
    return source ? workExpiryOf(source, config.timing) : wallMs(createdAt + config.timing.savedWorkRetentionMs);
  }
}

const isHandover = ({ body }: Task): boolean => handoverOf(body) !== null;

/**
 * Returns the PCs that may have the earlier work which this attempt should continue. Returns none after the first
 * attempt, so that a failover never waits. Only a handover cannot do without its work.
 */
function holdersOf(entry: CatalogueEntry, attempt = Infinity): readonly PeerId[] {
  const { task, state } = entry;
  const { savedWork, unsavedWork } = task.body;
  if (state.checkpoint !== null || state.publication !== null || salvagedWorkOf(entry) !== null) return [];
  if (isHandover(task)) return savedWork?.holders ?? [];
  if (state.attempts.some(({ number, outcome }) => number < attempt && outcome?.type !== 'refused')) return [];
  return unsavedWork === undefined ? (savedWork?.holders ?? []) : [unsavedWork.peer];
}
