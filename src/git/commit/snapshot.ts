import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { WorkspaceError } from '../errors.ts';
import { git } from '../git.ts';
import { gitOutput, joinNul } from '../git-queries.ts';
import { findContentProblem } from './checks/content.ts';
import { mayHaveCrOrConflicts } from './checks/line-precheck.ts';
import { hasOnlyCommitted, hasRepository, readHead } from './clone-refs.ts';
import { buildCommitMessage, commitTree, readMessage, stripMeshTrailers, trailersOf } from './commit.ts';
import { emptyHistory, hasBase, preserveCommits, readHistory } from './history.ts';
import {
  importObjects,
  initPublishRepository,
  publishGitOptions,
  rethrowAsBadResult,
  type WorkRequest,
} from './import.ts';
import { excludeLeftovers } from './leftovers.ts';
import { borrowObjects, mergeBorrowed } from './objects.ts';
import { type Artifacts, findArtifacts, revertArtifacts } from './staging/artifacts.ts';
import { pathsChangedFromAllParents, removeFromIndex } from './staging/index-files.ts';
import { restoreLineEndings } from './staging/line-endings.ts';
import { stage } from './staging/stage.ts';
import type { CommittedWork, SnapshotRequest, Work } from './work.ts';
import { findWorkProblem, type WorkProblem } from './work-problem.ts';
import { isWorkflow } from './workflows.ts';

/** The result of an agent's work: a commit, no change, or a problem with the work (`complaint`). */
export type WorkSnapshot =
  | ({
      readonly type: 'commit';
      readonly leftOut: readonly string[];
      readonly changesWorkflows: boolean;
    } & CommittedWork)
  | { readonly type: 'unchanged' }
  | { readonly type: 'complaint'; readonly complaint: WorkProblem };

/**
 * Commits what the agent left in its clone on top of the base, in a new bare repository that the agent has never had
 * access to. The last commit has the trailers `Mesh-Task` and `Mesh-Attempt`.
 *
 * The clone may be hostile. Its hooks and its configuration (filters, fsmonitor, `insteadOf`, a promisor's
 * `upload-pack`) could run code with the peer's rights. So git never runs in the clone. It runs in the peer's own
 * repository, and uses only three parts of the clone: the files, as its work tree; a copy of the index; and the regular
 * object files, which it verifies on import.
 *
 * Call this after the agent has exited. Files of the commit that are missing from the clone are written there, so the
 * tests see what is published. `isMirrorCurrent` says whether the mirror has everything that the agent may have
 * fetched.
 * @throws GitError or WorkspaceError
 */
export async function takeSnapshot(request: SnapshotRequest, isMirrorCurrent: boolean): Promise<WorkSnapshot> {
  const rawWork = await readWork(request);
  const agentPaths =
    rawWork.tree === rawWork.baseTree
      ? []
      : await pathsChangedFromAllParents(rawWork.history.parents, rawWork.tree, publishGitOptions(request));
  const needsLineChecks = await mayHaveCrOrConflicts(agentPaths, rawWork, publishGitOptions(request));
  const { work: cleaned, leftOut } = await excludeLeftovers(request, rawWork, agentPaths);
  const work = needsLineChecks ? await restoreLineEndings(request, cleaned) : cleaned;
  const complaint = await findWorkProblem(request, work, needsLineChecks);
  if (complaint !== null) return { type: 'complaint', complaint };
  if (isUnchanged(request, work)) return { type: 'unchanged' };
  const { index, differFromWorkTree } = work.staged;
  const published = new Set(work.staged.files.map(({ path }) => path));
  const missing = differFromWorkTree.filter((path) => published.has(path));
  if (missing.length > 0) {
    await git(['update-index', '--no-skip-worktree', '-z', '--stdin'], { ...index, input: joinNul(missing) });
    await git(['checkout-index', '--force', '-z', '--stdin'], { ...index, input: joinNul(missing) });
  }
  const { commit, parents } = await squash(request, work);
  const preservedTip = isMirrorCurrent ? await preserveCommits(request, work, commit) : null;
  const committed = { commit: preservedTip ?? commit, parents };
  const contentProblem = await findContentProblem(request, committed, work.staged);
  return contentProblem === null
    ? { type: 'commit', ...committed, leftOut, changesWorkflows: agentPaths.some(isWorkflow) }
    : { type: 'complaint', complaint: contentProblem };
}

/**
 * Whether the agent did no work. A merge counts as work even if it changes no file, because it resolves a conflict.
 * Newer commits by others do not count.
 */
function isUnchanged({ merged }: SnapshotRequest, { tree, baseTree, head, history: { parents } }: Work): boolean {
  if (parents.length === 1) return tree === baseTree;
  return merged === null && tree === head.tree && parents.some((parent) => parent === head.commit);
}

/** Saves the current work, finished or not, as one commit. Returns the base if nothing has changed. */
export async function saveSnapshot(request: SnapshotRequest): Promise<CommittedWork> {
  const work = await readWork(request);
  return work.tree === work.baseTree ? { commit: request.base, parents: [request.base] } : squash(request, work);
}

async function squash(
  request: SnapshotRequest,
  { tree, history: { agentCommits, parents } }: Work,
): Promise<CommittedWork> {
  const agentMessages = agentCommits.flatMap((commit) => (commit.parents.length > 1 ? [] : [commit.message]));
  const message = buildCommitMessage(request.title, agentMessages);
  const trailers = trailersOf(request);
  return {
    commit: await commitTree(request.identity, { message, trailers, tree, parents }, publishGitOptions(request)),
    parents,
  };
}

/**
 * Returns what has changed in the clone since the commit or tree `since` was made from it. `sourceGitDir` is the
 * repository that contains `since`.
 */
export async function changesSince(
  request: WorkRequest,
  since: string,
  sourceGitDir: string,
  prefix: string,
): Promise<Artifacts> {
  await initPublishRepository(request);
  const borrowed = await borrowFromClone(request);
  const { index } = await stage(request, await readCommits(request, borrowed), borrowed);
  const tree = await gitOutput(['write-tree'], index);
  // git does not write objects that it can borrow, so the tree may exist only in the clone.
  const env = mergeBorrowed(borrowed, await borrowObjects(sourceGitDir, request.scratch));
  return findArtifacts(since, tree, prefix, { ...publishGitOptions(request), env });
}

/**
 * Recreates the commit in a new repository, with up-to-date trailers. The tests have run in the meantime and could have
 * written to the old repository, `sourceGitDir`, so its objects are verified on import.
 */
export async function recreateCommit(
  request: SnapshotRequest,
  previous: CommittedWork,
  sourceGitDir: string,
): Promise<CommitId> {
  const { commit } = previous;
  await initPublishRepository(request);
  const exclusions = previous.parents.map((parent) => `^${parent}`);
  await importObjects(request, [commit, ...exclusions], await borrowObjects(sourceGitDir, request.scratch));
  const options = publishGitOptions(request);
  const message = stripMeshTrailers(await readMessage(commit, options));
  const parents = (await gitOutput(['log', '-1', '--format=%P', commit], options)).split(' ');
  const newCommit = { message, trailers: trailersOf(request), tree: `${commit}^{tree}`, parents };
  return commitTree(request.identity, newCommit, options);
}

export async function readWork(request: WorkRequest): Promise<Work> {
  if (!(await stat(request.clone).catch(() => null))?.isDirectory()) {
    throw new WorkspaceError('bad-result', 'the agent deleted its clone');
  }
  await initPublishRepository(request);
  const borrowed = await borrowFromClone(request);
  const commits = await readCommits(request, borrowed);
  const staged = await stage(request, commits, borrowed);
  const agentPaths = new Set(
    (await revertArtifacts(request.artifacts, staged.files, staged.index)).map(({ path }) => path),
  );
  const repositories = staged.nested.map(({ path }) => path);
  await removeFromIndex(repositories, staged.index);
  const tree = await gitOutput(['write-tree'], staged.index).catch(rethrowAsBadResult);
  const { baseTree } = commits;
  const exclusions = commits.history.parents.map((parent) => `^${parent}^{tree}`);
  if (tree !== baseTree) await importObjects(request, [tree, ...exclusions], borrowed);
  return {
    baseTree,
    tree,
    head: commits,
    history: commits.history,
    staged,
    nested: repositories.filter((path) => agentPaths.has(path)),
    cloneObjectsEnv: borrowed,
  };
}

const borrowFromClone = async ({ clone, scratch }: WorkRequest): Promise<Record<string, string>> =>
  (await hasRepository(clone)) ? borrowObjects(join(clone, '.git'), scratch) : {};

/** Reads the agent's HEAD and its history. Ignores authors and dates, because the agent can forge them. */
async function readCommits(request: WorkRequest, env: Record<string, string>) {
  const { base, clone } = request;
  const head = await readHead(clone);
  const commit = head.commit ?? base;
  const options = { ...publishGitOptions(request), env };
  const trees = await gitOutput(['rev-parse', `${base}^{tree}`, `${commit}^{tree}`], options).catch(rethrowAsBadResult);
  const [baseTree = '', tree = ''] = trees.split('\n');
  if (commit === base) return { ...head, baseTree, tree, isAfterBase: true, history: emptyHistory(request) };
  await git(['cat-file', '-e', tree], options).catch(rethrowAsBadResult);
  if (await hasBase(base, commit, options).catch(rethrowAsBadResult)) {
    const history = await readHistory(request, commit, options).catch(rethrowAsBadResult);
    return { ...head, baseTree, tree, isAfterBase: true, history };
  }
  const isAfterBase = await hasOnlyCommitted(clone, base, commit);
  return { ...head, baseTree, tree, isAfterBase, history: emptyHistory(request) };
}
