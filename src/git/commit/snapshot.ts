import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { clip } from '../../base/lines.ts';
import { FileList } from '../../ecosystems/file-list.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { hasGitFolder, hasMovedOnlyByCommits, readHead } from '../clone-refs.ts';
import { WorkspaceError } from '../errors.ts';
import { changedPaths, diffFromAllParents, diffTrees, removeFromIndex, type TreeDiffEntry } from '../file-entries.ts';
import { git } from '../git.ts';
import { gitOutput, readCommitField, readCommitFile } from '../git-queries.ts';
import { findLargeNewFolders } from './checks/large-folders.ts';
import { readTextChanges } from './checks/text-changes.ts';
import { commitTree, keepCoAuthor, stripMeshTrailers, trailersOf } from './commit.ts';
import { emptyHistory, readHistory } from './history.ts';
import {
  importObjects,
  importTrees,
  initPublishRepository,
  publishGitOptions,
  type ReadWorkRequest,
  rethrowAsBadResult,
} from './import.ts';
import { borrowObjects } from './objects.ts';
import { type Artifacts, findArtifacts, revertArtifacts } from './staging/artifacts.ts';
import { excludeAccidents, excludeLeftovers } from './staging/leftovers.ts';
import { restoreLineEndings } from './staging/line-endings.ts';
import { stageClone } from './staging/stage.ts';
import { findStrandedWork, type StrandedWork } from './stranded-work.ts';
import type { CommittedWork, Snapshot, SnapshotRequest, Work } from './work.ts';
import { findContentProblem, findWorkProblem, type WorkProblem } from './work-problem.ts';
import { isWorkflow } from './workflows.ts';
import { writeHistory } from './write-history.ts';

/**
 * This folder turns an agent's clone into commits. `takeSnapshot` is its entry point:
 *
 * 1. `clone-refs.ts`, `objects.ts`: read HEAD and the objects, without running git in the clone.
 * 2. `history.ts`: tell the agent's commits from those of others.
 * 3. `staging/`: stage the files in a private index, without what the setup changed.
 * 4. `staging/leftovers.ts`: drop what the agent left by accident.
 * 5. `stranded-work.ts`, `work-problem.ts`: find work that is elsewhere, and what the agent must fix first.
 * 6. `write-history.ts`, `merge.ts`: write the commits.
 * 7. `work-problem.ts`: check them for secrets and for files that cannot be pushed.
 *
 * A checkpoint takes only steps 1 to 3, and 6. The steps keep rules B1 to B3 of docs/internals/glossary.md.
 */

/**
 * The result of an agent's work: a commit, no change, or a `complaint`, which is a problem that prevents publishing.
 */
export type WorkSnapshot =
  | ({
      readonly type: 'commit';
      /** Those of the `excludedPaths` that are new files beside the agent's own commits. */
      readonly uncommittedPaths: readonly string[];
      /** The commit's new folders with so many files that a tool may have written them. */
      readonly largeFolders: readonly string[];
      /** The stashes, branches and worktrees with changes that the commit lacks. */
      readonly strandedWork: readonly StrandedWork[];
      /** One line for each way in which the commit's files differ from those that the agent has left. */
      readonly notices: readonly string[];
      readonly tree: string;
      /** Whether the commit has changes that the agent itself has not committed. */
      readonly hasUncommittedChanges: boolean;
    } & Snapshot)
  /** It has the two lists if the agent has changed files, but all of them are left out. */
  | { readonly type: 'unchanged'; readonly uncommittedPaths?: readonly string[]; readonly notices?: readonly string[] }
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
 * @param isMirrorCurrent Whether the mirror has everything that the agent may have fetched. If not, the work is
 * squashed.
 * @throws GitError or WorkspaceError
 */
export async function takeSnapshot(request: SnapshotRequest, isMirrorCurrent: boolean): Promise<WorkSnapshot> {
  const rawWork = await readWork(request);
  const diff = async ({ tree, baseTree, history }: Work) =>
    tree === baseTree ? [] : diffFromAllParents(history.parents, tree, publishGitOptions(request));
  const changes = await diff(rawWork);
  const agentPaths = changes.map(({ path }) => path);
  const {
    work: cleanedWork,
    excludedPaths,
    uncommittedPaths = [],
  } = await excludeLeftovers(request, rawWork, agentPaths);
  const cleanedChanges = cleanedWork === rawWork ? changes : await diff(cleanedWork);
  const textChanges = await readTextChanges(request, cleanedChanges);
  const { work, restoredPaths } = await restoreLineEndings(request, cleanedWork, textChanges);
  const strandedWork = await findStrandedWork(request, rawWork);
  const workProblem = await findWorkProblem(request, work, textChanges, strandedWork);
  if (workProblem !== null) return { type: 'complaint', complaint: workProblem };
  if (isUnchanged(request, work)) {
    const notices = noticeAbout(excludedPaths, leftOutText);
    return { type: 'unchanged', ...(notices.length > 0 && { uncommittedPaths, notices }) };
  }
  const committedWork = await writeHistory(request, work, { isFinished: true, canKeepCommits: isMirrorCurrent });
  const contentProblem = await findContentProblem(request, committedWork, work.staged);
  if (contentProblem !== null) return { type: 'complaint', complaint: contentProblem };
  return {
    type: 'commit',
    ...committedWork,
    gitDir: request.publishDir,
    remoteBase: request.remoteBase,
    excludedPaths,
    uncommittedPaths,
    largeFolders: listLargeFolders(work, cleanedChanges),
    strandedWork,
    // `agentPaths` lacks what a merge has brought, or has left out.
    mayChangeWorkflows: committedWork.parents.length > 1 || agentPaths.some(isWorkflow),
    notices: [
      ...noticeAbout(restoredPaths, 'restored the line endings that the repository has'),
      ...noticeAbout([...excludedPaths, ...work.staged.generatedPaths], leftOutText),
    ],
    tree: work.tree,
    hasUncommittedChanges: [rawWork, cleanedWork].every(({ tree }) => tree !== work.head.tree),
  };
}

function listLargeFolders({ staged }: Work, changes: readonly TreeDiffEntry[]): readonly string[] {
  const deletedPaths = new Set(changes.flatMap(({ path, after }) => (after === null ? path : [])));
  const changedPaths = changes.map(({ path }) => path);
  return findLargeNewFolders(FileList.of(staged.baseFiles).paths, changedPaths, (path) => !deletedPaths.has(path));
}

const leftOutText = 'left out of the commit';

const noticeAbout = (paths: readonly string[], what: string): readonly string[] =>
  paths.length === 0 ? [] : [`${what}: ${clip(paths.join(', '), 2_000)}`];

/**
 * Whether there is nothing to publish. A merge counts as work even if it changes no file, because it resolves a
 * conflict. Fast-forwarding to other people's commits does not count. Handed-over commits do: they then get an empty
 * commit on top, which carries the trailers.
 */
function isUnchanged(
  { base, remoteBase, merged }: SnapshotRequest,
  { tree, baseTree, head, history: { parents } }: Work,
): boolean {
  if (base !== remoteBase) return false;
  if (parents.length === 1) return tree === baseTree;
  return merged === null && tree === head.tree && parents.some((parent) => parent === head.commit);
}

export interface TextFile {
  readonly path: string;
  readonly text: string;
}

const maxNewTextFiles = 20;

/** Returns the text files that the agent has created since it started, committed or not. Logs and the like are left out. */
export async function readNewTextFiles(request: SnapshotRequest): Promise<readonly TextFile[]> {
  const rawWork = await readWork(request);
  if (rawWork.tree === rawWork.baseTree) return [];
  const options = publishGitOptions(request);
  const paths = await changedPaths(rawWork.baseTree, rawWork.tree, options);
  const { work } = await excludeAccidents(request, rawWork, paths);
  const changes = await diffTrees(request.start, work.tree, { ...options, env: work.cloneObjectsEnv });
  const newFiles = changes.filter(({ before }) => before === null);
  const files: TextFile[] = [];
  for (const { path } of (await readTextChanges(request, newFiles)).slice(0, maxNewTextFiles)) {
    const text = (await readCommitFile(work.tree, path, options))?.trim();
    if (text) files.push({ path, text });
  }
  return files;
}

/** Commits work that may be unfinished. Returns the base if no file has changed. */
export async function commitWorkInProgress(
  request: SnapshotRequest,
  work: Work,
  isMirrorCurrent: boolean,
): Promise<CommittedWork> {
  if (work.tree === work.baseTree) return { commit: request.base, parents: [request.base] };
  return writeHistory(request, work, { isFinished: false, canKeepCommits: isMirrorCurrent });
}

/**
 * Returns the changes to the clone's files since the commit or tree `since`, as artifacts (changes by the setup).
 * `sourceGitDir` is the repository that contains `since`, or null if the mirror does.
 */
export async function findArtifactsSince(
  request: ReadWorkRequest,
  since: string,
  sourceGitDir: string | null,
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
  const sourceEnv = sourceGitDir === null ? {} : await borrowObjects(sourceGitDir, request.scratch);
  const env = { GIT_ALTERNATE_OBJECT_DIRECTORIES: [cloneObjectsEnv, sourceEnv].flatMap(Object.values).join(':') };
  return findArtifacts(since, tree, packPathPrefix, { ...publishGitOptions(request), env });
}

/**
 * Recreates the commit in a new repository, with up-to-date trailers. The objects are verified on import, because the
 * repository's tests could have tampered with the snapshot's.
 */
export async function recreateCommit(
  request: SnapshotRequest,
  { commit, parents, gitDir }: Snapshot,
): Promise<CommitId> {
  await initPublishRepository(request);
  const excludedRevisions = parents.map((parent) => `^${parent}`);
  await importObjects(request, [commit, ...excludedRevisions], await borrowObjects(gitDir, request.scratch));
  const options = publishGitOptions(request);
  const [ids = '', message = ''] = (await readCommitField(commit, '%T %P%x00%B', options)).split('\0');
  const [tree = '', ...ownParents] = ids.split(' ');
  const newCommit = {
    message: stripMeshTrailers(message),
    trailers: trailersOf(keepCoAuthor(request, message)),
    tree,
    parents: ownParents,
  };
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
  const nonArtifacts = await revertArtifacts(request.artifacts, staged.files, staged.indexOptions);
  const nestedRepoPaths = staged.nestedRepos.map(({ path }) => path);
  await removeFromIndex(nestedRepoPaths, staged.indexOptions);
  const tree = await gitOutput(['write-tree'], staged.indexOptions).catch(rethrowAsBadResult);
  const { baseTree, history } = headInfo;
  if (tree !== baseTree) await importTrees(request, [tree], { history, cloneObjectsEnv });
  return {
    baseTree,
    tree,
    head: headInfo,
    history,
    staged,
    nestedRepoPaths: nestedRepoPaths.filter((path) => nonArtifacts.some((file) => file.path === path)),
    cloneObjectsEnv,
  };
}

const borrowCloneObjects = async ({ clone, scratch }: ReadWorkRequest): Promise<Record<string, string>> =>
  (await hasGitFolder(clone)) ? borrowObjects(join(clone, '.git'), scratch) : {};

/** `isAfterBase` is true if HEAD is the base commit, an amended or rebased base, or a descendant. */
async function readHeadAndHistory(request: ReadWorkRequest, env: Record<string, string>) {
  const { base, clone } = request;
  const head = await readHead(clone);
  const commit = head.commit ?? base;
  const options = { ...publishGitOptions(request), env };
  const args = ['rev-parse', `${base}^{tree}`, `${commit}^{tree}`];
  // Without objects from the clone, the new publish repository has only those of the mirror.
  const mirrorOptions = Object.keys(env).length === 0 && { ...options, gitDir: request.mirrorDir, isImmutable: true };
  const trees = await gitOutput(args, mirrorOptions || options).catch(rethrowAsBadResult);
  const [baseTree = '', tree = ''] = trees.split('\n');
  if (commit === base) return { ...head, baseTree, tree, isAfterBase: true, history: emptyHistory(request) };
  await git(['cat-file', '-e', tree], options).catch(rethrowAsBadResult);
  const history = await readHistory(request, commit, options).catch(rethrowAsBadResult);
  const isAfterBase = history.hasBase || (await hasMovedOnlyByCommits(clone, base, commit));
  return { ...head, baseTree, tree, isAfterBase, history };
}
