import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { type GitOptions, git } from '../git.ts';
import { gitOutput, gitSucceeds, splitNul } from '../git-queries.ts';
import { findLeaks } from './checks/leaks.ts';
import { findLargeFiles } from './checks/lfs.ts';
import { buildCommitMessage, coAuthorTrailers, commitTree, trailersOf } from './commit.ts';
import { importObjects, publishGitOptions, type ReadWorkRequest } from './import.ts';
import { pathsChangedFromAllParents } from './staging/index-files.ts';
import type { BranchHistory, SnapshotRequest, Work } from './work.ts';
import { listChangedWorkflows } from './workflows.ts';

/**
 * Maximum number of commits to attribute to the agent. A longer history is squashed: it probably comes from merging a
 * branch that the remote repository does not have.
 */
const maxCommits = 100;

type HistoryRequest = Pick<ReadWorkRequest, 'base' | 'start' | 'merged' | 'mirrorDir' | 'signal'>;

export const emptyHistory = ({ base, merged }: Pick<HistoryRequest, 'base' | 'merged'>): BranchHistory => ({
  agentCommits: [],
  parents: merged === null ? [base] : [base, merged],
});

/** Whether the history of `commit` contains `base`, or equivalent patches after a rebase. */
export async function includesBase(base: CommitId, commit: CommitId, options: GitOptions): Promise<boolean> {
  if (await containsCommit(commit, base, options)) return true;
  const missingPatchesArgs = ['rev-list', '-1', '--no-merges', '--cherry-pick', '--right-only', `${commit}...${base}`];
  return (await gitOutput(missingPatchesArgs, options)) === '';
}

const containsCommit = (commit: CommitId, ancestor: CommitId, options: GitOptions): Promise<boolean> =>
  gitSucceeds(['merge-base', '--is-ancestor', ancestor, commit], options);

/**
 * Returns the agent's commits up to `head`, and the remote commits that they build on. Call this only if
 * `includesBase(base, head)` returned true.
 */
export async function readHistory(
  request: HistoryRequest,
  head: CommitId,
  options: GitOptions,
): Promise<BranchHistory> {
  const { base, merged } = request;
  const input = [head, ...[base, ...(await listRemoteTips(request))].map((tip) => `^${tip}`), ''].join('\n');
  const orderArgs = ['--topo-order', '--reverse', `--max-count=${maxCommits + 1}`];
  const logArgs = ['log', '-z', ...orderArgs, '--boundary', '--format=%m%H %P%n%B', '--stdin'];
  const commits = splitNul((await git(logArgs, { ...options, input })).stdout).map(parseLogEntry);
  const agentCommits = commits.filter(({ isAgentCommit }) => isAgentCommit);
  if (agentCommits.length > maxCommits) return emptyHistory(request);
  const remoteCommits =
    agentCommits.length === 0 ? [head] : commits.flatMap(({ id, isAgentCommit }) => (isAgentCommit ? [] : [id]));
  const candidates = [base, ...remoteCommits, ...(merged === null ? [] : [merged])];
  const tips = (await gitOutput(['merge-base', '--independent', ...candidates], options)).split('\n');
  const parents = tips.filter((tip) => tip !== base).map((tip) => commitIdSchema.parse(tip));
  // Keep the agent's commits only if `head` descends from the base, and from any commit that the peer merged into the
  // working tree. A rebase, for example, can drop the base.
  const canKeepAgentCommits =
    (await containsCommit(head, base, options)) && (merged === null || (await containsCommit(head, merged, options)));
  return { agentCommits: canKeepAgentCommits ? agentCommits : [], parents: [base, ...parents] };
}

/** Parses one `git log --boundary` entry. `-` marks a commit that the remote repository has. */
function parseLogEntry(entry: string) {
  const [, boundaryMarker, ids = '', message = ''] = /^(.)(.*)\n([\s\S]*)$/.exec(entry) ?? [];
  const [id, ...parents] = ids.trim().split(' ');
  return {
    isAgentCommit: boundaryMarker !== '-',
    id: commitIdSchema.parse(id),
    parents: parents.map((parent) => commitIdSchema.parse(parent)),
    message,
  };
}

/**
 * Lists the remote's branch and tag tips. Omits tips that contain the checkpoint (`start`) from which this attempt
 * resumed. An earlier attempt may have pushed that checkpoint, but its commits still count as the agent's.
 */
async function listRemoteTips({ base, start, mirrorDir: gitDir, signal }: HistoryRequest): Promise<readonly string[]> {
  const isStartOnRemote = start !== base && (await gitSucceeds(['cat-file', '-e', start], { gitDir, signal }));
  const excludeArgs = isStartOnRemote ? [`--no-contains=${start}`] : [];
  const refArgs = ['for-each-ref', '--format=%(objectname)', ...excludeArgs, 'refs/heads', 'refs/tags'];
  return (await gitOutput(refArgs, { gitDir, signal })).split('\n').filter((id) => id !== '');
}

/**
 * Recreates the agent's individual commits with the configured author, and returns the new tip. `squashed` is the same
 * work as a single commit. The new tip has the same tree as `squashed`. Returns null if the caller must publish
 * `squashed` instead.
 */
export async function tryRecreateAgentCommits(
  request: SnapshotRequest,
  work: Work,
  squashed: CommitId,
): Promise<CommitId | null> {
  const { parents } = work.history;
  if (!(await canRecreateAgentCommits(request, work, squashed))) return null;
  const commit = await recreateCommits(request, work, squashed);
  // Check the whole history: the agent may have added a secret or a large file and removed it in a later commit.
  const { publishDir: gitDir, lentFiles, signal } = request;
  const leaks = await findLeaks({ gitDir, commit, remoteCommits: parents, lentFiles, signal });
  return leaks.length > 0 || (await findLargeFiles({ gitDir, commit, parents, signal })).length > 0 ? null : commit;
}

/**
 * Whether the agent's commits can be published individually. Among other conditions, they must touch only files that
 * `squashed` also changes.
 */
async function canRecreateAgentCommits(
  request: SnapshotRequest,
  { history, cloneObjectsEnv }: Work,
  squashed: CommitId,
): Promise<boolean> {
  const { agentCommits, parents } = history;
  const [firstCommit, ...laterCommits] = agentCommits;
  if (firstCommit === undefined || (laterCommits.length === 0 && firstCommit.parents.length === 1)) return false;
  // A `Mesh-Task` trailer marks an earlier attempt's checkpoint. Do not publish it as a separate commit: it may be
  // unfinished.
  if (agentCommits.slice(0, -1).some(({ message }) => /^Mesh-Task:/m.test(message))) return false;
  const options = publishGitOptions(request);
  if (!request.allowWorkflows && (await listChangedWorkflows(parents, squashed, options)).length > 0) return false;
  const publishedPaths = new Set(await pathsChangedFromAllParents(parents, squashed, options));
  const args = ['diff-tree', '--stdin', '-r', '-c', '-z', '--name-only', '--no-renames', '--no-commit-id'];
  const input = agentCommits.map(({ id }) => `${id}\n`).join('');
  // For a merge commit, `-c` lists only the files that differ from all parents.
  const touchedPaths = splitNul((await git(args, { ...options, env: cloneObjectsEnv, input })).stdout);
  return touchedPaths.every((path) => publishedPaths.has(path));
}

async function recreateCommits(request: SnapshotRequest, { tree, history, cloneObjectsEnv }: Work, squashed: CommitId) {
  const { identity, coAuthor, title } = request;
  const options = publishGitOptions(request);
  const treeRevisions = history.agentCommits.map(({ id }) => `${id}^{tree}`);
  await importObjects(request, [...treeRevisions, ...history.parents.map((parent) => `^${parent}`)], cloneObjectsEnv);
  const trees = (await gitOutput(['rev-parse', ...treeRevisions], { ...options, env: cloneObjectsEnv })).split('\n');
  const commits = history.agentCommits.map((commit, i) => ({ ...commit, tree: trees[i] ?? '' }));
  // Add uncommitted changes to the agent's last commit, or to an extra commit if the last one is a merge.
  const lastCommit = commits.at(-1);
  if (lastCommit !== undefined && (lastCommit.parents.length === 1 || lastCommit.tree === tree))
    commits.splice(-1, 1, { ...lastCommit, tree });
  else commits.push({ id: squashed, parents: lastCommit === undefined ? [] : [lastCommit.id], message: '', tree });
  const newIdByOldId = new Map<CommitId, CommitId>();
  let tip = squashed;
  for (const [i, commit] of commits.entries()) {
    const message = buildCommitMessage(title, [commit.message]);
    const trailers = i === commits.length - 1 ? trailersOf(request) : coAuthorTrailers(coAuthor);
    const parents = commit.parents.map((parent) => newIdByOldId.get(parent) ?? parent);
    tip = await commitTree(identity, { message, trailers, tree: commit.tree, parents }, options);
    newIdByOldId.set(commit.id, tip);
  }
  return tip;
}
