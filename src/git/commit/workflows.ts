import { join } from 'node:path';
import { harmlessLine } from '../../base/harmless.ts';
import { type CommitId, shortTask, type TaskId } from '../../protocol/values/ids.ts';
import { WorkspaceError } from '../errors.ts';
import { type GitOptions, git } from '../git.ts';
import { commitTree, readMessage } from './commit.ts';
import { ownChanges } from './staging/index-files.ts';
import type { CommittedWork, SnapshotRequest } from './work.ts';

/**
 * Files and folders that tell CI what to run. CI reads them from every branch that is pushed, and runs them with the
 * repository's secrets before anybody has reviewed them. So changes to them are published only if a person allows it.
 *
 * Scripts that a workflow calls are not listed: any file of a project could be one. A project that runs them with
 * secrets on every branch trusts everybody who can push.
 */
const workflowPaths: readonly string[] = [
  // GitHub Actions; Gitea and Forgejo run these too. Existing workflows hand their token and secrets to local actions.
  ...['.github/workflows', '.github/actions', '.gitea/workflows', '.forgejo/workflows'],
  ...['.gitlab-ci.yml', 'bitbucket-pipelines.yml', 'azure-pipelines.yml', '.build.yml', '.builds'],
  // Services that run outside of the forge.
  ...['.circleci', '.travis.yml', '.buildkite', 'Jenkinsfile', '.cirrus.yml', '.drone.yml'],
  ...['.woodpecker', '.woodpecker.yml', '.woodpecker.yaml', '.semaphore', 'appveyor.yml'],
];

export const isWorkflow = (path: string): boolean => workflowPaths.some((one) => `${path}/`.startsWith(`${one}/`));

/** Changes that are not published. */
export interface LeftOut {
  readonly files: readonly string[];
  /** For `git apply`, on top of what is published. */
  readonly patch: string;
}

export type Publishable =
  | { readonly commit: CommitId; readonly leftOut: LeftOut | null }
  /** Nothing else was changed. */
  | { readonly commit: null; readonly leftOut: LeftOut };

/**
 * Removes changes to workflows from the commit in `publishDir`, and from the clone. Checkpoints keep them, so a peer that
 * publishes the work after a crash shows the same patch. @throws GitError.
 */
export async function leaveOutWorkflows(
  request: SnapshotRequest,
  { commit, parents }: CommittedWork,
): Promise<Publishable> {
  const { clone, publishDir: gitDir, scratch, base, identity, signal } = request;
  const inPublish: GitOptions = { gitDir, signal };
  const files = await changedWorkflows(parents, commit, inPublish);
  if (files.length === 0) return { commit, leftOut: null };
  const index: GitOptions = {
    ...inPublish,
    cwd: clone,
    env: { GIT_WORK_TREE: clone, GIT_INDEX_FILE: join(scratch, 'workflows-index') },
  };
  await git(['read-tree', commit], index);
  const paths = workflowPaths.filter((path) => files.some((file) => `${file}/`.startsWith(`${path}/`)));
  await git(['restore', `--source=${parents.at(-1)}`, '--staged', '--worktree', '--', ...paths], index);
  const tree = (await git(['write-tree'], index)).stdout;
  const leftOut = { files, patch: await readPatch(tree, commit, inPublish) };
  if (tree === (await git(['rev-parse', `${base}^{tree}`], inPublish)).stdout) return { commit: null, leftOut };
  const message = await readMessage(commit, inPublish);
  const trailers = [`Mesh-Left-Out: ${harmlessLine(files.join(', '), 500)}`];
  return { commit: await commitTree(identity, { message, trailers, tree, parents }, inPublish), leftOut };
}

/** What comes from a merged branch has been reviewed there. */
export const changedWorkflows = (parents: readonly CommitId[], commit: CommitId, options: GitOptions) =>
  ownChanges(parents, commit, options, workflowPaths);

async function readPatch(from: string, to: string, options: GitOptions): Promise<string> {
  const plain = ['--binary', '--no-renames', '--no-color', '--no-ext-diff', '--no-textconv'];
  return `${(await git(['diff', ...plain, from, to], options)).stdout}\n`;
}

/** This failure is final, because another attempt would have nothing to publish either. */
export function onlyWorkflows(task: TaskId): WorkspaceError {
  const id = shortTask(task);
  const fix = `review the patch in \`peer logs ${id}\`, then run \`peer retry ${id} --allow-workflows\``;
  return new WorkspaceError('only-workflows', `only CI workflows were changed, which needs --allow-workflows: ${fix}`);
}
