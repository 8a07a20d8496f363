import { oneLine } from '../../base/lines.ts';
import { stripInvisible } from '../../base/text/invisible.ts';
import { visibleText } from '../../forge/text/issue-text.ts';
import { isMeshPullComment } from '../../forge/text/replies.ts';
import { cutMiddle } from '../../protocol/conversation/excerpt.ts';
import { type Passage, PassageIds } from '../../protocol/conversation/passages.ts';
import { digestOf } from '../../protocol/values/attempt/passage-version.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { opinionRule } from '../conversation/opinions.ts';
import { passageOfPost } from '../conversation/posts.ts';
import type { FailedCheck, OpenPull, Post } from './open-pull.ts';
import type { FollowUpNeed, ReviewNeed, ReviewThread } from './pull-to-task.ts';

const maxHunkLines = 12;
const maxQuotedPosts = 400;
const maxLastMessageBytes = 16 * 1024;

/** `forge/git/undone-change.ts` later checks that the agent has followed this instruction. */
const keepOthersChange =
  'Somebody else made this pull request, and a person may have approved it. Leave its change in place: revert none of it, and keep the versions that it sets. If it cannot be repaired that way, change nothing, and ask what to do.';

/** `forge/git/lost-change.ts` checks this one. */
const keepOwnChange =
  'A person may have approved this pull request. Keep its change, with its tests: adapt it where you must, but drop none of it. If it cannot be repaired that way, change nothing, and ask what to do.';

/** What the agent gets besides the reason for its task. */
export interface FollowUpFacts {
  readonly failedChecks?: readonly FailedCheck[];
  /** The agent's last message, if it has ended with a question. */
  readonly question?: string | null;
  readonly lastReply?: string | undefined;
  /** The comments by users with write access that ask for nothing. */
  readonly remarks?: readonly Post[];
  /** See `conversation/opinions.ts`. */
  readonly opinions?: readonly Passage[];
  readonly isWriter?: (login: string) => boolean;
  readonly isAdopted?: boolean;
}

/** Returns what is new in a follow-up. `watch/conversation/` adds the history, and fits both into the task. */
export function listFollowUpPassages(pull: OpenPull, need: FollowUpNeed, facts: FollowUpFacts): readonly Passage[] {
  const { question, lastReply, remarks = [], opinions = [], isWriter = () => true } = facts;
  // A request that a failed task has left open is asked again, so its digest is that of this task.
  const toRequest = (id: string, text: string, access?: Passage['access']): Passage => ({
    id,
    digest: digestOf(need.key),
    text,
    kind: 'request',
    ...(access && { access }),
  });
  if (need.kind !== 'reviews') {
    const texts = [
      facts.isAdopted ? keepOthersChange : keepOwnChange,
      ...describeRepair(pull, need, facts.failedChecks ?? []),
    ];
    return [...texts.map((text, index) => toRequest(`request-${index}`, text)), ...remarks.map(toRemark)];
  }
  const timed = [
    ...remarks.map((remark) => ({ id: remark.id, at: remark.at, passage: toRemark(remark) })),
    ...need.reviews.map(({ id, by, body, at }) => ({
      id,
      at,
      passage: toRequest(
        `request-${id}`,
        `Comment ${id} on the whole pull request:\n${formatWords(by, body)}`,
        'write',
      ),
    })),
    ...need.threads.map((thread) => ({
      id: Infinity,
      at: thread.comments.at(-1)?.at ?? 0,
      passage: toRequest(`thread-${thread.id}`, formatThread(thread, isWriter), need.isFromBot ? 'none' : 'write'),
    })),
  ];
  const quoted = pull.posts.filter((post) => isWriter(post.by) && isQuotedIn(need, post)).slice(-maxQuotedPosts);
  return [
    question ? toRequest('question-last', formatLastMessage(question)) : [],
    !question && lastReply
      ? { ...toRequest(PassageIds.lastMessage, formatLastMessage(lastReply)), isHistory: true }
      : [],
    need.isFromBot
      ? toRequest('bot-review', `A review bot has written these comments, and no person has read them. ${opinionRule}`)
      : [],
    timed.sort((a, b) => a.at - b.at || a.id - b.id).map(({ passage }) => passage),
    (facts.failedChecks ?? []).map((check, index) => toRequest(`check-${index}`, formatFailedCheck(check))),
    opinions,
    quoted.map((post) => ({ ...passageOfPost(post), text: '' })),
  ].flat();
}

export const isQuotedIn = ({ reviews, threads }: ReviewNeed, post: Post): boolean =>
  post.place === 'line'
    ? threads.some(({ comments }) => comments.some(({ id }) => id === post.id))
    : reviews.some(({ id, isComment = false }) => id === post.id && isComment === (post.place !== 'review'));

/** The agent gets its own last message, because a reply such as "take the second one" makes no sense without it. */
const formatLastMessage = (message: string): string =>
  `Your last message, before the new comments:\n${cutMiddle(visibleText(message), maxLastMessageBytes)}`;

const toRemark = (post: Post): Passage => ({
  ...passageOfPost(post, 'A remark (not a request by itself)'),
  access: 'write',
});

function describeRepair(
  pull: OpenPull,
  need: Exclude<FollowUpNeed, ReviewNeed>,
  failedChecks: readonly FailedCheck[],
): readonly string[] {
  if (need.kind === 'conflict') return [`The branch \`${pull.branch}\` conflicts with \`${pull.base}\`.`];
  return [
    ...(need.isFromQueue
      ? [
          `These checks pass on the branch alone. They failed in the merge queue, together with the newest \`${pull.base}\`.`,
        ]
      : []),
    ...(need.recheckReport === undefined
      ? []
      : [
          `The checks fail. They ran on the merge with the newest \`${pull.base}\`, so the cause is in the change, or in how it fits that branch.`,
          need.recheckReport,
        ]),
    ...failedChecks.map(formatFailedCheck),
    ...(need.baseFailureNames.length === 0
      ? []
      : [`These checks fail on \`${pull.base}\` too, so leave them as they are: ${need.baseFailureNames.join(', ')}.`]),
  ];
}

function formatThread({ id, comments }: ReviewThread, isWriter: (login: string) => boolean): string {
  const [firstComment] = comments;
  if (firstComment === undefined) return '';
  const commentLines = comments.map(({ by, body }) => {
    if (isMeshPullComment(body)) return formatWords('You', body);
    // An outsider's line must not look like the next comment.
    return isWriter(by) ? formatWords(by, body) : formatWords(`${by} (no write access)`, body).replaceAll('\n', '\n> ');
  });
  return [
    `Comment ${id} on ${firstComment.path}, ${firstComment.position}:`,
    ...firstComment.hunk.split('\n').slice(-maxHunkLines),
    ...commentLines,
  ].join('\n');
}

/** A code block, such as a suggestion, must open at the start of a line. */
function formatWords(author: string, body: string): string {
  const text = visibleText(body).trim();
  return `${author}:${text.includes('\n') ? '\n' : ' '}${text}`;
}

function formatFailedCheck({ name, step, outputText, annotations, log }: FailedCheck): string {
  const details = [
    ...(outputText === '' ? [] : [`It says:\n${outputText}`]),
    ...(annotations.length === 0 ? [] : [`Its comments on lines:\n${annotations.join('\n')}`]),
    ...(log === null ? [] : [`Its log:\n${log}`]),
  ];
  const headline = `The check \`${name}\` failed${step === null ? '' : ` in the step \`${step}\``}.`;
  return [headline, ...(details.length === 0 ? ['(The server does not show why.)'] : details)].join('\n');
}

const titlePrefixes = {
  reviews: 'Answer the comments on',
  checks: 'Fix the checks of',
  conflict: 'Resolve the conflicts of',
  recheck: 'Recheck',
  test: 'Test',
} as const;

export const followUpTitle = (
  { number, title }: OpenPull,
  { kind }: { readonly kind: keyof typeof titlePrefixes },
): string => oneLine(stripInvisible(`${titlePrefixes[kind]} #${number}: ${title}`), Limits.title);
