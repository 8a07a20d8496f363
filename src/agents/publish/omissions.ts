/** Tells people what the agent has made or begun, and what its commit lacks. */
import { z } from 'zod';
import { toCodeBlock } from '../../forge/text/markdown/code-block.ts';
import { describeStrandedWork, strandedPathsSchema } from '../../git/commit/stranded-work.ts';
import { shortTaskId, type TaskId } from '../../protocol/values/ids.ts';

export const omissionsSchema = z.object({
  strandedWork: z.array(strandedPathsSchema).readonly(),
  /** The commands and steps that the agent had not finished. */
  openItems: z.array(z.string()).readonly(),
  /** New source files that git ignores. They may be private, so only their names are shown. */
  ignoredPaths: z.array(z.string()).readonly(),
  /** The files that a failed turn has edited after the work was checked. */
  unfinishedPaths: z.array(z.string()).readonly().optional(),
});
export type Omissions = z.infer<typeof omissionsSchema>;

export const noOmissions: Omissions = { strandedWork: [], openItems: [], ignoredPaths: [] };

/** Incomplete work leaves its issue open. */
export const isIncomplete = ({ strandedWork, openItems }: Omissions = noOmissions): boolean =>
  strandedWork.length + openItems.length > 0;

const reviewAdvice = 'The change may be incomplete, so review it before you approve a merge.';

export const describeOmissions = (
  { strandedWork, openItems, ignoredPaths, unfinishedPaths = [] }: Omissions,
  task: TaskId,
): string[] => [
  ...toSection(
    '**Not included:** work that the agent left in a stash, a branch, a worktree or a submodule.',
    strandedWork.map((place) => describeStrandedWork(place).replaceAll('`', '')),
    `${reviewAdvice} To see the missing changes as a patch, run \`peer logs ${shortTaskId(task)}\`.`,
  ),
  ...toSection(
    '**Not finished:** the agent stopped before the end of these commands or steps.',
    openItems,
    reviewAdvice,
  ),
  ...toSection(
    '**Not included:** new files of the agent that git ignores.',
    ignoredPaths,
    'If the change needs one of these files, ask the agent to add it.',
  ),
  ...toSection(
    '**Not included:** the last edits to these files, because the agent did not finish them.',
    unfinishedPaths,
    `The next agent on this branch gets the edits. To see them as a patch, run \`peer logs ${shortTaskId(task)}\`.`,
  ),
];

const toSection = (heading: string, lines: readonly string[], advice: string): string[] =>
  lines.length === 0 ? [] : [[heading, toCodeBlock(lines.join('\n'), 2_000), advice].join('\n\n')];
