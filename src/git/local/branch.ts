import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { changedPaths } from '../file-entries.ts';
import { GitError, git } from '../git.ts';
import { gitList, gitOutput, gitOutputOrNull, isAncestor, joinNul, resolveCommit } from '../git-queries.ts';
import { type LocalClone, scratchIndexSettings } from './clone.ts';

export interface CheckoutRequest {
  readonly commit: CommitId;
  /** The ids of the work's tasks. The last one is the newest. */
  readonly taskIds: readonly string[];
  /** The name for a new branch. If it is taken, `<name>-local-2` and so on follow. */
  readonly name: string;
  /** The branch that the person handed the work over from. It is used if it can fast-forward. */
  readonly ownBranch: string | null;
  /** The head that the person handed over, with the changes that they had not committed. */
  readonly handedOver: CommitId | null;
  /** An empty temporary folder. */
  readonly scratchDir: string;
}

export interface CheckoutResult {
  readonly branch: string;
  /** Whether the branch has the work. False if it is checked out, and could not move. */
  readonly hasWork: boolean;
  /** The reason why git could not switch to the work. Null if the switch succeeded. */
  readonly switchError: string | null;
}

/**
 * Puts the commit on a branch and switches to it.
 *
 * Preserves the user's work: never resets a branch with the user's commits, and never overwrites a modified, untracked
 * or ignored file.
 */
export async function checkOut(clone: LocalClone, request: CheckoutRequest): Promise<CheckoutResult> {
  const { name, ownBranch } = request;
  let result =
    ownBranch !== null && (await isOwnBranch(clone, ownBranch, request))
      ? await tryBranch(clone, ownBranch, request)
      : null;
  for (let suffix = 1; result === null; suffix += 1)
    result = await tryBranch(clone, suffix === 1 ? name : `${name}-local-${suffix}`, request);
  if (result.hasWork)
    await git(['config', `branch.${result.branch}.peerTask`, `${request.taskIds.at(-1)}`], clone.options);
  return result;
}

/**
 * Finds commits that the person has added to an earlier branch of this work, and that `branch` lacks. They are those
 * after `since`.
 */
export async function findCommitsLeftBehind(
  { options }: LocalClone,
  branch: string,
  { ownBranch, name }: CheckoutRequest,
) {
  for (const other of ownBranch === null ? [name] : [ownBranch, name]) {
    const tip = await resolveCommit(`refs/heads/${other}`, options);
    const forkPoint = tip && (await gitOutputOrNull(['merge-base', tip, `refs/heads/${branch}`], options));
    if (tip === null || forkPoint === null || forkPoint === tip) continue;
    const checkedOut = await gitOutputOrNull(['config', `branch.${other}.peerCommit`], options);
    const isOnCheckout = checkedOut !== null && (await isAncestor(checkedOut, tip, options));
    if (checkedOut !== tip) return { branch: other, since: isOnCheckout ? checkedOut : forkPoint };
  }
  return null;
}

/** Whether the branch has the commits that were handed over. Another clone may use the same name for other work. */
async function isOwnBranch({ options }: LocalClone, branch: string, { handedOver }: CheckoutRequest): Promise<boolean> {
  const tip = await resolveCommit(`refs/heads/${branch}`, options);
  const head = handedOver && (await resolveCommit(handedOver, options));
  // The last commit of a handover may hold changes that were not committed.
  return (
    tip !== null &&
    head !== null &&
    (tip === (await resolveCommit(`${head}^`, options)) || isAncestor(head, tip, options))
  );
}

/** Returns null if the branch has commits that the work lacks, or belongs to another worktree. */
async function tryBranch(clone: LocalClone, branch: string, request: CheckoutRequest): Promise<CheckoutResult | null> {
  const { options } = clone;
  const { commit } = request;
  const tip = await resolveCommit(`refs/heads/${branch}`, options);
  const worktreePath = await gitOutput(['for-each-ref', '--format=%(worktreepath)', `refs/heads/${branch}`], options);
  if (worktreePath !== '' && worktreePath !== clone.root) return null;
  if (tip !== null && (await isAncestor(commit, tip, options)))
    return { branch, hasWork: true, switchError: await switchTo(clone, [branch], request) };
  // This config key records the commit that this function last put on the branch. If the tip still equals that commit,
  // the user has added nothing. An ancestry test is not enough, because each checkpoint writes the agent's commits anew.
  const configKey = `branch.${branch}.peerCommit`;
  const earlierTask = await gitOutputOrNull(['config', `branch.${branch}.peerTask`], options);
  const hasThisWork = earlierTask === null || request.taskIds.includes(earlierTask);
  const canMove =
    tip === null ||
    (hasThisWork && tip === (await gitOutputOrNull(['config', configKey], options))) ||
    (await isAncestor(tip, commit, options));
  if (!canMove) return null;
  const switchError = await switchTo(clone, ['--force-create', branch, commit], request);
  if (switchError !== null && worktreePath !== '') return { branch, hasWork: false, switchError };
  if (switchError !== null) await git(['branch', '--force', '--', branch, commit], options);
  await git(['config', configKey, commit], options);
  return { branch, hasWork: true, switchError };
}

/** Runs `git switch`. Returns null on success, or the reason for the failure. */
async function switchTo(clone: LocalClone, args: readonly string[], request: CheckoutRequest): Promise<string | null> {
  const { options } = clone;
  const unreferencedCommits = await git(
    ['rev-list', '-1', '--ignore-missing', 'HEAD', '--not', '--branches', '--remotes', '--tags', request.commit],
    options,
  );
  if (unreferencedCommits.stdout !== '')
    return 'your detached HEAD has commits that are on no branch (`git branch NAME` keeps them)';
  const undo = await commitHandedOverChanges(clone, request);
  try {
    await git(['switch', '--quiet', '--no-guess', '--no-overwrite-ignore', ...args], options);
    return null;
  } catch (error) {
    await undo?.();
    if (!(error instanceof GitError && error.code === 'failed')) throw error;
    const files = [...error.stderr.matchAll(/^\t(.+)$/gm)].map(([, path]) => path);
    return files.length === 0
      ? error.message
      : `it would overwrite your ${files.slice(0, 5).join(', ')}${files.length > 5 ? ' and more' : ''}`;
  }
}

/**
 * Moves HEAD to a temporary commit with the uncommitted changes that the work already contains, so that they are not in
 * the way. Changes no file. Returns a function that undoes this, or null if there are no such changes.
 */
async function commitHandedOverChanges(clone: LocalClone, { handedOver, commit, scratchDir }: CheckoutRequest) {
  const { options } = clone;
  if (handedOver === null || (await resolveCommit('HEAD', options)) === null) return null;
  if ((await resolveCommit(handedOver, options)) === null || !(await isAncestor(handedOver, commit, options)))
    return null;
  // Once HEAD contains the handover, every difference is a later change.
  if (await isAncestor(handedOver, 'HEAD', options)) return null;
  const scratchIndex = {
    ...options,
    settings: [...(options.settings ?? []), ...scratchIndexSettings],
    env: { ...options.env, GIT_INDEX_FILE: join(scratchDir, 'index') },
  };

  const paths = await findUntouchedPaths(clone, handedOver, scratchIndex);
  if (paths.length === 0) return null;
  const input = joinNul(paths);
  const resetArgs = ['--literal-pathspecs', 'reset', '--quiet', '--pathspec-from-file=-', '--pathspec-file-nul'];
  await git(['read-tree', 'HEAD'], scratchIndex);
  await git([...resetArgs, handedOver], { ...scratchIndex, input });
  const tree = await gitOutput(['write-tree'], scratchIndex);
  const identity = ['-c', 'user.name=issue-mesh', '-c', 'user.email=issue-mesh@localhost'];
  const temporary = await gitOutput([...identity, 'commit-tree', tree, '-p', 'HEAD', '-m', 'handed over'], options);
  const stagedTree = await gitOutput(['write-tree'], options);
  const head = await gitOutput(['rev-parse', 'HEAD'], options);
  const headRef = await gitOutputOrNull(['symbolic-ref', '--quiet', 'HEAD'], options);
  await git([...resetArgs, temporary], { ...options, input });
  await git(['update-ref', '--no-deref', 'HEAD', temporary], options);
  return async (): Promise<void> => {
    await git(
      headRef === null ? ['update-ref', '--no-deref', 'HEAD', head] : ['symbolic-ref', 'HEAD', headRef],
      options,
    );
    await git([...resetArgs, stagedTree], { ...options, input });
  };
}

/** Returns the changed files that are exactly as they were handed over, and have no other version in the index. */
async function findUntouchedPaths(
  { root, options }: LocalClone,
  handedOver: CommitId,
  scratchIndex: LocalClone['options'],
): Promise<readonly string[]> {
  const listNames = async (args: readonly string[], gitOptions = options): Promise<ReadonlySet<string>> =>
    new Set(await gitList([...args, '-z', '--name-only', '--no-renames'], gitOptions));
  if ((await listNames(['diff-files', '--diff-filter=U'])).size > 0) return [];
  await git(['read-tree', handedOver], scratchIndex);
  await gitOutputOrNull(['update-index', '-q', '--refresh'], scratchIndex);
  const modified = await listNames(['diff-files'], scratchIndex);
  const deleted = await listNames(['diff-tree', '-r', '--diff-filter=D', 'HEAD', handedOver]);
  const staged = await listNames(['diff-index', '--cached', 'HEAD']);
  const stagedOtherwise = await listNames(['diff-index', '--cached', handedOver]);
  const paths: string[] = [];
  for (const path of await changedPaths('HEAD', handedOver, options)) {
    const isUntouched = deleted.has(path) ? !(await lstat(join(root, path)).catch(() => false)) : !modified.has(path);
    if (isUntouched && !(staged.has(path) && stagedOtherwise.has(path))) paths.push(path);
  }
  return paths;
}

/**
 * Lets the branch track a branch of the remote, which is at `commit`. A branch that the person has pushed under its own
 * name keeps its upstream, so that their `git push` keeps working.
 */
export async function setUpstream(
  { options }: LocalClone,
  branch: string,
  { remote, name, commit }: { readonly remote: string; readonly name: string; readonly commit: CommitId | null },
): Promise<void> {
  if (commit !== null) await git(['update-ref', `refs/remotes/${remote}/${name}`, commit], options);
  if ((await gitOutputOrNull(['config', `branch.${branch}.merge`], options)) === `refs/heads/${branch}`) return;
  await git(['config', `branch.${branch}.remote`, remote], options);
  await git(['config', `branch.${branch}.merge`, `refs/heads/${name}`], options);
}
