import type { CommitId } from '../../protocol/values/ids.ts';
import { GitError, git } from '../git.ts';
import { gitOutput, gitOutputOrNull, gitSucceeds } from '../git-queries.ts';
import { type LocalClone, resolveCommit } from './clone.ts';

export interface CheckoutResult {
  readonly branch: string;
  /** The reason why git could not switch to the branch. Null if the switch succeeded. */
  readonly switchError: string | null;
}

/**
 * Creates a branch for the commit and switches to it. If the name is taken, tries `<name>-local-2` and so on.
 *
 * Preserves the user's work: never resets a branch with the user's commits, and never overwrites a modified, untracked
 * or ignored file.
 */
export async function checkOut(clone: LocalClone, preferredName: string, commit: CommitId): Promise<CheckoutResult> {
  const { options } = clone;
  for (let suffix = 1; ; suffix += 1) {
    const branch = suffix === 1 ? preferredName : `${preferredName}-local-${suffix}`;
    const tip = await resolveCommit(`refs/heads/${branch}`, options);
    const descendsFrom = (descendant: string, ancestor: string) =>
      gitSucceeds(['merge-base', '--is-ancestor', ancestor, descendant], options);
    const worktreePath = await gitOutput(['for-each-ref', '--format=%(worktreepath)', `refs/heads/${branch}`], options);
    if (worktreePath !== '' && worktreePath !== clone.root) continue;
    if (tip !== null && (await descendsFrom(tip, commit)))
      return { branch, switchError: await switchTo(clone, [branch]) };
    // This config key records the commit that this function last put on the branch. If the tip still equals that
    // commit, the user has added nothing. An ancestry test is not enough, because a task's newer saved work does not
    // descend from its older saved work.
    const configKey = `branch.${branch}.peerCommit`;
    const canReset =
      tip === null ||
      tip === (await gitOutputOrNull(['config', configKey], options)) ||
      (await descendsFrom(commit, tip));
    if (!canReset) continue;
    const switchError = await switchTo(clone, ['--force-create', branch, commit]);
    // The switch failed, and `git branch --force` cannot move the branch that is checked out. Try the next name.
    if (switchError !== null && worktreePath !== '') continue;
    if (switchError !== null) await git(['branch', '--force', '--', branch, commit], options);
    await git(['config', configKey, commit], options);
    return { branch, switchError };
  }
}

/** Runs `git switch`. Returns null on success, or the reason for the failure. */
async function switchTo({ options }: LocalClone, args: readonly string[]): Promise<string | null> {
  const unreferencedCommits = await git(
    ['rev-list', '-1', '--ignore-missing', 'HEAD', '--not', '--branches', '--remotes', '--tags'],
    options,
  );
  if (unreferencedCommits.stdout !== '')
    return 'your detached HEAD has commits that are on no branch (`git branch NAME` keeps them)';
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
