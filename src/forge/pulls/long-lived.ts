/**
 * People do not push to a branch such as `main` or `develop`: they merge into it. Such a branch can still be the head
 * of a pull request, as in a release or a back merge. An update or a repair of that pull request would then publish the
 * other branch's commits without a review. So each change of a pull request's branch passes `assertShortLived`.
 */
import { inlineCode } from '../../base/lines.ts';
import { ForgeError } from '../errors.ts';
import type { Pull, Reviews } from '../reviews.ts';
import type { ForgeRepository } from '../server.ts';

export type LongLivedCause = 'default' | 'watch-base' | 'name' | 'protected' | 'integration';

/** People often push straight to these branches, so they may have neither a protection rule nor merged pull requests. */
export const hasLongLivedName = (branch: string): boolean =>
  ['dev', 'develop', 'staging', 'production'].includes(branch);

/** If the forge hides a protection rule, it counts as one with a wildcard only for a branch with such a name. */
const topicBranchPattern = /^(?:peer|renovate|dependabot|feat(?:ure)?|(?:bug|hot)?fix|chore|docs|task|issue|users)\//i;

/** Whether other pull requests were merged into the branch, as into `develop`. A single one may be a stacked branch. */
export const isIntegrationBranch = async (reviews: Reviews, branch: string): Promise<boolean> =>
  (await reviews.countMergesInto(branch)) >= 2;

/**
 * Returns why a branch of the repository itself is long-lived, or null if it is not. `watchBase` is the watch's `--base`.
 * @throws ForgeError
 */
export async function findLongLivedCause(
  { host, reviews }: ForgeRepository,
  branch: string,
  watchBase: string | undefined,
): Promise<LongLivedCause | null> {
  if (branch === (await host.fetchInfo()).defaultBranch) return 'default';
  if (branch === watchBase) return 'watch-base';
  if (hasLongLivedName(branch)) return 'name';
  const namesBranch = (pattern: string | null): boolean =>
    pattern === null ? !topicBranchPattern.test(branch) : pattern === branch;
  if ((await host.listProtectionPatterns(branch)).some(namesBranch)) return 'protected';
  return (await isIntegrationBranch(reviews, branch)) ? 'integration' : null;
}

const descriptions: Readonly<Record<LongLivedCause, string>> = {
  default: 'is the default branch',
  'watch-base': 'is the base branch of `peer watch`',
  name: 'has the name of a long-lived branch',
  protected: 'is a protected branch',
  integration: 'is a branch that other pull requests are merged into',
};

/** Returns a clause such as "`main` is the default branch". */
export const describeLongLived = (branch: string, cause: LongLivedCause): string =>
  `${inlineCode(branch, 250)} ${descriptions[cause]}`;

export class LongLivedBranchError extends ForgeError {
  constructor(branch: string, cause: LongLivedCause) {
    const problem = `${describeLongLived(branch, cause)}, so the mesh does not change it`;
    super('invalid', problem, 'change the branch yourself, or open a pull request from a copy of it', null);
  }
}

/** Asks the forge anew, because a branch may get a protection rule while an agent works. @throws ForgeError */
export async function assertShortLived(
  forge: ForgeRepository,
  branch: string,
  watchBase: string | undefined,
): Promise<void> {
  const cause = await findLongLivedCause(forge, branch, watchBase);
  if (cause !== null) throw new LongLivedBranchError(branch, cause);
}

/** Merges the base branch into the pull request's branch. @throws ForgeError */
export async function updateHeadBranch(
  forge: ForgeRepository,
  { number, branch, head }: Pick<Pull, 'number' | 'branch' | 'head'>,
  watchBase: string | undefined,
): Promise<void> {
  await assertShortLived(forge, branch, watchBase);
  await forge.reviews.updateBranch(number, head);
}

/** @throws ForgeError */
export async function deleteHeadBranch(
  forge: ForgeRepository,
  branch: string,
  watchBase: string | undefined,
): Promise<void> {
  await assertShortLived(forge, branch, watchBase);
  await forge.host.deleteBranch(branch);
}

/** Deletes the branch of a pull request that the mesh has merged, unless someone still uses it. @throws ForgeError */
export async function deleteMergedBranch(
  forge: ForgeRepository,
  { branch, head, fork }: Pull,
  watchBase: string | undefined,
): Promise<void> {
  const { host, reviews } = forge;
  if (fork !== null) return;
  // Deleting a branch closes the pull requests from it and into it.
  if ((await reviews.listOpenPulls()).some((pull) => pull.base === branch || pull.branch === branch)) return;
  // The forge may have deleted the branch already, and a commit pushed since the merge would be lost.
  if ((await host.findBranch(branch))?.commit === head) await deleteHeadBranch(forge, branch, watchBase);
}

/**
 * Returns the merged or closed pull request from this branch. Returns null if the branch has an open pull request, or is
 * long-lived.
 *
 * @throws ForgeError
 */
export async function findEndedPullFrom(
  forge: ForgeRepository,
  branch: string,
  watchBase: string | undefined,
): Promise<number | null> {
  if ((await findLongLivedCause(forge, branch, watchBase)) !== null) return null;
  const pulls = await forge.reviews.listPullsFrom(branch, true);
  return pulls.some(({ state }) => state === 'open') ? null : (pulls[0]?.number ?? null);
}
