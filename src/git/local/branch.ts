import type { CommitId } from '../../protocol/values/ids.ts';
import { GitError, git } from '../git.ts';
import { found, holds, line } from '../git-answers.ts';
import { commitOf, type LocalClone } from './clone.ts';

export interface CheckedOut {
  readonly branch: string;
  /** Why git has not switched to the branch, in its own words. Null if it has. */
  readonly obstacle: string | null;
}

/**
 * Makes a branch for the commit and switches to it. Nothing of the person's is lost: a branch with their own commits
 * is never reset, and git refuses to overwrite a changed, new or ignored file.
 */
export async function checkOut(clone: LocalClone, wanted: string, commit: CommitId): Promise<CheckedOut> {
  const { options } = clone;
  for (let number = 1; ; number += 1) {
    const branch = number === 1 ? wanted : `${wanted}-local-${number}`;
    const tip = await commitOf(`refs/heads/${branch}`, options);
    const contains = (a: string, b: string) => holds(['merge-base', '--is-ancestor', b, a], options);
    const worktree = await line(['for-each-ref', '--format=%(worktreepath)', `refs/heads/${branch}`], options);
    if (worktree !== '' && worktree !== clone.root) continue;
    if (tip !== null && (await contains(tip, commit))) return { branch, obstacle: await switchTo(clone, [branch]) };
    // A later checkpoint replaces an earlier one, and is not its descendant.
    const placed = `branch.${branch}.peerCommit`;
    const isOurs = tip === null || tip === (await found(['config', placed], options)) || (await contains(commit, tip));
    if (!isOurs) continue;
    const obstacle = await switchTo(clone, ['--force-create', branch, commit]);
    // The current branch cannot move without its files.
    if (obstacle !== null && worktree !== '') continue;
    if (obstacle !== null) await git(['branch', '--force', '--', branch, commit], options);
    await git(['config', placed, commit], options);
    return { branch, obstacle };
  }
}

async function switchTo({ options }: LocalClone, args: readonly string[]): Promise<string | null> {
  const alone = await git(
    ['rev-list', '-1', '--ignore-missing', 'HEAD', '--not', '--branches', '--remotes', '--tags'],
    options,
  );
  if (alone.stdout !== '') return 'your detached HEAD has commits that are on no branch (`git branch NAME` keeps them)';
  try {
    await git(['switch', '--quiet', '--no-guess', '--no-overwrite-ignore', ...args], options);
    return null;
  } catch (error) {
    if (!(error instanceof GitError && error.code === 'failed')) throw error;
    const files = [...error.stderr.matchAll(/^\t(.+)$/gm)].map(([, path]) => path);
    return files.length === 0
      ? error.message
      : `it would overwrite your ${files.slice(0, 5).join(', ')}${files.length > 5 ? ' and more' : ''}`;
  }
}
