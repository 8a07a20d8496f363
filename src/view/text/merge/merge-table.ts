/**
 * The one table of reasons why a pull request is not merged. Status, page, notifications, comments and the list in
 * the OpenAPI document all read it.
 */
import { quoteIfNeeded } from '../../../base/console-text.ts';
import { inlineCode } from '../../../base/lines.ts';
import { type MergeWait, overrulingText } from '../../../protocol/watching/merging.ts';
import type { MergeReason, MergeReasonType, NamedCheck } from '../../merge-reason.ts';

/** Formats untrusted text for a comment. */
export interface Markdown {
  code(...names: readonly string[]): string;
  /** Returns only `text` if there is no valid URL. */
  link(text: string, url: string | null): string;
  quote(text: string): string;
}

export interface MergeRow<Reason = MergeReason> {
  /**
   * A `wait` ends by itself. A `blocker` must be removed. A `warning` must be accepted. `approval`: the pull request has
   * no approval to merge, or has lost it.
   */
  readonly kind: 'wait' | 'warning' | 'blocker' | 'approval';
  /** Who must act. */
  readonly actor: 'you' | 'CI' | 'the mesh' | 'the bot' | 'another PC';
  /** The released value of the field `merge`, which programs read. `consent` also leaves the merge queue. */
  readonly wire: MergeWait;
  /** For a badge or a heading. */
  readonly label: string;
  /** Follows "waits for you:", and is true without the reason's details. */
  readonly text: string;
  /** What a person must give, with the details. It is the released field `waitsFor`, and replaces `text`. */
  needs?(reason: Reason): string | undefined;
  /** Makes a sentence of `needs`, if "the pull request needs …" does not fit. */
  phrase?(needs: string): string;
  /**
   * When the mesh comments on an approved pull request.
   *
   * - `always`, because the forge does not show the cause. The progress comment on the issue then names the cause too.
   * - `on-command`: only after `/peer merge` or the merge label, which ask for an answer.
   * - `after-repairs`: like `on-command`, but not before the agents have done what they can.
   */
  readonly comment: 'always' | 'on-command' | 'after-repairs' | 'never';
  /** Whole sentences for that comment, in place of `text`. */
  explain?(reason: Reason, markdown: Markdown): string;
  /** A sentence that the comment ends with. */
  readonly hint?: string;
  /** A comment that the mesh posts once, even without an approval. */
  announce?(reason: Reason, markdown: Markdown): string;
  /** The place in a line of `peer status`. What makes a review pointless comes `first`, where no narrow screen cuts it. */
  readonly inRow: 'first' | 'last' | 'no';
  /** The words in that line, if neither `needs` nor `label` says what to do. */
  readonly brief?: string;
  /** The pull request counts as ready: it lacks only a person's decision. */
  readonly isReady?: true;
}

type MergeTable = { readonly [Type in MergeReasonType]: MergeRow<Extract<MergeReason, { readonly type: Type }>> };

const wait = { kind: 'wait', actor: 'the mesh', comment: 'never', inRow: 'last' } as const;
const blocker = { kind: 'blocker', actor: 'you', comment: 'on-command', inRow: 'last' } as const;
const repairable = { ...blocker, comment: 'after-repairs', inRow: 'first' } as const;
const requirement = { ...blocker, wire: 'rules', label: 'Not ready' } as const;
const ciBlocker = { ...blocker, wire: 'ci', label: 'Blocked by CI', comment: 'always' } as const;
const onHold = { wire: 'consent', label: 'On hold', comment: 'always' } as const;
const unapproved = { kind: 'approval', actor: 'you', comment: 'on-command', inRow: 'no' } as const;
const ready = { ...unapproved, wire: 'person', label: 'Ready', isReady: true } as const;
const cancelled = { ...unapproved, ...onHold, inRow: 'last' } as const;
const warning = { kind: 'warning', actor: 'you', inRow: 'last', ...onHold } as const;
/** Correct changes earn these warnings too, and any `/peer merge` after the result accepts them. */
const ordinaryWarning = { ...warning, label: 'Ready', isReady: true, inRow: 'no', comment: 'on-command' } as const;
const ciWarning = { ...ciBlocker, kind: 'warning', label: 'No result from CI' } as const;

const namesOf = (checks: readonly NamedCheck[]): readonly string[] => [...new Set(checks.map(({ name }) => name))];
const needsResult = ({ checks }: { readonly checks: readonly NamedCheck[] }): string =>
  `a result from ${namesOf(checks).join(', ')}`;

/** The released `waitsFor` is for programs. People read `text`, which also says why. */
const asksForRecheck = (text: string) => ({
  text,
  needs: () => 'a `/peer merge`, which checks it again first',
  phrase: () => text,
});

const unread = {
  wire: 'forge',
  label: 'Cannot be read',
  comment: 'never',
  inRow: 'first',
  needs: ({ message }: { readonly message: string }) => message,
  phrase: (message: string) => `the pull request or its issue cannot be read (${message})`,
} as const;

/** A later version's reason is read as the first row with the same `wire`. */
export const mergeTable: MergeTable = {
  'not-approved': { ...ready, text: 'merge the pull request, or comment `/peer merge` (or run `peer merge`)' },
  'by-hand': {
    ...ready,
    text: 'the mesh may not merge this pull request, so merge it yourself',
    needs: () => 'a merge by hand',
  },
  unprotected: {
    ...ready,
    wire: 'unprotected',
    comment: 'always',
    text: 'merge the pull request, or comment `/peer merge` (or run `peer merge`)',
  },
  'unapproved-old-result': {
    ...ready,
    ...asksForRecheck(
      'the base branch has moved, so comment `/peer merge` (or run `peer merge`) to have the pull request tested again and merged',
    ),
  },
  'newer-comment': {
    ...cancelled,
    text: 'a newer comment has cancelled the approval, so comment `/peer merge` again (or run `peer merge`)',
    needs: ({ by }) => `a \`/peer merge\` after what ${by} has written`,
    hint: 'To request a change instead, start a comment with `/peer`.',
  },
  'newer-request': {
    ...cancelled,
    text: 'a request or an agent’s question has cancelled the approval, so comment `/peer merge` again (or run `peer merge`)',
    needs: () => 'a `/peer merge` after the last request or question',
  },
  'bot-review': {
    ...cancelled,
    text: 'an agent has acted on a bot’s review, so read the result and comment `/peer merge` (or run `peer merge`)',
    needs: () => 'a `/peer merge` after the work on a bot’s review',
  },
  'bot-findings': {
    ...unapproved,
    ...onHold,
    label: 'Open findings',
    inRow: 'last',
    text: 'a review bot has open findings and may start no more agents, so comment `/peer fix what the bot found`, or `/peer merge` to merge as it is',
    needs: () => 'your decision on a review bot’s open findings',
    explain: () =>
      'A review bot has open findings, and may start no more agents here. Comment `/peer fix what the bot found`, or `/peer merge` to merge the pull request as it is.',
  },
  'newer-commit': {
    ...cancelled,
    text: 'a new commit has cancelled the approval, so comment `/peer merge` again (or run `peer merge`)',
    needs: ({ commit }) => `a \`/peer merge\` after the commit ${commit.slice(0, 7)}`,
  },
  'newer-stop': {
    ...cancelled,
    text: 'a stop has cancelled the approval, so comment `/peer merge` again (or run `peer merge`)',
    needs: () => 'a `/peer merge` after the last stop',
  },
  reopened: {
    ...cancelled,
    text: 'closing the pull request has cancelled the approval, so comment `/peer merge` again (or run `peer merge`)',
    needs: () => 'a new `/peer merge`, because it was closed and reopened',
  },
  retargeted: {
    ...cancelled,
    text: 'a change of the base branch has cancelled the approval, so comment `/peer merge` again (or run `peer merge`)',
    needs: () => 'a new `/peer merge`, because its base branch has changed',
  },
  'change-undone': {
    ...cancelled,
    text: 'a repair has undone part of the approved change or of the base branch, so review the repair',
    needs: ({ path, isOfBase }) =>
      `a review of the repair, which undid ${isOfBase ? 'a change of the base' : 'the change'} in ${path}`,
    explain: ({ path, isOfBase, agentMessage }, { code, quote }) =>
      `A repair has undone or altered ${isOfBase ? 'a change of the base branch' : 'the approved change'} in ${code(path)}, which cancels the approval. Review the repair. Then comment \`/peer merge\` again, or close the pull request.${agentMessage ? ` The agent wrote:\n\n${quote(agentMessage)}` : ''}`,
  },
  'cancelled-earlier': {
    ...cancelled,
    text: 'the mesh has reported that the approval was cancelled, so comment `/peer merge` again (or run `peer merge`)',
    needs: () => 'a new `/peer merge`, because its approval was cancelled',
  },
  'not-only-bot': {
    ...cancelled,
    label: 'Needs your review',
    text: 'the merge label covers only the bot’s own commits, so review the others and comment `/peer merge` (or run `peer merge`)',
    needs: () => 'a `/peer merge`, because not all its commits are the bot’s',
    explain: () =>
      'The merge label covers only commits that the server lists as pushed by the bot, and this pull request has another commit, such as a repair. Review the changes. Then comment `/peer merge`.',
  },
  'update-unverified': {
    ...cancelled,
    label: 'Needs your review',
    text: 'the merge label needs a verified result, so check the update yourself and comment `/peer merge` (or run `peer merge`)',
    needs: () => 'a `/peer merge`, because the update is not verified',
    explain: () =>
      'The merge label needs the result “Verified”, or a passing build or type check in a project without tests. The test result says what is missing. To merge without that, comment `/peer merge`.',
  },
  'update-vetoed': {
    ...cancelled,
    text: 'someone has removed the merge label from another update of the same dependency, so close the pull request or comment `/peer merge` (or run `peer merge`)',
    needs: ({ pull }) => `a \`/peer merge\`, because #${pull} lost its merge label`,
    explain: ({ pull }) =>
      `Someone removed the merge label from #${pull}, which updates the same dependency, so the bot’s own merge label does not count. Close this pull request, or comment \`/peer merge\` to merge this update and allow later ones again.`,
  },
  'update-reverted': {
    ...cancelled,
    text: 'the same update was merged before and then reverted, so close the pull request or comment `/peer merge` (or run `peer merge`)',
    needs: ({ pull }) => `a \`/peer merge\`, because #${pull} was reverted`,
    explain: ({ pull }) =>
      `#${pull} has made the same change, which was then reverted, so the bot’s own merge label does not count. Close this pull request, or comment \`/peer merge\` to merge the update again.`,
  },
  'update-not-compared': {
    ...cancelled,
    text: 'the mesh cannot tell whether someone has refused or reverted this update before, so comment `/peer merge` (or run `peer merge`)',
    needs: () => 'a `/peer merge`, because git cannot compare it with earlier updates',
  },
  'label-removed': {
    ...cancelled,
    text: 'the merge label was removed while the pull request was in the merge queue',
    comment: 'never',
  },

  'agent-working': {
    ...wait,
    wire: 'step',
    label: 'Follow-up in progress',
    text: 'a follow-up on the pull request has not finished yet',
  },
  'request-waiting': {
    ...wait,
    wire: 'request',
    label: 'A request is waiting',
    text: 'an agent must answer a request first',
  },
  'checks-running': {
    ...wait,
    actor: 'CI',
    wire: 'ci',
    label: 'Checks pending',
    text: 'not all checks have finished',
    inRow: 'no',
  },
  'other-pull-first': {
    ...wait,
    wire: 'turn',
    label: 'In line',
    text: 'another pull request will be merged first',
  },
  updating: {
    ...wait,
    wire: 'update',
    label: 'Behind base',
    text: 'the branch is being updated from the base branch',
  },
  rechecking: {
    ...wait,
    wire: 'recheck',
    label: 'Recheck pending',
    text: 'the checks must run again with the latest base branch',
  },
  'awaits-author': {
    ...wait,
    actor: 'another PC',
    wire: 'recheck',
    label: 'Waits for a PC',
    text: 'that PC must test the change, so switch it on or resume it if it is off or paused',
    comment: 'on-command',
    explain: () =>
      'The merge waits for another PC, whose test command has no result yet. Once that PC is on and the command passes there, the merge continues without a new approval. If the command finds a bug, the mesh tries to repair it, and merges the repair once that PC has passed it.',
    inRow: 'no',
  },
  'approved-awaits-author': {
    ...wait,
    actor: 'another PC',
    wire: 'recheck',
    label: 'Waits for a PC',
    text: 'the merge is approved, and that PC must test the change, so switch it on or resume it if it is off or paused',
    inRow: 'no',
  },
  'claims-unread': {
    ...wait,
    wire: 'forge',
    label: 'Git server unreachable',
    text: 'a missing PC may have left a request at the git server, and `git fetch` fails on the polling PC',
  },
  'forge-pending': {
    ...wait,
    wire: 'forge',
    label: 'Checking for conflicts',
    text: 'GitHub or Gitea is still checking whether the pull request can be merged',
    inRow: 'no',
  },
  merging: {
    ...wait,
    wire: 'forge',
    label: 'Merging',
    text: 'the merge has been requested, and the next poll shows the result',
    inRow: 'no',
  },
  'in-queue': {
    ...wait,
    actor: 'CI',
    wire: 'queue',
    label: 'In the merge queue',
    text: 'the pull request is in the merge queue',
  },

  'old-failures': {
    ...ordinaryWarning,
    text: 'comment `/peer merge` (or run `peer merge`) to merge although some tests already fail',
    needs: () => 'a new `/peer merge`, because tests fail both with and without this change',
    explain: ({ text }) => text,
  },
  'removed-tests': {
    ...ordinaryWarning,
    text: 'comment `/peer merge` (or run `peer merge`) to merge although the change removes tests',
    needs: () => 'a new `/peer merge`, because the change removes tests',
    explain: ({ text }) => text,
  },
  'open-objection': {
    ...warning,
    label: 'Needs a PC',
    text: 'the PC that must test the change is off or has given no result, or that PC or its test command is gone, so get that PC running, or accept the warning with `/peer merge` (or `peer merge`)',
    explain: ({ text }) =>
      `${text} The mesh cannot get a result from that PC now. This warning ends when the checks pass there.`,
    brief: 'get that PC running, or accept that with `peer merge`',
  },
  'tests-not-run': {
    ...warning,
    text: 'the mesh could not run the tests of somebody else’s pull request, which has no CI',
    needs: () => 'a new `/peer merge`, because the mesh could not run its tests',
    explain: ({ text }) => text,
  },
  'own-tests-skipped': {
    ...warning,
    label: 'Tests skipped',
    text: 'the tests of this change were skipped',
    needs: () => 'a run of its skipped tests, or `/peer merge`',
    explain: ({ text }) => text,
  },
  'edited-tests': {
    ...ordinaryWarning,
    wire: 'expectations',
    text: 'read the changed tests, then merge the pull request or comment `/peer merge` (or run `peer merge`)',
    explain: ({ text }) => text,
  },
  'edited-settings': {
    ...warning,
    label: 'Changed settings',
    text: 'a repair has changed the settings of a check, so read it, and then comment `/peer merge` (or run `peer merge`)',
    explain: ({ paths }, { code }) =>
      `A repair has changed the settings in ${code(...paths)}. Make sure that it has not switched off a check.`,
    inRow: 'first',
  },
  'work-left-out': {
    ...warning,
    text: 'an agent has left some of its work out',
    needs: () => 'a `/peer merge`, because the agent left some of its work out',
    explain: ({ text }) => text,
  },
  'request-ignored': {
    ...warning,
    label: 'Missed a request',
    text: 'the result ignores a cancellation or a message from another PC',
    needs: () => 'a `/peer merge`, because the result ignores a cancellation or a message',
    explain: ({ text }) => text,
    inRow: 'first',
  },
  'entry-in-release': {
    ...warning,
    label: 'Change log entry in a release',
    text: 'the merge puts a new change log entry under a released version',
    needs: () => 'its change log entry moved out of a released version, or `/peer merge`',
    explain: ({ text }) => `${text} To have an agent move the entry, comment \`/peer Move the change log entry\`.`,
    inRow: 'first',
  },
  'removed-commits': {
    ...warning,
    label: 'Has removed commits',
    text: 'the pull request contains commits that were removed from the base branch, so rebase it',
    explain: ({ base, commit }, { code }) =>
      `The pull request contains commit ${commit.slice(0, 7)}, which a force push has removed from ${code(base)}. A merge would bring it back. To drop it, check out the pull request’s branch, and run ${inlineCode(`git fetch origin && git rebase --onto ${quoteIfNeeded(`origin/${base}`)} ${commit.slice(0, 12)} && git push --force-with-lease`, 500)}.`,
    inRow: 'first',
  },
  'review-check-failed': {
    ...warning,
    label: 'Open findings',
    text: 'a review bot has failed its check and has open findings, so read them, and then comment `/peer merge` (or run `peer merge`)',
    explain: ({ checks }, { code }) =>
      `The review check ${code(...namesOf(checks))} has failed, and a bot has unresolved findings on this commit.`,
    inRow: 'first',
  },
  'check-missing': {
    ...ciWarning,
    text: 'an expected check has not started after 5 minutes',
    needs: needsResult,
    explain: ({ checks }, { code }) =>
      `${code(...namesOf(checks))} ran on an earlier commit, but ${namesOf(checks).length === 1 ? 'has' : 'have'} not started on the latest commit after 5 minutes.`,
  },
  'check-stalled': {
    ...ciWarning,
    text: 'a check is still running after an hour',
    needs: needsResult,
    explain: ({ checks }, { code }) => `The mesh has waited an hour for a result from ${code(...namesOf(checks))}.`,
  },
  'run-needs-approval': {
    ...ciWarning,
    text: 'a workflow run is waiting for approval',
    needs: ({ checks }) => `your approval to run the workflow ${namesOf(checks).join(', ')}`,
    explain: ({ checks }, { code, link }) =>
      checks
        .map(
          ({ name, url }) =>
            `The workflow ${code(name)} is waiting for approval. Approve ${link('the run', url)}, and this warning ends once the workflow has passed.`,
        )
        .join(' '),
  },
  'run-without-jobs': {
    ...ciWarning,
    text: 'a workflow run has ended without any job',
    needs: needsResult,
    explain: ({ checks }, { code, link }) =>
      `${checks.map(({ name, url }) => `${link('The run', url)} of the workflow ${code(name)} ended without any job.`).join(' ')} That happens if a run is cancelled early, if its workflow file has an error, or if a policy blocks it.`,
  },
  'ci-outage': {
    ...ciWarning,
    text: 'GitHub Actions could not set up a job, or lost its runner',
    needs: needsResult,
    explain: ({ checks }, { code }) =>
      `CI has no result for ${code(...namesOf(checks))}, because GitHub Actions could not run the job. This warning ends once a rerun has passed.`,
  },
  'checks-expired': {
    ...ciWarning,
    text: 'the pull request is so old that the results of its CI checks may have expired',
    needs: () => 'a new run of CI, because its results may have expired',
    explain: () =>
      'The latest commit has no CI results, and is so old that GitHub may have deleted them. CI may have failed. To run CI again, push a commit or update the branch.',
  },

  stopped: {
    ...blocker,
    wire: 'stopped',
    label: 'Stopped',
    text: 'comment `/peer` to resume the stopped work, or `/peer merge` to merge without an agent',
    // A stop has its own record.
    comment: 'never',
    inRow: 'first',
  },
  draft: {
    ...repairable,
    wire: 'draft',
    label: 'Draft',
    text: 'the pull request is a draft, and must be ready for review',
    explain: ({ isHeld }) =>
      isHeld
        ? 'The pull request stays a draft until its checks pass. Push a fix, or comment `/peer` with a hint for the agent.'
        : 'The pull request is a draft. Once it is complete, mark it as ready for review.',
  },
  conflict: {
    ...repairable,
    wire: 'conflict',
    label: 'Conflict',
    text: 'resolve the merge conflict, unless an agent resolves it first',
    explain: () => 'That commit has a conflict with the base branch.',
  },
  'repair-waits': {
    ...wait,
    wire: 'conflict',
    label: 'Conflict',
    text: 'the conflict will be resolved after other merges and repairs, or now if you comment `/peer`',
    brief: 'conflict waits in line',
    inRow: 'first',
  },
  'conflict-returns': {
    ...repairable,
    wire: 'conflict',
    label: 'Conflict',
    text: 'there is a new conflict after two repairs, so comment `/peer` to have it resolved',
    explain: () =>
      'That commit has a new conflict after two repairs. An agent resolves such a conflict only after a `/peer` comment.',
    brief: 'conflict needs a `/peer`',
  },
  'bot-rebases': {
    ...wait,
    actor: 'the bot',
    wire: 'conflict',
    label: 'Conflict',
    text: 'the pull request has a conflict, and the bot has a day to rebase it',
    inRow: 'first',
  },
  'tests-failed': {
    ...repairable,
    wire: 'fix',
    label: 'Not ready',
    text: 'fix the failing checks, or comment `/peer` to ask an agent for a fix',
    hint: overrulingText,
    inRow: 'no',
  },
  'check-failed': {
    ...repairable,
    wire: 'ci',
    label: 'CI fails',
    text: 'CI failed, so fix the failure or rerun the job',
    inRow: 'no',
  },
  'check-not-inherited': {
    ...ciBlocker,
    text: 'a check fails on the base branch too, but the change may be at fault, so fix the check or merge the pull request yourself',
    inRow: 'no',
    explain: ({ check, base }, { code }) =>
      `${code(check.name)} also fails on ${code(base)}, but it did not fail on the commit that this pull request started from, so the change may be at fault. Fix the check and run it again, or merge the pull request yourself.`,
  },
  'check-hidden': {
    ...ciBlocker,
    text: 'after an hour, CI has still not passed because of a check that the mesh’s token cannot read',
    needs: () => 'a result from a check that the mesh cannot see or skip',
    comment: 'after-repairs',
  },
  'run-failed': {
    ...ciBlocker,
    text: 'a workflow run has failed without a failing job',
    needs: ({ check }) => `a fix for the workflow ${check.name}`,
    explain: ({ check }, { code, link }) =>
      `The workflow ${code(check.name)} failed without a failing job. Open ${link('the run', check.url)} to see the error, then fix the workflow or run it again.`,
  },
  'run-cancelled': {
    ...ciBlocker,
    text: 'a workflow run was cancelled',
    needs: ({ check }) => `a new run of the workflow ${check.name}`,
    explain: ({ check }, { code, link }) =>
      `The workflow ${code(check.name)} was cancelled before all its jobs had started. Open ${link('the run', check.url)} and run it again.`,
  },
  'changes-requested': {
    ...blocker,
    wire: 'changes',
    label: 'Changes requested',
    text: 'the reviewer who requested changes must approve the pull request',
    inRow: 'first',
  },
  'hold-label': {
    ...blocker,
    ...onHold,
    text: 'remove the label that blocks the merge',
    needs: ({ label }) => `the label \`${label.replaceAll('`', "'")}\` to be removed`,
  },
  'hold-title': {
    ...blocker,
    ...onHold,
    text: 'remove the marker that blocks the merge from the title',
    needs: ({ marker }) => `\`${marker.replaceAll('`', "'")}\` to be removed from its title`,
  },
  'edits-checks-file': {
    ...blocker,
    wire: 'person',
    label: 'Merge by hand',
    text: 'the pull request changes `.peer/checks.yml`, so merge it yourself',
    needs: () => 'a merge by hand, because it changes `.peer/checks.yml`',
  },
  'unknown-task': {
    ...blocker,
    wire: 'person',
    label: 'Merge by hand',
    text: 'only a PC that is out of reach has the results of one of its commits, so merge it yourself',
    needs: () => 'a merge by hand, because only a PC that is out of reach has the results of one of its commits',
  },
  'review-required': {
    ...blocker,
    wire: 'review',
    label: 'Needs approval',
    text: 'the base branch requires an approving review',
    inRow: 'no',
  },
  'review-requested': {
    ...unapproved,
    wire: 'review',
    label: 'Review requested',
    text: 'somebody is asked for a review, so wait for it, or comment `/peer merge` (or run `peer merge`) to merge without it',
    needs: ({ names }) => `a review by ${names.join(' and ')}, or a new \`/peer merge\``,
    explain: ({ names }, { code }) =>
      `The merge waits for the requested review by ${code(...names)}. To merge without it, comment \`/peer merge\`.`,
    comment: 'always',
    inRow: 'last',
  },
  'rule-not-met': {
    ...requirement,
    label: 'Blocked by branch protection',
    text: 'a branch protection rule is not met',
  },
  'code-owner-review': {
    ...requirement,
    text: 'the base branch requires a review by a code owner',
    needs: ({ owners }) => `a review by ${owners.join(' or ')}`,
  },
  'open-conversations': {
    ...requirement,
    text: 'the base branch requires that all conversations are resolved',
    needs: ({ count }) => `${count === 1 ? 'a conversation' : `${count} conversations`} to be resolved`,
  },
  'required-check-waits': {
    ...requirement,
    text: 'a required check was cancelled, or is waiting for someone to act',
    needs: ({ name }) => name,
    announce: ({ name, output }, { code }) =>
      `The required check ${code(name)} is waiting for someone to act.${output === '' ? '' : ` The check says:\n\n${output}`}`,
  },
  'required-check-absent': {
    ...requirement,
    text: 'a required check has not started after 5 minutes',
    needs: ({ name }) => name,
    announce: ({ name }, { code }) =>
      `The required check ${code(name)} has not reported a result. Its workflow may be waiting for approval, may not run for the changed files, or may contain an error.`,
  },
  'required-check-late': {
    ...ciBlocker,
    text: 'a required check has given no result in time',
    needs: needsResult,
    explain: ({ checks }, { code }) =>
      `CI has not reported ${code(...namesOf(checks))} in time. The base branch requires that result, so find out why it is missing.`,
  },
  'required-run-stuck': {
    ...ciBlocker,
    text: 'a required check has not reported, and a workflow run is waiting for approval or has ended without any job',
    needs: ({ check }) => `a result from ${check.name}`,
    explain: ({ check }, { code, link }) =>
      `The workflow ${code(check.name)} has given no result, and a check that the base branch requires has not reported. Open ${link('the run', check.url)}, and approve it, fix it or run it again.`,
  },
  'no-changes': {
    ...requirement,
    text: 'the pull request contains no changes, so close it',
    needs: () => 'somebody to close it',
    announce: ({ base }, { code }) =>
      `This pull request no longer contains any changes. If ${code(base)} already has the change, close the pull request and its issue.`,
  },
  'left-queue': {
    ...blocker,
    wire: 'dequeued',
    label: 'Left the merge queue',
    text: 'the pull request left the merge queue, so comment `/peer merge` (or run `peer merge`) to add it again',
    inRow: 'first',
  },
  'base-too-busy': {
    ...blocker,
    wire: 'outrun',
    label: 'Base moves too fast',
    text: 'the base branch changes before the checks can finish, so pause pushes to that branch or merge the pull request yourself',
    comment: 'always',
    inRow: 'first',
  },
  'no-pc-for-recheck': {
    ...blocker,
    wire: 'recheck',
    label: 'Recheck pending',
    text: 'no PC can run the checks, so start or resume one that can',
    needs: () => 'a PC that can run its checks',
    comment: 'always',
  },
  'recheck-failed': {
    ...blocker,
    wire: 'recheck',
    label: 'Not tested',
    text: 'the mesh could not run the checks in three tries, so comment `/peer retry`',
    // `/peer retry` would also let agents work on a pull request that is only to be merged.
    needs: ({ isMergeOnly }) =>
      `${isMergeOnly ? 'a merge by hand or ' : ''}a \`/peer retry\`, as the checks could not run in three tries`,
    comment: 'always',
  },
  'read-refused': { ...blocker, ...unread, text: 'let the mesh’s token read the pull request and its issue' },
  'read-failed': { ...wait, ...unread, text: 'the last tries to read the pull request or its issue have failed' },
  'merge-refused': {
    ...blocker,
    wire: 'refused',
    label: 'Merge refused',
    text: 'the server refuses the merge, so look for the cause on the pull request’s page',
    needs: ({ message }) => message ?? undefined,
    phrase: (message) => `the server refused the merge (${message})`,
    hint: 'issue-mesh tries again at least every 10 minutes.',
    comment: 'always',
    inRow: 'first',
  },
  'merge-impossible': {
    ...blocker,
    wire: 'refused',
    label: 'Merge by hand',
    text: 'the server does not let the mesh merge this pull request, as in a stack on GitHub, so merge it yourself',
    needs: ({ message }) => message,
    phrase: (message) => message,
    comment: 'always',
    inRow: 'first',
  },
  'long-lived-head': {
    ...blocker,
    wire: 'rules',
    label: 'Needs your fix',
    needs: () => 'your own update or repair, because its branch is long-lived',
    text: 'the pull request comes from a long-lived branch, so you must update or repair it yourself',
    explain: ({ branch }, { code }) =>
      `The pull request needs an update or a repair, but the mesh never changes a long-lived branch such as ${code(branch)}. Make the change yourself, or open the pull request from a copy of that branch.`,
    comment: 'always',
    inRow: 'first',
  },
  'base-ended': {
    ...blocker,
    wire: 'rules',
    label: 'Needs a new base',
    text: 'the pull request of the base branch was merged or closed, so choose another base branch',
    needs: ({ pull }) => `another base branch, because #${pull} was merged or closed`,
    explain: ({ base, pull }, { code }) =>
      `Its base branch ${code(base)} belongs to #${pull}, which was merged or closed, so the change might get no further than that branch. Change the base branch, and then comment \`/peer merge\` again. If that branch is still in use, merge the pull request yourself.`,
    comment: 'always',
  },
  'update-failed': {
    ...blocker,
    wire: 'refused',
    label: 'Behind base',
    text: 'the server has not updated the branch from the base branch, so update the branch yourself',
    needs: () => 'update the branch yourself',
    phrase: (advice) => `the server has not updated the branch, so ${advice}`,
    comment: 'always',
  },

  'unapproved-behind': {
    ...unapproved,
    wire: 'update',
    label: 'Behind base',
    text: 'the branch must be up to date, so update it or comment `/peer merge` (or run `peer merge`)',
    needs: () => 'an update from its base branch, or a `/peer merge`',
    inRow: 'last',
  },
  'unapproved-untested': {
    ...unapproved,
    wire: 'recheck',
    label: 'Not tested',
    ...asksForRecheck(
      'the newest commit has no test result, so comment `/peer merge` (or run `peer merge`) to have it tested and merged',
    ),
    brief: 'comment `/peer merge` (or run `peer merge`) to test and merge it',
    inRow: 'last',
  },
};

/** A row's functions take the reason of that row, which TypeScript cannot follow through an index. */
export const rowOf = (type: MergeReasonType): MergeRow => mergeTable[type];

export const mergeReasonTypes = Object.keys(mergeTable) as readonly MergeReasonType[];
