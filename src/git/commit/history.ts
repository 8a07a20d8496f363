import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { type GitOptions, git } from '../git.ts';
import { gitOutput, gitSucceeds, splitNul } from '../git-queries.ts';
import { findLeaks } from './checks/leaks.ts';
import { findLargeFiles } from './checks/lfs.ts';
import { buildCommitMessage, coAuthorTrailers, commitTree, trailersOf } from './commit.ts';
import { importObjects, publishGitOptions, type WorkRequest } from './import.ts';
import { pathsChangedFromAllParents } from './staging/index-files.ts';
import type { BranchHistory, SnapshotRequest, Work } from './work.ts';
import { changedWorkflows } from './workflows.ts';

/**
 * More commits than any agent makes. A longer history means that the agent merged commits that the remote repository
 * does not have.
 */
const maxCommits = 100;

type HistoryRequest = Pick<WorkRequest, 'base' | 'start' | 'merged' | 'mirrorDir' | 'signal'>;

export const emptyHistory = ({ base, merged }: Pick<HistoryRequest, 'base' | 'merged'>): BranchHistory => ({
  agentCommits: [],
  parents: merged === null ? [base] : [base, merged],
});

/** Whether the commit contains the base, or equivalent patches after a rebase. */
export async function hasBase(base: CommitId, commit: CommitId, options: GitOptions): Promise<boolean> {
  if (await containsCommit(commit, base, options)) return true;
  const missingPatchesArgs = ['rev-list', '-1', '--no-merges', '--cherry-pick', '--right-only', `${commit}...${base}`];
  return (await gitOutput(missingPatchesArgs, options)) === '';
}

const containsCommit = (commit: CommitId, other: CommitId, options: GitOptions): Promise<boolean> =>
  gitSucceeds(['merge-base', '--is-ancestor', other, commit], options);

/** Reads the history of `head`, which must satisfy `hasBase`. */
export async function readHistory(
  request: HistoryRequest,
  head: CommitId,
  options: GitOptions,
): Promise<BranchHistory> {
  const { base, merged } = request;
  const input = [head, ...[base, ...(await remoteTips(request))].map((tip) => `^${tip}`), ''].join('\n');
  const orderArgs = ['--topo-order', '--reverse', `--max-count=${maxCommits + 1}`];
  const logArgs = ['log', '-z', ...orderArgs, '--boundary', '--format=%m%H %P%n%B', '--stdin'];
  const commits = splitNul((await git(logArgs, { ...options, input })).stdout).map(parseLogEntry);
  const agentCommits = commits.filter(({ isOwn }) => isOwn);
  if (agentCommits.length > maxCommits) return emptyHistory(request);
  const remoteCommits = agentCommits.length === 0 ? [head] : commits.flatMap(({ id, isOwn }) => (isOwn ? [] : [id]));
  const candidates = [base, ...remoteCommits, ...(merged === null ? [] : [merged])];
  const tips = (await gitOutput(['merge-base', '--independent', ...candidates], options)).split('\n');
  const parents = tips.filter((tip) => tip !== base).map((tip) => commitIdSchema.parse(tip));
  // The agent's commits cannot be preserved if a rebase replaced the base, or if the peer's merge exists only in the
  // files.
  const isIntact =
    (await containsCommit(head, base, options)) && (merged === null || (await containsCommit(head, merged, options)));
  return { agentCommits: isIntact ? agentCommits : [], parents: [base, ...parents] };
}

/** Parses one `git log --boundary` entry. `-` marks a commit that the remote repository has. */
function parseLogEntry(entry: string) {
  const [, mark, ids = '', message = ''] = /^(.)(.*)\n([\s\S]*)$/.exec(entry) ?? [];
  const [id, ...parents] = ids.trim().split(' ');
  return {
    isOwn: mark !== '-',
    id: commitIdSchema.parse(id),
    parents: parents.map((parent) => commitIdSchema.parse(parent)),
    message,
  };
}

/**
 * Lists the remote's branch and tag tips. Omits those that contain the resumed checkpoint, because an earlier attempt
 * may have pushed it.
 */
async function remoteTips({ base, start, mirrorDir: gitDir, signal }: HistoryRequest): Promise<readonly string[]> {
  const isPublished = start !== base && (await gitSucceeds(['cat-file', '-e', start], { gitDir, signal }));
  const excludeArgs = isPublished ? [`--no-contains=${start}`] : [];
  const refArgs = ['for-each-ref', '--format=%(objectname)', ...excludeArgs, 'refs/heads', 'refs/tags'];
  return (await gitOutput(refArgs, { gitDir, signal })).split('\n').filter((id) => id !== '');
}

/**
 * Recreates the agent's commits with the peer's identity as author. The last commit gets the tree of `squashed`, which
 * is the same work as a single commit. Returns null if only `squashed` can be published.
 */
export async function preserveCommits(
  request: SnapshotRequest,
  work: Work,
  squashed: CommitId,
): Promise<CommitId | null> {
  const { parents } = work.history;
  if (!(await canPreserveCommits(request, work, squashed))) return null;
  const commit = await recreateCommits(request, work, squashed);
  // Check the whole history: the agent may have added a secret or a large file and removed it in a later commit.
  const { publishDir: gitDir, lent, signal } = request;
  const leaks = await findLeaks({ gitDir, commit, remoteCommits: parents, lent, signal });
  return leaks.length > 0 || (await findLargeFiles({ gitDir, commit, parents, signal })).length > 0 ? null : commit;
}

/**
 * Whether the agent's commits can be preserved. Among other conditions, they must touch no file that `squashed` omits.
 */
async function canPreserveCommits(
  request: SnapshotRequest,
  { history, cloneObjectsEnv }: Work,
  squashed: CommitId,
): Promise<boolean> {
  const { agentCommits, parents } = history;
  const [first, ...laterCommits] = agentCommits;
  if (first === undefined || (laterCommits.length === 0 && first.parents.length === 1)) return false;
  // The history contains a resumed checkpoint, which may be unfinished work.
  if (agentCommits.slice(0, -1).some(({ message }) => /^Mesh-Task:/m.test(message))) return false;
  const options = publishGitOptions(request);
  if (!request.allowWorkflows && (await changedWorkflows(parents, squashed, options)).length > 0) return false;
  const published = new Set(await pathsChangedFromAllParents(parents, squashed, options));
  const args = ['diff-tree', '--stdin', '-r', '-c', '-z', '--name-only', '--no-renames', '--no-commit-id'];
  const input = agentCommits.map(({ id }) => `${id}\n`).join('');
  // For a merge commit, `-c` lists only the files that differ from all parents.
  const changed = splitNul((await git(args, { ...options, env: cloneObjectsEnv, input })).stdout);
  return changed.every((path) => published.has(path));
}

async function recreateCommits(request: SnapshotRequest, { tree, history, cloneObjectsEnv }: Work, squashed: CommitId) {
  const { identity, coAuthor, title } = request;
  const options = publishGitOptions(request);
  const treeRevisions = history.agentCommits.map(({ id }) => `${id}^{tree}`);
  await importObjects(request, [...treeRevisions, ...history.parents.map((parent) => `^${parent}`)], cloneObjectsEnv);
  const trees = (await gitOutput(['rev-parse', ...treeRevisions], { ...options, env: cloneObjectsEnv })).split('\n');
  const commits = history.agentCommits.map((commit, i) => ({ ...commit, tree: trees[i] ?? '' }));
  // Add uncommitted changes to the agent's last commit, or to an extra commit if the last one is a merge.
  const last = commits.at(-1);
  if (last !== undefined && (last.parents.length === 1 || last.tree === tree)) commits.splice(-1, 1, { ...last, tree });
  else commits.push({ id: squashed, parents: last === undefined ? [] : [last.id], message: '', tree });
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
