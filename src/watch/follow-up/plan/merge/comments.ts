/** What the mesh says on a pull request about the decision of `decideMerge`. The words are in `mergeTable`. */
import { clip } from '../../../../base/lines.ts';
import { sanitizeSummary } from '../../../../forge/text/summary.ts';
import type { TaskKey } from '../../../../protocol/values/ids.ts';
import type { MergeReason } from '../../../../view/merge-reason.ts';
import { type Markdown, rowOf } from '../../../../view/text/merge-table.ts';
import { describeMergeReason } from '../../../../view/text/merge-text.ts';
import { noAgentTopicOf } from '../context.ts';
import { commentOnce, formatCodeSpans, type PlanInput, type PullAction } from '../state.ts';
import { areListed, groupWarnings, type KeyedWarning, toListTopic } from './acceptance.ts';
import {
  type Approval,
  approvalOf,
  type CommandFlaw,
  endTopicOf,
  findFlaw,
  findLabelApproval,
  findMergeCommand,
  listMergeCommands,
} from './approval.ts';
import type { MergeDecision } from './decide.ts';
import { listRequirements } from './requirements.ts';
import { describeNeeds } from './status.ts';

const notMerged = '**issue-mesh** has not merged this pull request.';
const maxListedNames = 20;

const markdown: Markdown = {
  code: (...names) =>
    formatCodeSpans(names.slice(0, maxListedNames)) +
    (names.length > maxListedNames ? ` and ${names.length - maxListedNames} more` : ''),
  link: (text, url) => {
    const page = URL.parse(url ?? '')?.href;
    return page === undefined ? text : `[${text}](<${page}>)`;
  },
};

/** Answers a need for an agent, which may not work on this pull request. */
export const planNoAgentComment = (input: PlanInput, key: TaskKey, reason: MergeReason): PullAction | null =>
  commentOnce(input, noAgentTopicOf(key), `**issue-mesh** has not started an agent. ${explain(input, reason)}`);

export const planRequirementComment = (input: PlanInput): PullAction | null =>
  listRequirements(input)
    .map((reason) => {
      const row = rowOf(reason.type);
      const id = `waits for ${encodeURIComponent(row.needs?.(reason) ?? '')}`;
      return row.announce === undefined ? null : commentOnce(input, id, row.announce(reason, markdown));
    })
    .find((action) => action !== null) ?? null;

/** Says once for each approval what a person must do. `isAtRest`: the mesh has nothing else to try. */
export function planReasonComment(input: PlanInput, decision: MergeDecision, isAtRest: boolean): PullAction | null {
  const { reason } = decision;
  const approval = approvalOf(decision.approval) ?? findMergeCommand(input) ?? findLabelApproval(input);
  const flawComment = planFlawComment(input, approval);
  if (flawComment !== null || approval === undefined || reason === null) return flawComment;
  if (decision.warnings !== undefined) return planWarningList(input, decision.warnings, approval);
  if (hasOlderVersionSaid(input, reason, approval)) return null;
  if (!isCommentDue(input, reason, approval, isAtRest)) return null;
  const { needsPush, hint } = rowOf(reason.type);
  const needsAgent = input.isMergeOnly && needsPush;
  const advice = needsAgent ? 'No agent is working on this pull request. To start one, comment `/peer`.' : hint;
  const id =
    decision.approval?.type === 'ended' ? endTopicOf(approval) : `not merged ${approval.id} ${topicOf(input, reason)}`;
  return commentOnce(input, id, [notMerged, explain(input, reason), advice].filter(Boolean).join(' '));
}

function planWarningList(input: PlanInput, warnings: readonly KeyedWarning[], approval: Approval): PullAction | null {
  if (areListed(input, warnings)) return null;
  const items = groupWarnings(warnings).map((warning) => `- ${explain(input, warning)}`);
  const these = items.length === 1 ? 'this warning' : 'these warnings';
  const text = `${notMerged} Read ${these} first:\n\n${items.join('\n')}\n\nTo accept ${these}, comment \`/peer merge\`.`;
  return commentOnce(input, toListTopic(warnings, approval), text);
}

/** One approval gets one comment on each topic. A check's trouble is news again on each commit. */
function topicOf({ pull }: PlanInput, reason: MergeReason): string {
  if ('check' in reason || 'checks' in reason) return `${reason.type} ${pull.head}`;
  return reason.type;
}

/** Versions up to 0.2 named the topic after the released value. Only a sentence without details is sure to be the same. */
function hasOlderVersionSaid({ notices }: PlanInput, { type }: MergeReason, { id }: Approval): boolean {
  const { wire, needs, explain } = rowOf(type);
  return !needs && !explain && notices.some(({ topic }) => topic === `not merged ${id} ${wire}`);
}

function isCommentDue({ cache }: PlanInput, { type }: MergeReason, approval: Approval, isAtRest: boolean): boolean {
  // `planRequirementComment` has said all there is to say.
  if (type === 'no-changes') return false;
  // The forge may refuse once because the base branch has just moved.
  if (type === 'merge-refused' && cache.refusal?.at === cache.refusal?.since) return false;
  const isCommand = approval.type === 'command' || approval.type === 'label';
  return { always: true, 'on-command': isCommand, 'after-repairs': isCommand && isAtRest, never: false }[
    rowOf(type).comment
  ];
}

const explain = (input: PlanInput, reason: MergeReason): string =>
  rowOf(reason.type).explain?.(reason, markdown) ??
  `The merge ${sanitizeSummary(clip(describeMergeReason(reason.type, describeNeeds(input, reason)), 1_000))}.`;

const flawTexts: Readonly<Record<CommandFlaw, string>> = {
  'in-review': 'is part of a review',
  'other-text': 'is in a comment with other text',
  edited: 'was edited',
  expired: 'is more than two weeks old, or was posted before this repository was watched',
  'given-to-agent': 'was already passed to an agent as an instruction',
};

/** Answers the last `/peer merge` if it does not count, unless an approval has come with it or after it. */
function planFlawComment(input: PlanInput, approval: Approval | undefined): PullAction | null {
  const command = listMergeCommands(input).at(-1);
  if (command === undefined || command.at < (approval?.at ?? 0)) return null;
  const flaw = approval?.type === 'review' && approval.id === command.id ? null : findFlaw(input, command);
  if (flaw === null) return null;
  const text = `**issue-mesh** ignored a \`/peer merge\` that ${flawTexts[flaw]}. To merge this pull request, post a new comment that contains only \`/peer merge\`.`;
  return commentOnce(input, `no yes ${command.id}`, text);
}
