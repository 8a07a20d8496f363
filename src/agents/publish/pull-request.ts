import { harmlessLine } from '../../base/harmless.ts';
import { oneLine } from '../../base/lines.ts';
import type { WeakenedTests } from '../../git/commit/checks/weakened-tests.ts';
import type { LeftOut } from '../../git/commit/workflows.ts';
import { fenced } from '../../github/text/fenced.ts';
import { summaryText } from '../../github/text/summary.ts';
import type { Verdict } from '../../project/testing/verdict.ts';
import type { Task } from '../../protocol/record.ts';
import { shortTask } from '../../protocol/values/ids.ts';
import { usdText } from '../../protocol/values/money.ts';
import { type Review, reviewText } from '../review/review.ts';
import { verdictText } from '../testing/verdict-text.ts';

/** What a pull request says about the work, besides the task. */
export interface WorkDescription {
  /** Written by the agent. */
  readonly summary: string | null;
  readonly verdict: Verdict;
  /** Null if nobody was asked for one. */
  readonly review?: Review | null;
  /** Null if all of the work is published. */
  readonly leftOut?: LeftOut | null;
  /** The first line of the commit's message. Absent: the task's title. */
  readonly title?: string;
  /** The base, if its history was replaced while the agent worked, and the work was moved to the new one. */
  readonly rewritten?: string | null;
  /** The base, if its newest commit was merged into the finished work. */
  readonly mergedWith?: string | null;
  /** Whether the base takes only signed commits, and these are not. */
  readonly lacksSignature?: boolean;
  /** Files and folders that a tool or the agent left behind, and that are not published. */
  readonly leftBehind?: readonly string[];
  /** Whether the repository's commits are usually signed off, and this one is not. */
  readonly lacksSignOff?: boolean;
  /** Absent: unknown. */
  readonly weakened?: WeakenedTests;
  /** The models that have worked on it, in their order. Absent: unknown. */
  readonly models?: readonly string[];
  /** The files that a follow-up has changed. Absent: unknown. */
  readonly files?: readonly string[];
}

/** The text of the pull request. `costUsd` covers all attempts. */
export function pullRequestText(
  task: Task,
  attempt: number,
  description: WorkDescription,
  costUsd: number,
): { readonly title: string; readonly body: string } {
  const { summary, verdict, leftOut = null, rewritten = null, lacksSignOff = false, weakened } = description;
  const { title = task.body.title, leftBehind = [], review = null } = description;
  const { source } = task.body;
  const verified = verdictText(verdict);
  const said = summary === null ? '' : summaryText(summary);
  const parts = [
    ...(source.type === 'issue' ? [`Closes #${source.number}.`] : []),
    ...(verified === null ? [] : [verified]),
    ...(review === null ? [] : [reviewText(review)]),
    ...(rewritten === null ? [] : [rewrittenText(rewritten)]),
    ...(description.mergedWith ? [mergedText(description.mergedWith)] : []),
    ...(description.lacksSignature ? [signatureText] : []),
    ...(lacksSignOff ? [unsignedText] : []),
    ...(weakened === undefined ? [] : weakenedText(weakened)),
    ...(leftBehind.length === 0 ? [] : [leftBehindText(leftBehind)]),
    ...(leftOut === null ? [] : [leftOutText(leftOut, shortTask(task.id))]),
    ...(said === '' ? [] : [`### Summary by the agent\n\n${said}`]),
    '---',
    `Made by issue-mesh: task \`${shortTask(task.id)}\`${modelsText(description)}.${costText(costUsd, attempt)}`,
  ];
  return { title: harmlessLine(title, 250), body: parts.join('\n\n') };
}

const rewrittenText = (branch: string): string =>
  `Somebody replaced the history of \`${oneLine(branch, 200)}\` during the work. This change was then moved to the new history, and not tested there.`;

const mergedText = (branch: string): string =>
  `A workflow changed on \`${oneLine(branch, 200)}\` during the work. This change was then merged with that branch, and not tested again.`;

const signatureText = [
  '**Not signed**, although the base takes only signed commits. Run `git rebase --gpg-sign --force-rebase` on this branch,',
  'or let git sign on your PCs: set `commit.gpgsign` and a `user.signingkey` that needs no password.',
].join(' ');

const leftBehindText = (paths: readonly string[]): string =>
  `**Not included:** files that a tool wrote, or that the agent did not commit.\n\n${fenced(paths.join('\n'), 2_000)}`;

const unsignedText = [
  '**Not signed off**, although most commits here are. Only you can certify that you may contribute this change.',
  'Run `git rebase --signoff` on this branch, or let your PCs do it: set `signOff` in their `config.json`.',
].join(' ');

/** Tests can also be made to pass by leaving them out, so reviewers should look here first. */
const weakenedText = ({ deleted, skipped }: WeakenedTests): readonly string[] => [
  ...(deleted.length === 0 ? [] : [`**Deleted tests:**\n\n${fenced(deleted.join('\n'), 2_000)}`]),
  ...(skipped.length === 0
    ? []
    : [`**Some tests in these files no longer run:**\n\n${fenced(skipped.join('\n'), 2_000)}`]),
];

/** In characters. GitHub takes 65,536 for the whole description. */
const maxPatch = 20_000;

/**
 * Keeps the patch unchanged, so that it can be applied. Its fence is longer than any fence inside it, so the patch
 * cannot end the code block.
 */
function leftOutText({ files, patch }: LeftOut, task: string): string {
  const why = 'would run with the secrets of this repository before anybody has reviewed them';
  const intro = `**Not included: changes to workflows**, which ${why}.`;
  const runs = patch.slice(0, maxPatch).match(/`+/g) ?? [];
  const fence = '`'.repeat(1 + Math.max(2, ...runs.map(({ length }) => length)));
  if (patch.length + 2 * fence.length <= maxPatch) {
    return `${intro} To add them, apply this patch with \`git apply\`:\n\n${fence}diff\n${patch}${fence}`;
  }
  const list = fenced(files.join('\n'), 2_000);
  return `${intro} The patch is too long for this page: \`peer logs ${task}\` shows it. It changes:\n\n${list}`;
}

const modelsText = ({ models = [] }: WorkDescription): string =>
  models.length === 0 ? '' : `, with ${models.map((name) => `\`${name}\``).join(', then ')}`;

/** Empty if no agent has reported a cost. Some attempts may not have started, so it does not count them. */
const costText = (costUsd: number, attempt: number): string =>
  costUsd === 0 ? '' : ` It cost ${usdText(costUsd)}${attempt > 1 ? ' over all attempts' : ''}.`;
