/** The comments that tell people why a pull request is not merged. The texts of the reasons are in `mergeTable`. */
import { clip } from '../../../../base/lines.ts';
import { toQuote } from '../../../../forge/text/replies.ts';
import { sanitizeSummary } from '../../../../forge/text/summary.ts';
import { cutMiddle } from '../../../../protocol/conversation/excerpt.ts';
import type { TaskKey } from '../../../../protocol/values/ids.ts';
import type { MergeReason } from '../../../../view/merge-reason.ts';
import { objectingPcsText } from '../../../../view/text/checks/wait-text.ts';
import { type Markdown, rowOf } from '../../../../view/text/merge/merge-table.ts';
import { describeMergeReason } from '../../../../view/text/merge/merge-text.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import type { PlanInput } from '../input.ts';
import { commentOnce, formatCodeSpans, type PullAction } from '../steps.ts';
import {
  type Approval,
  approvalOf,
  type CommandFlaw,
  findFlaw,
  findLabelApproval,
  findMergeCommand,
  listMergeCommands,
} from './approval.ts';
import { type MergeDecision, reasonsForPush } from './decide.ts';
import { describeNeeds } from './status.ts';
import { areListed, groupWarnings, type KeyedWarning } from './warnings/acceptance.ts';

/** Names the commit, so that the comment stays true after a repair. */
const notMerged = ({ pull }: PlanInput): string => `**issue-mesh** has not merged commit ${pull.head.slice(0, 7)}.`;
const maxListedNames = 20;
const maxQuoteBytes = 4_000;

const markdown: Markdown = {
  code: (...names) =>
    formatCodeSpans(names.slice(0, maxListedNames)) +
    (names.length > maxListedNames ? ` and ${names.length - maxListedNames} more` : ''),
  link: (text, url) => {
    const page = URL.parse(url ?? '')?.href;
    return page === undefined ? text : `[${text}](<${page}>)`;
  },
  quote: (text) => toQuote(cutMiddle(text, maxQuoteBytes)),
};

/** Explains why no agent may work on this pull request, although one is needed. */
export const planNoAgentComment = (input: PlanInput, taskKey: TaskKey, reason: MergeReason): PullAction | null =>
  commentOnce(input, { type: 'no-agent', taskKey }, `**issue-mesh** has not started an agent. ${explain(reason)}`);

export const planRequirementComment = (input: PlanInput, { requirements }: MergeDecision): PullAction | null =>
  requirements
    .map((reason) => {
      const { needs, announce } = rowOf(reason.type);
      const marker = { type: 'requirement', needs: needs?.(reason) ?? '' } as const;
      return announce === undefined ? null : commentOnce(input, marker, announce(reason, markdown));
    })
    .find((action) => action !== null) ?? null;

/**
 * Comments on what blocks the merge, once per approval and reason. Some reasons are reported only if `isIdle`, which
 * means that the mesh has no repair left to try.
 */
export function* planReasonComment(
  input: PlanInput,
  decision: MergeDecision,
  isIdle: boolean,
): Rule<PullAction | null> {
  const { reason, warnings, requirements } = decision;
  const approval = approvalOf(decision.approval) ?? findMergeCommand(input) ?? findLabelApproval(input);
  const flawComment = planFlawComment(input, approval);
  if (flawComment !== null) return flawComment;
  // A person who merges by hand must know of removed commits too.
  if (warnings !== undefined && (approval !== undefined || reason?.type === 'removed-commits'))
    return yield* planWarningList(input, warnings, approval?.id ?? 0);
  if (approval === undefined || reason === null) return null;
  if (!isCommentDue(input, reason, approval, isIdle)) return null;
  const needsAgent = input.isMergeOnly && reasonsForPush.includes(reason.type);
  const advice = needsAgent && 'An agent works on this pull request only after a `/peer` comment.';
  const text = [
    notMerged(input),
    explain(reason, requirements) + (yield* namePcs(input, reason)),
    advice,
    rowOf(reason.type).hint,
  ]
    .filter(Boolean)
    .join(' ');
  const approvalId = approval.id;
  if (decision.approval?.type === 'cancelled')
    return commentOnce(input, { type: 'approval-cancelled', approvalId }, text);
  // A problem with a CI check is reported again for each new commit.
  const commit = 'check' in reason || 'checks' in reason ? input.pull.head : null;
  return commentOnce(input, { type: 'not-merged', approvalId, reason: reason.type, commit }, text);
}

function* planWarningList(
  input: PlanInput,
  warnings: readonly KeyedWarning[],
  approvalId: number,
): Rule<PullAction | null> {
  if (areListed(input, warnings)) return null;
  const items: string[] = [];
  for (const warning of groupWarnings(warnings)) items.push(`- ${explain(warning)}${yield* namePcs(input, warning)}`);
  const these = items.length === 1 ? 'this warning' : 'these warnings';
  const text = `${notMerged(input)} Read ${these} first:\n\n${items.join('\n')}\n\nTo accept ${these}, comment \`/peer merge\`.`;
  // The marker includes the approval's id. So if someone deletes the list, a new `/peer merge` gets a new list.
  return commentOnce(input, { type: 'warnings', approvalId, keys: warnings.map(({ key }) => key) }, text);
}

/** Says which PC a reason is about, because the reader may have only a phone. A public repository gets no names. */
function* namePcs({ work }: PlanInput, { type }: MergeReason): Rule<string> {
  if (!work?.head || (type !== 'open-objection' && type !== 'awaits-author')) return '';
  if (!(yield* facts.isPrivate())) return ' `peer status` names the PC.';
  return ` The result is needed from ${sanitizeSummary(objectingPcsText(work.head.objections))}.`;
}

function isCommentDue(
  { refusal, work }: PlanInput,
  { type }: MergeReason,
  approval: Approval,
  isIdle: boolean,
): boolean {
  // `planRequirementComment` already comments on an empty pull request.
  if (type === 'no-changes') return false;
  // A PC that has found a bug is asked only while it is on, so that wait is short.
  if (type === 'awaits-author' && !work?.head?.wait) return false;
  // Do not report the first refusal, which may only mean that the base branch has just got a new commit.
  if (type === 'merge-refused' && refusal?.at === refusal?.since) return false;
  const isCommand = approval.type === 'command' || approval.type === 'label';
  return { always: true, 'on-command': isCommand, 'after-repairs': isCommand && isIdle, never: false }[
    rowOf(type).comment
  ];
}

/** Says in Markdown what the reason is. */
export const explain = (reason: MergeReason, requirements: readonly MergeReason[] = []): string =>
  rowOf(reason.type).explain?.(reason, markdown) ??
  `The merge ${sanitizeSummary(clip(describeMergeReason(reason.type, describeNeeds(reason, requirements)), 1_000))}.`;

const flawTexts: Readonly<Record<CommandFlaw, string>> = {
  'in-review': 'is part of a review',
  'other-text': 'is in a comment with other text',
  edited: 'was edited',
  expired: 'is more than two weeks old, or was posted before this repository was watched',
  'given-to-agent': 'was already passed to an agent as an instruction',
};

/** Explains why the last `/peer merge` was ignored, unless the pull request has been approved since. */
function planFlawComment(input: PlanInput, approval: Approval | undefined): PullAction | null {
  const command = listMergeCommands(input).at(-1);
  if (command === undefined || command.at < (approval?.at ?? 0)) return null;
  const flaw = approval?.type === 'review' && approval.id === command.id ? null : findFlaw(input, command);
  if (flaw === null) return null;
  const text = `**issue-mesh** ignored a \`/peer merge\` that ${flawTexts[flaw]}. To merge this pull request, post a new comment that contains only \`/peer merge\`.`;
  return commentOnce(input, { type: 'ignored-merge', commentId: command.id }, text);
}
