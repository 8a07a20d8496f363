import { pluralize } from '../../base/console-text.ts';
import { findClosestWord } from '../../base/text/closest-word.ts';
import { hasLabel, planLabelOf } from '../../protocol/watching/labels.ts';
import type { Explanation, Reason } from '../reason.ts';
import { describeRemoteWork, joinWords } from './cause-text.ts';

/** Why the mesh does what it does, and what a person can do next. */
export interface ReasonText {
  readonly why: string;
  readonly next: string | null;
}

type CommandFacts = Pick<Extract<Reason, { type: 'stopped' }>, 'by' | 'at' | 'source'>;
type TimeFormatter = (at: number) => string;

/** As in `the label from anna (14:00)`. */
export const formatCommand = ({ by, at, source }: CommandFacts, formatTime: TimeFormatter): string =>
  `the ${source === 'label' ? 'label' : 'comment'}${by === null ? '' : ` from ${by}`} (${formatTime(at)})`;

export function describeReason(explanation: Explanation, formatTime: TimeFormatter): ReasonText {
  const { reason, repository, number, isPull, isOpen, isPolled, watchLabel, onlyFrom } = explanation;
  const subject = isPull ? 'pull request' : 'issue';
  const reopen = isOpen ? '' : `reopen the ${subject}, and `;
  const start = isPull
    ? `To have the pull request tested and merged, ${reopen}comment \`/peer merge\` on it (\`peer merge\` approves only what the mesh has tested). To also let an agent fix it, comment \`/peer\`.`
    : `To start work, ${reopen}comment \`/peer\` on the issue.`;
  switch (reason.type) {
    case 'no-command':
      return {
        why: `Nobody has added the label \`${watchLabel}\` or commented \`/peer\`.${hintAtLabel(explanation)}`,
        next: start,
      };
    case 'not-allowed':
      return {
        why: 'All requests came from accounts that are not allowed to start work.',
        next: `${start} ${onlyFrom ? `This mesh takes requests only from ${joinWords(onlyFrom, 'and')}.` : `You need write access to ${repository}.`}`,
      };
    case 'too-old': {
      const backlog = ` To start all labelled issues, run \`peer watch --repo ${repository} --backlog\`.`;
      const why = `The mesh ignores ${formatCommand(reason, formatTime)}, because ${ageLimits[reason.limit]}.`;
      return { why, next: start + (reason.source === 'label' && !isPull ? backlog : '') };
    }
    case 'answered':
      return {
        why: `The mesh replied to ${formatCommand(reason, formatTime)}: ${toPlainText(reason.answer)}`,
        next: null,
      };
    case 'stopped':
      return { why: formatStop(reason, formatTime), next: start };
    case 'blocked':
      return {
        why: `The issue is blocked until ${joinWords(reason.blockers, 'and')} ${reason.blockers.length === 1 ? 'is' : 'are'} closed.`,
        next: 'The work will then start automatically. To start it now, comment `/peer` on the issue.',
      };
    case 'queued':
      return {
        why: `The issue is waiting for a free slot: ${repository} has ${pluralize(reason.taken, 'issue')} in progress or in review, and its limit is ${reason.maxOpen} (\`--max-open\`).`,
        next: 'When a pull request is merged or closed, the issue that was labelled first starts. To start this issue now, comment `/peer` on it.',
      };
    case 'mesh-full':
      return {
        why: 'The mesh has reached its limit of open tasks.',
        next: 'The work starts when other tasks end. To list them, run `peer tasks`.',
      };
    case 'due':
      return isPolled
        ? {
            why: `The mesh has not acted on ${formatCommand(reason, formatTime)} yet.`,
            next: 'Wait for the next poll, which usually comes within 30 seconds. Many labels at once take several polls.',
          }
        : {
            why: `No PC is polling ${repository}, so the mesh has not seen ${formatCommand(reason, formatTime)}.`,
            next: 'Run `peer watch` to see why.',
          };
    case 'working':
      return { why: 'The issue has a task that is still open.', next: null };
    case 'claimed':
      return {
        why: `${describeRemoteWork(reason.by)}.`,
        next: 'Comment `/peer` with a message for its agent, or `/peer stop`.',
      };
    case 'needs-person':
      return needs[reason.need];
    case 'has-pull':
      return {
        why: `The work continues in pull request #${reason.pull}.`,
        next: `Run \`peer task ${repository}#${reason.pull}\`.`,
      };
    case 'finished': {
      const why = 'Nothing will start, because nobody has requested more work since the last task ended.';
      const hint = ` The label \`${watchLabel}\` starts work only when someone adds it.`;
      return { why: why + (hasLabel(explanation.labels, watchLabel) ? hint : ''), next: start };
    }
    case 'parent':
      return reason.isStopped
        ? {
            why: 'The issue is split into parts, and the work on them is stopped.',
            next: `To continue, ${reopen}comment \`/peer\` on the issue.`,
          }
        : { why: 'The issue is split into parts.', next: null };
    case 'part':
      return reason.isParentStopped
        ? {
            why: `The issue is a part of #${reason.parent}, whose parts are stopped.`,
            next: `To continue, comment \`/peer\` on #${reason.parent}.`,
          }
        : {
            why: `The issue is a part of #${reason.parent}, and starts when the parts before it are merged.`,
            next: `Run \`peer task ${repository}#${reason.parent}\` to see all parts.`,
          };
    case 'followed':
      return isPolled
        ? describeFollowing(reason)
        : {
            why: `No PC is polling ${repository}, so nothing happens on #${number}.`,
            next: 'Run `peer watch` to see why.',
          };
    case 'other-mesh':
      return {
        why: "A colleague's mesh has opened the pull request, so this mesh does not work on it.",
        next: 'To have that mesh merge the pull request, comment `/peer merge` on it, or run `peer merge` on one of its PCs.',
      };
    case 'pull-ended':
      return {
        why: `The pull request is ${reason.state}.`,
        next: 'To request more work, comment `/peer` on an open issue.',
      };
  }
}

function describeFollowing({ isMergeOnly, merge }: Extract<Reason, { type: 'followed' }>): ReasonText {
  const why = isMergeOnly
    ? 'The merge is approved, by `/peer merge` or by the merge label. No agent works on the pull request.'
    : 'The mesh is tracking the pull request. An agent fixes failed checks and merge conflicts.';
  const next = {
    requested:
      'The mesh merges the pull request when its tests and CI pass. A newer comment or a person’s commit cancels the approval. If you need to act, the mesh comments on the pull request.',
    possible:
      'To merge the pull request, comment `/peer merge` on it, or run `peer merge` once the mesh has tested it.',
    'by-hand': 'The mesh does not merge this pull request. Merge it yourself.',
  };
  return { why, next: next[merge] };
}

const ageLimits = {
  watch: 'it is from before the repository was watched',
  age: 'it is more than 14 days old',
  expired: 'the mesh stops tracking a pull request two weeks after opening it',
  pruned: 'the mesh has deleted its records of tasks from that time, and may already have done the work',
} as const;

const needs = {
  answer: {
    why: 'The agent asked a question.',
    next: 'Answer it on the issue, in a comment that starts with `/peer`.',
  },
  approval: { why: "The agent's plan is waiting for approval.", next: 'Comment `/peer approve` on the issue.' },
  retry: { why: 'The last task failed.', next: 'To try again, comment `/peer` on the issue.' },
} as const;

function formatStop({ by, at, source }: CommandFacts, formatTime: TimeFormatter): string {
  const deeds = {
    closed: 'closed the issue',
    label: 'removed the label',
    comment: 'commented `/peer stop`',
    review: 'commented `/peer stop`',
  };
  return `The work is stopped, because ${by ?? 'someone'} ${deeds[source]} (${formatTime(at)}).`;
}

function hintAtLabel({ labels, watchLabel, isPull }: Explanation): string {
  const planLabel = planLabelOf(watchLabel);
  if (isPull && hasLabel(labels, planLabel)) return ` The label \`${planLabel}\` has no effect on a pull request.`;
  // A label that was renamed, or that came with an imported issue, has no event under this name.
  if (hasLabel(labels, watchLabel)) return ' The label is present, but the history does not show who added it.';
  const similar = labels.find((label) => findClosestWord(label, [watchLabel, planLabel]) !== null);
  return similar === undefined ? '' : ` The label \`${similar}\` looks similar, but starts nothing.`;
}

const toPlainText = (markdown: string): string =>
  markdown.replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1').replaceAll('**', '');
