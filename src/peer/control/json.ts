import { peerPid } from '../../base/process-context.ts';
import { causeText, isoTime, stallText, storyText } from '../../facts/cause-text.ts';
import type { PeerJson } from '../../facts/peer-json.ts';
import { withStatus } from '../../facts/status.ts';
import type { BidJson, TaskJson } from '../../facts/task-json.ts';
import type { Advert } from '../../protocol/mesh/hello.ts';
import { repositoryText, type Source } from '../../protocol/record.ts';
import {
  type AttemptRecord,
  activePhase,
  endOf,
  endTimeOf,
  type Outcome,
  type TaskResult,
  type TaskState,
} from '../../protocol/state.ts';
import type { RankedAnswer, StoryEvent } from '../../protocol/summary.ts';
import type { Tombstone } from '../../protocol/tombstone.ts';
import { type AttemptDetails, detailsOf } from '../../protocol/values/attempt-details.ts';
import { byText, type WallMs } from '../../protocol/values/ids.ts';
import { addUsd } from '../../protocol/values/money.ts';
import { Priorities, shownWord, TriggerEvents } from '../../protocol/values/names.ts';
import type { PullFacts } from '../../protocol/watch.ts';
import type { PeerView, SpendView, Stall, TaskView } from '../core/step/io.ts';
import { onlyRound, type Rounds, roundsOf } from '../core/tasks/rounds.ts';
import type { View } from '../core/view.ts';
import { problemText } from '../problems.ts';
import type { PeerService } from '../service.ts';
import { currentStall } from './foreseen.ts';
import type { FoundTask } from './lookup.ts';
import type { NodeJson, PeersJson, SpendJson, StatusJson } from './shapes.ts';
import { notWatching, type Watching, watchesJson, watchProblems } from './watches.ts';

export type { StatusJson } from './shapes.ts';

const dayMs = 24 * 3_600_000;
/** The PC that polls a repository tells the state of its pull requests every 5 minutes. */
const pullNewsMs = 15 * 60_000;

export function taskJson(view: TaskView, { retryOf, retriedAs }: Rounds = onlyRound): TaskJson {
  const { body, id } = view.task;
  const { attempts, attemptsStarted } = view.state;
  const phase = endOf(view.state) ?? view.state.phase;
  const costNow = activePhase(view.state) === null ? null : (view.progress?.costUsd ?? null);
  const asked = (phase.name === 'failed' && phase.question) || null;
  const { resolution } = view;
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
    priority: shownWord(body.priority, Priorities),
    repository: repositoryText(body.repository),
    issueUrl: body.source.type === 'prompt' ? null : body.source.url,
    requires: body.requires.specialties,
    requiresReason: body.requires.reason,
    requiresExplicit: body.requires.explicit,
    submitter: body.submitter,
    trigger: triggerJson(body.source),
    createdAt: iso(body.createdAt),
    leader: view.leader,
    worker: activePhase(view.state)?.worker ?? attempts.at(-1)?.worker ?? null,
    attempt: attemptsStarted,
    electors: view.electors.map(namedPeerJson),
    generation: { number: view.generation.number, forced: view.generation.forced },
    bids: view.answers.map(bidJson).sort(bestFirst),
    attempts: attempts.map((attempt) => attemptJson(attempt, costNow, view.progress ?? {})),
    costUsd: totalCost(view.state, costNow),
    budgetUsd: body.limits.budgetUsd,
    progress: view.progress && { text: view.progress.text, costUsd: view.progress.costUsd, at: iso(view.progress.at) },
    result:
      phase.name === 'done'
        ? { ...resultJson(phase.result, endTimeOf(body, view.state), view.pull), ...branchFate(view) }
        : null,
    question: retriedAs === null && !isDismissed ? asked : null,
    ...(retriedAs !== null && asked !== null && { answered: asked }),
    ...(isDismissed && { dismissed: true as const }),
    ...(resolution && { resolution: { ...resolution, at: iso(resolution.at) } }),
    stalled: view.stalled && stallText(view.stalled, isoTime),
    waiting: view.stalled && stallJson(view.stalled),
    cancelPending: view.cancelPending,
    // A later round shows the saved work that it continues from.
    keptWork: retriedAs === null ? keptWorkJson(view.keptWork) : null,
    history: view.story.map(storyJson),
  });
}

function triggerJson(source: Source): TaskJson['trigger'] {
  if (source.type !== 'issue' || source.trigger === undefined) return null;
  const { event, by, at } = source.trigger;
  return { event: shownWord(event, TriggerEvents), by, at: iso(at) };
}

/** All tasks, each with the other known rounds of its key. */
export function tasksJson(view: Pick<View, 'tasks' | 'rounds' | 'peers'>): TaskJson[] {
  const peers = view.peers();
  return view
    .tasks()
    .map((task) => taskJson({ ...task, stalled: currentStall(task, peers) }, roundsHere(view, task.task.body)));
}

const roundsHere = (view: Pick<View, 'rounds'>, { key, round }: Pick<Tombstone, 'key' | 'round'>): Rounds =>
  roundsOf(round, view.rounds(key));

/** A pruned task: how it ended, without any details. */
export function tombstoneJson(tombstone: Tombstone, { retryOf, retriedAs }: Rounds = onlyRound): TaskJson {
  const { task, key, round, title, repository, priority, submitter, createdAt, attempts, spentUsd, end, endedAt } =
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
    priority: shownWord(priority, Priorities),
    repository,
    issueUrl: null,
    requires: [],
    requiresReason: '',
    requiresExplicit: false,
    submitter,
    trigger: null,
    createdAt: iso(createdAt),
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
    result: end.name === 'done' ? resultJson(end.result, endedAt) : null,
    question: null,
    stalled: null,
    waiting: null,
    cancelPending: false,
    keptWork: null,
    history: [],
    pruned: true,
  });
}

/** The JSON of a known or pruned task. */
export const knownJson = (view: Pick<View, 'rounds' | 'peers'>, task: FoundTask): TaskJson =>
  task.type === 'found'
    ? taskJson({ ...task.view, stalled: currentStall(task.view, view.peers()) }, roundsHere(view, task.view.task.body))
    : tombstoneJson(task.tombstone, roundsHere(view, task.tombstone));

export function peerJson({ self, connected, lastSeenMs, advert, spentTodayUsd }: PeerView): PeerJson {
  const { peer, name, specialties, capacity, running, executor, sandbox, unavailable, noGitHub, version } = advert;
  return {
    peer,
    name,
    self,
    specialties,
    capacity,
    running,
    executor,
    agents: agentsOf(advert).map((agent) => ({ name: agent.name, until: maybeIso(agent.until) })),
    sandbox: sandbox ?? null,
    unavailable: unavailable && unavailableJson(unavailable),
    noGitHub: noGitHub === undefined ? null : { reason: causeText(noGitHub, null, null), why: noGitHub },
    lastSeenMs: Math.round(lastSeenMs),
    connected,
    version,
    spentTodayUsd,
  };
}

/** A PC with one agent does not list it. */
const agentsOf = ({ agents, executor, unavailable }: Advert): NonNullable<Advert['agents']> =>
  agents ?? (executor === null ? [] : [{ name: executor, until: unavailable?.until ?? null }]);

const unavailableJson = ({ until, why }: NonNullable<Advert['unavailable']>): PeerJson['unavailable'] => ({
  until: maybeIso(until),
  reason: causeText(why, null, null),
  why,
});

export const spendJson = ({ here, meshUsd, budgets }: SpendView): SpendJson => ({
  day: new Date(here.day * dayMs).toISOString().slice(0, 10),
  hereUsd: here.usd,
  meshUsd,
  dailyBudgetUsd: budgets.dailyUsd,
  meshDailyBudgetUsd: budgets.meshDailyUsd,
});

/** Everything except the tasks. */
export function peersJson(service: PeerService, watching: Watching = notWatching): PeersJson {
  const view = service.view();
  return {
    peer: service.self,
    name: service.name,
    mesh: service.mesh,
    addresses: [...service.addresses()],
    peers: view.peers().map(peerJson),
    names: Object.fromEntries(view.names()),
    versions: Object.fromEntries(view.versions()),
    spend: spendJson(view.spend()),
    lost: view.lostPeers().map(({ peer, name, lostAt }) => ({ peer, name, lostAt: iso(lostAt) })),
    refused: [...service.refused()],
    problems: [
      ...service.problems().map((problem) => ({ type: problem.type, text: problemText(problem) })),
      ...watchProblems(service, watching),
    ],
  };
}

export const statusJson = (service: PeerService, watching: Watching = notWatching): StatusJson => ({
  ...peersJson(service, watching),
  ...watchesJson(service, watching),
  tasks: tasksJson(service.view()),
});

export function nodeJson(service: PeerService): NodeJson {
  const own = service
    .view()
    .peers()
    .find(({ self }) => self);
  return {
    peer: service.self,
    name: service.name,
    mesh: service.mesh,
    pid: peerPid(),
    startedAt: service.startedAt.toISOString(),
    addresses: [...service.addresses()],
    traffic: service.traffic(),
    advert: own === undefined ? null : peerJson(own),
  };
}

export const storyJson = ({ at, event, detail, declined, by, attempt }: StoryEvent): TaskJson['history'][number] => ({
  at: iso(at),
  event,
  detail: storyText({ detail, declined }, null),
  by,
  attempt: attempt ?? null,
});

const stallJson = (stall: Stall): TaskJson['waiting'] =>
  stall.type === 'unreachable'
    ? { ...stall }
    : { ...stall, declined: stall.declined.map((group) => ({ ...group, until: maybeIso(group.until) })) };

function bidJson({ peer, answer }: RankedAnswer): BidJson {
  if (answer.type === 'bid')
    return { peer, score: answer.score, parts: { ...answer.parts }, declined: null, decline: null };
  const { why, until } = answer;
  const declined = causeText(why, until, isoTime);
  return { peer, score: 0, parts: {}, declined, decline: { why, until: maybeIso(until) } };
}

/** Highest score first. Peers that declined come last. */
const bestFirst = (a: BidJson, b: BidJson): number =>
  Number(a.declined !== null) - Number(b.declined !== null) || b.score - a.score || byText(a.peer, b.peer);

/** `costNow` and `detailsNow` are those of the attempt under way. */
const attemptJson = (
  attempt: AttemptRecord,
  costNow: number | null,
  detailsNow: AttemptDetails,
): TaskJson['attempts'][number] => ({
  number: attempt.number,
  worker: attempt.worker,
  startedAt: iso(attempt.startedAt),
  endedAt: maybeIso(attempt.endedAt),
  outcome: attempt.outcome?.type ?? null,
  reason: attempt.outcome && reasonOf(attempt.outcome),
  ...(attempt.outcome?.type === 'failed' && attempt.outcome.takenBy !== undefined && { taken: true as const }),
  keptIn: (attempt.outcome?.type === 'failed' ? attempt.outcome.keptIn : null) ?? null,
  costUsd: attempt.endedAt === null ? costNow : attempt.costUsd,
  agent: attempt.agent ?? null,
  ...detailsOf(attempt.endedAt === null ? detailsNow : attempt),
  checkpoints: attempt.checkpoints.map(({ commit, at, number, finished }) => ({
    commit,
    at: iso(at),
    number: number ?? null,
    finished: finished ?? false,
  })),
});

function totalCost({ attempts, spentUsd }: TaskState, costNow: number | null): number | null {
  const isTold = costNow !== null || spentUsd > 0 || attempts.some(({ costUsd }) => costUsd !== null);
  return isTold ? addUsd(spentUsd, costNow ?? 0) : null;
}

function reasonOf(outcome: Outcome): string | null {
  if (outcome.type === 'quota' || outcome.type === 'refused') return causeText(outcome.why, null, null);
  return outcome.type === 'done' ? null : outcome.reason;
}

const namedPeerJson = ({ peer, name, reachable }: TaskView['electors'][number]) => ({ peer, name, reachable });

/** Null once the work has expired, since the peers have removed it by then. */
const keptWorkJson = (work: TaskView['keptWork']): TaskJson['keptWork'] =>
  work === null || work.until <= Date.now()
    ? null
    : { finished: work.finished, until: iso(work.until), peers: work.peers.map(namedPeerJson) };

/** Only documented fields: scripts must not rely on fields that a newer peer added. */
const resultJson = (
  { branch, commit, pullRequest, verified, testProblem, secondLook }: TaskResult,
  endedAt: WallMs | null,
  pull: PullFacts | null = null,
): NonNullable<TaskJson['result']> => ({
  branch,
  commit,
  pullRequest: pullRequest && {
    number: pullRequest.number,
    url: pullRequest.url,
    state: pull?.state ?? pullRequest.state,
    checks: pull?.checks ?? null,
    review: pull?.review ?? null,
    ...(pull?.waitsFor !== undefined && { waitsFor: pull.waitsFor }),
    ...unknownSince(pull?.state ?? pullRequest.state, pull?.at ?? endedAt),
  },
  verified: verified ?? null,
  ...(testProblem !== undefined && { testProblem: { code: testProblem.code, subject: testProblem.subject } }),
  ...(secondLook !== undefined && { secondLook: { by: secondLook.by, remarks: secondLook.remarks } }),
});

/** What a person did with the branch in a folder, if anything. */
function branchFate({ task, resolution }: TaskView): { readonly branchState?: 'merged' | 'deleted' } {
  if (task.body.repository.type !== 'path' || resolution === null) return {};
  return { branchState: resolution.state === 'merged' ? 'merged' : 'deleted' };
}

/** `seenAt`: when somebody last saw it on GitHub. It was open when the task ended. */
const unknownSince = (state: PullFacts['state'], seenAt: WallMs | null): { readonly unknownSince?: string } =>
  state === 'open' && seenAt !== null && Date.now() - seenAt > pullNewsMs ? { unknownSince: iso(seenAt) } : {};

const iso = (at: WallMs): string => new Date(at).toISOString();
const maybeIso = (at: WallMs | null): string | null => (at === null ? null : iso(at));
