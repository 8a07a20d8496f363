import { stripInvisible } from '../../base/invisible.ts';
import { clip, oneLine, truncateUtf8 } from '../../base/lines.ts';
import { visibleText } from '../../forge/text/issue-text.ts';
import { isMeshPullComment } from '../../forge/text/replies.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { FailedCheck, OpenPull, Post } from './open-pull.ts';
import type { FollowUpNeed, ReviewThread } from './pull-to-task.ts';

const maxHunkLines = 12;
/** Limits for the comments that are only context, so that the actual requests still fit into the prompt. */
const maxRemarks = 10;
const maxRemarkLength = 2_000;
const maxLastMessageBytes = 16 * 1024;

/** `forge/git/undone-change.ts` later checks that the agent has followed this instruction. */
const keepTheChange =
  'Somebody else made this pull request, and a person may have approved it. Leave its change in place: revert none of it, and keep the versions that it sets. If it cannot be repaired that way, change nothing, and ask what to do.';

export function buildFollowUpPrompt(
  pull: OpenPull,
  need: FollowUpNeed,
  failedChecks: readonly FailedCheck[],
  question: string | null = null,
  remarks: readonly Post[] = [],
  isAdopted = false,
): string {
  const rules = isAdopted && need.kind !== 'reviews' ? [keepTheChange] : [];
  const earlier = need.kind === 'reviews' && question ? [formatLastMessage(question)] : [];
  const sections = [...rules, ...earlier, ...promptSections(pull, need, failedChecks, remarks.slice(-maxRemarks))];
  return truncateUtf8(sections.join('\n\n'), Limits.prompt);
}

/** The agent gets its own last message, because a reply such as "take the second one" makes no sense without it. */
export const formatLastMessage = (message: string): string =>
  truncateUtf8(`Your last message, before the new comments:\n${visibleText(message)}`, maxLastMessageBytes);

const formatRemark = ({ by, body }: Post): string =>
  `A remark, which is not a request by itself:\n${by}: ${clip(visibleText(body).trim(), maxRemarkLength)}`;

function promptSections(
  pull: OpenPull,
  need: FollowUpNeed,
  failedChecks: readonly FailedCheck[],
  remarks: readonly Post[],
): readonly string[] {
  switch (need.kind) {
    case 'reviews':
      return [
        ...remarks.map((remark) => ({ ...remark, text: formatRemark(remark) })),
        ...need.reviews.map(({ id, by, body, at }) => ({
          id,
          at,
          text: `Comment ${id} on the whole pull request:\n${by}: ${visibleText(body).trim()}`,
        })),
        ...need.threads.map((thread) => ({
          id: Infinity,
          at: thread.comments.at(-1)?.at ?? 0,
          text: formatThread(thread),
        })),
      ]
        .sort((a, b) => a.at - b.at || a.id - b.id)
        .map(({ text }) => text);
    case 'checks':
      return [
        ...(need.isFromQueue
          ? [
              `These checks pass on the branch alone. They failed in the merge queue, together with the newest \`${pull.base}\`.`,
            ]
          : []),
        ...(need.recheckReport === undefined
          ? []
          : [`The checks fail on the merge with the newest \`${pull.base}\`.`, need.recheckReport]),
        ...failedChecks.map(formatFailedCheck),
        ...(need.baseFailureNames.length === 0
          ? []
          : [
              `These checks fail on \`${pull.base}\` too, so leave them as they are: ${need.baseFailureNames.join(', ')}.`,
            ]),
        ...remarks.map(formatRemark),
      ];
    case 'conflict':
      return [`The branch \`${pull.branch}\` conflicts with \`${pull.base}\`.`, ...remarks.map(formatRemark)];
  }
}

function formatThread({ id, comments }: ReviewThread): string {
  const [firstComment] = comments;
  if (firstComment === undefined) return '';
  const commentLines = comments.map(
    ({ by, body }) => `${isMeshPullComment(body) ? 'You' : by}: ${visibleText(body).trim()}`,
  );
  return [
    `Comment ${id} on ${firstComment.path}, ${firstComment.position}:`,
    ...firstComment.hunk.split('\n').slice(-maxHunkLines),
    ...commentLines,
  ].join('\n');
}

function formatFailedCheck({ name, step, outputText, annotations, log }: FailedCheck): string {
  const details = [
    ...(outputText === '' ? [] : [`It says:\n${outputText}`]),
    ...(annotations.length === 0 ? [] : [`Its comments on lines:\n${annotations.join('\n')}`]),
    ...(log === null ? [] : [`The end of its log:\n${log}`]),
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
