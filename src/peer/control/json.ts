/** Converts tasks to the JSON of the API. */

import { isReplyToWork } from '../../protocol/conversation/replies.ts';
import type { Decline } from '../../protocol/coordination/bids.ts';
import { type AttemptRecord, activePhase, type Outcome, priorityOf, terminalPhaseOf } from '../../protocol/state.ts';
import { questionOf } from '../../protocol/stored/ends.ts';
import { findPlan, findSummary, isAttachedText } from '../../protocol/stored/texts.ts';
import type { RankedAnswer, TaskHistoryEvent } from '../../protocol/summary.ts';
import { discardedUsdOf, listDiscardedCosts } from '../../protocol/task/discarded-costs.ts';
import { withInterruptions } from '../../protocol/task/interruptions.ts';
import { formatRepository } from '../../protocol/task/repository.ts';
import { authorRunOf, existingBranchOf, isRetest, type TaskSource } from '../../protocol/task/source.ts';
import type { Tombstone } from '../../protocol/tombstone.ts';
import { type AttemptDetails, pickAttemptDetails } from '../../protocol/values/attempt/attempt-details.ts';
import type { Note } from '../../protocol/values/attempt/notes.ts';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { addUsd } from '../../protocol/values/money.ts';
import { knownOrNewer, Priorities, TriggerEvents } from '../../protocol/values/names.ts';
import { listStartedAttempts } from '../../view/task/attempts.ts';
import { withStatus } from '../../view/task/status.ts';
import type { BidJson, TaskJson } from '../../view/task-json.ts';
import { causeText, historyEventText, stallText, toIsoTime } from '../../view/text/cause-text.ts';
import type { Stall, TaskView, UnfitView } from '../core/step/io.ts';
import { findRoundLinks, noRoundLinks, type RoundLinks } from '../core/tasks/rounds.ts';
import type { View } from '../core/view.ts';
import { createReferenceAdder, type FoundTask } from './lookup.ts';
import { partsFieldsOf, type Watches } from './tasks/parts.ts';
import { doneResultJson, prunedResultJson } from './tasks/result-json.ts';
import { refreshStall } from './tasks/stall.ts';

export function taskJson(
  view: TaskView,
  { retryOf, retriedAs }: RoundLinks = noRoundLinks,
  watches: Watches = [],
): TaskJson {
  const { body, id } = view.task;
  const { attempts, story } = withInterruptions(view);
  const phase = terminalPhaseOf(view.state) ?? view.state.phase;
  return withStatus({
    id,
    key: body.key,
    round: body.round,
    retryOf,
    retriedAs,
    title: body.title,
    state: phase.name,
    reason: phase.name === 'failed' || phase.name === 'cancelled' ? phase.reason : null,
    duplicateOf: phase.name === 'cancelled' ? phase.duplicateOf : null,
    ...requestFieldsOf(view),
    ...cancelTimeJson(view),
    ...placementFieldsOf(view, attempts),
    ...progressFieldsOf(view, attempts),
    result: phase.name === 'done' ? doneResultJson(view, phase.result) : null,
    ...conversationFieldsOf(view, retriedAs !== null, watches),
    ...waitFieldsOf(view),
    // The saved work of a retried task is shown on the retry instead.
    keptWork: retriedAs === null ? savedWorkJson(view.keptWork) : null,
    ...(view.stoppedWorkUntil && { stoppedWorkUntil: toIsoTime(view.stoppedWorkUntil) }),
    ...(view.state.notes?.length && { notes: view.state.notes.map(noteJson) }),
    history: story.filter((event) => !isAttachedText(event)).map(historyEntryJson),
  });
}

/** What was asked for, and by whom. */
function requestFieldsOf({ task: { body }, state }: TaskView) {
  const existing = existingBranchOf(body);
  const author = authorRunOf(body);
  return {
    priority: knownOrNewer(priorityOf(body, state), Priorities),
    repository: formatRepository(body.repository),
    issueUrl: body.source.type === 'prompt' ? null : body.source.url,
    ...(existing && { continues: { branch: existing.branch, pullRequest: existing.pull?.number ?? null } }),
    ...(author && { author: { peer: author.peer, command: author.command } }),
    ...(isRetest(body) && { isRetest: true }),
    ...(body.verify !== null && { hasVerifyCommand: true }),
    requires: body.requires.specialties,
    requiresReason: body.requires.reason,
    requiresExplicit: body.requires.explicit,
    submitter: body.submitter,
    trigger: triggerJson(body.source),
    createdAt: toIsoTime(body.createdAt),
  } satisfies Partial<TaskJson>;
}

/** Which PCs lead the task, work on it and have bid for it. */
function placementFieldsOf(view: TaskView, attempts: readonly AttemptRecord[]) {
  const { body } = view.task;
  return {
    leader: view.leader,
    worker: activePhase(view.state)?.worker ?? attempts.at(-1)?.worker ?? null,
    attempt: view.state.attemptsStarted,
    electors: view.electors.map(peerReachabilityJson),
    generation: { number: view.generation.number, forced: view.generation.forced },
    ...(body.model !== undefined && { model: body.model }),
    ...(body.handoverModel && { handoverModel: body.handoverModel }),
    ...(isReplyToWork(body) && { isReply: true }),
    ...(view.usesClaims && { usesClaims: true }),
    bids: view.answers.map(bidJson).sort(compareBids),
  } satisfies Partial<TaskJson>;
}

/** The attempts, and what they have cost. */
function progressFieldsOf(view: TaskView, attempts: readonly AttemptRecord[]) {
  const { progress } = view;
  const liveCostUsd = activePhase(view.state) === null ? null : (progress?.costUsd ?? null);
  const discardedCosts = listDiscardedCosts(view).map((cost) => ({ ...cost, at: toIsoTime(cost.at) }));
  return {
    attempts: attempts.map((attempt) => attemptJson(attempt, liveCostUsd, progress ?? {})),
    ...(discardedCosts.length > 0 && { discardedCosts }),
    costUsd: totalCost(view, liveCostUsd),
    budgetUsd: view.task.body.limits.budgetUsd,
    progress: progress && { text: progress.text, costUsd: progress.costUsd, at: toIsoTime(progress.at) },
  } satisfies Partial<TaskJson>;
}

/** The agent's question, plan and summary, and what a person has done about them. */
function conversationFieldsOf(view: TaskView, isRetried: boolean, watches: Watches) {
  const { resolution } = view;
  const question = questionOf(view.state) || null;
  const plan = findPlan(view);
  const summary = findSummary(view);
  const isDismissed = resolution?.state === 'dismissed' || resolution?.state === 'taken';
  return {
    question: isRetried || isDismissed ? null : question,
    ...(isRetried && question !== null && { answered: question }),
    ...(plan !== null && { plan }),
    ...partsFieldsOf(view, watches),
    ...(summary !== null && { summary }),
    ...(isDismissed && { dismissed: true }),
    ...(resolution && { resolution: { ...resolution, at: toIsoTime(resolution.at) } }),
  } satisfies Partial<TaskJson>;
}

/** Why the task, or its cancellation, waits. */
function waitFieldsOf(view: TaskView) {
  // No PC is meant to take an order.
  const stalled = view.task.body.order !== undefined && view.stalled?.type === 'declined' ? null : view.stalled;
  return {
    stalled: stalled && stallText(stalled, toIsoTime),
    waiting: stalled && stallJson(stalled),
    cancelPending: view.cancelPending,
    ...(view.isCancelUnclaimed && { isCancelUnclaimed: true }),
  } satisfies Partial<TaskJson>;
}

const noteJson = (note: Note | Pick<Note, 'key'>): NonNullable<TaskJson['notes']>[number] =>
  'text' in note ? { key: note.key, by: note.by, at: toIsoTime(note.at), text: note.text } : { key: note.key };

function triggerJson(source: TaskSource): TaskJson['trigger'] {
  if (source.type !== 'issue' || source.trigger === undefined) return null;
  const { event, by, at } = source.trigger;
  return { event: knownOrNewer(event, TriggerEvents), by, at: toIsoTime(at) };
}

/** Converts all tasks to JSON. Each task links to its previous round and, if it was retried, to the latest round. */
export function tasksJson(view: TaskSurroundings & Pick<View, 'tasks'>): TaskJson[] {
  const [peers, watches, unfitPcs] = [view.peers(), view.watches(), view.unfitPcs()];
  return view
    .tasks()
    .map((task) =>
      taskJson({ ...task, stalled: refreshStall(task, peers) }, roundLinksOf(view, task.task.body), watches),
    )
    .map((task) => withAbsentPcs(markIfFromUnfitPc(task, unfitPcs), view))
    .map(createReferenceAdder(view));
}

type TaskSurroundings = Pick<View, 'rounds' | 'peers' | 'watches' | 'unfitPcs' | 'absentPcsOffering' | 'repositories'>;

function withAbsentPcs(task: TaskJson, view: TaskSurroundings): TaskJson {
  const { waiting } = task;
  if (waiting?.type !== 'declined') return task;
  // The group that lacks the fewest specialties comes first.
  const why = waiting.declined[0]?.why;
  const absentPcs = why?.code === 'requires' ? [...view.absentPcsOffering(why.missing)] : [];
  return absentPcs.length === 0 ? task : { ...task, waiting: { ...waiting, absentPcs } };
}

function markIfFromUnfitPc(task: TaskJson, unfitPcs: readonly UnfitView[]): TaskJson {
  const { result, repository } = task;
  if (result?.testProblem === undefined) return task;
  const testers = listStartedAttempts(task).filter(({ outcome }) => outcome === 'done' || outcome === 'refused');
  const isUnfit = (peer: string): boolean => unfitPcs.some((one) => one.peer === peer && one.repository === repository);
  const isFromUnfitPc = testers.length > 0 && testers.every(({ worker }) => isUnfit(worker));
  return isFromUnfitPc ? { ...task, result: { ...result, isFromUnfitPc } } : task;
}

const roundLinksOf = (view: Pick<View, 'rounds'>, { key, round }: Pick<Tombstone, 'key' | 'round'>): RoundLinks =>
  findRoundLinks(round, view.rounds(key));

/**
 * Converts a tombstone (the summary that remains of a pruned task) to JSON. Only the outcome is known, so the details
 * are empty.
 */
export function tombstoneJson(tombstone: Tombstone, { retryOf, retriedAs }: RoundLinks = noRoundLinks): TaskJson {
  const { task, key, round, title, repository, priority, submitter, createdAt, attempts, spentUsd, end, resolution } =
    tombstone;
  return withStatus({
    id: task,
    key,
    round,
    retryOf,
    retriedAs,
    title,
    state: end.name,
    reason: end.name === 'done' ? null : end.reason,
    duplicateOf: end.name === 'cancelled' ? end.duplicateOf : null,
    priority: knownOrNewer(priority, Priorities),
    repository,
    issueUrl: null,
    requires: [],
    requiresReason: '',
    requiresExplicit: false,
    submitter,
    trigger: null,
    createdAt: toIsoTime(createdAt),
    leader: null,
    worker: null,
    attempt: attempts,
    electors: [],
    generation: { number: tombstone.stamp.generation.number, forced: false },
    bids: [],
    attempts: [],
    costUsd: spentUsd > 0 ? spentUsd : null,
    budgetUsd: null,
    progress: null,
    result: end.name === 'done' ? prunedResultJson(end.result, tombstone) : null,
    question: null,
    ...((resolution === 'dismissed' || resolution === 'taken') && { dismissed: true as const }),
    stalled: null,
    waiting: null,
    cancelPending: false,
    keptWork: null,
    history: [],
    pruned: true,
  });
}

/** Converts a lookup result, either a full task or a tombstone, to JSON. */
export function foundTaskJson(view: TaskSurroundings, found: FoundTask): TaskJson {
  if (found.type !== 'found') return tombstoneJson(found.tombstone, roundLinksOf(view, found.tombstone));
  const refreshed = { ...found.view, stalled: refreshStall(found.view, view.peers()) };
  const task = taskJson(refreshed, roundLinksOf(view, found.view.task.body), view.watches());
  return createReferenceAdder(view)(withAbsentPcs(markIfFromUnfitPc(task, view.unfitPcs()), view));
}

export const historyEntryJson = ({
  at,
  event,
  detail,
  declined,
  by,
  attempt,
}: TaskHistoryEvent): TaskJson['history'][number] => ({
  at: toIsoTime(at),
  event,
  detail: historyEventText({ detail, declined }, null),
  by,
  attempt: attempt ?? null,
});

const declineJson = ({ why, until, foundAt }: Pick<Decline, 'why' | 'until' | 'foundAt'>) => ({
  why,
  until: toIsoOrNull(until),
  ...(foundAt !== undefined && { foundAt: toIsoTime(foundAt) }),
});

const stallJson = (stall: Stall): TaskJson['waiting'] =>
  stall.type === 'unreachable'
    ? { ...stall }
    : {
        ...stall,
        declined: stall.declined.map(({ count, names, ...decline }) => ({ ...declineJson(decline), count, names })),
      };

function bidJson({ peer, answer }: RankedAnswer): BidJson {
  if (answer.type === 'bid')
    return { peer, score: answer.score, parts: { ...answer.parts }, declined: null, decline: null };
  const declined = causeText(answer.why, answer, toIsoTime);
  return { peer, score: 0, parts: {}, declined, decline: declineJson(answer) };
}

/** Highest score first. Peers that declined come last. */
const compareBids = (a: BidJson, b: BidJson): number =>
  Number(a.declined !== null) - Number(b.declined !== null) || b.score - a.score || compareStrings(a.peer, b.peer);

/** `liveCostUsd` and `liveDetails` apply only to the attempt that is still running. */
const attemptJson = (
  attempt: AttemptRecord,
  liveCostUsd: number | null,
  liveDetails: AttemptDetails,
): TaskJson['attempts'][number] => ({
  number: attempt.number,
  worker: attempt.worker,
  startedAt: toIsoTime(attempt.startedAt),
  endedAt: toIsoOrNull(attempt.endedAt),
  outcome: attempt.outcome?.type ?? null,
  reason: attempt.outcome && reasonOf(attempt.outcome),
  ...((attempt.outcome?.type === 'refused' || attempt.outcome?.type === 'quota') && { why: attempt.outcome.why }),
  ...(attempt.outcome?.type === 'failed' && attempt.outcome.takenBy !== undefined && { taken: true as const }),
  keptIn: (attempt.outcome?.type === 'failed' ? attempt.outcome.keptIn : null) ?? null,
  costUsd: attempt.endedAt === null ? liveCostUsd : attempt.costUsd,
  agent: attempt.agent ?? null,
  ...pickAttemptDetails(attempt.endedAt === null ? liveDetails : attempt),
  checkpoints: attempt.checkpoints.map(({ commit, at, number, finished }) => ({
    commit,
    at: toIsoTime(at),
    number: number ?? null,
    finished: finished ?? false,
  })),
});

function totalCost(view: TaskView, liveCostUsd: number | null): number | null {
  const { attempts } = view.state;
  const spentUsd = addUsd(view.state.spentUsd, discardedUsdOf(view));
  const isCostKnown = liveCostUsd !== null || spentUsd > 0 || attempts.some(({ costUsd }) => costUsd !== null);
  return isCostKnown ? addUsd(spentUsd, liveCostUsd ?? 0) : null;
}

function reasonOf(outcome: Outcome): string | null {
  if (outcome.type === 'quota' || outcome.type === 'refused') return causeText(outcome.why, null, null);
  return outcome.type === 'done' ? null : outcome.reason;
}

const peerReachabilityJson = ({ peer, name, reachable }: TaskView['electors'][number]) => ({ peer, name, reachable });

/** Converts a task's saved work to JSON. Returns null once the work has expired, because the peers then delete it. */
const savedWorkJson = (work: TaskView['keptWork']): TaskJson['keptWork'] =>
  work === null || work.until <= Date.now()
    ? null
    : { finished: work.finished, until: toIsoTime(work.until), peers: work.peers.map(peerReachabilityJson) };

export const toIsoOrNull = (at: WallMs | null): string | null => (at === null ? null : toIsoTime(at));

function cancelTimeJson({ state: { phase, endedAt } }: TaskView): Pick<TaskJson, 'cancelledAt'> {
  return phase.name === 'cancelled' && phase.duplicateOf === null && endedAt ? { cancelledAt: toIsoTime(endedAt) } : {};
}
