/**
 * An issue with its questions, retries, pull request and follow-ups is one piece of work, and tasks are its steps.
 * `piecesOfWork` is the only code that decides which task speaks for the work. Every PC computes the same result.
 */

import { addUsd } from '../protocol/values/money.ts';
import { isRecheck, parseIssueKey, parsePullKey } from '../protocol/values/task-key.ts';
import { type Concern, findAcceptableHold, hasConcern, listConcerns } from './concerns/concerns.ts';
import { addsToBranch, type Head, hasWaitedInVain, headOf, isBad, removesTests } from './concerns/head.ts';
import { isHeld, mayHideFailure } from './concerns/holds.ts';
import { withKeptRemovals } from './concerns/kept-removals.ts';
import type { MergeReasonType } from './merge-reason.ts';
import { findParts, isInParts, type PartWith } from './parts.ts';
import { shownResultOf } from './report/shown-result.ts';
import { findCurrentRefusal } from './task/api-refusals.ts';
import { endTypeOf } from './task/end-type.ts';
import type { Status } from './task/statuses.ts';
import type { PullJson, TaskJson } from './task-json.ts';
import { rowOf } from './text/merge/merge-table.ts';
import { polledReasonOf } from './text/merge/merge-text.ts';
import { isWaitingForUser } from './text/placement/wait-reason.ts';
import { isEnded } from './text/task-text.ts';

/**
 * What must happen next.
 *
 * - A person gives an `answer`, the `approval` of a plan, a `retry` after a failure, or `help` to a task that the PCs
 *   or the model's API refuse. A head with a failure, also in CI, needs a `fix`, and any other head a `review`.
 * - The mesh looks for a `pc`, runs an `agent`, or has yet to start on a `request`.
 * - A parent waits for its `parts`.
 */
type Need = 'answer' | 'approval' | 'retry' | 'help' | 'fix' | 'review' | 'pc' | 'agent' | 'request' | 'parts';

export interface Work {
  /** The id of the first step. It stays the same while the work goes on. */
  readonly id: string;
  /** The step that names the work: its title, key and trigger are those of the work. */
  readonly origin: TaskJson;
  /** The step that `status` is about, and that a person's answer, retry or cancellation goes to. Not a recheck. */
  readonly current: TaskJson;
  /** Oldest first, without duplicates. */
  readonly steps: readonly TaskJson[];
  readonly status: Status;
  /** Null once the work has ended. */
  readonly waitsFor: Need | null;
  /** The newest step that has published, with the branch in its result. */
  readonly published: TaskJson | null;
  readonly pull: PullJson | null;
  /** Null if nothing is published, or if the pull request has ended and its last head is not known. */
  readonly head: Head | null;
  /** What the results have against a merge. */
  readonly concerns: readonly Concern[];
  /** The failed steps and open questions that still need a person, oldest first. */
  readonly failures: readonly TaskJson[];
  /** The cost of all steps. Null if none has reported a cost. */
  readonly costUsd: number | null;
  readonly changedAt: string;
  /** Set once a plan with parts is approved. Their work is among the pieces too, and `costUsd` leaves it out. */
  readonly parts?: readonly PartWith<Work>[];
  /** Set by `markBlockingAnswers`: the agent has changed nothing, and other issues wait until this one is closed. */
  readonly isBlocking?: true;
}

/**
 * Returns the pieces of work. A task carries what is known of its pull request. An issue is several pieces only if it
 * was repeated while its pull request was open or merged. The later piece then comes later in the result.
 */
export function piecesOfWork(tasks: Iterable<TaskJson>): readonly Work[] {
  const all = [...tasks].sort(byAge);
  const ids = new Set<string | null>(all.map(({ id }) => id));
  const steps = all.filter(({ duplicateOf }) => !ids.has(duplicateOf));
  const duplicates = Map.groupBy(all, ({ duplicateOf }) => duplicateOf);
  const rounds = Map.groupBy(steps, ({ key }) => key);
  // A round that has published nothing belongs to the next one that has.
  const groups = Map.groupBy(steps, (task) => {
    const later = rounds.get(task.key)?.find((other) => other.round >= task.round && placeOf(other) !== null);
    return placeOf(task) ?? (later && placeOf(later)) ?? task.key;
  });
  const pieces = new Set<Work>();
  const latestByKey = new Map<string | undefined, Work>();
  for (const group of [...groups.values()].map(withKeptRemovals)) {
    // Work that was given up and started afresh is history of the new work.
    const previous = latestByKey.get(group[0]?.key);
    const isGivenUp = previous?.status === 'closed' || previous?.status === 'continued';
    if (isGivenUp) pieces.delete(previous);
    const allSteps = isGivenUp ? [...previous.steps, ...group] : group;
    const costs = allSteps.flatMap((step) => [step, ...(duplicates.get(step.id) ?? [])]).flatMap(costOf);
    const work = {
      ...stateOf(group),
      id: allSteps[0]?.id ?? '',
      steps: allSteps,
      costUsd: costs.length === 0 ? null : costs.reduce((sum, usd) => addUsd(sum, usd)),
    };
    pieces.add(work);
    latestByKey.set(work.origin.key, work);
  }
  const found = [...pieces];
  return found.map((work) => withParts(work, found));
}

function withParts(work: Work, pieces: readonly Work[]): Work {
  const parts = findParts(work, pieces);
  if (parts === null) return work;
  const changedAt = [work, ...parts.flatMap((part) => part.work ?? [])]
    .map((one) => one.changedAt)
    .toSorted()
    .at(-1);
  const parent = { ...work, parts, changedAt: changedAt ?? work.changedAt };
  // The last agent's task speaks for itself.
  if (!isInParts(work.current)) return parent;
  const goesOn = work.current.parts?.state === 'approved' || work.current.parts?.state === 'running';
  return { ...parent, status: goesOn ? 'working' : 'cancelled', waitsFor: goesOn ? 'parts' : null };
}

export const workWithStep = (pieces: readonly Work[], id: string): Work | undefined =>
  pieces.find(({ steps }) => steps.some((step) => step.id === id));

/** Whether a person has named the task by its id, and not by the number of its issue or pull request. */
export const isIdOf = (id: string, reference: string): boolean => reference.length > 3 && id.startsWith(reference);

/** A dismissed follow-up has left the work as it was. So it is shown only if `reference` is its id. */
export function findShownStep(task: TaskJson, reference: string, tasks: readonly TaskJson[]): TaskJson {
  if (!task.dismissed || task.continues === undefined || isIdOf(task.id, reference)) return task;
  return workWithStep(piecesOfWork(tasks), task.id)?.current ?? task;
}

/** Returns the id of the task whose question or plan the work shows, or null. */
export const findAskingTask = ({ status, current }: Work): string | null =>
  status === 'needs-answer' ? current.id : null;

/** What the whole change does. The message of a follow-up is only about its own commits. */
export const descriptionOf = (work: Work): string | undefined =>
  work.steps.map((step) => shownResultOf(step)?.description).findLast(Boolean) ?? findOpeningStep(work)?.summary;

/**
 * What the agent said about the newest change that a person asked for, or else its answer. A step that only replies has
 * changed nothing.
 */
export function summaryOf({ steps, current, origin }: Work): string | undefined {
  const pushes = steps.filter(({ result }) => result !== null && !result.nothingToDo);
  const changes = pushes.filter((step, index) => step.result?.commit !== pushes[index - 1]?.result?.commit);
  // The summary of a recheck only repeats its result.
  const described = changes.filter(({ summary }) => summary);
  const step =
    described.findLast(isRequested) ??
    described.findLast((one) => !isRecheck(one)) ??
    described.at(-1) ??
    [current, origin].find(({ result }) => result);
  return step?.summary;
}

/** Returns the last message of the agent that has opened the pull request, unless the description has it. */
export function lastMessageOf(work: Work): string | undefined {
  const step = findOpeningStep(work);
  const [summary, description] = [step?.summary ?? '', shownResultOf(step)?.description];
  if (description === undefined) return undefined;
  // Without a pull request, the summary begins with the description.
  const rest = summary.startsWith(description) ? summary.slice(description.length) : '';
  const message = (step?.result?.pullRequest ? summary : rest).trim();
  return description.includes(message) ? undefined : message;
}

/** Returns the step whose agent has answered an issue without a change. A parent speaks for its parts. */
export function findIssueAnswer({ current, origin, published }: Work): TaskJson | null {
  const isOwnIssue = parseIssueKey(current.key) !== null && origin.part === undefined && !current.afterParts;
  return isOwnIssue && published === null && current.result?.nothingToDo && !current.dismissed ? current : null;
}

/** Returns the head if the step's result is about that commit. The head also has what other steps have found about it. */
export const findCheckedHead = (work: Work | null | undefined, { result }: TaskJson): Head | null =>
  work?.head?.checkedBy && work.head.commit === result?.commit ? work.head : null;

/** Gives a step what its work knows before any poll reports it: a later step's push, and that the mesh is at work. */
export function withHeadOf(work: Work | null, step: TaskJson): TaskJson {
  const { result } = step;
  const head = work?.head?.commit;
  if (!head || !result?.pullRequest || result.pullRequest.number !== work.pull?.number) return step;
  const { merge: _, mergeReason: __, waitsFor: ___, ...withoutWait } = result.pullRequest;
  const reason = polledReasonOf(result.pullRequest);
  const isOutdated = !isEnded(work.current) && reason !== null && rowOf(reason).actor === 'you';
  return { ...step, result: { ...result, pullRequest: { ...(isOutdated ? withoutWait : result.pullRequest), head } } };
}

const costOf = ({ costUsd }: TaskJson): readonly number[] => (costUsd === null ? [] : [costUsd]);

/** The clocks of the PCs may differ, so a time decides only what the tasks themselves do not say. */
const byAge = (a: TaskJson, b: TaskJson): number =>
  Number(addsToBranch(a)) - Number(addsToBranch(b)) ||
  (a.key === b.key ? a.round - b.round : 0) ||
  Date.parse(a.createdAt) - Date.parse(b.createdAt) ||
  (a.id < b.id ? -1 : 1);

/** Identifies the pull request, or else the branch, that a task has published or adds to. Null if there is none. */
export function placeOf({ key, repository, result, continues }: TaskJson): string | null {
  const pull = parsePullKey(key)?.number ?? continues?.pullRequest ?? result?.pullRequest?.number;
  const branch = continues?.branch ?? (result?.nothingToDo ? undefined : result?.branch);
  if (pull !== undefined) return `${repository.toLowerCase()}!${pull}`;
  return branch === undefined ? null : `${repository}:${branch}`;
}

/** Returns the time of the task's last change: its resolution or cancellation, the end of its last attempt, or its submission. */
export const lastChangeTimeOf = ({ resolution, cancelledAt, attempts, createdAt }: TaskJson): string =>
  resolution?.at ?? cancelledAt ?? attempts.at(-1)?.endedAt ?? createdAt;

const hasPublished = ({ result }: TaskJson): boolean => result !== null && !result.nothingToDo;

/** The steps share one place, and there is at least one. */
function stateOf(allSteps: readonly TaskJson[]): Omit<Work, 'id' | 'steps' | 'costUsd'> {
  // A recheck only renews the verdict of the head.
  const steps = allSteps.every(isRecheck) ? allSteps : allSteps.filter((step) => !isRecheck(step));
  const last = steps.at(-1) as TaskJson;
  const origin = steps.findLast((step) => !addsToBranch(step)) ?? steps[0] ?? last;
  // On somebody else's pull request, only a recheck may have a result.
  const published = steps.findLast(hasPublished) ?? allSteps.findLast(hasPublished) ?? null;
  const polled = published && pullOf(published, steps);
  const head = published && withoutWaitIfFailing(allSteps, headOf(allSteps, published));
  const changedAt = steps.map(lastChangeTimeOf).toSorted().at(-1) ?? last.createdAt;
  const concerns = listConcerns({
    head: head?.checkedBy?.result ?? null,
    results: allSteps.flatMap(({ result }) => result ?? []),
    hasUnfixedFailure: isHeld({ steps: allSteps, head }),
    mayHideFailure: mayHideFailure({ steps: allSteps, head }),
    objections: head === null || (head.wait && !hasWaitedInVain(head)) ? [] : head.objections,
    mustPass: allSteps.some(({ hasVerifyCommand }) => hasVerifyCommand),
    reliesOnMesh: addsToBranch(origin) && polled?.checks === null,
  });
  const pull = polled && withReasonForDraft(withoutCancelledWait(polled, last), origin, concerns);
  const contest = hasConcern(concerns, 'open-objection') && ({ isContested: true } as const);
  const facts = { origin, published, pull, head: head && { ...head, ...contest }, concerns, changedAt, failures: [] };
  const findEnd = (status: Status) => [...steps, ...allSteps].find((step) => step.status === status);
  const end = findEnd('merged') ?? findEnd('closed');
  if (end !== undefined) return { ...facts, current: end, status: end.status, waitsFor: null };

  const failures = pull?.stopped ? [] : steps.filter((step) => stillFails(step, steps, pull));
  const openStep = steps.findLast((step) => !isEnded(step));
  if (openStep === undefined && published !== null && pull?.requestWaiting)
    return { ...facts, failures, current: published, status: 'waiting', waitsFor: 'request' };
  const current = openStep ?? failures.at(-1) ?? published ?? last;
  // A later round on the same branch does not replace the branch.
  const isStillPublished =
    current === published && current.status === 'continued' && steps.some(({ id }) => id === current.retriedAs);
  const ownStatus = endTypeOf(current) === 'pull-ended' ? 'cancelled' : current.status;
  const status = isStillPublished ? 'in-review' : ownStatus;
  const headFails = needsFix(facts) || pull?.checks === 'failed';
  return { ...facts, failures, current, status, waitsFor: needOf(status, current, headFails) };
}

/** Removing a test that has failed stays a failure, which no author's pass could end. */
function withoutWaitIfFailing(steps: readonly TaskJson[], head: Head | null): Head | null {
  if (!head?.wait || !removesTests(head) || !mayHideFailure({ steps, head })) return head;
  const { wait: _, ...failing } = head;
  return { ...failing, verdict: 'failed' };
}

/** The last poll may be from before a repair's push. A repair keeps the approval, and with it the place in line. */
function pullOf(published: TaskJson, steps: readonly TaskJson[]): PullJson | null {
  const pull = published.result?.pullRequest ?? null;
  if (pull === null || pull.head !== undefined || isRequested(published)) return pull;
  const placeInLine = steps.find(({ result }) => result?.pullRequest?.placeInLine)?.result?.pullRequest?.placeInLine;
  return placeInLine === undefined ? pull : { ...pull, placeInLine };
}

/** The poller's reason is from before the cancel, until its next poll. */
function withoutCancelledWait(pull: PullJson, lastStep: TaskJson): PullJson {
  if (lastStep.state !== 'cancelled' || polledReasonOf(pull) !== 'agent-working') return pull;
  const { merge: _, mergeReason: __, waitsFor: ___, ...others } = pull;
  return others;
}

/** A draft of the mesh that `/peer merge` can end waits for that comment, and not for a fix. */
function withReasonForDraft(pull: PullJson, origin: TaskJson, concerns: readonly Concern[]): PullJson {
  const hold = findAcceptableHold(concerns);
  if (hold === undefined || addsToBranch(origin) || polledReasonOf(pull) !== 'draft') return pull;
  const { waitsFor: _, ...others } = pull;
  return { ...others, mergeReason: hold.key };
}

/** Whether the mesh's checks of the head have found something that no approval can accept. */
export const needsFix = ({ head, concerns }: Pick<Work, 'head' | 'concerns'>): boolean =>
  isBad(head) && findAcceptableHold(concerns) === undefined;

/** Whether the head has no failure, and is not verified because a particular PC has not tested it. */
export const awaitsOtherPc = ({ head, concerns }: Pick<Work, 'head' | 'concerns'>): boolean =>
  head?.wait !== undefined || hasConcern(concerns, 'open-objection');

/** Returns the step that has opened the pull request. Null if somebody else has. */
export const findOpeningStep = (work: Work | null): TaskJson | null =>
  work === null || addsToBranch(work.origin) ? null : work.origin;

/**
 * Returns why a merge now is not safe or not possible, or null if the published work is ready. The poller's decision
 * may be missing, as in an unwatched repository, so the facts that every PC has count too. A base
 * branch that has moved is no such fact: each merge moves it, and the mesh checks again before it merges.
 */
export function findMergeReason(work: Work): MergeReasonType | null {
  const { pull, head } = work;
  if (pull === null) return null;
  const { review, checks, unknownSince } = pull;
  const polled = polledReasonOf(pull);
  if (awaitsOtherPc(work) && (polled === null || rowOf(polled).isReady)) return 'awaits-author';
  if (polled !== null && !rowOf(polled).isReady) return polled;
  if (head?.verdict === 'unchecked') return polled === null ? 'rechecking' : 'unapproved-untested';
  if (unknownSince !== undefined) return 'forge-pending';
  if (polled !== null) return null;
  if (checks === 'running') return 'checks-running';
  return review === 'changes-requested' ? 'changes-requested' : null;
}

/** Only an approved pull request gets these reasons. It has no place in line while it waits for a PC. */
const reasonsInLine: readonly (MergeReasonType | null)[] = [
  'other-pull-first',
  'updating',
  'in-queue',
  'merging',
  'approved-awaits-author',
];

/** Whether the pull request will be merged without a person, if need be after a repair. */
export function isMerging({ pull, waitsFor }: Work): boolean {
  if (pull === null || pull.stopped || pull.unknownSince !== undefined) return false;
  if (waitsFor !== 'review' && waitsFor !== 'fix' && waitsFor !== 'agent' && waitsFor !== 'pc') return false;
  return pull.placeInLine !== undefined || reasonsInLine.includes(polledReasonOf(pull));
}

/**
 * Says whether the mesh has a repair for a failing head in line, or at work. A queued repair has no task yet, and the
 * task of a running one may reach this PC after the poller's reason.
 */
export function findRepairState({ pull, waitsFor }: Work): 'queued' | 'running' | null {
  if (waitsFor !== 'fix' || pull === null || pull.unknownSince !== undefined) return null;
  const reason = polledReasonOf(pull);
  if (reason === 'agent-working') return 'running';
  return reason === 'repair-waits' ? 'queued' : null;
}

/** Whether a person has approved the merge, and must come back for it. */
export function isApprovedButBlocked(work: Work): boolean {
  const { pull, waitsFor } = work;
  if (!pull?.mergeApproved || pull.unknownSince !== undefined || isMerging(work)) return false;
  const reason = polledReasonOf(pull);
  return (waitsFor === 'review' || waitsFor === 'fix') && reason !== null && rowOf(reason).actor === 'you';
}

function needOf(status: Status, current: TaskJson, headFails: boolean): Need | null {
  if (findCurrentRefusal(current) !== null) return 'help';
  switch (status) {
    case 'waiting':
      if (isWaitingForUser(current)) return 'help';
      return current.state === 'open' || current.waiting?.type === 'unreachable' ? 'pc' : 'agent';
    case 'working':
    case 'newer':
      return 'agent';
    case 'needs-answer':
      return current.plan === undefined ? 'answer' : 'approval';
    case 'failed':
      return 'retry';
    case 'in-review':
      return headFails ? 'fix' : 'review';
    default:
      return null;
  }
}

/** Whether a person asked for the task. The mesh itself starts the follow-ups for failed checks and conflicts. */
export const isRequested = ({ key }: Pick<TaskJson, 'key'>): boolean =>
  (parsePullKey(key)?.event.kind ?? 'review') === 'review';

/** Whether the mesh has started the task to fix failed checks or to resolve a conflict. */
export const isRepair = (step: Pick<TaskJson, 'key'>): boolean => !isRequested(step) && !isRecheck(step);

/** Whether the peer has resolved the task's conflict by itself. */
export const hadNoAgent = ({ attempts }: TaskJson): boolean => attempts.at(-1)?.noAgent === true;

/**
 * A person's request stays failed until they ask again. Failed checks and conflicts belong to one commit: they are
 * history when the head moves, and the forge reports them anew if they remain.
 */
function stillFails(step: TaskJson, steps: readonly TaskJson[], pull: PullJson | null): boolean {
  if ((step.status !== 'failed' && step.status !== 'needs-answer') || endTypeOf(step) === 'pull-ended') return false;
  // A network split may give one round two tasks, of which only one can publish.
  if (steps.some(({ key, round, result }) => key === step.key && round === step.round && result !== null)) return false;
  const later = steps
    .slice(steps.indexOf(step) + 1)
    .filter((one) => (one.state !== 'cancelled' && endTypeOf(one) !== 'pull-ended') || isInParts(one));
  if (isRequested(step)) return !later.some(isRequested);
  const event = parsePullKey(step.key)?.event;
  if (later.some(({ key, result }) => key === step.key || (result !== null && result.commit !== event?.id)))
    return false;
  if (pull?.head === undefined) return true;
  return event?.id === pull.head && !(event?.kind === 'checks' && pull.checks === 'passed');
}
