import { firstLine, oneLine } from '../../base/lines.ts';
import { neutralizeForSquash } from '../../base/text/sanitize-for-forge.ts';
import { formatSection, type VerdictSection } from '../../forge/text/description.ts';
import { fenceFor, toCodeBlock } from '../../forge/text/markdown/code-block.ts';
import { withWarningOf } from '../../forge/text/warning.ts';
import type { FilteredFile } from '../../git/commit/checks/filters.ts';
import { type ExcludedChanges, submodulesFile } from '../../git/commit/workflows.ts';
import {
  hasOnlyOldFailures,
  hasPassedChecks,
  holdCauseOfVerdict,
  isChangeAtFault,
  type Verdict,
} from '../../project/judge/verdict.ts';
import type { Task } from '../../protocol/record.ts';
import { existingBranchOf, openObjectionsOf } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { Objection } from '../../view/concerns/objections.ts';
import { headlines } from '../../view/text/checks/headline.ts';
import { formatIssueLine, takePartOf } from '../description/issue-line.ts';
import { type AgentOutput, noOutput } from '../description/output.ts';
import {
  checksHeading,
  formatAgentSection,
  maxDescriptionLength,
  maxVerdictLength,
  sanitizeToFit,
} from '../description/section.ts';
import { toPullTitle, withNotices } from '../description/update-text.ts';
import { formatReviewSection, type Review } from '../review/review.ts';
import { formatVerdictSection, unverifiedReasonOf } from '../testing/verdict-text.ts';
import { describeOmissions, isIncomplete, type Omissions, toOmissionFindings } from './omissions.ts';

/** The details of the work that go into the pull request's description. */
export interface WorkDescription {
  /** The agent's summary of its change. */
  readonly summary: string | null;
  /** The agent's own title and text, which replace `title` and `summary`. */
  readonly output?: AgentOutput;
  /** The result of the tests. */
  readonly verdict: Verdict;
  /** Set if `verdict` replaces an earlier one about the same commit. */
  readonly isRetest?: boolean;
  /** The review by a second agent. Null if no review was requested. */
  readonly review?: Review | null;
  /** The changes to GitHub workflows that were excluded from the commit. Null if all of the work is published. */
  readonly leftOut?: ExcludedChanges | null;
  /** The commit's subject line. Defaults to the task's title. */
  readonly title?: string;
  /** The name of the base branch, if its history was rewritten during the work and the work was rebased onto it. */
  readonly rebasedOntoBranch?: string | null;
  /** The name of the base branch, if its tip was merged into the finished work. */
  readonly mergedBaseBranch?: string | null;
  /** Whether the base branch requires signed commits and these commits are unsigned. */
  readonly lacksSignature?: boolean;
  /** Files and folders that are not published, because a tool generated them or the agent did not commit them. */
  readonly strayPaths?: readonly string[];
  /** The changed files whose git filter has not run. */
  readonly unfilteredFiles?: readonly FilteredFile[];
  /** Work that the agent has left outside its commit. */
  readonly omissions?: Omissions;
  /** Whether this commit lacks the `Signed-off-by` trailer that most of the repository's commits have. */
  readonly lacksSignOff?: boolean;
  /** The test files that the change deletes. Absent if unknown. */
  readonly deletedTests?: readonly string[];
  /** The models that worked on the task, in order of use. Absent if unknown. */
  readonly models?: readonly string[];
  /** The files that the work changes. Absent if unknown. */
  readonly files?: readonly string[];
  /** The files that were changed on the branches that the commit merges. */
  readonly mergedFiles?: readonly string[];
  readonly conflictedPaths?: readonly string[];
}

/** For the last line and the verdict's markers. */
const footerRoom = 2_000;

/** Formats the title and body of the pull request: first what the change does. `costUsd` covers all attempts. */
export function formatPullRequest(
  task: Task,
  attempt: number,
  commit: CommitId,
  description: WorkDescription,
  costUsd: number,
): { readonly title: string; readonly body: string; readonly isPartial: boolean } {
  const { summary, review, output = noOutput, omissions } = description;
  const { source, part } = task.body;
  const title = toPullTitle(output.title ?? description.title ?? task.body.title);
  const written = output.body || (summary ? `### Summary by the agent\n\n${summary}` : '');
  const own = takePartOf(written, source.type === 'issue' ? source.number : 0);
  // A part is done with its pull request.
  const isPartial = (own.isPartial || isIncomplete(omissions)) && part === undefined;
  const text = sanitizeToFit(withNotices(own.text, output.notices));
  const head = [
    source.type === 'issue' && formatIssueLine(source.number, isPartial),
    formatAgentSection({ title, text, uploads: new Map(), isEdited: false }),
    text && checksHeading,
  ];
  const details = [
    review && formatReviewSection(review),
    source.type === 'issue' && source.truncated && truncatedIssueText,
    ...formatOmissions(task, description),
  ];
  const room = maxDescriptionLength - maxVerdictLength - footerRoom - head.join('\n\n').length;
  const section = toVerdictSection(task, commit, description);
  const sections = [
    ...head,
    formatSection(section),
    ...shortenToFit(details.filter((part) => typeof part === 'string').map(neutralizeForSquash), room),
    '---',
    formatMergeHint(task),
    `Made by issue-mesh${part ? `, as part ${part.number} of #${part.parent}` : ''}: task \`${shortTaskId(task.id)}\`${formatModels(description)}.${formatCost(costUsd, attempt)}`,
  ];
  return { title, isPartial, body: withWarningOf(section.text, sections.filter(Boolean).join('\n\n')) };
}

/** The worker does not know the watches. But a label or a comment starts work only in a watched repository. */
const formatWatchCondition = ({ source }: Task['body']): string =>
  source.type === 'pull' || (source.type === 'issue' && source.trigger)
    ? ''
    : ' Comments work only if issue-mesh watches this repository.';

/** Nobody edits this line, so it must hold for an approved, a failing and a merged pull request too. */
function formatMergeHint({ body }: Task): string | null {
  if (body.writesChecks) return null;
  return `<sub>Commands for an open pull request: \`/peer merge\` approves its merge, and \`/peer\` followed by text asks for a change.${formatWatchCondition(body)}</sub>`;
}

/** Cuts the longest parts down to their first line, which says what each is about. */
function shortenToFit(parts: readonly string[], room: number): readonly string[] {
  const kept = [...parts];
  for (const part of parts.toSorted((a, b) => b.length - a.length)) {
    if (kept.join('\n\n').length <= room) break;
    kept[kept.indexOf(part)] =
      `${firstLine(part, 1_000)}\n\nThe rest is too long to show here. To read it, run \`peer logs\`.`;
  }
  return kept;
}

/** Returns the objections that stay open although the checks pass here (W7). */
export function listUnansweredObjections({ body }: Task, verdict: Verdict): readonly Pick<Objection, 'type'>[] {
  const { tester, testCommands } = verdict;
  const { rejectedBy = [], awaited = [] } = openObjectionsOf(body) ?? {};
  if (!hasPassedChecks(verdict) || tester === undefined) return [];
  return [
    ...rejectedBy.filter((peer) => peer !== tester).map(() => ({ type: 'rejection' }) as const),
    ...awaited.filter((id) => !testCommands?.ids.includes(id)).map(() => ({ type: 'wait' }) as const),
  ];
}

/** Says what holds only for this commit. */
export function toVerdictSection(task: Task, commit: CommitId, description: WorkDescription): VerdictSection {
  const { body } = task;
  const { verdict, rebasedOntoBranch, mergedBaseBranch, lacksSignature, lacksSignOff } = description;
  const objections = listUnansweredObjections(task, verdict);
  const paragraphs = [
    formatVerdictSection(verdict, commit, body.repository, {
      omissions: toOmissionFindings(description.omissions),
      mustPass: body.verify !== null,
      hasEarlierResults: existingBranchOf(body) !== null,
      objections,
    }) ?? `${headlines['no-result'].label}.`,
    isChangeAtFault(verdict) &&
      `To ask the agent for a fix, comment \`/peer\` followed by a hint.${formatWatchCondition(body)}`,
    rebasedOntoBranch && formatRebaseNotice(rebasedOntoBranch),
    mergedBaseBranch && formatMergeNotice(mergedBaseBranch),
    lacksSignature && missingSignatureText,
    lacksSignOff && missingSignOffText,
  ];
  const cause = holdCauseOfVerdict(verdict);
  const text = shortenToFit(
    paragraphs.flatMap((part) => part || []),
    maxVerdictLength,
  ).join('\n\n');
  return {
    commit,
    verdict: verdict.type === 'not-run' || cause === 'author' || objections.length > 0 ? 'unverified' : verdict.type,
    cause,
    isAcceptable: hasAcceptableFailures(task, description),
    text,
  };
}

/** Lists the tests that the work takes away, and the changes that are not published. */
export const formatOmissions = (
  { id }: Task,
  { omissions, deletedTests, strayPaths, unfilteredFiles, leftOut }: WorkDescription,
): string[] => [
  ...(omissions ? describeOmissions(omissions, id) : []),
  ...(deletedTests?.length ? [formatDeletedTests(deletedTests)] : []),
  ...(strayPaths?.length ? [formatUnpublishedPaths(strayPaths)] : []),
  ...(unfilteredFiles?.length ? [formatUnfilteredFiles(unfilteredFiles)] : []),
  ...(leftOut ? [formatExcludedWorkflows(leftOut, shortTaskId(id))] : []),
];

/** Returns why the work must not be merged without a person, or null. */
export function findHoldReason({ verdict, deletedTests = [] }: WorkDescription): string | null {
  if (verdict.type === 'failed') return `${unverifiedReasonOf(verdict) ?? 'its checks fail'}.`;
  // Passing tests have been counted. Without them, only the files can tell.
  const removesTests = verdict.problem?.code === 'removed' || (verdict.type === 'not-run' && deletedTests.length > 0);
  return removesTests ? 'it removes or skips tests.' : null;
}

/**
 * Old failures that `/peer merge` can accept make no draft. Such tests often need what only CI has, such as Docker, and CI often
 * skips drafts.
 */
export const hasAcceptableFailures = ({ body }: Task, { verdict }: WorkDescription): boolean =>
  body.verify === null && hasOnlyOldFailures(verdict);

const formatRebaseNotice = (branch: string): string =>
  `Someone force-pushed to \`${oneLine(branch, 200)}\` while the agent was working. This change was rebased onto the new history, and was not tested again.`;

const formatMergeNotice = (branch: string): string =>
  `A workflow changed on \`${oneLine(branch, 200)}\` while the agent was working. That branch was merged into this change, and the result was not tested again.`;

const truncatedIssueText =
  '**The agent read only a part of the issue,** because the issue is too long. The middle of long logs was cut first, and then the oldest comments.';

const missingSignatureText = [
  '**Not signed**, although the base branch requires signed commits. To sign the commits, run `git rebase --gpg-sign --force-rebase` on this branch.',
  'To sign future commits, set `commit.gpgsign` and a `user.signingkey` without a passphrase on the PCs that run issue-mesh.',
].join(' ');

const formatUnpublishedPaths = (paths: readonly string[]): string =>
  `**Not included:** files that a tool generated, or that the agent did not commit.\n\n${toCodeBlock(paths.join('\n'), 2_000)}`;

const formatUnfilteredFiles = (files: readonly FilteredFile[]): string =>
  [
    '**Their git filter has not run,** so these files are committed as the agent wrote them.',
    toCodeBlock(files.map(({ path, filter }) => `${path} (${filter})`).join('\n'), 2_000),
    'To run the filter, check out this branch, run `git add --renormalize .`, and commit the result.',
  ].join('\n\n');

const missingSignOffText = [
  '**Not signed off**, although most commits in this repository are. Only you can certify that you may contribute this change.',
  'To sign off, run `git rebase --signoff` on this branch. To sign off future commits, run `peer config set signOff true` in your clone, on each PC that runs issue-mesh.',
].join(' ');

const formatDeletedTests = (paths: readonly string[]): string =>
  `**Deleted tests:**\n\n${toCodeBlock(paths.join('\n'), 2_000)}`;

/** Maximum length of an inlined patch, in characters. GitHub allows 65,536 for the whole description. */
const maxPatchLength = 20_000;

/** Describes the excluded workflow changes. The patch is inlined verbatim so that it can be applied. */
function formatExcludedWorkflows({ files, patch }: ExcludedChanges, taskId: string): string {
  const risk = 'would run with the secrets of this repository before anybody has reviewed them';
  const submoduleRisk = files.includes(submodulesFile)
    ? ` That includes \`${submodulesFile}\`, because the mesh fetches its URLs with your token.`
    : '';
  const intro = `**Not included: changes to workflows**, which ${risk}.${submoduleRisk}`;
  const fence = fenceFor(patch);
  const isTooLong = patch.length + 2 * fence.length > maxPatchLength;
  if (!isTooLong && neutralizeForSquash(patch) === patch) {
    return `${intro} To add them, apply this patch with \`git apply\`:\n\n${fence}diff\n${patch}${fence}`;
  }
  const list = toCodeBlock(files.join('\n'), 2_000);
  const obstacle = isTooLong ? 'is too long to show here' : 'has words that would skip CI or close an issue here';
  return `${intro} The patch ${obstacle}. To see it, run \`peer logs ${taskId}\`. The patch changes these files:\n\n${list}`;
}

const formatModels = ({ models = [] }: WorkDescription): string =>
  models.length === 0 ? '' : `, with ${models.map((name) => `\`${name}\``).join(', then ')}`;

/**
 * Formats the total cost, or returns an empty string if no agent reported one. Omits the number of attempts, because
 * some attempts may never have started an agent.
 */
const formatCost = (costUsd: number, attempt: number): string =>
  costUsd === 0 ? '' : ` It cost ${formatUsd(costUsd)}${attempt > 1 ? ' over all attempts' : ''}.`;
