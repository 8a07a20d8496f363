import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { WorkspaceError } from '../errors.ts';
import { git } from '../git.ts';
import { gitOutput, joinNul } from '../git-queries.ts';
import { findContentProblem } from './checks/content.ts';
import { mayHaveCrOrConflicts } from './checks/line-precheck.ts';
import { hasGitFolder, hasMovedOnlyByCommits, readHead } from './clone-refs.ts';
import { buildCommitMessage, commitTree, readCommitMessage, stripMeshTrailers, trailersOf } from './commit.ts';
import { emptyHistory, includesBase, readHistory, tryRecreateAgentCommits } from './history.ts';
import {
  importObjects,
  initPublishRepository,
  publishGitOptions,
  type ReadWorkRequest,
  rethrowAsBadResult,
} from './import.ts';
import { excludeLeftovers } from './leftovers.ts';
import { borrowObjects, mergeObjectEnvs } from './objects.ts';
import { type Artifacts, findArtifacts, revertArtifacts } from './staging/artifacts.ts';
import { pathsChangedFromAllParents, removeFromIndex } from './staging/index-files.ts';
import { restoreLineEndings } from './staging/line-endings.ts';
import { stageClone } from './staging/stage.ts';
import type { CommittedWork, SnapshotRequest, Work } from './work.ts';
import { findWorkProblem, type WorkProblem } from './work-problem.ts';
import { isWorkflow } from './workflows.ts';

/**
 * The result of an agent's work: a commit, no change, or a `complaint`, which is a problem that prevents publishing.
 */
export type WorkSnapshot =
  | ({
      readonly type: 'commit';
      /** Files that were excluded from the commit as accidental leftovers, such as logs. */
      readonly excludedPaths: readonly string[];
      readonly changesWorkflows: boolean;
    } & CommittedWork)
  | { readonly type: 'unchanged' }
  | { readonly type: 'complaint'; readonly complaint: WorkProblem };

/**
 * Commits the contents of the agent's clone on top of the base, as one or more commits. The commits go into a new bare
 * repository that the agent has never had access to. The last commit has the trailers `Mesh-Task` and `Mesh-Attempt`.
 *
 * The clone may be hostile: its hooks and its configuration (filters, fsmonitor, `insteadOf`, a promisor's
 * `upload-pack`) could run code with the peer's rights. So git runs only in the peer's own repository, and reads only
 * these parts of the clone:
 *
 * - the working tree,
 * - a copy of the index,
 * - the regular object files, which git verifies on import.
 *
 * Call this after the agent has exited. If a file is committed in a different form than it has on disk (for example,
 * with other line endings), this function overwrites it in the clone. The tests then run on what is published.
 *
 * @param isMirrorCurrent Whether the mirror has everything that the agent may have fetched. If not, the work is
 * squashed.
 * @throws GitError or WorkspaceError
 */
export async function takeSnapshot(request: SnapshotRequest, isMirrorCurrent: boolean): Promise<WorkSnapshot> {
  const rawWork = await readWork(request);
  const agentPaths =
    rawWork.tree === rawWork.baseTree
      ? []
      : await pathsChangedFromAllParents(rawWork.history.parents, rawWork.tree, publishGitOptions(request));
  const needsCrAndConflictChecks = await mayHaveCrOrConflicts(agentPaths, rawWork, publishGitOptions(request));
  const { work: cleanedWork, excludedPaths } = await excludeLeftovers(request, rawWork, agentPaths);
  const work = needsCrAndConflictChecks ? await restoreLineEndings(request, cleanedWork) : cleanedWork;
  const workProblem = await findWorkProblem(request, work, needsCrAndConflictChecks);
  if (workProblem !== null) return { type: 'complaint', complaint: workProblem };
  if (isUnchanged(request, work)) return { type: 'unchanged' };
  const { indexOptions, divergentPaths } = work.staged;
  const publishedPaths = new Set(work.staged.files.map(({ path }) => path));
  const pathsToCheckOut = divergentPaths.filter((path) => publishedPaths.has(path));
  if (pathsToCheckOut.length > 0) {
    await git(['update-index', '--no-skip-worktree', '-z', '--stdin'], {
      ...indexOptions,
      input: joinNul(pathsToCheckOut),
    });
    await git(['checkout-index', '--force', '-z', '--stdin'], { ...indexOptions, input: joinNul(pathsToCheckOut) });
  }
  const { commit, parents } = await squash(request, work);
  const preservedTip = isMirrorCurrent ? await tryRecreateAgentCommits(request, work, commit) : null;
  const committedWork = { commit: preservedTip ?? commit, parents };
  const contentProblem = await findContentProblem(request, committedWork, work.staged);
  return contentProblem === null
    ? { type: 'commit', ...committedWork, excludedPaths, changesWorkflows: agentPaths.some(isWorkflow) }
    : { type: 'complaint', complaint: contentProblem };
}

/**
 * Whether the agent did no work. A merge counts as work even if it changes no file, because it resolves a conflict.
 * Fast-forwarding to other people's commits does not count.
 */
function isUnchanged({ merged }: SnapshotRequest, { tree, baseTree, head, history: { parents } }: Work): boolean {
  if (parents.length === 1) return tree === baseTree;
  return merged === null && tree === head.tree && parents.some((parent) => parent === head.commit);
}

/** Saves the current work, finished or not, as one commit. Returns the base if nothing has changed. */
export async function commitWorkInProgress(request: SnapshotRequest): Promise<CommittedWork> {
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
 * Returns the changes to the clone's files since the commit or tree `since`, as artifacts (changes by tests or tools).
 * `sourceGitDir` is the repository that contains `since`.
 */
export async function findArtifactsSince(
  request: ReadWorkRequest,
  since: string,
  sourceGitDir: string,
  packPathPrefix: string,
): Promise<Artifacts> {
  await initPublishRepository(request);
  const cloneObjectsEnv = await borrowCloneObjects(request);
  const { indexOptions } = await stageClone(
    request,
    await readHeadAndHistory(request, cloneObjectsEnv),
    cloneObjectsEnv,
  );
  const tree = await gitOutput(['write-tree'], indexOptions);
  // `tree` may exist only in the clone, because `git write-tree` skips objects that the clone already has. So keep the
  // clone's objects readable.
  const env = mergeObjectEnvs(cloneObjectsEnv, await borrowObjects(sourceGitDir, request.scratch));
  return findArtifacts(since, tree, packPathPrefix, { ...publishGitOptions(request), env });
}

/**
 * Recreates the commit in a new repository, with up-to-date trailers. The objects are verified on import, because the
 * repository's tests could have tampered with `sourceGitDir`.
 */
export async function recreateCommit(
  request: SnapshotRequest,
  previous: CommittedWork,
  sourceGitDir: string,
): Promise<CommitId> {
  const { commit } = previous;
  await initPublishRepository(request);
  const excludedRevisions = previous.parents.map((parent) => `^${parent}`);
  await importObjects(request, [commit, ...excludedRevisions], await borrowObjects(sourceGitDir, request.scratch));
  const options = publishGitOptions(request);
  const message = stripMeshTrailers(await readCommitMessage(commit, options));
  const parents = (await gitOutput(['log', '-1', '--format=%P', commit], options)).split(' ');
  const newCommit = { message, trailers: trailersOf(request), tree: `${commit}^{tree}`, parents };
  return commitTree(request.identity, newCommit, options);
}

/** Stages the clone's files in a new publish repository. Returns the resulting tree and the agent's history. */
export async function readWork(request: ReadWorkRequest): Promise<Work> {
  if (!(await stat(request.clone).catch(() => null))?.isDirectory()) {
    throw new WorkspaceError('bad-result', 'the agent deleted its clone');
  }
  await initPublishRepository(request);
  const cloneObjectsEnv = await borrowCloneObjects(request);
  const headInfo = await readHeadAndHistory(request, cloneObjectsEnv);
  const staged = await stageClone(request, headInfo, cloneObjectsEnv);
  const nonArtifactPaths = new Set(
    (await revertArtifacts(request.artifacts, staged.files, staged.indexOptions)).map(({ path }) => path),
  );
  const nestedRepoPaths = staged.nestedRepos.map(({ path }) => path);
  await removeFromIndex(nestedRepoPaths, staged.indexOptions);
  const tree = await gitOutput(['write-tree'], staged.indexOptions).catch(rethrowAsBadResult);
  const { baseTree } = headInfo;
  const excludedRevisions = headInfo.history.parents.map((parent) => `^${parent}^{tree}`);
  if (tree !== baseTree) await importObjects(request, [tree, ...excludedRevisions], cloneObjectsEnv);
  return {
    baseTree,
    tree,
    head: headInfo,
    history: headInfo.history,
    staged,
    nestedRepoPaths: nestedRepoPaths.filter((path) => nonArtifactPaths.has(path)),
    cloneObjectsEnv,
  };
}

const borrowCloneObjects = async ({ clone, scratch }: ReadWorkRequest): Promise<Record<string, string>> =>
  (await hasGitFolder(clone)) ? borrowObjects(join(clone, '.git'), scratch) : {};

/**
 * Reads the agent's HEAD and its history. Ignores authors and dates, because the agent can forge them. `isAfterBase` is
 * true if HEAD is the base commit, an amended base, or a descendant.
 */
async function readHeadAndHistory(request: ReadWorkRequest, env: Record<string, string>) {
  const { base, clone } = request;
  const head = await readHead(clone);
  const commit = head.commit ?? base;
  const options = { ...publishGitOptions(request), env };
  const trees = await gitOutput(['rev-parse', `${base}^{tree}`, `${commit}^{tree}`], options).catch(rethrowAsBadResult);
  const [baseTree = '', tree = ''] = trees.split('\n');
  if (commit === base) return { ...head, baseTree, tree, isAfterBase: true, history: emptyHistory(request) };
  await git(['cat-file', '-e', tree], options).catch(rethrowAsBadResult);
  if (await includesBase(base, commit, options).catch(rethrowAsBadResult)) {
    const history = await readHistory(request, commit, options).catch(rethrowAsBadResult);
    return { ...head, baseTree, tree, isAfterBase: true, history };
  }
  const isAfterBase = await hasMovedOnlyByCommits(clone, base, commit);
  return { ...head, baseTree, tree, isAfterBase, history: emptyHistory(request) };
}
