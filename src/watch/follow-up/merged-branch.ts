import { deleteHeadBranch } from '../../forge/long-lived.ts';
import type { Pull } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';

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
