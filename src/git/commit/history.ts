import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { type GitOptions, git } from '../git.ts';
import { holds, line, separated } from '../git-answers.ts';
import { findLeaks } from './checks/leaks.ts';
import { largeFiles } from './checks/lfs.ts';
import { commitTree, creditTo, messageFor, trailersOf } from './commit.ts';
import { importObjects, inPublish, type WorkRequest } from './import.ts';
import { ownChanges } from './staging/index-files.ts';
import type { BranchHistory, SnapshotRequest, Work } from './work.ts';
import { changedWorkflows } from './workflows.ts';

/** More than any agent makes. With more, the agent has merged commits that the remote repository does not have. */
const mostCommits = 100;

type HistoryRequest = Pick<WorkRequest, 'base' | 'start' | 'merged' | 'mirrorDir' | 'signal'>;

export const withoutCommits = ({ base, merged }: Pick<HistoryRequest, 'base' | 'merged'>): BranchHistory => ({
  own: [],
  parents: merged === null ? [base] : [base, merged],
});

/** Whether the commit contains the base, or the same changes after a rebase. */
export async function hasBase(base: CommitId, commit: CommitId, options: GitOptions): Promise<boolean> {
  if (await contains(commit, base, options)) return true;
  const missing = ['rev-list', '-1', '--no-merges', '--cherry-pick', '--right-only', `${commit}...${base}`];
  return (await line(missing, options)) === '';
}

const contains = (commit: CommitId, other: CommitId, options: GitOptions): Promise<boolean> =>
  holds(['merge-base', '--is-ancestor', other, commit], options);

/** Reads the history of `head`, which has the base: see `hasBase`. */
export async function readHistory(
  request: HistoryRequest,
  head: CommitId,
  options: GitOptions,
): Promise<BranchHistory> {
  const { base, merged } = request;
  const input = [head, ...[base, ...(await remoteTips(request))].map((tip) => `^${tip}`), ''].join('\n');
  const order = ['--topo-order', '--reverse', `--max-count=${mostCommits + 1}`];
  const log = ['log', '-z', ...order, '--boundary', '--format=%m%H %P%n%B', '--stdin'];
  const commits = separated((await git(log, { ...options, input })).stdout).map(parsed);
  const own = commits.filter(({ isOwn }) => isOwn);
  if (own.length > mostCommits) return withoutCommits(request);
  const others = own.length === 0 ? [head] : commits.flatMap(({ id, isOwn }) => (isOwn ? [] : [id]));
  const all = [base, ...others, ...(merged === null ? [] : [merged])];
  const tips = (await line(['merge-base', '--independent', ...all], options)).split('\n');
  const parents = tips.filter((tip) => tip !== base).map((tip) => commitIdSchema.parse(tip));
  // A rebase has replaced the base, and what the peer has merged is only in the files. Such commits cannot stay.
  const isWhole = (await contains(head, base, options)) && (merged === null || (await contains(head, merged, options)));
  return { own: isWhole ? own : [], parents: [base, ...parents] };
}

/** `-` marks a commit of the remote repository. */
function parsed(entry: string) {
  const [, mark, ids = '', message = ''] = /^(.)(.*)\n([\s\S]*)$/.exec(entry) ?? [];
  const [id, ...parents] = ids.trim().split(' ');
  return {
    isOwn: mark !== '-',
    id: commitIdSchema.parse(id),
    parents: parents.map((parent) => commitIdSchema.parse(parent)),
    message,
  };
}

/** Leaves out branches with the saved work that the attempt continues: an earlier attempt may have pushed it. */
async function remoteTips({ base, start, mirrorDir: gitDir, signal }: HistoryRequest): Promise<readonly string[]> {
  const isPublished = start !== base && (await holds(['cat-file', '-e', start], { gitDir, signal }));
  const others = isPublished ? [`--no-contains=${start}`] : [];
  const refs = ['for-each-ref', '--format=%(objectname)', ...others, 'refs/heads', 'refs/tags'];
  return (await line(refs, { gitDir, signal })).split('\n').filter((id) => id !== '');
}

/**
 * Creates the agent's commits again, with the peer as their author. The last one gets the files of `squashed`, the same
 * work as one commit. Returns null if only that can be published.
 */
export async function keepCommits(request: SnapshotRequest, work: Work, squashed: CommitId): Promise<CommitId | null> {
  const { parents } = work.history;
  if (!(await canStay(request, work, squashed))) return null;
  const commit = await recreate(request, work, squashed);
  // The agent may have removed a secret or a large file in a later commit.
  const { publishDir: gitDir, lent, signal } = request;
  const leaks = await findLeaks({ gitDir, commit, known: parents, lent, signal });
  return leaks.length > 0 || (await largeFiles({ gitDir, commit, parents, signal })).length > 0 ? null : commit;
}

/** Whether the agent's commits change no file that is left out of `squashed`. */
async function canStay(request: SnapshotRequest, { history, borrowed }: Work, squashed: CommitId): Promise<boolean> {
  const { own, parents } = history;
  const [first, ...others] = own;
  if (first === undefined || (others.length === 0 && first.parents.length === 1)) return false;
  // Somebody has continued saved work, which may have been unfinished.
  if (own.slice(0, -1).some(({ message }) => /^Mesh-Task:/m.test(message))) return false;
  const options = inPublish(request);
  if (!request.allowWorkflows && (await changedWorkflows(parents, squashed, options)).length > 0) return false;
  const published = new Set(await ownChanges(parents, squashed, options));
  const args = ['diff-tree', '--stdin', '-r', '-c', '-z', '--name-only', '--no-renames', '--no-commit-id'];
  const input = own.map(({ id }) => `${id}\n`).join('');
  // For a merge commit, `-c` lists only the files that differ from all parents.
  const changed = separated((await git(args, { ...options, env: borrowed, input })).stdout);
  return changed.every((path) => published.has(path));
}

async function recreate(request: SnapshotRequest, { tree, history, borrowed }: Work, squashed: CommitId) {
  const { identity, coAuthor, title } = request;
  const options = inPublish(request);
  const names = history.own.map(({ id }) => `${id}^{tree}`);
  await importObjects(request, [...names, ...history.parents.map((parent) => `^${parent}`)], borrowed);
  const trees = (await line(['rev-parse', ...names], { ...options, env: borrowed })).split('\n');
  const commits = history.own.map((commit, i) => ({ ...commit, tree: trees[i] ?? '' }));
  // What the agent has not committed goes into its last commit, or into one more if that is a merge.
  const last = commits.at(-1);
  if (last !== undefined && (last.parents.length === 1 || last.tree === tree)) commits.splice(-1, 1, { ...last, tree });
  else commits.push({ id: squashed, parents: last === undefined ? [] : [last.id], message: '', tree });
  const made = new Map<CommitId, CommitId>();
  let top = squashed;
  for (const [i, commit] of commits.entries()) {
    const message = messageFor(title, [commit.message]);
    const trailers = i === commits.length - 1 ? trailersOf(request) : creditTo(coAuthor);
    const parents = commit.parents.map((parent) => made.get(parent) ?? parent);
    top = await commitTree(identity, { message, trailers, tree: commit.tree, parents }, options);
    made.set(commit.id, top);
  }
  return top;
}
