import { join } from 'node:path';
import { sanitizeLineForForge } from '../../base/text/sanitize-for-forge.ts';
import { checksFile } from '../../protocol/checks.ts';
import { type CommitId, commitIdSchema, type TaskId } from '../../protocol/values/ids.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { WorkspaceError } from '../errors.ts';
import { changedPaths, pathsChangedFromAllParents, withWorkTree } from '../file-entries.ts';
import { type GitOptions, git } from '../git.ts';
import { findMergeBase, findMergeBases, independentCommits, joinNul, readCommitField } from '../git-queries.ts';
import { commitWithPureMerge, tryMerge } from './merge.ts';
import type { CommittedWork, SnapshotRequest } from './work.ts';

/** Counts as a workflow. The peer fetches its URLs with the user's token, and shows those repositories to the next agent. */
export const submodulesFile = '.gitmodules';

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
  submodulesFile,
];

export const isWorkflow = (path: string): boolean =>
  workflowPaths.some((workflowPath) => `${path}/`.startsWith(`${workflowPath}/`));

/** Workflow changes that are excluded from the published commit. */
export interface ExcludedChanges {
  readonly files: readonly string[];
  /** A patch for `git apply`, on top of the published commit. */
  readonly patch: string;
}

export interface WorkflowExemptions {
  /** Returns the tips of the target branch and of the task's own branch. */
  readonly listOwnTips: () => Promise<readonly CommitId[]>;
  readonly writesChecks: boolean;
}

/**
 * Returns the commit without its workflow changes. It is null if only workflows have changed, or if the
 * changes resolve a conflict: either side's version would undo a person's work.
 *
 * Checkpoints (saved work) still contain the changes, so a peer that takes over after a crash reports the same patch.
 *
 * @throws GitError.
 */
export async function excludeWorkflowChanges(
  request: SnapshotRequest,
  { commit, parents }: CommittedWork,
  exemptions: WorkflowExemptions,
): Promise<{ readonly commit: CommitId | null; readonly excludedChanges: ExcludedChanges | null }> {
  const { clone, publishDir: gitDir, scratch, remoteBase, signal } = request;
  const options: GitOptions = { gitDir, signal };
  const trusted = await listTrustedCommits(parents, exemptions, options);
  const sources = await findRestoreSources(trusted, commit, options);
  const conflicts = await useMergeOfBothSides(request, trusted, commit, sources);
  if (exemptions.writesChecks) sources.delete(checksFile);
  const files = [...sources.keys()].toSorted();
  if (files.length === 0) return { commit, excludedChanges: null };
  const indexOptions = withWorkTree(options, clone, join(scratch, 'workflows-index'));
  await git(['read-tree', commit], indexOptions);
  await restoreWorkflows(sources, indexOptions);
  const tree = (await git(['write-tree'], indexOptions)).stdout;
  const excludedChanges = { files, patch: await readPatch(tree, commit, options) };
  const isEmpty = tree === (await git(['rev-parse', `${remoteBase}^{tree}`], options)).stdout;
  if (isEmpty || conflicts.some((path) => sources.has(path))) return { commit: null, excludedChanges };
  const message = await readCommitField(commit, '%B', options);
  const trailers = [`Mesh-Left-Out: ${sanitizeLineForForge(files.join(', '), 500)}`];
  const squashed = { message, trailers, tree, parents: await independentCommits(parents, options) };
  const split = { mergeTrailers: [], restMessage: message };
  return { commit: await commitWithPureMerge(request, squashed, split), excludedChanges };
}

/**
 * Returns the commit that the work builds on, and the newest merged commits of the target branch and the task's own. Any
 * other branch may be old, or another agent's, so what comes from there counts as the agent's change.
 */
async function listTrustedCommits(
  parents: readonly CommitId[],
  { listOwnTips }: WorkflowExemptions,
  options: GitOptions,
) {
  const trusted = parents.slice(0, 1);
  for (const tip of parents.length > 1 ? await listOwnTips() : [])
    for (const merged of parents.slice(1))
      trusted.push(...(await findMergeBases(merged, tip, options)).map((id) => commitIdSchema.parse(id)));
  return independentCommits(trusted, options);
}

/**
 * Maps each workflow that the agent has changed to the trusted commit with its right version. As in a merge, a version is
 * outdated if only the other side has changed the file. So `git merge -s ours main` cannot undo a change of `main`.
 */
async function findRestoreSources(trusted: readonly CommitId[], commit: CommitId, options: GitOptions) {
  const listChanged = (from: string, to: string) => listWorkflowEdits(from, to, options);
  const sides = [];
  for (const id of trusted) {
    const outdated = new Set<string>();
    for (const other of trusted.filter((one) => one !== id)) {
      const fork = (await findMergeBase(id, other, options)) ?? id;
      const own = await listChanged(fork, id);
      for (const path of await listChanged(fork, other)) if (!own.has(path)) outdated.add(path);
    }
    sides.push({ id, outdated, changed: await listChanged(id, commit) });
  }
  const sources = new Map<string, string>();
  for (const path of sides.flatMap(({ changed }) => [...changed])) {
    const current = sides.filter(({ outdated }) => !outdated.has(path));
    const source = current.at(-1) ?? sides[0];
    if (source && current.every(({ changed }) => changed.has(path))) sources.set(path, source.id);
  }
  return sources;
}

const listWorkflowEdits = async (from: string, to: string, options: GitOptions): Promise<ReadonlySet<string>> =>
  new Set((await changedPaths(from, to, options)).filter(isWorkflow));

/**
 * If both trusted sides have changed a workflow, its right version is git's merge of the two. Corrects `sources`
 * accordingly, and returns the workflows that git cannot merge.
 */
async function useMergeOfBothSides(
  request: SnapshotRequest,
  [ours, theirs, ...more]: readonly CommitId[],
  commit: CommitId,
  sources: Map<string, string>,
): Promise<readonly string[]> {
  if (ours === undefined || theirs === undefined || more.length > 0) return [];
  const options = { gitDir: request.publishDir, signal: request.signal };
  const forks = await findMergeBases(ours, theirs, options);
  const [fork = ours] = forks;
  const own = await listWorkflowEdits(fork, ours, options);
  const shared =
    own.size === 0 ? [] : [...(await listWorkflowEdits(fork, theirs, options))].filter((path) => own.has(path));
  if (shared.length === 0) return [];
  const { tree, conflicts } = await tryMerge(request, forks, ours, theirs, commit);
  if (tree === null) return shared;
  const edited = await listWorkflowEdits(tree, commit, options);
  for (const path of shared.filter((one) => !conflicts.includes(one)))
    if (edited.has(path)) sources.set(path, tree);
    else sources.delete(path);
  return conflicts;
}

async function restoreWorkflows(sources: ReadonlyMap<string, string>, indexOptions: GitOptions): Promise<void> {
  for (const [source, entries] of Map.groupBy(sources, ([, id]) => id)) {
    // Node cannot write a name that is not UTF-8, so `*` stands for the bytes that it could not read.
    const patterns = entries.map(([path]) => path.replaceAll(/[*?[\\]/g, '\\$&').replaceAll('\uFFFD', '*'));
    const args = ['restore', `--source=${source}`, '--staged', '--pathspec-from-file=-', '--pathspec-file-nul'];
    await git(args, { ...indexOptions, input: joinNul(patterns) });
  }
}

/** Returns the workflows that differ from all of these commits, which a person has pushed. */
export const listChangedWorkflows = async (parents: readonly CommitId[], commit: CommitId, options: GitOptions) =>
  (await pathsChangedFromAllParents(parents, commit, options)).filter(isWorkflow);

async function readPatch(from: string, to: string, options: GitOptions): Promise<string> {
  const diffFlags = ['--binary', '--no-renames', '--no-color', '--no-ext-diff', '--no-textconv'];
  return `${(await git(['diff', ...diffFlags, from, to], options)).stdout}\n`;
}

/**
 * Creates the error for work that cannot be published without its workflow changes. The error is permanent: a retry would have nothing to publish
 * either.
 */
export function createWorkflowsOnlyError(task: TaskId): WorkspaceError {
  const id = shortTaskId(task);
  const fix = `review the patch in \`peer logs ${id}\`, then run \`peer retry ${id} --allow-workflows\``;
  return new WorkspaceError(
    'only-workflows',
    `only CI workflows were changed, or their conflict was resolved, which needs --allow-workflows: ${fix}`,
  );
}
