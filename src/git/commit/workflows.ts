import { join } from 'node:path';
import { sanitizeLineForForge } from '../../base/text/sanitize-for-forge.ts';
import { checksFile } from '../../protocol/checks.ts';
import { type CommitId, shortTaskId, type TaskId } from '../../protocol/values/ids.ts';
import { WorkspaceError } from '../errors.ts';
import { pathsChangedFromAllParents, withWorkTree } from '../file-entries.ts';
import { type GitOptions, git } from '../git.ts';
import { independentCommits, readCommitField } from '../git-queries.ts';
import { commitWithPureMerge } from './merge.ts';
import type { CommittedWork, SnapshotRequest } from './work.ts';

/**
 * Paths of CI configuration. CI runs these files from every pushed branch, with the repository's secrets and before any
 * review. So changes to these files are published only if the user allows it.
 *
 * Scripts that a workflow calls are not listed, because any file could be such a script. A project that runs scripts
 * with secrets on every branch already trusts everyone with push access.
 */
const workflowPaths: readonly string[] = [
  // GitHub Actions, also run by Gitea and Forgejo. `.github/actions` is listed because actions receive a workflow's
  // token and secrets.
  '.github/workflows',
  '.github/actions',
  '.gitea/workflows',
  '.gitea/actions',
  '.forgejo/workflows',
  '.forgejo/actions',
  '.gitlab-ci.yml',
  'bitbucket-pipelines.yml',
  'azure-pipelines.yml',
  '.build.yml',
  '.builds',
  // External CI services.
  '.circleci',
  '.travis.yml',
  '.buildkite',
  'Jenkinsfile',
  '.cirrus.yml',
  '.drone.yml',
  '.woodpecker',
  '.woodpecker.yml',
  '.woodpecker.yaml',
  '.semaphore',
  'appveyor.yml',
  // The mesh's own schedules start paid agents.
  '.peer/schedules',
  // It decides what verifies a change.
  checksFile,
];

export const isWorkflow = (path: string): boolean =>
  workflowPaths.some((workflowPath) => `${path}/`.startsWith(`${workflowPath}/`));

/** Workflow changes that are excluded from the published commit. */
export interface ExcludedChanges {
  readonly files: readonly string[];
  /** A patch for `git apply`, on top of the published commit. */
  readonly patch: string;
}

/**
 * Returns the commit without its workflow changes. It is null if only workflows have changed.
 *
 * Checkpoints (saved work) still contain the changes, so a peer that takes over after a crash reports the same patch.
 *
 * @throws GitError.
 */
export async function excludeWorkflowChanges(
  request: SnapshotRequest,
  { commit, parents }: CommittedWork,
  writesChecks = false,
): Promise<{ readonly commit: CommitId | null; readonly excludedChanges: ExcludedChanges | null }> {
  const { clone, publishDir: gitDir, scratch, remoteBase, signal } = request;
  const options: GitOptions = { gitDir, signal };
  const changed = await listChangedWorkflows(parents, commit, options);
  const files = changed.filter((path) => !(writesChecks && path === checksFile));
  if (files.length === 0) return { commit, excludedChanges: null };
  const indexOptions = withWorkTree(options, clone, join(scratch, 'workflows-index'));
  await git(['read-tree', commit], indexOptions);
  const paths = workflowPaths.filter((path) => files.some((file) => `${file}/`.startsWith(`${path}/`)));
  await git(['restore', `--source=${parents.at(-1)}`, '--staged', '--', ...paths], indexOptions);
  const tree = (await git(['write-tree'], indexOptions)).stdout;
  const excludedChanges = { files, patch: await readPatch(tree, commit, options) };
  if (tree === (await git(['rev-parse', `${remoteBase}^{tree}`], options)).stdout)
    return { commit: null, excludedChanges };
  const message = await readCommitField(commit, '%B', options);
  const trailers = [`Mesh-Left-Out: ${sanitizeLineForForge(files.join(', '), 500)}`];
  const squashed = { message, trailers, tree, parents: await independentCommits(parents, options) };
  const split = { mergeTrailers: [], restMessage: message };
  return { commit: await commitWithPureMerge(request, squashed, split), excludedChanges };
}

/** Returns the changed workflow files. Ignores changes from a merged branch, which were reviewed there. */
export const listChangedWorkflows = async (parents: readonly CommitId[], commit: CommitId, options: GitOptions) =>
  (await pathsChangedFromAllParents(parents, commit, options)).filter(isWorkflow);

async function readPatch(from: string, to: string, options: GitOptions): Promise<string> {
  const diffFlags = ['--binary', '--no-renames', '--no-color', '--no-ext-diff', '--no-textconv'];
  return `${(await git(['diff', ...diffFlags, from, to], options)).stdout}\n`;
}

/**
 * Creates the error for work that changes only workflows. The error is permanent: a retry would have nothing to publish
 * either.
 */
export function createWorkflowsOnlyError(task: TaskId): WorkspaceError {
  const id = shortTaskId(task);
  const fix = `review the patch in \`peer logs ${id}\`, then run \`peer retry ${id} --allow-workflows\``;
  return new WorkspaceError('only-workflows', `only CI workflows were changed, which needs --allow-workflows: ${fix}`);
}
