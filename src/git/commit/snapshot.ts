import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { WorkspaceError } from '../errors.ts';
import { git } from '../git.ts';
import { joined, line } from '../git-answers.ts';
import { findContentProblem } from './checks/content.ts';
import { hasOddLines } from './checks/odd-lines.ts';
import { hasOnlyCommitted, hasRepository, readHead } from './clone-refs.ts';
import { commitTree, messageFor, readMessage, trailersOf, withoutTrailers } from './commit.ts';
import { hasBase, keepCommits, readHistory, withoutCommits } from './history.ts';
import { asBadResult, begin, importObjects, inPublish, type WorkRequest } from './import.ts';
import { withoutLeftovers } from './leftovers.ts';
import { borrowAll, borrowObjects } from './objects.ts';
import { type Artifacts, findArtifacts, undoArtifacts } from './staging/artifacts.ts';
import { ownChanges, removeFiles } from './staging/index-files.ts';
import { withOwnLineEnds } from './staging/line-endings.ts';
import { stage } from './staging/stage.ts';
import type { CommittedWork, SnapshotRequest, Work } from './work.ts';
import { findWorkProblem, type WorkProblem } from './work-problem.ts';
import { isWorkflow } from './workflows.ts';

/** What an agent has made in its clone. */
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
 * `upload-pack`) could run a program with the peer's rights. So git never runs in the clone. It runs in the peer's own
 * repository, and uses only three parts of the clone: the files, as its work tree; a copy of the index; and the plain
 * object files, whose contents it checks when it imports them.
 *
 * Call this when the agent has ended. If the clone lacks files of the commit, they are written there, so that the tests
 * see what is published. `isCurrent` says whether the mirror has all that the agent can have fetched.
 * @throws GitError and WorkspaceError.
 */
export async function takeSnapshot(request: SnapshotRequest, isCurrent: boolean): Promise<WorkSnapshot> {
  const read = await readWork(request);
  const own = read.tree === read.baseTree ? [] : await ownChanges(read.history.parents, read.tree, inPublish(request));
  const isOdd = await hasOddLines(own, read, inPublish(request));
  const { work: cleaned, leftOut } = await withoutLeftovers(request, read, own);
  const work = isOdd ? await withOwnLineEnds(request, cleaned) : cleaned;
  const complaint = await findWorkProblem(request, work, isOdd);
  if (complaint !== null) return { type: 'complaint', complaint };
  if (isUnchanged(request, work)) return { type: 'unchanged' };
  const { index, notInClone } = work.staged;
  const published = new Set(work.staged.files.map(({ path }) => path));
  const missing = notInClone.filter((path) => published.has(path));
  if (missing.length > 0) {
    await git(['update-index', '--no-skip-worktree', '-z', '--stdin'], { ...index, input: joined(missing) });
    await git(['checkout-index', '--force', '-z', '--stdin'], { ...index, input: joined(missing) });
  }
  const { commit, parents } = await squash(request, work);
  const kept = isCurrent ? await keepCommits(request, work, commit) : null;
  const made = { commit: kept ?? commit, parents };
  const about = await findContentProblem(request, made, work.staged);
  return about === null
    ? { type: 'commit', ...made, leftOut, changesWorkflows: own.some(isWorkflow) }
    : { type: 'complaint', complaint: about };
}

/** A merge resolves a conflict even if it changes no file of the branch. Others' newer commits do not count as work. */
function isUnchanged({ merged }: SnapshotRequest, { tree, baseTree, head, history: { parents } }: Work): boolean {
  if (parents.length === 1) return tree === baseTree;
  return merged === null && tree === head.tree && parents.some((parent) => parent === head.commit);
}

/** Saves the work in its current state, finished or not, as one commit. It is the base if nothing has changed. */
export async function saveSnapshot(request: SnapshotRequest): Promise<CommittedWork> {
  const work = await readWork(request);
  return work.tree === work.baseTree ? { commit: request.base, parents: [request.base] } : squash(request, work);
}

async function squash(request: SnapshotRequest, { tree, history: { own, parents } }: Work): Promise<CommittedWork> {
  const said = own.flatMap((commit) => (commit.parents.length > 1 ? [] : [commit.message]));
  const message = messageFor(request.title, said);
  const trailers = trailersOf(request);
  return {
    commit: await commitTree(request.identity, { message, trailers, tree, parents }, inPublish(request)),
    parents,
  };
}

/** What has changed in the clone since this commit or tree was made from it. `from` is the repository that contains it. */
export async function changesSince(
  request: WorkRequest,
  since: string,
  from: string,
  prefix: string,
): Promise<Artifacts> {
  await begin(request);
  const borrowed = await borrowFromClone(request);
  const { index } = await stage(request, await readCommits(request, borrowed), borrowed);
  const tree = await line(['write-tree'], index);
  // git does not write objects that it can borrow, so the tree may exist only in the clone.
  const env = borrowAll(borrowed, await borrowObjects(from, request.scratch));
  return findArtifacts(since, tree, prefix, { ...inPublish(request), env });
}

/**
 * Creates the commit again in a new repository, with the current signature. Tests have run since the first time, and
 * could write to the old repository, `from`. Its objects are therefore checked when they are imported.
 */
export async function recreateCommit(request: SnapshotRequest, last: CommittedWork, from: string): Promise<CommitId> {
  const { commit } = last;
  await begin(request);
  const known = last.parents.map((parent) => `^${parent}`);
  await importObjects(request, [commit, ...known], await borrowObjects(from, request.scratch));
  const options = inPublish(request);
  const message = withoutTrailers(await readMessage(commit, options));
  const parents = (await line(['log', '-1', '--format=%P', commit], options)).split(' ');
  const made = { message, trailers: trailersOf(request), tree: `${commit}^{tree}`, parents };
  return commitTree(request.identity, made, options);
}

export async function readWork(request: WorkRequest): Promise<Work> {
  if (!(await stat(request.clone).catch(() => null))?.isDirectory()) {
    throw new WorkspaceError('bad-result', 'the agent deleted its clone');
  }
  await begin(request);
  const borrowed = await borrowFromClone(request);
  const commits = await readCommits(request, borrowed);
  const staged = await stage(request, commits, borrowed);
  const agents = new Set((await undoArtifacts(request.artifacts, staged.files, staged.index)).map(({ path }) => path));
  const repositories = staged.nested.map(({ path }) => path);
  await removeFiles(repositories, staged.index);
  const tree = await line(['write-tree'], staged.index).catch(asBadResult);
  const { baseTree } = commits;
  const known = commits.history.parents.map((parent) => `^${parent}^{tree}`);
  if (tree !== baseTree) await importObjects(request, [tree, ...known], borrowed);
  return {
    baseTree,
    tree,
    head: commits,
    history: commits.history,
    staged,
    nested: repositories.filter((path) => agents.has(path)),
    borrowed,
  };
}

const borrowFromClone = async ({ clone, scratch }: WorkRequest): Promise<Record<string, string>> =>
  (await hasRepository(clone)) ? borrowObjects(join(clone, '.git'), scratch) : {};

/** Reads the agent's HEAD and its history. The authors and dates are not used, because the agent can write any. */
async function readCommits(request: WorkRequest, env: Record<string, string>) {
  const { base, clone } = request;
  const head = await readHead(clone);
  const commit = head.commit ?? base;
  const options = { ...inPublish(request), env };
  const trees = await line(['rev-parse', `${base}^{tree}`, `${commit}^{tree}`], options).catch(asBadResult);
  const [baseTree = '', tree = ''] = trees.split('\n');
  if (commit === base) return { ...head, baseTree, tree, isAfterBase: true, history: withoutCommits(request) };
  await git(['cat-file', '-e', tree], options).catch(asBadResult);
  if (await hasBase(base, commit, options).catch(asBadResult)) {
    const history = await readHistory(request, commit, options).catch(asBadResult);
    return { ...head, baseTree, tree, isAfterBase: true, history };
  }
  const isAfterBase = await hasOnlyCommitted(clone, base, commit);
  return { ...head, baseTree, tree, isAfterBase, history: withoutCommits(request) };
}
