import {
  formatElapsed,
  formatLocalTime,
  pluralize,
  sanitizeLine,
  sanitizeName,
  shellQuote,
} from '../base/console-text.ts';
import { majorityOf } from '../election/majority.ts';
import { formatUsd } from '../protocol/values/money.ts';
import type { TaskJson } from './task-json.ts';
import { testProblemText } from './test-problem-text.ts';

/** Formats a task's state for display. */

/** Returns the printable name of a PC. */
export type PeerNameLookup = (peer: string | null) => string;

interface MeshNames {
  readonly peers: readonly { readonly peer: string; readonly name: string }[];
  /** The names of all peers ever seen, by id. */
  readonly names: Readonly<Record<string, string>>;
}

export function createNameLookup(status: MeshNames): PeerNameLookup {
  const onlinePeers = status.peers.map(({ peer, name }) => [peer, name] as const);
  const names = new Map<string, string>([...Object.entries(status.names), ...onlinePeers]);
  return (peer) => (peer === null ? '-' : sanitizeName(names.get(peer) ?? peer.slice(-8)));
}

/** Names the PC that submitted the task. A temporary client, used on a PC without a running peer, has no known name. */
export const submitterText = ({ submitter }: Pick<TaskJson, 'submitter'>, nameOf: PeerNameLookup): string =>
  nameOf(submitter) === submitter.slice(-8) ? 'a PC whose peer was off' : nameOf(submitter);

export const isEnded = ({ state }: Pick<TaskJson, 'state'>): boolean =>
  state === 'done' || state === 'failed' || state === 'cancelled';

/**
 * Describes the open tasks that have to wait when the last PC of the mesh stops. Returns null if there are none, or if
 * another PC is online.
 */
export function remainingTasksText({
  tasks,
  peers,
}: MeshNames & { readonly tasks: readonly TaskJson[] }): string | null {
  const openCount = tasks.filter((task) => !isEnded(task)).length;
  if (openCount === 0 || peers.length > 1) return null;
  return `${pluralize(openCount, 'task')} ${openCount === 1 ? 'waits' : 'wait'} until a PC of the mesh runs again`;
}

/** Whether two peers may be working on the task. This can happen in a mesh of two PCs, or after an adoption. */
export const isForked = (task: TaskJson): boolean => task.generation.forced && !isEnded(task);

/** Whether a majority of the electors is unreachable from the peer that reported the task. */
export const hasLostMajority = ({ electors }: Pick<TaskJson, 'electors'>): boolean =>
  electors.filter(({ reachable }) => reachable).length < majorityOf(electors.length);

/** Returns the status as a display word. `stalled` means that the task's electors are unreachable. */
export function statusWord({ status, state, waiting, answered, resolution }: TaskJson): string {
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

/**
 * Returns the question that a failed task ended with, even if it has since been answered, or else the failure reason.
 */
export function failureText({ question, answered, reason }: TaskJson): string | null {
  const finalQuestion = question ?? answered;
  return finalQuestion == null ? reason : splitQuestion(finalQuestion).asked;
}

/**
 * Points to the next round: `retried as 3f9a01c2`, or `goes on as …` after an answer. Returns null if there is none.
 */
export const nextRoundText = ({ retriedAs, answered }: Pick<TaskJson, 'retriedAs' | 'answered'>): string | null =>
  retriedAs && `${answered === undefined ? 'retried' : 'goes on'} as ${retriedAs.slice(0, 8)}`;

/**
 * Splits an agent's message into its findings (`said`) and its question (`asked`). The question starts at the first
 * line with a question mark and includes everything after it, such as a list of choices. Without a question mark, the
 * whole message is the question.
 */
export function splitQuestion(question: string): { readonly said: readonly string[]; readonly asked: string } {
  const lines = question.split('\n').filter((line) => line.trim() !== '');
  const firstQuestionLine = lines.findIndex((line) => /[?？؟](?![\w.?=/])/.test(line));
  // If the question mark is in a list item, start at the line that introduces the list.
  const start = lines.findLastIndex(
    (line, index) => index <= firstQuestionLine && !/^\s*(?:[-*•]|\w[.)])\s/.test(line),
  );
  const from = Math.max(0, start);
  return { said: lines.slice(0, from), asked: lines.slice(from).join(' / ') };
}

/** Tells the user how to answer the agent's question. */
export const answerHint = ({ id }: Pick<TaskJson, 'id'>): string => `\`peer answer ${id.slice(0, 8)} TEXT\` answers`;

/** Suggests the user's next step for a task that failed or asked a question. */
export function nextStepText(task: TaskJson, nameOf: PeerNameLookup): string | null {
  const shortId = task.id.slice(0, 8);
  if (task.status === 'needs-answer')
    return `${answerHint(task)}, and the work goes on; or \`peer dismiss ${shortId}\` if nothing is left to do`;
  if (task.status !== 'failed' || task.pruned === true) return null;
  return (
    keptWorkText(task, nameOf) ?? `\`peer retry ${shortId}\` tries it again; \`peer dismiss ${shortId}\` gives it up`
  );
}

/** Says where a failed task's work is saved and how to use it. Returns null if no work is left. */
export function keptWorkText({ id, keptWork, attempts, retriedAs }: TaskJson, nameOf: PeerNameLookup): string | null {
  if (retriedAs !== null) return null;
  const retry = `\`peer retry ${id.slice(0, 8)}\``;
  const unsaved = attempts.findLast(({ keptIn }) => keptIn !== null);
  const folder = unsaved === undefined ? null : `in ${unsaved.keptIn} on ${nameOf(unsaved.worker)}`;
  if (keptWork === null) return folder && `kept ${folder}: ${retry} continues there`;
  const { finished, until, peers } = keptWork;
  const retryEffect = finished ? 'publishes it without running an agent' : 'continues from it';
  const unsavedSuffix = folder === null || finished ? '' : `; other changes are ${folder}`;
  return `kept on ${peersText(peers)} until ${formatLocalTime(until)}: ${retry} ${retryEffect}${unsavedSuffix}`;
}

/** Lists peers, such as `alpha, beta (unreachable)`. */
export const peersText = (peers: TaskJson['electors']): string =>
  peers.map(({ name, reachable }) => `${sanitizeName(name)}${reachable ? '' : ' (unreachable)'}`).join(', ');

/** Describes the result: the pull request, or else the branch and a command that shows it. */
export function resultText({ id, repository, result }: TaskJson): string {
  if (result === null) return '-';
  const { pullRequest, branch, branchState, verified, testProblem, secondLook } = result;
  if (branchState !== undefined) return `branch ${branch} (${branchState})`;
  const failing = `not ready: its tests fail (\`peer logs ${id.slice(0, 8)}\`)`;
  const untested = verified === null ? 'not tested' : failing;
  const tested =
    verified === true ? '' : `, ${testProblem ? `not verified: ${testProblemText(testProblem)}` : untested}`;
  const note = secondLook === undefined ? tested : `${tested}, ${agentReviewText(secondLook)}`;
  if (pullRequest === null) return `branch ${branch}${note}; see it with \`${showCommand(repository, branch)}\``;
  const statusText = pullStatusText(pullRequest);
  return `${pullRequest.url}${statusText === '' ? '' : ` (${statusText})`}${note}`;
}

type AgentReview = NonNullable<NonNullable<TaskJson['result']>['secondLook']>;

const agentReviewText = ({ by, remarks }: AgentReview): string =>
  remarks === null
    ? `not reviewed: ${sanitizeName(by)} failed`
    : `reviewed by ${sanitizeName(by)} (${remarksText(remarks)})`;

const remarksText = (count: number): string => (count === 1 ? '1 remark' : `${count || 'no'} remarks`);

/** Returns the URL of the task's pull request, or else of its issue. Null if it has neither. */
export const webUrlOf = ({ result, issueUrl }: TaskJson): string | null => result?.pullRequest?.url ?? issueUrl;

/** Like `webUrlOf`, but prefers an earlier round's open pull request to the issue. */
export function latestWebUrlOf(task: TaskJson, tasks: readonly TaskJson[]): string | null {
  if (task.result?.pullRequest) return webUrlOf(task);
  const roundsWithOpenPull = tasks.filter(
    ({ key, result }) => key === task.key && result?.pullRequest?.state === 'open',
  );
  return webUrlOf(roundsWithOpenPull.toSorted((a, b) => b.round - a.round)[0] ?? task);
}

/** Returns a git command that shows the branch. For a repository on a git server, the command works in any clone. */
const showCommand = (repository: string, branch: string): string =>
  repository.startsWith('/')
    ? `git -C ${toShellArgument(repository)} show ${branch}`
    : `git fetch ${toShellArgument(repository)} ${branch} && git show FETCH_HEAD`;

const toShellArgument = (text: string): string => (/^[\w./:@+-]+$/.test(text) ? text : shellQuote(sanitizeLine(text)));

type PullRequest = NonNullable<NonNullable<TaskJson['result']>['pullRequest']>;

const reviewTexts = { approved: 'approved', 'changes-requested': 'changes requested' } as const;

/**
 * Describes a pull request's state, such as `merged` or `waits for a review by @acme/web, checks passed`. Empty if
 * there is nothing to report.
 */
export function pullStateText({ state, checks, review, waitsFor }: PullRequest): string {
  if (state !== 'open') return state;
  const waitsForText = waitsFor === undefined ? null : `waits for ${sanitizeLine(waitsFor)}`;
  // Put `waitsFor` first: only that part needs the user, and the end may be truncated.
  return [waitsForText, review && reviewTexts[review], checks && `checks ${checks}`].filter(Boolean).join(', ');
}

/** Like `pullStateText`, but reports a stale state as unknown, because the pull request may have been merged since. */
export const pullStatusText = (pull: PullRequest): string =>
  pull.unknownSince === undefined ? pullStateText(pull) : `state not known since ${formatLocalTime(pull.unknownSince)}`;

type Attempt = TaskJson['attempts'][number];

/** Whether the attempt was refused before it did any work. */
export const isUnstarted = ({ outcome, costUsd, checkpoints }: Attempt): boolean =>
  outcome === 'refused' && costUsd === null && checkpoints.length === 0;

/**
 * Returns the history for display. Omits leader changes, and shows the agent's question as a question rather than a
 * failure. `--json` prints the raw events.
 */
export function displayHistory({ history, attempts, question, answered }: TaskJson): TaskJson['history'] {
  const finalQuestion = question ?? answered ?? null;
  const lastAttempt = attempts.at(-1)?.number;
  return history
    .filter(({ event }) => event !== 'leader')
    .map((entry) => {
      const isQuestion = finalQuestion !== null && entry.event === 'ended' && entry.attempt === lastAttempt;
      const event = eventWord(entry.event);
      return isQuestion
        ? { ...entry, event, detail: `attempt ${lastAttempt} asked: ${finalQuestion}` }
        : { ...entry, event };
    });
}

const eventWords: Readonly<Record<string, string>> = { stalled: 'waits', lapsed: 'lost', 'note-late': 'too late' };

/** Returns the display name of a history event. */
export const eventWord = (event: string): string => eventWords[event] ?? event;

const outcomeWords: Readonly<Record<string, string>> = {
  lapsed: 'was lost',
  refused: 'was refused',
  quota: 'met a limit',
  drained: 'was interrupted',
  stopped: 'was stopped',
};

/** Describes how an attempt ended, such as `failed`, `asked` or `was lost`. Returns null while it runs. */
export function outcomeText(attempt: Attempt, task: TaskJson): string | null {
  if (isUnstarted(attempt)) return 'did not start';
  if (attempt.taken) return 'was taken over';
  const hasAsked = (task.question ?? task.answered ?? null) !== null && attempt === task.attempts.at(-1);
  return hasAsked ? 'asked' : attempt.outcome && (outcomeWords[attempt.outcome] ?? attempt.outcome);
}

/**
 * Describes an attempt: `2 on desktop for 3 min`, `1 on laptop failed after 4 min, $0.50: …`, `3 on laptop did not
 * start: …`. Omits a reason that repeats the task's own.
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
  const progressText =
    outcome === null ? `for ${duration}` : isUnstarted(attempt) ? outcome : `${outcome} after ${duration}`;
  const cost = costUsd === null ? '' : `, ${formatUsd(costUsd)}`;
  return `${number} on ${nameOf(worker)} ${progressText}${cost}${isReasonRedundant ? '' : `: ${reason}`}`;
}

export function savedText({ attempts }: TaskJson, nowMs: number): string | null {
  const saved = attempts.flatMap(({ checkpoints }) => checkpoints);
  const lastCheckpoint = saved.at(-1);
  if (lastCheckpoint === undefined) return null;
  const subject = lastCheckpoint.finished ? 'the finished work' : pluralize(saved.length, 'checkpoint');
  return `${subject}, ${lastCheckpoint.finished || saved.length === 1 ? 'at' : 'the last at'} ${formatLocalTime(lastCheckpoint.at, nowMs)}`;
}

/** Describes the trigger, such as `label by anna`. Returns null if a user submitted the task. */
export const triggerText = ({ trigger }: Pick<TaskJson, 'trigger'>): string | null =>
  trigger && `${trigger.event} by ${trigger.by}`;

export const costText = (costUsd: number | null): string => (costUsd === null ? '-' : formatUsd(costUsd));

/** Lists the models used, in order: `claude-haiku-5-5, then claude-sonnet-5-6`. Returns null if none is known. */
export const modelsText = ({ attempts }: Pick<TaskJson, 'attempts'>): string | null =>
  [...new Set(attempts.flatMap(({ model }) => model ?? []))].join(', then ') || null;
