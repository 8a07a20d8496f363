/** Tells people what the agent has made or begun, and what its commit lacks. */

import { z } from 'zod';
import { toCodeBlock } from '../../forge/text/markdown/code-block.ts';
import { describeStrandedWork, strandedPathsSchema } from '../../git/commit/stranded-work.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { toNameLists } from '../testing/concern-details.ts';
import type { OmissionFindings } from '../testing/verdict-text.ts';

export const omissionsSchema = z.object({
  strandedWork: z.array(strandedPathsSchema).readonly(),
  /** The commands and steps that the agent had not finished. */
  openItems: z.array(z.string()).readonly(),
  /** New source files that git ignores. They may be private, so only their names are shown. */
  ignoredPaths: z.array(z.string()).readonly(),
  /** The files that a failed turn has edited after the work was checked. */
  unfinishedPaths: z.array(z.string()).readonly().optional(),
});
export type Omissions = z.infer<typeof omissionsSchema> & {
  /** The changed workflows that the peer has withheld. */
  readonly workflows?: readonly string[] | undefined;
  /** The second agent, if the author has had no turn to answer its remarks. */
  readonly unansweredReviewer?: string | undefined;
};

export const noOmissions: Omissions = { strandedWork: [], openItems: [], ignoredPaths: [] };

/** Incomplete work leaves its issue open, and only a person can approve its merge. */
export const isIncomplete = ({
  strandedWork,
  openItems,
  workflows = [],
  unansweredReviewer,
}: Omissions = noOmissions): boolean =>
  strandedWork.length + openItems.length + workflows.length > 0 || unansweredReviewer !== undefined;

export function toOmissionFindings(omissions: Omissions = noOmissions): OmissionFindings {
  const { strandedWork, unansweredReviewer, workflows, openItems, ignoredPaths, unfinishedPaths } = omissions;
  const lists = toNameLists({
    workflows,
    strandedWork: strandedWork.map(describePlace),
    openItems,
    unansweredReview: unansweredReviewer === undefined ? [] : [unansweredReviewer],
    ignoredPaths,
    unfinishedPaths,
  });
  return {
    ...(isIncomplete(omissions) && { incomplete: true }),
    ...(Object.keys(lists).length > 0 && { details: { omissions: lists } }),
  };
}

const describePlace = (place: Omissions['strandedWork'][number]): string =>
  describeStrandedWork(place).replaceAll('`', '');

const reviewAdvice = 'The change may be incomplete, so review it before you approve a merge.';

export const describeOmissions = (
  { strandedWork, openItems, ignoredPaths, unfinishedPaths = [] }: Omissions,
  task: TaskId,
): string[] => [
  ...toSection(
    '**Not included:** work that the agent left in a stash, a branch, a worktree or a submodule.',
    strandedWork.map(describePlace),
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
