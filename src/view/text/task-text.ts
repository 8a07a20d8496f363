import {
  formatElapsed,
  formatLocalTime,
  pluralize,
  sanitizeLine,
  sanitizeName,
  shellQuote,
} from '../../base/console-text.ts';
import { inlineCode } from '../../base/lines.ts';
import { mayBeDatabase } from '../../base/service-address.ts';
import { majorityOf } from '../../election/majority.ts';
import type { TestProblem } from '../../protocol/causes.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { awaitsAuthorCode } from '../../protocol/watching/merging.ts';
import { isInParts } from '../parts.ts';
import { shownResultOf } from '../report/shown-result.ts';
import { type Attempt, hasMovedWork, isAboutBusyRefusal, ordinalOf, wasRefusedBeforeStart } from '../task/attempts.ts';
import type { PullJson, TaskJson } from '../task-json.ts';
import { headlineOfResult, headlineText } from './checks/headline.ts';
import { borrowedCommandText, onPcText } from './checks/settings-text.ts';
import { allowHostsText, hasWayOut, wayOutText } from './checks/test-problem-text.ts';
import { awaitedPcsText } from './checks/wait-text.ts';
import { mergeWaitText } from './merge/merge-text.ts';
import { needsPermission, permissionHint, permissionReason } from './permission-text.ts';
import { type NamedTask, referenceOf } from './task-name.ts';

export type PeerNameLookup = (peer: string | null) => string;

interface MeshNames {
  readonly peers: readonly { readonly peer: string; readonly name: string }[];
  /** The names of all peers ever seen, by id. */
  readonly names: Readonly<Record<string, string>>;
}

export function createNameLookup(meshNames: MeshNames): PeerNameLookup {
  const onlinePeers = meshNames.peers.map(({ peer, name }) => [peer, name] as const);
  const names = new Map<string, string>([...Object.entries(meshNames.names), ...onlinePeers]);
  return (peer) => (peer === null ? '-' : sanitizeName(names.get(peer) ?? peer.slice(-8)));
}

/**
 * Returns the name of the PC that submitted the task. If no peer was running on that PC, the submitter has a temporary
 * id, and `nameOf` finds no name.
 */
export const submitterText = ({ submitter }: Pick<TaskJson, 'submitter'>, nameOf: PeerNameLookup): string =>
  nameOf(submitter) === submitter.slice(-8) ? 'a PC without a running peer' : nameOf(submitter);

export const isEnded = ({ state }: Pick<TaskJson, 'state'>): boolean =>
  state === 'done' || state === 'failed' || state === 'cancelled';

/**
 * Describes the open tasks that have to wait when the last PC of the mesh stops. Returns null if there are none, or if
 * another PC is online.
 */
export function tasksWaitingAfterStopText({
  tasks,
  peers,
}: MeshNames & { readonly tasks: readonly TaskJson[] }): string | null {
  const openCount = tasks.filter((task) => !isEnded(task)).length;
  if (openCount === 0 || peers.length > 1) return null;
  return `${pluralize(openCount, 'task')} ${openCount === 1 ? 'waits' : 'wait'} until a PC of the mesh runs again`;
}

/**
 * Whether two peers may be working on the task, because its electors were replaced without a majority. This happens in
 * a mesh of two PCs, or after `peer adopt`.
 */
export const mayRunTwice = (task: TaskJson): boolean => task.generation.forced && !task.usesClaims && !isEnded(task);

/** Whether too few electors are reachable to form a majority, as seen by the peer that produced this `TaskJson`. */
export const hasLostMajority = ({ electors }: Pick<TaskJson, 'electors'>): boolean =>
  electors.filter(({ reachable }) => reachable).length < majorityOf(electors.length);

/** Returns the status as a display word. `stalled` means that the task's electors are unreachable. */
export function statusWord(task: TaskJson): string {
  const { status, state, waiting, answered, resolution, result, parts } = task;
  if (isInParts(task)) return parts?.state === 'stopped' ? 'stopped' : 'in parts';
  if (result?.nothingToDo) return 'done';
  if (needsPermission(task)) return 'needs permission';
  switch (status) {
    case 'waiting':
      return waiting?.type === 'unreachable' ? 'stalled' : 'waiting';
    case 'working':
      return state === 'publishing' ? 'publishing' : 'working';
    case 'needs-answer':
      return 'asks';
    case 'in-review':
      return 'done';
    case 'continued':
      if (resolution?.state === 'taken') return 'taken over';
      return answered === undefined ? state : 'answered';
    default:
      return status;
  }
}

/** Like `statusWord`, but for a list of steps: a merge is the state of the work, not of each of its steps. */
export const stepStatusWord = (step: TaskJson): string => (step.result ? 'done' : statusWord(step));

/**
 * Returns why a task has ended without a result: the agent's question, answered or not, or else the reason.
 */
export function failureText(task: TaskJson): string | null {
  const { question, answered, reason } = task;
  if (isInParts(task)) return null;
  if (needsPermission(task)) return permissionReason;
  const finalQuestion = question ?? answered;
  return finalQuestion == null ? reason : splitQuestion(finalQuestion).questionText;
}

/** Stands beside a question, whose words may claim a change that the agent has not made. */
export const unchangedText = ({ question, attempts }: TaskJson): string | null =>
  question !== null && attempts.at(-1)?.unchanged ? 'The agent changed no file.' : null;

/** Only work that failed or was cancelled is `retried`. After an answer, a result or a takeover, it is `continued`. */
export const nextRoundWord = ({ result, answered, resolution, order }: TaskJson): string =>
  result === null && (answered ?? order) === undefined && resolution?.state !== 'taken' ? 'retried' : 'continued';

/** Points to the next round, such as `retried as 3f9a01c2`. Returns null if there is none. */
export const nextRoundText = (task: TaskJson): string | null =>
  task.retriedAs && `${nextRoundWord(task)} as ${shortTaskId(task.retriedAs)}`;

/** Whether the task's pull request has moved on, so that the task's verdict is history. */
export const hasNewerCommits = ({ result }: Pick<TaskJson, 'result'>): boolean =>
  result?.pullRequest?.head !== undefined && result.pullRequest.head !== result.commit;

/**
 * Splits an agent's message into the introductory lines and the question. The question starts at the first line with a
 * question mark and includes everything after it, such as a list of choices. Without a question mark, the whole message
 * is the question.
 */
export function splitQuestion(message: string): {
  readonly introLines: readonly string[];
  readonly questionText: string;
} {
  const lines = message.split('\n').filter((line) => line.trim() !== '');
  const firstQuestionLine = lines.findIndex((line) => /[?？؟](?![\w.?=/])/.test(line));
  // If the question mark is in a list item, start at the line that introduces the list.
  const questionOrListIntroIndex = lines.findLastIndex(
    (line, index) => index <= firstQuestionLine && !/^\s*(?:[-*•]|\w[.)])\s/.test(line),
  );
  const startIndex = Math.max(0, questionOrListIntroIndex);
  return { introLines: lines.slice(0, startIndex), questionText: lines.slice(startIndex).join(' / ') };
}

/** Tells the user how to answer the agent's question. */
export function answerHint(task: NamedTask & Pick<TaskJson, 'plan'>, isPlanShown = false): string {
  const name = referenceOf(task);
  if (task.plan === undefined) return `To answer, run \`peer answer ${name} TEXT\`.`;
  const intro = isPlanShown ? '' : `To read the plan, run \`peer task ${name}\`. `;
  return `${intro}To approve the plan, run \`peer answer ${name} --approve\`. To correct it, run \`peer answer ${name} TEXT\`.`;
}

/** Suggests the user's next step, in the details of a task that failed or asked a question. */
export function nextStepText(task: TaskJson, nameOf: PeerNameLookup): string | null {
  const name = referenceOf(task);
  const dismissHint = `To give up on the task, run \`peer dismiss ${name}\`.`;
  if (task.status === 'needs-answer') return `${answerHint(task, true)} ${dismissHint}`;
  if (task.status !== 'failed' || task.pruned === true) return stoppedWorkText(task);
  const retryHint = savedWorkText(task, nameOf) ?? `To try again, run \`peer retry ${name}\`. ${dismissHint}`;
  return wasStuck(task) ? `${stuckText} To add one, run \`peer retry ${name} HINT\`. ${retryHint}` : retryHint;
}

const lastActionsOf = ({ state, question, attempts }: TaskJson) =>
  (state === 'failed' && question === null && attempts.at(-1)?.lastActions) || [];

/** Lists what the agent did before it failed, as in `` `Bash npm test` (300 times) ``. */
export const listLastActions = (task: TaskJson): readonly string[] =>
  lastActionsOf(task).map(({ text, count }) => `${inlineCode(text)}${count > 1 ? ` (${count} times)` : ''}`);

/** Ordinary work also repeats a command, such as that of the tests, but not this often. */
const stuckCount = 10;

/** Whether the agent was going in circles when it failed. */
export const wasStuck = (task: TaskJson): boolean => lastActionsOf(task).some(({ count }) => count >= stuckCount);

export const stuckText = 'The agent kept repeating itself, and will probably do so again without a hint.';

/** Says how to get a cancelled task's work, or returns null. After a new start, only the id still means that work. */
export function stoppedWorkText({ id, stoppedWorkUntil, retriedAs }: TaskJson, offersRetry = true): string | null {
  if (stoppedWorkUntil === undefined) return null;
  const text = `The work is saved until ${formatLocalTime(stoppedWorkUntil)}. To get it, run \`peer checkout ${shortTaskId(id)}\`.`;
  return offersRetry && retriedAs === null ? `${text} To continue it, run \`peer retry ${shortTaskId(id)}\`.` : text;
}

/** Only the worker knows whether the save after a cancel has failed. */
export const failedSaveHint = (id: TaskJson['id']): string =>
  `If the last save has failed, \`peer logs ${shortTaskId(id)}\` shows why, and which folder has the files`;

/** Says where a failed task's work is saved and how to use it. Returns null if no work is left. */
export function savedWorkText(task: TaskJson, nameOf: PeerNameLookup): string | null {
  const { keptWork, attempts, retriedAs } = task;
  if (retriedAs !== null) return null;
  if (needsPermission(task)) return permissionHint(task);
  const retryCommand = `\`peer retry ${referenceOf(task)}\``;
  const attemptWithLocalWork = attempts.findLast(({ keptIn }) => keptIn !== null);
  const locationText =
    attemptWithLocalWork === undefined
      ? null
      : `in ${attemptWithLocalWork.keptIn} on ${nameOf(attemptWithLocalWork.worker)}`;
  if (keptWork === null)
    return locationText && `The work is saved ${locationText}. To continue from there, run ${retryCommand}.`;
  const { finished, until, peers } = keptWork;
  const retryGoal = finished ? 'publish it without running an agent' : 'continue from it';
  const localWorkSuffix = locationText === null || finished ? '' : ` Other changes are ${locationText}.`;
  return `The work is saved on ${peersText(peers)} until ${formatLocalTime(until)}. To ${retryGoal}, run ${retryCommand}.${localWorkSuffix}`;
}

/** Lists peers, such as `alpha, beta (unreachable)`. */
export const peersText = (peers: TaskJson['electors']): string =>
  peers.map(({ name, reachable }) => `${sanitizeName(name)}${reachable ? '' : ' (unreachable)'}`).join(', ');

/** Describes the result: the pull request, or else the branch and a command that shows it. */
export function resultText(task: TaskJson, { omitsMergeWait = false } = {}): string {
  const { repository, result, attempts } = task;
  if (isInParts(task)) return `to list the parts, run \`peer task ${referenceOf(task)}\``;
  if (result === null) return '-';
  if (result.nothingToDo)
    return task.afterParts ? 'done: its parts are merged, and the last agent found nothing missing' : 'nothing to do';
  const { pullRequest, branch, branchState, verified, secondLook } = result;
  if (branchState !== undefined) return `branch ${branch} (${branchState})`;
  const testsSuffix = verified === true ? '' : `, ${describeChecks(task, result)}`;
  const reviewSuffix = secondLook === undefined ? '' : `, ${agentReviewText(secondLook)}`;
  const lossSuffix = attempts.some(({ lostSession }) => lostSession)
    ? ', the conversation was lost and the agent started a new one'
    : '';
  const suffix = `${hasNewerCommits({ result }) ? '' : testsSuffix + reviewSuffix}${lossSuffix}`;
  if (pullRequest === null) return `branch ${branch}${suffix}; see it with \`${gitShowCommand(repository, branch)}\``;
  const statusText = omitsMergeWait && mergeWaitText(pullRequest) !== null ? '' : pullStateOrUnknownText(pullRequest);
  return `${pullRequest.url}${statusText === '' ? '' : ` (${statusText})`}${suffix}`;
}

type Result = NonNullable<TaskJson['result']>;

function describeChecks(task: TaskJson, result: Result): string {
  const { testProblem } = result;
  const headline = headlineOfResult({ ...result, ...shownResultOf(task), mustPass: task.hasVerifyCommand });
  if (headline.state === 'failed') return `${headlineText(headline)} (see \`peer logs ${referenceOf(task)}\`)`;
  if (testProblem?.code === awaitsAuthorCode)
    return headlineText({ ...headline, fact: describeWait(result, testProblem) });
  return headlineText(headline) + (testProblem ? describeWayOut(task, testProblem) : '');
}

function describeWait({ details, pullRequest }: Result, problem: TestProblem): string {
  const [authors, command] = [awaitedPcsText(details?.settings ?? {}), inlineCode(problem.subject, 250)];
  const isOpen = (pullRequest?.state ?? 'open') === 'open';
  return isOpen ? `it waits for ${authors} to run ${command}` : `${authors} had not run ${command}`;
}

/** No change of the repository helps a PC on which a check fails that passes elsewhere. */
function describeWayOut(task: TaskJson, problem: TestProblem): string {
  const { repository, result } = task;
  const notes = shownResultOf(task)?.settings ?? {};
  if (result?.isFromUnfitPc)
    return `; the checks pass on another PC: when that PC is free, run \`peer retry ${referenceOf(task)}\``;
  const host = problem.code === 'blocked-host' ? problem.subject : result?.blockedHost;
  if (host !== undefined && !mayBeDatabase(host))
    return `; to allow the blocked host, ${allowHostsText([host])}${onPcText(notes.pc)}`;
  const borrowed = borrowedCommandText(notes, repository);
  if (borrowed !== null) return `; ${borrowed}`;
  return hasWayOut(problem) ? `; to get the tests running, ${wayOutText(repository)}` : '';
}

type AgentReview = NonNullable<NonNullable<TaskJson['result']>['secondLook']>;

const agentReviewText = ({ by, remarks }: AgentReview): string =>
  remarks === null
    ? `not reviewed: ${sanitizeName(by)} failed`
    : `reviewed by ${sanitizeName(by)} (${remarksText(remarks)})`;

const remarksText = (count: number): string => (count === 1 ? '1 remark' : `${count || 'no'} remarks`);

/** Returns the URL of the task's pull request, or else of its issue. Null if it has neither. */
export const webUrlOf = ({ result, issueUrl }: TaskJson): string | null => result?.pullRequest?.url ?? issueUrl;

/**
 * Returns the URL of the task's pull request. Falls back to the latest open pull request of another round, then to the
 * issue.
 */
export function latestWebUrlOf(task: TaskJson, tasks: readonly TaskJson[]): string | null {
  if (task.result?.pullRequest) return webUrlOf(task);
  const roundsWithOpenPull = tasks.filter(
    ({ key, result }) => key === task.key && result?.pullRequest?.state === 'open',
  );
  return webUrlOf(roundsWithOpenPull.toSorted((a, b) => b.round - a.round)[0] ?? task);
}

/** Returns a git command that shows the branch. For a repository on a git server, the command works in any clone. */
const gitShowCommand = (repository: string, branch: string): string =>
  repository.startsWith('/')
    ? `git -C ${toShellArgument(repository)} show ${branch}`
    : `git fetch ${toShellArgument(repository)} ${branch} && git show FETCH_HEAD`;

const toShellArgument = (text: string): string => (/^[\w./:@+-]+$/.test(text) ? text : shellQuote(sanitizeLine(text)));

const reviewTexts = { approved: 'approved', 'changes-requested': 'changes requested' } as const;

/**
 * Describes a pull request's state, such as `merged`, the sentence about its wait, or else `approved, CI passed`. Empty
 * if there is nothing to report.
 */
export function pullStateText(pull: PullJson): string {
  const { state, checks, review } = pull;
  if (state !== 'open') return state;
  return mergeWaitText(pull) ?? [review && reviewTexts[review], checks && `CI ${checks}`].filter(Boolean).join(', ');
}

/** Like `pullStateText`, but reports a stale state as unknown, because the pull request may have been merged since. */
export const pullStateOrUnknownText = (pull: PullJson): string =>
  pull.unknownSince === undefined ? pullStateText(pull) : `state not known since ${formatLocalTime(pull.unknownSince)}`;

/**
 * Returns the task's history for display. Omits leader changes and the refusals of busy PCs. An attempt that ended with
 * a question is shown as "asked", not as failed.
 */
export function displayHistory(task: TaskJson, nameOf: PeerNameLookup): TaskJson['history'] {
  const { attempts, question, answered, order } = task;
  // The poller ends an order by cancelling it, but the work goes on.
  if (order !== undefined) return [];
  const finalQuestion = question ?? answered ?? null;
  return withMissedFailovers(task, nameOf)
    .filter((entry) => entry.event !== 'leader' && !isAboutBusyRefusal(entry, task))
    .map((entry) => {
      const { event, attempt, detail } = entry;
      if (attempt === null) return { ...entry, event: eventWord(event) };
      const name = attemptName(task, attempt);
      const isQuestion = finalQuestion !== null && event === 'ended' && attempt === attempts.at(-1)?.number;
      // The leader, of whatever version, has written the protocol's number into the text.
      const text = isQuestion ? `${name} asked: ${finalQuestion}` : detail.replace(`attempt ${attempt}`, name);
      return { ...entry, event: eventWord(event), detail: text };
    });
}

/**
 * Returns the history with each lost attempt, and the start of the next. A leader announces events only with a commit,
 * so they are gone if the lost PC was its only other elector. The attempts are always known.
 */
export function withMissedFailovers({ history, attempts }: TaskJson, nameOf: PeerNameLookup): TaskJson['history'] {
  const expected = attempts.flatMap(({ number: attempt, worker: by, startedAt, endedAt, outcome, reason }, index) => {
    const start = { at: startedAt, by, attempt, event: 'assigned', detail: `attempt ${attempt} to ${nameOf(by)}` };
    const loss = {
      ...start,
      at: endedAt ?? startedAt,
      event: 'lapsed',
      detail: `attempt ${attempt} of ${nameOf(by)}: ${reason}`,
    };
    return [...(attempts[index - 1]?.outcome === 'lapsed' ? [start] : []), ...(outcome === 'lapsed' ? [loss] : [])];
  });
  const missed = expected.filter(
    (one) => !history.some(({ event, attempt }) => event === one.event && attempt === one.attempt),
  );
  return [...missed, ...history].sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
}

/** Names an attempt by the protocol's `number`: `attempt 2`, or `an attempt` for one that did not start. */
export function attemptName(task: Pick<TaskJson, 'attempts'>, number: number): string {
  const isRefused = task.attempts.some((attempt) => attempt.number === number && wasRefusedBeforeStart(attempt));
  return isRefused ? 'an attempt' : `attempt ${ordinalOf(task, number)}`;
}

const eventWords: Readonly<Record<string, string>> = {
  stalled: 'waits',
  lapsed: 'lost',
  'note-late': 'too late',
  'note-overruled': 'unheard',
  'cancel-overruled': 'overruled',
};

/** Returns the display name of a history event. */
export const eventWord = (event: string): string => eventWords[event] ?? event;

const outcomeWords: Readonly<Record<string, string>> = {
  lapsed: 'was lost',
  refused: 'was refused',
  quota: 'reached a limit',
  drained: 'was interrupted',
  stopped: 'was stopped',
};

/** The outcome `quota` covers every reason why an agent cannot work. */
const quotaWords: Readonly<Record<string, string>> = {
  'api-down': 'met an outage',
  busy: 'needed a free slot',
  'login-rejected': 'could not log in',
  'no-credit': 'ran out of credit',
  'no-executor': 'had no agent',
};

/** Describes how an attempt ended, such as `failed`, `asked` or `was lost`. Returns null while it runs. */
export function outcomeText(attempt: Attempt, task: TaskJson): string | null {
  if (wasRefusedBeforeStart(attempt)) return 'did not start';
  if (hasMovedWork(attempt)) return 'moved its work';
  if (attempt.taken) return 'was taken over';
  if (attempt.onlyWorkflows) return 'finished';
  const quotaWord = attempt.outcome === 'quota' && quotaWords[attempt.why?.code ?? ''];
  if (quotaWord) return quotaWord;
  const hasAsked = (task.question ?? task.answered ?? null) !== null && attempt === task.attempts.at(-1);
  return hasAsked ? 'asked' : attempt.outcome && (outcomeWords[attempt.outcome] ?? attempt.outcome);
}

/**
 * Describes an attempt: `2 on desktop for 3 min`, `1 on laptop failed after 4 min, $0.50: …`, `did not start on
 * laptop: …`. Omits the attempt's reason if it equals the task's failure reason.
 */
export function attemptText(
  attempt: Attempt,
  task: TaskJson,
  nameOf: PeerNameLookup,
  nowMs: number = Date.now(),
): string {
  const { number, worker, startedAt, endedAt, reason, costUsd } = attempt;
  const isReasonRedundant = reason === null || reason === task.reason;
  const outcome = outcomeText(attempt, task);
  const duration = formatElapsed((endedAt === null ? nowMs : Date.parse(endedAt)) - Date.parse(startedAt));
  const reasonText = isReasonRedundant ? '' : `: ${reason}`;
  if (wasRefusedBeforeStart(attempt)) return `${outcome} on ${nameOf(worker)}${reasonText}`;
  const progressText = outcome === null ? `for ${duration}` : `${outcome} after ${duration}`;
  const cost = costUsd === null ? '' : `, ${formatUsd(costUsd)}`;
  return `${ordinalOf(task, number)} on ${nameOf(worker)} ${progressText}${cost}${reasonText}`;
}

/** Describes the task's checkpoints and when the last one was saved. Returns null if there are none. */
export function checkpointsText({ attempts }: TaskJson, nowMs: number): string | null {
  const allCheckpoints = attempts.flatMap(({ checkpoints }) => checkpoints);
  const lastCheckpoint = allCheckpoints.at(-1);
  if (lastCheckpoint === undefined) return null;
  const subject = lastCheckpoint.finished ? 'the finished work' : pluralize(allCheckpoints.length, 'checkpoint');
  return `${subject}, ${lastCheckpoint.finished || allCheckpoints.length === 1 ? 'at' : 'the last at'} ${formatLocalTime(lastCheckpoint.at, nowMs)}`;
}

/** Describes the trigger, such as `label by anna`. Returns null if a user submitted the task. */
export const triggerText = ({ trigger }: Pick<TaskJson, 'trigger'>): string | null =>
  trigger && `${trigger.event} by ${trigger.by}`;

export const costText = (costUsd: number | null): string => (costUsd === null ? '-' : formatUsd(costUsd));
