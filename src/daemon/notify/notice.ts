import { sanitizeLine } from '../../base/console-text.ts';
import { clip } from '../../base/lines.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { isRecheck, parsePullKey } from '../../protocol/values/task-key.ts';
import { hasConcern } from '../../view/concerns/concerns.ts';
import { type Head, hasWaitedInVain, holdCauseOf, isBad } from '../../view/concerns/head.ts';
import { findCurrentRefusal } from '../../view/task/api-refusals.ts';
import { endTypeOf } from '../../view/task/end-type.ts';
import { followUpGoalOf, taskSubjectOf } from '../../view/task/follow-ups.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { awaitedTestText, headlineOfHead } from '../../view/text/checks/verdict-text.ts';
import { objectionsText } from '../../view/text/checks/wait-text.ts';
import { rowOf } from '../../view/text/merge/merge-table.ts';
import { polledReasonOf, toLowerLabel } from '../../view/text/merge/merge-text.ts';
import { findEndedPart } from '../../view/text/parts-text.ts';
import { needsPermission, permissionHint } from '../../view/text/permission-text.ts';
import { adviseOnSpecialties } from '../../view/text/placement/specialty-hint.ts';
import { formatWaitReason } from '../../view/text/placement/wait-reason.ts';
import { referenceOf } from '../../view/text/task-name.ts';
import {
  awaitsOtherPc,
  findIssueAnswer,
  findMergeReason,
  findRepairState,
  isMerging,
  isRequested,
  type Work,
} from '../../view/work.ts';

/**
 * The events that trigger a notification. Each is sent at most once per topic, and only in this order. `failed` also
 * covers a question from the agent.
 */
export const NoticeEvents = ['waiting', 'failed', 'finished', 'closed', 'merged'] as const;
export type NoticeEvent = (typeof NoticeEvents)[number];

/**
 * A notification about a piece of work. Its strings contain no control characters. No string begins with untrusted text, because
 * a command could parse such text as an option. Users' scripts may filter by `title`, so a title keeps its
 * wording from one version to the next.
 */
export interface Notice {
  readonly event: NoticeEvent;
  readonly title: string;
  readonly text: string;
  /** The URL of the pull request, or else of the issue, or else of the page. */
  readonly url: string | null;
  /** The task's address on the page. Null if this peer serves none. */
  readonly page: string | null;
  /** The step that the work is at. */
  readonly task: string;
  /** The key of the work, such as `github:acme/widgets#7`. */
  readonly key: string;
  readonly repository: string;
}

const maxTitleLength = 100;
const maxReasonLength = 300;

/** What there is to say about a piece of work. */
export interface News {
  readonly event: NoticeEvent;
  /** Names this state of the work, so that it is reported once. */
  readonly topic: string;
  /** The step that has brought the work into this state. */
  readonly step: TaskJson;
  readonly title: string;
  readonly detail: string;
  /** Set if the mesh often ends this state by itself. It is reported only if it lasts. */
  readonly mayPass?: true;
  /** Names a cause that several pieces of work share. One notification covers all of them. */
  readonly sharedCause?: string;
}

/** Returns what needs the person, or that the work is ready or has ended. Null while the mesh is at work. */
export function newsOf(work: Work): News | null {
  switch (work.waitsFor) {
    case 'answer':
    case 'approval':
      return failureNews(work, 'An agent asks a question', formatAnswerHint(work.current));
    case 'parts':
      return newsOfParts(work);
    case 'retry':
      return newsOfFailedTask(work);
    case 'help':
      return newsOfWaitingTask(work);
    case 'fix':
    case 'review':
      return withInboxHint(work, newsOfResult(work));
    default:
      return newsOfEnd(work);
  }
}

/** The hint is in parentheses, so that no full stop touches the URL before it. */
const withInboxHint = (work: Work, news: News | null): News | null =>
  news === null || work.pull === null || isMerging(work) || news.sharedCause !== undefined
    ? news
    : { ...news, detail: `${news.detail} (to decide, run \`peer inbox\`)` };

/** By default, news is reported once for each step, and links to the pull request or names the branch. */
const about = ({ pull, published }: Work, step: TaskJson): Pick<News, 'step' | 'topic' | 'detail'> => ({
  step,
  topic: step.id,
  detail: pull?.url ?? published?.result?.branch ?? '',
});

function failureNews(work: Work, title: string, hint: string): News {
  const { current } = work;
  const reason = clip(sanitizeLine(current.question ?? current.reason ?? ''), maxReasonLength);
  const text = [followUpGoalOf(current) ?? [], reason].flat().join(': ');
  const detail = `${text}${/[.?!]$/.test(text) ? '' : '.'} ${hint}`;
  return { ...about(work, current), event: 'failed', title, detail };
}

function newsOfParts(work: Work): News | null {
  const part = findEndedPart(work);
  if (part === undefined) return null;
  const topic = `${work.id} part ${part.number} ${part.work?.origin.id ?? ''}`;
  const task = part.work === null ? '' : ` (task ${shortTaskId(part.work.current.id)})`;
  const detail = `part ${part.number}${task} ended without being merged. See the issue to retry part ${part.number}, or to continue without it.`;
  return { step: work.current, topic, detail, event: 'failed', title: 'A part needs you', mayPass: true };
}

function newsOfFailedTask(work: Work): News {
  const { current } = work;
  if (needsPermission(current)) {
    const title = 'A change of workflows needs your permission';
    return { ...about(work, current), event: 'failed', title, detail: permissionHint(current) };
  }
  return {
    ...failureNews(work, 'A task has failed', 'To see what happened and to retry, run `peer inbox`.'),
    ...(endTypeOf(current) === 'model-changed' && { mayPass: true }),
  };
}

/** All tasks that a model's API refuses share this topic, so that an outage causes one notification. */
export const outageTopic = 'outage';

function newsOfWaitingTask(work: Work): News | null {
  const { current } = work;
  const { waiting } = current;
  const said = findCurrentRefusal(current);
  if (said !== null) {
    const title = "A model's API keeps refusing a task";
    return { step: current, topic: outageTopic, event: 'waiting', title, detail: clip(said, maxReasonLength) };
  }
  // A user has paused a PC on purpose, or has switched PCs off.
  if (waiting?.type !== 'declined' || waiting.declined.some(({ why }) => why.code === 'paused')) return null;
  const hint = formatSpecialtyHint(current, waiting.declined[0]?.why.code);
  const detail = clip(formatWaitReason(waiting) + hint, maxReasonLength);
  return { ...about(work, current), event: 'waiting', title: 'No PC can take a task', detail, mayPass: true };
}

/** The work is published, and waits for a review or a fix. */
function newsOfResult(work: Work): News | null {
  const { current, pull, head } = work;
  if (head?.checkedBy && hasBaseTurnedRed(work)) {
    const shared = { topic: `base ${lastResultOfNote(work, true).id}`, sharedCause: current.repository };
    return { ...about(work, head.checkedBy), ...shared, event: 'failed', title: 'The checks of a base branch fail' };
  }
  if (findRepairState(work) !== null) return null;
  // Somebody may have to switch on the PC that an approved pull request waits for.
  if (isMerging(work) && !hasBaseTurnedRed(work) && !head?.wait) return null;
  // The PC that has found a bug is asked at once, and its answer is the news.
  if (awaitsOtherPc(work) && !head?.wait && pull !== null && findMergeReason(work) === 'awaits-author') return null;
  const subject = pull === null ? 'A branch' : 'A pull request';
  const step = lastResultOfNote(work);
  const topic = isRecheck(step) ? `${step.result?.commit} ${holdCauseOf(step)}` : step.id;
  const news = { ...about(work, step), topic, event: 'finished' } as const;
  if (head && isBad(head))
    return {
      ...news,
      title: `${subject} needs you: ${nameProblem(head)}`,
      ...(isRecheck(step) && { mayPass: true }),
    };
  if (work.waitsFor === 'review')
    return { ...news, title: `${subject} ${readinessOf(work)}`, ...(awaitsPoll(work, step) && { mayPass: true }) };
  const title = `${subject} needs you: CI fails`;
  return { ...about(work, current), topic: `ci ${head?.commit}`, event: 'failed', title, mayPass: true };
}

function newsOfEnd(work: Work): News | null {
  const { current, status, pull } = work;
  const news = about(work, current);
  if (current.afterParts && current.result?.nothingToDo)
    return { ...news, event: 'finished', title: 'All parts are done', detail: 'nothing is left to do' };
  if (findIssueAnswer(work) !== null) {
    const detail = `the issue stays open. To read the answer, run \`peer task ${referenceOf(current)}\`.`;
    return { ...news, event: 'finished', title: 'An agent has answered without a change', detail };
  }
  // The parent issue gets the notifications about its parts.
  if (work.origin.part !== undefined) return null;
  // Only a person merges or deletes a branch that has no pull request.
  if (pull === null) return null;
  if (status !== 'merged' && status !== 'closed') return null;
  return { ...news, event: status, title: `A pull request was ${status}` };
}

function formatAnswerHint(task: TaskJson): string {
  return task.plan === undefined
    ? `To answer, run \`peer inbox\` or \`peer answer ${referenceOf(task)} TEXT\`.`
    : 'To read the plan, and to approve or correct it, run `peer inbox`.';
}

/** If even the first group of declining PCs lacks a specialty, no PC offers all that the task requires. */
const formatSpecialtyHint = ({ id, requires }: TaskJson, firstCause: string | undefined): string =>
  firstCause === 'requires' ? `. ${adviseOnSpecialties(id, requires, requires)}` : '';

/** A follow-up's commit may have cancelled an approval, which only the next poll shows. */
function awaitsPoll({ pull }: Work, step: TaskJson): boolean {
  if (pull === null || pull.unknownSince !== undefined || parsePullKey(step.key) === null) return false;
  const reason = polledReasonOf(pull);
  return reason === null || reason === 'agent-working';
}

/** Unlike a headline, a title names no command, so that scripts can filter by it. */
function nameProblem(head: Head): string {
  const { state, fact } = headlineOfHead(head);
  if (state === 'failed') return fact;
  if (state === 'removed') return 'it removes tests';
  if (state === 'old-failures') return 'some tests already fail';
  return state === 'no-result' ? 'not verified' : 'its checks fail, with and without the change';
}

/** A notification is sent once, so it leaves out the waits that end by themselves. */
function readinessOf(work: Work): string {
  if (work.head?.wait && !hasWaitedInVain(work.head)) return awaitedTestText(work.head);
  if (work.head && awaitsOtherPc(work)) return `is not verified: ${objectionsText(work.head.objections)}`;
  // Only checks that pass end a hold, and they then say so.
  if (work.head?.verdict !== 'passed' && wasLastVerdictBad(work.steps)) return 'waits for its checks';
  const wait = findMergeReason(work);
  if (wait !== null && rowOf(wait).actor === 'you') return `waits for you: ${toLowerLabel(rowOf(wait))}`;
  if (hasConcern(work.concerns, 'work-left-out')) return 'waits for you: incomplete';
  return hasConcern(work.concerns, 'edited-tests') ? 'is ready, and changes tests' : 'is ready';
}

const wasLastVerdictBad = (steps: readonly TaskJson[]): boolean =>
  holdCauseOf(steps.findLast((step) => step.result?.verified || holdCauseOf(step))) !== null;

const foundRedBase = (step: TaskJson): boolean => isRecheck(step) && holdCauseOf(step) === 'base';

const hasBaseTurnedRed = (work: Work): boolean =>
  holdCauseOf(work.head?.checkedBy) === 'base' && foundRedBase(lastResultOfNote(work, true));

/**
 * Returns the last result that a person waits for: one that they asked for, or that turned the verdict. A conflict that
 * the mesh resolves by itself leaves the work as ready as it was. So does a base branch that breaks and is repaired.
 */
function lastResultOfNote({ steps, current }: Work, withRedBase = false): TaskJson {
  const results = steps.filter((step) => step.result !== null && (withRedBase || !foundRedBase(step)));
  const wasBadBefore = (index: number): boolean => wasLastVerdictBad(results.slice(0, index));
  const isOfNote = (step: TaskJson, index: number): boolean =>
    isRequested(step) || step.round > 1 || wasBadBefore(index) !== wasBadBefore(index + 1);
  return results.findLast(isOfNote) ?? current;
}

export function toNotice({ origin, current, pull }: Work, { event, title, detail }: News, page: string | null): Notice {
  const url = pull?.url ?? origin.issueUrl ?? page;
  return {
    event,
    title,
    text: `"${clip(sanitizeLine(origin.title), maxTitleLength)}" (${sanitizeLine(taskSubjectOf(origin))}): ${sanitizeLine(detail)}`,
    url: url && sanitizeLine(url),
    page,
    task: current.id,
    key: sanitizeLine(origin.key),
    repository: sanitizeLine(origin.repository),
  };
}
