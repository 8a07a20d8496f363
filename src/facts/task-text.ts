import { ago, counted, localTime, nameText, printable, quoted } from '../base/console-text.ts';
import { majorityOf } from '../election/majority.ts';
import { usdText } from '../protocol/values/money.ts';
import type { TaskJson } from './task-json.ts';
import { testProblemText } from './test-problem-text.ts';

/** The words for what there is to say of a task. */

/** The name of a PC, fit to print. */
export type Names = (peer: string | null) => string;

interface Mesh {
  readonly peers: readonly { readonly peer: string; readonly name: string }[];
  /** Of all peers ever met. */
  readonly names: Readonly<Record<string, string>>;
}

export function namesOf(status: Mesh): Names {
  const present = status.peers.map(({ peer, name }) => [peer, name] as const);
  const names = new Map<string, string>([...Object.entries(status.names), ...present]);
  return (peer) => (peer === null ? '-' : nameText(names.get(peer) ?? peer.slice(-8)));
}

/** Who submitted the task. A command on a PC without a running peer has a name that nobody knows. */
export const submitterText = ({ submitter }: Pick<TaskJson, 'submitter'>, nameOf: Names): string =>
  nameOf(submitter) === submitter.slice(-8) ? 'a PC whose peer was off' : nameOf(submitter);

export const isEnded = ({ state }: Pick<TaskJson, 'state'>): boolean =>
  state === 'done' || state === 'failed' || state === 'cancelled';

/** What the last PC of the mesh leaves for its next start when it stops; null if there is nothing, or another PC. */
export function leftText({ tasks, peers }: Mesh & { readonly tasks: readonly TaskJson[] }): string | null {
  const open = tasks.filter((task) => !isEnded(task)).length;
  if (open === 0 || peers.length > 1) return null;
  return `${counted(open, 'task')} ${open === 1 ? 'waits' : 'wait'} until a PC of the mesh runs again`;
}

/** Two PCs, or an adopted task: two peers may then work on it. */
export const isForked = (task: TaskJson): boolean => task.generation.forced && !isEnded(task);

/** As the peer that answered sees it. */
export const hasLostMajority = ({ electors }: Pick<TaskJson, 'electors'>): boolean =>
  electors.filter(({ reachable }) => reachable).length < majorityOf(electors.length);

/** The status in a word for people. `stalled`: its electors are unreachable. */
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

/** What it ended with, if it failed: its question, even if somebody has answered that since, or else the reason. */
export function endingText({ question, answered, reason }: TaskJson): string | null {
  const asked = question ?? answered;
  return asked == null ? reason : partsOf(asked).asked;
}

/** `retried as 3f9a01c2`; null if it was not repeated. After an answer, the same work goes on. */
export const laterText = ({ retriedAs, answered }: Pick<TaskJson, 'retriedAs' | 'answered'>): string | null =>
  retriedAs && `${answered === undefined ? 'retried' : 'goes on'} as ${retriedAs.slice(0, 8)}`;

/**
 * Agents first say what they have found, and then ask. The question begins at the first line with a question mark, and
 * what follows belongs to it, such as a list of choices. Without a question mark, all of it is the question.
 */
export function partsOf(question: string): { readonly said: readonly string[]; readonly asked: string } {
  const lines = question.split('\n').filter((line) => line.trim() !== '');
  const firstAsking = lines.findIndex((line) => /[?？؟](?![\w.?=/])/.test(line));
  // A choice may itself be a question, and needs the line that introduces the list.
  const start = lines.findLastIndex((line, index) => index <= firstAsking && !/^\s*(?:[-*•]|\w[.)])\s/.test(line));
  const from = Math.max(0, start);
  return { said: lines.slice(0, from), asked: lines.slice(from).join(' / ') };
}

/** How to answer the agent's question. */
export const answerText = ({ id }: Pick<TaskJson, 'id'>): string => `\`peer answer ${id.slice(0, 8)} TEXT\` answers`;

/** What a person can do about a task that has failed. */
export function nextText(task: TaskJson, nameOf: Names): string | null {
  const short = task.id.slice(0, 8);
  if (task.status === 'needs-answer')
    return `${answerText(task)}, and the work goes on; or \`peer dismiss ${short}\` if nothing is left to do`;
  if (task.status !== 'failed' || task.pruned === true) return null;
  return keptWorkText(task, nameOf) ?? `\`peer retry ${short}\` tries it again; \`peer dismiss ${short}\` gives it up`;
}

/** Where the work of a failed task is, and how to use it; null if nothing is left. */
export function keptWorkText({ id, keptWork, attempts, retriedAs }: TaskJson, nameOf: Names): string | null {
  if (retriedAs !== null) return null;
  const retry = `\`peer retry ${id.slice(0, 8)}\``;
  const unsaved = attempts.findLast(({ keptIn }) => keptIn !== null);
  const folder = unsaved === undefined ? null : `in ${unsaved.keptIn} on ${nameOf(unsaved.worker)}`;
  if (keptWork === null) return folder && `kept ${folder}: ${retry} continues there`;
  const { finished, until, peers } = keptWork;
  const does = finished ? 'publishes it without running an agent' : 'continues from it';
  const rest = folder === null || finished ? '' : `; other changes are ${folder}`;
  return `kept on ${peersText(peers)} until ${localTime(until)}: ${retry} ${does}${rest}`;
}

/** `alpha, beta (unreachable)` */
export const peersText = (peers: TaskJson['electors']): string =>
  peers.map(({ name, reachable }) => `${nameText(name)}${reachable ? '' : ' (unreachable)'}`).join(', ');

/** The pull request, or else the branch and the command that shows it. */
export function resultText({ id, repository, result }: TaskJson): string {
  if (result === null) return '-';
  const { pullRequest, branch, branchState, verified, testProblem, secondLook } = result;
  if (branchState !== undefined) return `branch ${branch} (${branchState})`;
  const failing = `not ready: its tests fail (\`peer logs ${id.slice(0, 8)}\`)`;
  const untested = verified === null ? 'not tested' : failing;
  const tested =
    verified === true ? '' : `, ${testProblem ? `not verified: ${testProblemText(testProblem)}` : untested}`;
  const note = secondLook === undefined ? tested : `${tested}, ${secondLookText(secondLook)}`;
  if (pullRequest === null) return `branch ${branch}${note}; see it with \`${showCommand(repository, branch)}\``;
  const news = pullNews(pullRequest);
  return `${pullRequest.url}${news === '' ? '' : ` (${news})`}${note}`;
}

type SecondLook = NonNullable<NonNullable<TaskJson['result']>['secondLook']>;

const secondLookText = ({ by, remarks }: SecondLook): string =>
  remarks === null ? `not reviewed: ${nameText(by)} failed` : `reviewed by ${nameText(by)} (${remarksText(remarks)})`;

const remarksText = (count: number): string => (count === 1 ? '1 remark' : `${count || 'no'} remarks`);

/** The task's page in the browser: its pull request, or else its issue. Null if it has neither. */
export const pageOf = ({ result, issueUrl }: TaskJson): string | null => result?.pullRequest?.url ?? issueUrl;

/** The same, but if the last round has no pull request, one that an earlier round has left open comes before the issue. */
export function latestPageOf(task: TaskJson, tasks: readonly TaskJson[]): string | null {
  if (task.result?.pullRequest) return pageOf(task);
  const earlier = tasks.filter(({ key, result }) => key === task.key && result?.pullRequest?.state === 'open');
  return pageOf(earlier.toSorted((a, b) => b.round - a.round)[0] ?? task);
}

/** For a repository on a git server, it works in any clone. */
const showCommand = (repository: string, branch: string): string =>
  repository.startsWith('/')
    ? `git -C ${argument(repository)} show ${branch}`
    : `git fetch ${argument(repository)} ${branch} && git show FETCH_HEAD`;

const argument = (text: string): string => (/^[\w./:@+-]+$/.test(text) ? text : quoted(printable(text)));

type PullRequest = NonNullable<NonNullable<TaskJson['result']>['pullRequest']>;

const reviewTexts = { approved: 'approved', 'changes-requested': 'changes requested' } as const;

/** `merged`, or `waits for a review by @acme/web, checks passed`. Empty if there is no news. */
export function pullFate({ state, checks, review, waitsFor }: PullRequest): string {
  if (state !== 'open') return state;
  const waits = waitsFor === undefined ? null : `waits for ${printable(waitsFor)}`;
  // The end may be cut off, and only this needs a person.
  return [waits, review && reviewTexts[review], checks && `checks ${checks}`].filter(Boolean).join(', ');
}

/** The same for somebody who wants to know whether to review it. It may have been merged since a PC last saw it. */
export const pullNews = (pull: PullRequest): string =>
  pull.unknownSince === undefined ? pullFate(pull) : `state not known since ${localTime(pull.unknownSince)}`;

type Attempt = TaskJson['attempts'][number];

/** Refused before any work. */
export const isUnbegun = ({ outcome, costUsd, checkpoints }: Attempt): boolean =>
  outcome === 'refused' && costUsd === null && checkpoints.length === 0;

/**
 * Without the changes of its leader, which concern nobody, and with the agent's question, which is not a failure. `--json`
 * has the events as they were.
 */
export function whatHappened({ history, attempts, question, answered }: TaskJson): TaskJson['history'] {
  const asked = question ?? answered ?? null;
  const last = attempts.at(-1)?.number;
  return history
    .filter(({ event }) => event !== 'leader')
    .map((one) => {
      const isQuestion = asked !== null && one.event === 'ended' && one.attempt === last;
      const event = eventWord(one.event);
      return isQuestion ? { ...one, event, detail: `attempt ${last} asked: ${asked}` } : { ...one, event };
    });
}

const eventWords: Readonly<Record<string, string>> = { stalled: 'waits', lapsed: 'lost', 'note-late': 'too late' };

/** What people read in place of an event's name. */
export const eventWord = (event: string): string => eventWords[event] ?? event;

const outcomeWords: Readonly<Record<string, string>> = {
  lapsed: 'was lost',
  refused: 'was refused',
  quota: 'met a limit',
  drained: 'was interrupted',
  stopped: 'was stopped',
};

/** How an attempt ended: `failed`, `asked`, `was lost`; null while it runs. */
export function outcomeText(attempt: Attempt, task: TaskJson): string | null {
  if (isUnbegun(attempt)) return 'did not start';
  if (attempt.taken) return 'was taken over';
  const hasAsked = (task.question ?? task.answered ?? null) !== null && attempt === task.attempts.at(-1);
  return hasAsked ? 'asked' : attempt.outcome && (outcomeWords[attempt.outcome] ?? attempt.outcome);
}

/**
 * `2 on desktop for 3 min`, `1 on laptop failed after 4 min, $0.50: …`, `3 on laptop did not start: …`. The task's own
 * reason is not repeated.
 */
export function attemptText(attempt: Attempt, task: TaskJson, nameOf: Names, nowMs: number = Date.now()): string {
  const { number, worker, startedAt, endedAt, reason, costUsd } = attempt;
  const isKnown = reason === null || reason === task.reason;
  const outcome = outcomeText(attempt, task);
  const lasted = ago((endedAt === null ? nowMs : Date.parse(endedAt)) - Date.parse(startedAt));
  const how = outcome === null ? `for ${lasted}` : isUnbegun(attempt) ? outcome : `${outcome} after ${lasted}`;
  const cost = costUsd === null ? '' : `, ${usdText(costUsd)}`;
  return `${number} on ${nameOf(worker)} ${how}${cost}${isKnown ? '' : `: ${reason}`}`;
}

export function savedText({ attempts }: TaskJson, nowMs: number): string | null {
  const saved = attempts.flatMap(({ checkpoints }) => checkpoints);
  const last = saved.at(-1);
  if (last === undefined) return null;
  const what = last.finished ? 'the finished work' : counted(saved.length, 'checkpoint');
  return `${what}, ${last.finished || saved.length === 1 ? 'at' : 'the last at'} ${localTime(last.at, nowMs)}`;
}

/** `label by anna`; null if a person submitted the task. */
export const triggerText = ({ trigger }: Pick<TaskJson, 'trigger'>): string | null =>
  trigger && `${trigger.event} by ${trigger.by}`;

export const costText = (costUsd: number | null): string => (costUsd === null ? '-' : usdText(costUsd));

/** The models that have worked on it, in their order: `claude-haiku-5-5, then claude-sonnet-5-6`. Null if none is known. */
export const modelsText = ({ attempts }: Pick<TaskJson, 'attempts'>): string | null =>
  [...new Set(attempts.flatMap(({ model }) => model ?? []))].join(', then ') || null;
