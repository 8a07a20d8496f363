import { watchdogOrOwnPid } from '../../base/process-context.ts';
import { OldTestResults, ProofObstacles, Proofs, unpackChecks } from '../../protocol/checks.ts';
import type { Decline } from '../../protocol/coordination/bids.ts';
import type { Advert } from '../../protocol/mesh/hello.ts';
import type { QuotaReading } from '../../protocol/mesh/quota.ts';
import { findResultDetails } from '../../protocol/result-details.ts';
import {
  type AttemptRecord,
  activePhase,
  endTimeOf,
  type Outcome,
  priorityOf,
  type TaskResult,
  terminalPhaseOf,
} from '../../protocol/state.ts';
import type { RankedAnswer, TaskHistoryEvent } from '../../protocol/summary.ts';
import { discardedUsdOf, listDiscardedCosts } from '../../protocol/task/discarded-costs.ts';
import { withInterruptions } from '../../protocol/task/interruptions.ts';
import { findOldFailures } from '../../protocol/task/old-failures.ts';
import { findOverruledRequests } from '../../protocol/task/overruled.ts';
import { findPlan, findSummary, isAttachedText } from '../../protocol/task/plan.ts';
import { isReplyToWork } from '../../protocol/task/replies.ts';
import { formatRepository } from '../../protocol/task/repository.ts';
import { existingBranchOf, type TaskSource } from '../../protocol/task/source.ts';
import { questionOf } from '../../protocol/task-end.ts';
import type { Tombstone } from '../../protocol/tombstone.ts';
import { type AttemptDetails, pickAttemptDetails } from '../../protocol/values/attempt/attempt-details.ts';
import type { Note } from '../../protocol/values/attempt/notes.ts';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { addUsd } from '../../protocol/values/money.ts';
import { knownOrNewer, Priorities, TriggerEvents } from '../../protocol/values/names.ts';
import type { LineCounts } from '../../protocol/values/schemas.ts';
import type { PullRequestStatus } from '../../protocol/watch.ts';
import { listStartedAttempts } from '../../view/attempts.ts';
import type { PeerJson, QuotaJson } from '../../view/peer-json.ts';
import { withStatus } from '../../view/status.ts';
import type { BidJson, ChangeSize, PullJson, TaskJson } from '../../view/task-json.ts';
import { causeText, historyEventText, stallText, toIsoTime } from '../../view/text/cause-text.ts';
import { createNameLookup } from '../../view/text/task-text.ts';
import { describeUnfitPc } from '../../view/text/unfit-text.ts';
import type { PeerView, SpendView, Stall, TaskView, UnfitView } from '../core/step/io.ts';
import { findRoundLinks, noRoundLinks, type RoundLinks } from '../core/tasks/rounds.ts';
import type { View } from '../core/view.ts';
import { formatProblem } from '../problems.ts';
import type { PeerService } from '../service.ts';
import type { FoundTask } from './lookup.ts';
import type { NodeJson, PeersJson, SpendJson, StatusJson } from './schemas.ts';
import { partsFieldsOf, type Watches } from './tasks/parts.ts';
import { refreshStall } from './tasks/stall.ts';
import { waitingIssuesJson } from './waiting-issues.ts';
import { findWatchProblems, noWatchService, type WatchService, watchesJson } from './watches.ts';

export type { StatusJson } from './schemas.ts';

const dayMs = 24 * 3_600_000;
/**
 * A pull request's state counts as stale after this time. The peer that polls GitHub refreshes the state every 5
 * minutes.
 */
const pullStaleAfterMs = 15 * 60_000;

export function taskJson(
  view: TaskView,
  { retryOf, retriedAs }: RoundLinks = noRoundLinks,
  watches: Watches = [],
): TaskJson {
  const { body, id } = view.task;
  const { attemptsStarted } = view.state;
  const { attempts, story } = withInterruptions(view);
  const phase = terminalPhaseOf(view.state) ?? view.state.phase;
  const liveCostUsd = activePhase(view.state) === null ? null : (view.progress?.costUsd ?? null);
  const question = questionOf(view.state) || null;
  const plan = findPlan(view);
  const summary = findSummary(view);
  const oldFailures = findOldFailures(view);
  const details = findResultDetails(view);
  const overruled = findOverruledRequests(view.state, view.story);
  const discardedCosts = listDiscardedCosts(view).map((cost) => ({ ...cost, at: toIsoTime(cost.at) }));
  const existing = existingBranchOf(body);
  const { resolution } = view;
  // No PC is meant to take an order.
  const stalled = body.order !== undefined && view.stalled?.type === 'declined' ? null : view.stalled;
  const isDismissed = resolution?.state === 'dismissed' || resolution?.state === 'taken';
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
    priority: knownOrNewer(priorityOf(body, view.state), Priorities),
    repository: formatRepository(body.repository),
    issueUrl: body.source.type === 'prompt' ? null : body.source.url,
    ...(existing && { continues: { branch: existing.branch, pullRequest: existing.pull?.number ?? null } }),
    ...(body.verify !== null && { hasVerifyCommand: true }),
    requires: body.requires.specialties,
    requiresReason: body.requires.reason,
    requiresExplicit: body.requires.explicit,
    submitter: body.submitter,
    trigger: triggerJson(body.source),
    createdAt: toIsoTime(body.createdAt),
    ...cancelTimeJson(view),
    leader: view.leader,
    worker: activePhase(view.state)?.worker ?? attempts.at(-1)?.worker ?? null,
    attempt: attemptsStarted,
    electors: view.electors.map(peerReachabilityJson),
    generation: { number: view.generation.number, forced: view.generation.forced },
    ...(body.model !== undefined && { model: body.model }),
    ...(isReplyToWork(body) && { isReply: true }),
    ...(view.usesClaims && { usesClaims: true }),
    bids: view.answers.map(bidJson).sort(compareBids),
    attempts: attempts.map((attempt) => attemptJson(attempt, liveCostUsd, view.progress ?? {})),
    ...(discardedCosts.length > 0 && { discardedCosts }),
    costUsd: totalCost(view, liveCostUsd),
    budgetUsd: body.limits.budgetUsd,
    progress: view.progress && {
      text: view.progress.text,
      costUsd: view.progress.costUsd,
      at: toIsoTime(view.progress.at),
    },
    result:
      phase.name === 'done'
        ? {
            ...resultJson(phase.result, endTimeOf(body, view.state), view.pull),
            ...branchStateJson(view),
            ...(details && { details }),
            ...(overruled && { overruled }),
            ...(oldFailures && { oldFailures: { ...oldFailures, names: [...oldFailures.names] } }),
          }
        : null,
    question: retriedAs === null && !isDismissed ? question : null,
    ...(retriedAs !== null && question !== null && { answered: question }),
    ...(plan !== null && { plan }),
    ...partsFieldsOf(view, watches),
    ...(summary !== null && { summary }),
    ...(isDismissed && { dismissed: true as const }),
    ...(resolution && { resolution: { ...resolution, at: toIsoTime(resolution.at) } }),
    stalled: stalled && stallText(stalled, toIsoTime),
    waiting: stalled && stallJson(stalled),
    cancelPending: view.cancelPending,
    ...(view.isCancelUnclaimed && { isCancelUnclaimed: true }),
    // The saved work of a retried task is shown on the retry instead.
    keptWork: retriedAs === null ? savedWorkJson(view.keptWork) : null,
    ...(view.state.notes?.length && { notes: view.state.notes.map(noteJson) }),
    history: story.filter((event) => !isAttachedText(event)).map(historyEntryJson),
  });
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
    .map((task) => markIfFromUnfitPc(task, unfitPcs));
}

type TaskSurroundings = Pick<View, 'rounds' | 'peers' | 'watches' | 'unfitPcs'>;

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

function prunedResultJson(result: TaskResult, { endedAt, resolution }: Tombstone): NonNullable<TaskJson['result']> {
  if (resolution !== 'merged' && resolution !== 'closed') return resultJson(result, endedAt);
  const pullRequest = result.pullRequest && { ...result.pullRequest, state: resolution };
  const branchState = resolution === 'merged' ? 'merged' : 'deleted';
  return { ...resultJson({ ...result, pullRequest }, endedAt), ...(pullRequest === null && { branchState }) };
}

/** Converts a lookup result, either a full task or a tombstone, to JSON. */
export function foundTaskJson(view: TaskSurroundings, found: FoundTask): TaskJson {
  if (found.type !== 'found') return tombstoneJson(found.tombstone, roundLinksOf(view, found.tombstone));
  const refreshed = { ...found.view, stalled: refreshStall(found.view, view.peers()) };
  const task = taskJson(refreshed, roundLinksOf(view, found.view.task.body), view.watches());
  return markIfFromUnfitPc(task, view.unfitPcs());
}

export function peerJson(
  { self, connected, lastSeenMs, advert, spentTodayUsd }: PeerView,
  unfitPcs: readonly UnfitView[] = [],
): PeerJson {
  const { peer, name, specialties, capacity, running, executor, sandbox, unavailable, noGitHub, version } = advert;
  const cannotTest = unfitPcs
    .filter((unfit) => unfit.peer === peer)
    .map(({ repository, check, error, passesOn, until }) => ({
      repository,
      check,
      error,
      passesOn,
      until: toIsoTime(until),
    }));
  return {
    peer,
    name,
    self,
    specialties,
    capacity,
    running,
    executor,
    agents: agentsOf(advert).map((agent) => ({ name: agent.name, until: toIsoOrNull(agent.until) })),
    sandbox: sandbox ?? null,
    unavailable: unavailable && unavailableJson(unavailable),
    noGitHub: noGitHub === undefined ? null : { reason: causeText(noGitHub, null, null), why: noGitHub },
    ...(cannotTest.length > 0 && { cannotTest }),
    lastSeenMs: Math.round(lastSeenMs),
    connected,
    version,
    spentTodayUsd,
    ...(advert.spentToday?.quotas && { quotas: advert.spentToday.quotas.map(quotaJson) }),
  };
}

const quotaJson = (reading: QuotaReading): QuotaJson => ({
  ...reading,
  resetsAt: toIsoTime(reading.resetsAt),
  readAt: toIsoTime(reading.readAt),
});

/**
 * Returns the agents that a PC advertises. A PC with a single agent omits `agents` and names the agent in `executor`.
 */
const agentsOf = ({ agents, executor, unavailable }: Advert): NonNullable<Advert['agents']> =>
  agents ?? (executor === null ? [] : [{ name: executor, until: unavailable?.until ?? null }]);

const unavailableJson = ({ until, why }: NonNullable<Advert['unavailable']>): PeerJson['unavailable'] => ({
  until: toIsoOrNull(until),
  reason: causeText(why, null, null),
  why,
});

export const spendJson = ({ here: localSpend, meshUsd, budgets, meshBudget }: SpendView): SpendJson => ({
  day: new Date(localSpend.day * dayMs).toISOString().slice(0, 10),
  hereUsd: localSpend.usd,
  meshUsd,
  dailyBudgetUsd: budgets.dailyUsd,
  meshDailyBudgetUsd: budgets.meshDailyUsd,
  ...(meshBudget && { meshBudget }),
});

/** Returns the mesh status without the tasks. */
export function peersJson(service: PeerService, watchService: WatchService = noWatchService): PeersJson {
  const view = service.view();
  const unfitPcs = view.unfitPcs();
  const peers = view.peers().map((peer) => peerJson(peer, unfitPcs));
  const names = Object.fromEntries(view.names());
  const nameOf = createNameLookup({ peers, names });
  const claims = view
    .remoteHolders()
    .map(({ task, key, peer, name, isReservation }) => ({ task, key, peer, name, isRunning: !isReservation }));
  return {
    peer: service.self,
    name: service.name,
    mesh: service.mesh,
    addresses: [...service.addresses()],
    peers,
    names,
    versions: Object.fromEntries(view.versions()),
    spend: spendJson(view.spend()),
    lost: view.lostPeers().map(({ peer, name, lostAt }) => ({ peer, name, lostAt: toIsoTime(lostAt) })),
    ...(claims.length > 0 && { claims }),
    refused: [...service.refusedPeers()],
    problems: [
      ...service.problems().map((problem) => ({ type: problem.type, text: formatProblem(problem) })),
      ...findWatchProblems(service, watchService),
      ...peers.flatMap((peer) => describeUnfitPc(peer, nameOf)).map((text) => ({ type: 'unfit', text })),
    ],
    ...waitingIssuesJson(view, Date.now()),
  };
}

export const statusJson = (service: PeerService, watchService: WatchService = noWatchService): StatusJson => ({
  ...peersJson(service, watchService),
  ...watchesJson(service, watchService),
  tasks: tasksJson(service.view()),
});

export function nodeJson(service: PeerService): NodeJson {
  const selfView = service
    .view()
    .peers()
    .find(({ self }) => self);
  return {
    peer: service.self,
    name: service.name,
    mesh: service.mesh,
    pid: watchdogOrOwnPid(),
    startedAt: service.startedAt.toISOString(),
    addresses: [...service.addresses()],
    traffic: service.traffic(),
    advert: selfView === undefined ? null : peerJson(selfView, service.view().unfitPcs()),
  };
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

/** Copies only the documented fields, so that scripts cannot come to rely on fields that a newer peer added. */
const resultJson = (
  {
    branch,
    commit,
    pullRequest,
    size,
    base,
    nothingToDo,
    incomplete,
    verified,
    testProblem,
    checks,
    testCounts,
    skips,
    omittedChecks,
    failedTests,
    proof,
    noProof,
    removed,
    untested,
    blocked,
    oldTests,
    sameTests,
    conflicts,
    emptyDb,
    inRelease,
    built,
    secondLook,
  }: TaskResult,
  endedAt: WallMs | null,
  pull: PullRequestStatus | null = null,
): NonNullable<TaskJson['result']> => ({
  branch,
  commit,
  pullRequest: pullRequest && pullJson(pullRequest, pull, commit, endedAt),
  ...(size && { size: sizeJson(size) }),
  ...(nothingToDo && { nothingToDo }),
  ...(incomplete && { incomplete }),
  verified: verified ?? null,
  ...(base !== undefined && { base }),
  ...(testProblem !== undefined && { testProblem: { code: testProblem.code, subject: testProblem.subject } }),
  ...(checks !== undefined && { checks: unpackChecks({ checks, testCounts, skips }) }),
  ...(omittedChecks !== undefined && { omittedChecks }),
  ...(failedTests && { failedTests: { count: failedTests.count, name: failedTests.name ?? null } }),
  proof: Proofs[proof ?? -1] ?? null,
  ...(noProof !== undefined && { whyNoProof: ProofObstacles[noProof] ?? 'not-run' }),
  ...(removed !== undefined && { removedTests: removed }),
  ...(untested !== undefined && { untestedFile: untested }),
  ...(blocked !== undefined && { blockedHost: blocked }),
  ...(oldTests !== undefined && { oldTests: OldTestResults[oldTests] ?? 'unknown' }),
  ...(sameTests && { hasSameTests: sameTests }),
  ...(conflicts && { hasConflict: conflicts }),
  ...(built && { isUpdateBuilt: built }),
  ...(inRelease && { hasEntryInRelease: inRelease }),
  ...(emptyDb && { hasEmptyDatabase: emptyDb }),
  ...(secondLook !== undefined && { secondLook: { by: secondLook.by, remarks: secondLook.remarks } }),
});

/** Reports whether the user merged or deleted the result branch. Applies only to a repository given as a local path. */
function branchStateJson({ task, resolution }: TaskView): { readonly branchState?: 'merged' | 'deleted' } {
  if (task.body.repository.type !== 'path' || resolution === null) return {};
  return { branchState: resolution.state === 'merged' ? 'merged' : 'deleted' };
}

/** Adds the last poll to the pull request of a result. The task pushed `commit`, and ended at `endedAt`. */
function pullJson(
  { number, url, state: stateAtEnd, isPartial }: NonNullable<TaskResult['pullRequest']>,
  poll: PullRequestStatus | null,
  commit: TaskResult['commit'],
  endedAt: WallMs | null,
): PullJson {
  const state = poll?.state ?? stateAtEnd;
  const seenAt = poll?.at ?? endedAt;
  // A poll from before the push is about another commit.
  const isBeforePush = poll?.head !== undefined && poll.head !== commit && poll.at < (endedAt ?? 0);
  const { checks = null, head, base, merge, reason, place, hasRequest, size } = (!isBeforePush && poll) || {};
  return {
    number,
    url,
    state,
    checks,
    review: poll?.review ?? null,
    ...(poll?.waitsFor !== undefined && { waitsFor: poll.waitsFor }),
    ...(state === 'open' &&
      seenAt !== null &&
      Date.now() - seenAt > pullStaleAfterMs && { unknownSince: toIsoTime(seenAt) }),
    ...(head !== undefined && { head }),
    ...(base !== undefined && { base }),
    ...(size && { size: sizeJson(size) }),
    ...(merge !== undefined && { merge }),
    ...(reason !== undefined && { mergeReason: reason }),
    ...(place !== undefined && { placeInLine: place }),
    ...(hasRequest && { requestWaiting: true }),
    ...(poll?.isStopped && { stopped: true }),
    ...(isPartial && { partial: true }),
  };
}

const sizeJson = ([additions, deletions]: LineCounts): ChangeSize => ({ additions, deletions });

const toIsoOrNull = (at: WallMs | null): string | null => (at === null ? null : toIsoTime(at));

function cancelTimeJson({ state: { phase, endedAt } }: TaskView): Pick<TaskJson, 'cancelledAt'> {
  return phase.name === 'cancelled' && phase.duplicateOf === null && endedAt ? { cancelledAt: toIsoTime(endedAt) } : {};
}
