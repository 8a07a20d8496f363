import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pluralize, sanitizeLine } from '../../base/console-text.ts';
import { type CliError, usageError } from '../../base/exit.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { readPausedOperation } from '../clone-refs.ts';
import { packCheckpoint } from '../commit/bundle.ts';
import { describeLeak, findLeaks } from '../commit/checks/leaks.ts';
import { commitTree, type GitIdentity, unfinishedTrailer } from '../commit/commit.ts';
import { commitFolder } from '../commit/commit-folder.ts';
import { listChangedWorkflows } from '../commit/workflows.ts';
import { WorkspaceError } from '../errors.ts';
import { type GitOptions, git } from '../git.ts';
import { gitList, gitOutput, joinNul, readAttribute } from '../git-queries.ts';
import { initBare } from '../remote/mirror.ts';
import type { UncommittedChanges } from './changes.ts';
import { type LocalClone, scratchIndexSettings } from './clone.ts';

/** A request to pack a user's local work, so that an agent in the mesh can continue it. */
export interface HandoverRequest {
  readonly clone: LocalClone;
  readonly changes: UncommittedChanges;
  readonly head: CommitId;
  /** The newest ancestor of `head` on the branch that the task starts from. */
  readonly base: CommitId;
  /** More ancestors of `head` that the remote repository has. */
  readonly pushedCommits: readonly CommitId[];
  readonly allowWorkflows: boolean;
  /** The author and message of the commit for the uncommitted changes. */
  readonly identity: GitIdentity;
  readonly message: string;
  /** The repository from `createScratchRepository`. */
  readonly gitDir: string;
  /** The folder with the user's saved conversation with an agent. Null if the conversation is not sent. */
  readonly sessionDir: string | null;
  /** An empty temporary folder. */
  readonly scratchDir: string;
}

export interface Handover {
  /** Path of the git bundle, inside the request's `scratchDir`. */
  readonly file: string;
  readonly commit: CommitId;
}

const maxCheckpointMiB = Limits.checkpoint / 1024 ** 2;

/** Refuses a handover. `reason` ends with what the user should do. */
export const notSentError = (reason: string): CliError =>
  usageError(sanitizeLine(`nothing was sent, because ${reason}`));

/** Creates a bare repository that reads the clone's objects. New objects go there, so the clone is not modified. */
export async function createScratchRepository({ commonDir }: LocalClone, head: CommitId, scratchDir: string) {
  const gitDir = join(scratchDir, 'work.git');
  await initBare(gitDir, head);
  await writeFile(join(gitDir, 'objects', 'info', 'alternates'), `${join(commonDir, 'objects')}\n`);
  // Only a shallow clone has this file.
  await copyFile(join(commonDir, 'shallow'), join(gitDir, 'shallow')).catch(() => {});
  return gitDir;
}

/** @throws CliError if a merge, rebase or the like is paused. HEAD then lacks a parent, or the remaining commits. */
export async function requireNoPausedOperation({ options }: LocalClone): Promise<void> {
  const operation = await readPausedOperation(await gitOutput(['rev-parse', '--absolute-git-dir'], options));
  if (operation === null) return;
  const fix = operation === 'bisect' ? 'run `git bisect reset`' : `run \`git ${operation} --continue\` or \`--abort\``;
  throw notSentError(`a ${operation} is paused in this clone: ${fix}`);
}

/**
 * Packs the user's commits and uncommitted changes into a git bundle. Writes the index and all new objects to
 * `scratchDir`, so the clone is not modified. Returns null if there is nothing to pack.
 *
 * @throws CliError if the work contains a secret, has conflicts, uses Git LFS or is too large.
 */
export async function packHandover(request: HandoverRequest): Promise<Handover | null> {
  const { gitDir, base, sessionDir, scratchDir } = request;
  await validateChanges(request);
  const signal = AbortSignal.timeout(10 * 60_000);
  const commit = await commitChanges(request);
  const remoteCommits = [base, ...request.pushedCommits];
  // The commits are published as they are (B1), so the mesh cannot leave a workflow out of them.
  const [workflow] = request.allowWorkflows
    ? []
    : await listChangedWorkflows(remoteCommits, commit, { gitDir, signal });
  if (workflow !== undefined)
    throw notSentError(`the work changes ${workflow}, which would run before a review: add --allow-workflows`);
  const [leak] = await findLeaks([commit], { gitDir, remoteCommits: [base], isUsersWork: true, signal });
  if (leak !== undefined) {
    const fix = 'remove it, also from unpushed commits, or add the file to .gitignore';
    throw notSentError(`the work contains ${describeLeak(leak)}: ${fix}`);
  }
  const sessionCommit =
    sessionDir === null ? null : await commitFolder({ gitDir, base, folder: sessionDir, scratch: scratchDir, signal });
  const file = join(scratchDir, 'bundle');
  const bundle = await packCheckpoint({
    gitDir,
    base,
    commit,
    sessionCommit,
    file,
    maxBytes: Limits.checkpoint,
    signal,
  }).catch((error: unknown) => {
    throw error instanceof WorkspaceError
      ? notSentError(`${error.message}: push your large commits, and name their branch with --base`)
      : error;
  });
  if (bundle?.sizeWithSessionBytes != null)
    throw notSentError(`the work and the conversation have more than ${maxCheckpointMiB} MiB: leave out --session`);
  return bundle && { file, commit };
}

async function validateChanges({
  clone,
  changes: { writtenFileSizes, conflictedPaths },
  base,
}: HandoverRequest): Promise<void> {
  if (conflictedPaths.length > 0)
    throw usageError(
      `${pluralize(conflictedPaths.length, 'file')} of this clone ${conflictedPaths.length === 1 ? 'has' : 'have'} conflicts: resolve them, or abort the merge or rebase`,
    );
  const sizes = [...writtenFileSizes].toSorted(([, a], [, b]) => b - a);
  const bytes = sizes.reduce((sum, [, size]) => sum + size, 0);
  if (bytes > Limits.checkpoint) {
    const reason = `the changed files have ${Math.ceil(bytes / 1024 ** 2)} MiB, and the limit is ${maxCheckpointMiB} MiB`;
    throw notSentError(`${reason}: add the largest, ${sizes[0]?.[0]}, to .gitignore`);
  }
  const committed = await gitList(
    ['diff-tree', '-r', '-z', '--name-only', '--diff-filter=d', base, 'HEAD'],
    clone.options,
  );
  const filters = await readAttribute('filter', [...writtenFileSizes.keys(), ...committed], clone.options);
  const [lfsPath] = [...filters].find(([, filter]) => filter === 'lfs') ?? [];
  if (lfsPath !== undefined) throw notSentError(`${lfsPath} is in Git LFS: push it, and name its branch with --base`);
}

/** Commits the uncommitted changes on top of `head`. Returns the new commit, or `head` if nothing changed. */
async function commitChanges({ clone, changes, head, identity, message, gitDir, scratchDir }: HandoverRequest) {
  const env = { GIT_INDEX_FILE: join(scratchDir, 'index'), GIT_OBJECT_DIRECTORY: join(gitDir, 'objects') };
  // The user's filters must run, as in `git add`: one may encrypt a file.
  const options: GitOptions = { ...clone.options, settings: scratchIndexSettings, env };
  const updateIndex = (flags: readonly string[], paths: readonly string[]) =>
    git(['update-index', ...flags, '-z', '--stdin'], { ...options, input: joinNul(paths) });
  await git(['read-tree', head], options);
  await updateIndex(['--force-remove'], changes.deletedPaths);
  await updateIndex(['--add', '--replace'], [...changes.writtenFileSizes.keys()]);
  const tree = await gitOutput(['write-tree'], options);
  if (tree === (await gitOutput(['rev-parse', `${head}^{tree}`], options))) return head;
  return commitTree(identity, { message, trailers: [unfinishedTrailer], tree, parents: [head] }, { gitDir });
}
