import type { CommitId } from '../../protocol/values/ids.ts';
import { changedPaths, pathsChangedFromAllParents } from '../file-entries.ts';
import { gitList, gitOutput, independentCommits, isAncestor } from '../git-queries.ts';
import { isEncryption, isLfs, readFilters } from './checks/filters.ts';
import { findLargeFiles } from './checks/large-files.ts';
import { findLeaks } from './checks/leaks.ts';
import { buildCommitMessage, coAuthorTrailers, keepCoAuthor, trailersOf, unfinishedTrailer } from './commit.ts';
import { importTrees, publishGitOptions } from './import.ts';
import { commitWithPureMerge } from './merge.ts';
import type { Commit, CommittedWork, SnapshotRequest, Work } from './work.ts';
import { isWorkflow } from './workflows.ts';

/** A commit to write. `id` names the agent's original, and is null for changes that the agent did not commit. */
interface PlannedCommit extends Pick<Commit, 'parents' | 'tree' | 'message'> {
  readonly id: CommitId | null;
  /** Whether the agent made it as a merge. */
  readonly isMerge?: boolean;
  readonly isOfEarlierAttempt?: boolean;
}

export interface WriteHistoryOptions {
  /** False for a checkpoint of an agent at work. Its uncommitted changes then get a commit of their own (B2). */
  readonly isFinished: boolean;
  /** False if some of the commits may be others': the agent has fetched, and the mirror could not follow. */
  readonly canKeepCommits: boolean;
}

/**
 * Writes the agent's commits on top of the base, with the configured author and sanitized messages. Squashes them if a
 * file must stay out of them (B2).
 */
export async function writeHistory(
  request: SnapshotRequest,
  work: Work,
  { isFinished, canKeepCommits }: WriteHistoryOptions,
): Promise<CommittedWork> {
  const { parents, agentCommits } = work.history;
  if (canKeepCommits && agentCommits.length > 0) {
    const plan = await planCommits(request, work, isFinished);
    const trees = plan.flatMap(({ tree }) => (tree === work.tree ? [] : [tree]));
    if (trees.length > 0) await importTrees(request, trees, work);
    const history = { commit: await writeCommits(request, plan, isFinished), parents };
    if (plan.length === 1 || !(await hasUnwantedFiles(request, work, history, isFinished))) return history;
  }
  const messages = agentCommits.flatMap((commit) => (commit.parents.length > 1 ? [] : [commit.message]));
  const squashed = {
    id: null,
    tree: work.tree,
    parents: await independentCommits(parents, publishGitOptions(request)),
    message: buildCommitMessage(request.title, messages),
  };
  return { commit: await writeCommits(request, [squashed], isFinished), parents };
}

/** Adds the uncommitted changes to the agent's commits, and the commit that the peer merged into the files. */
async function planCommits(request: SnapshotRequest, work: Work, isFinished: boolean) {
  const { tree, history } = work;
  const options = { ...publishGitOptions(request), env: work.cloneObjectsEnv };
  const plan: PlannedCommit[] = history.agentCommits.map((commit) => ({
    ...commit,
    isMerge: commit.parents.length > 1,
  }));
  const [first, last] = [history.agentCommits[0], history.agentCommits.at(-1)];
  if (first === undefined || last === undefined) return plan;
  const { base, start, merged } = request;
  const earlierIds =
    start === base ? '' : await gitOutput(['rev-list', '--ignore-missing', start, `^${base}`], options);
  const isOfThisAttempt = ({ id }: PlannedCommit): boolean => id === null || !earlierIds.includes(id);
  const isMergePending =
    merged !== null && !first.parents.includes(merged) && !(await isAncestor(merged, last.id, options));
  if (isFinished && isOfThisAttempt(last) && last.parents.length === 1) plan.splice(-1, 1, { ...last, tree });
  else if (last.tree !== tree || (isMergePending && !isOfThisAttempt(last)))
    plan.push({ id: null, parents: [last.id], tree, message: '' });
  // The merged files were staged when the agent started, so its first commit holds them.
  const mergeIndex = isMergePending ? plan.findIndex(isOfThisAttempt) : -1;
  const merge = plan[mergeIndex];
  if (merge !== undefined && merged !== null)
    plan[mergeIndex] = { ...merge, parents: await independentCommits([...merge.parents, merged], options) };
  return plan.map((commit) => ({ ...commit, isOfEarlierAttempt: !isOfThisAttempt(commit) }));
}

/** Writes the commits, and returns the last one. It gets the `Mesh-*` trailers. */
async function writeCommits(request: SnapshotRequest, plan: readonly PlannedCommit[], isFinished: boolean) {
  const newIds = new Map<CommitId | null, CommitId>();
  let tip = request.base;
  for (const planned of plan) {
    const marks = planned.id === null && !isFinished ? [unfinishedTrailer] : [];
    const metadata = planned.isOfEarlierAttempt ? keepCoAuthor(request, planned.message) : request;
    const innerTrailers = [...coAuthorTrailers(metadata.coAuthor), ...marks];
    const commit = {
      message: buildCommitMessage(request.title, [planned.message]),
      trailers: planned === plan.at(-1) ? [...trailersOf(metadata), ...marks] : innerTrailers,
      tree: planned.tree,
      parents: planned.parents.map((parent) => newIds.get(parent) ?? parent),
    };
    // The message of the agent's own merge does not describe other changes.
    const restMessage = planned.isMerge ? buildCommitMessage(request.title, []) : commit.message;
    tip = await commitWithPureMerge(request, commit, { mergeTrailers: innerTrailers, restMessage });
    newIds.set(planned.id, tip);
  }
  return tip;
}

/**
 * Whether any of the commits holds a file that must stay out. A checkpoint goes to other PCs, so it must hold no secret.
 * A result must also hold no file that is too large, encrypted, in Git LFS, a workflow, or left out of the last commit.
 */
async function hasUnwantedFiles(request: SnapshotRequest, work: Work, history: CommittedWork, isFinished: boolean) {
  const { publishDir: gitDir, scratch, lentFiles, allowWorkflows, signal } = request;
  const { commit, parents } = history;
  if ((await findLeaks([commit], { gitDir, remoteCommits: parents, lentFiles, signal })).length > 0) return true;
  if ((await findLargeFiles(history, { gitDir, signal })).length > 0) return true;
  if (!isFinished) return false;
  const options = publishGitOptions(request);
  // For a merge commit, `-c` lists only the files that differ from all parents.
  const logArgs = ['log', '-c', '-z', '--name-only', '--no-renames', '--format=', commit, '--not', ...parents];
  const touchedPaths = await gitList(logArgs, options);
  if (!allowWorkflows && touchedPaths.some(isWorkflow)) return true;
  const filters = (await readFilters(history, touchedPaths, { ...options, scratch })).flatMap((one) => [
    ...one.values(),
  ]);
  if (filters.some((filter) => isEncryption(filter) || isLfs(filter))) return true;
  const publishedPaths = new Set(await pathsChangedFromAllParents(parents, commit, options));
  const unpublishedPaths = touchedPaths.filter((path) => !publishedPaths.has(path));
  if (unpublishedPaths.length === 0) return false;
  // The agent may change a tracked file, and restore it in a later commit.
  const committedPaths = await changedPaths(work.baseTree, work.head.tree, { ...options, env: work.cloneObjectsEnv });
  const trackedPaths = new Set(work.staged.baseFiles.map(({ path }) => path));
  return unpublishedPaths.some((path) => !trackedPaths.has(path) || committedPaths.includes(path));
}
