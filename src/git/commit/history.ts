import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import type { GitOptions } from '../git.ts';
import { gitList, gitOutput, gitSucceeds, independentCommits, isAncestor } from '../git-queries.ts';
import type { ReadWorkRequest } from './import.ts';
import type { BranchHistory, Commit } from './work.ts';

/**
 * Maximum number of commits to attribute to the agent. A longer history is squashed: it probably comes from merging a
 * branch that the remote repository does not have.
 */
export const maxCommits = 100;

type HistoryRequest = Pick<ReadWorkRequest, 'base' | 'start' | 'merged' | 'mirrorDir' | 'signal'>;

export const emptyHistory = ({ base, merged }: Pick<HistoryRequest, 'base' | 'merged'>): BranchHistory => ({
  agentCommits: [],
  parents: merged === null ? [base] : [base, merged],
});

/**
 * Returns the agent's commits up to `head`, and the commits of others that they build on. `hasBase` is true if `head`
 * contains the base, or a copy of it.
 *
 * An agent may amend, reset or rebase the commits that it started from. Those commits stay as they are (B1), so its own
 * commits get the base as their parent again.
 */
export async function readHistory(
  request: HistoryRequest,
  head: CommitId,
  options: GitOptions,
): Promise<BranchHistory & { readonly hasBase: boolean }> {
  const { base, merged } = request;
  const excluded = [base, ...(await listRemoteTips(request))];
  const { commits, boundary } = await listCommits(head, excluded, options);
  const isDescendant = await isAncestor(base, head, options);
  if (commits.length > maxCommits) return { ...emptyHistory(request), hasBase: isDescendant };
  const lastCopyIndex = isDescendant ? -1 : await findLastCopy(commits, base, head, options);
  const hasBase = isDescendant || lastCopyIndex >= 0;
  const findTips = (remoteCommits: readonly CommitId[]) =>
    independentCommits([base, ...(hasBase ? remoteCommits : []), ...(merged ? [merged] : [])], options);
  const tips = await findTips(commits.length === 0 ? [head] : boundary);
  const history = { parents: [base, ...tips.filter((tip) => tip !== base)], hasBase } as const;
  const lastMergedCopyIndex = lastCopyIndex >= 0 && merged ? await findLastCopy(commits, merged, head, options) : -1;
  // All copies become one commit without a message, which holds what the agent changed in them.
  const [first, ...rest] = commits.slice(Math.max(0, lastCopyIndex, lastMergedCopyIndex));
  if (isDescendant || first === undefined)
    return { ...history, agentCommits: await dropRedundantMerges(commits, options) };
  const allowedParents = new Set([first.id, ...rest.map(({ id }) => id), ...history.parents.slice(1)]);
  if (rest.some(({ parents }) => parents.some((parent) => !allowedParents.has(parent))))
    return { ...history, agentCommits: [] };
  const parents = await findTips((await listCommits(first.id, excluded, options)).boundary);
  const reattached = { ...first, parents, message: hasBase ? '' : first.message };
  return { ...history, agentCommits: await dropRedundantMerges([reattached, ...rest], options) };
}

/**
 * Lists the commits of `head` that `excluded` lack, oldest first. `boundary` are the excluded commits that they build
 * on. The limit leaves room for the merges that `commitWithPureMerge` adds.
 */
export async function listCommits(
  head: CommitId,
  excluded: readonly string[],
  options: GitOptions,
  flags: readonly string[] = [],
) {
  const input = [head, ...excluded.map((commit) => `^${commit}`), ''].join('\n');
  const orderArgs = ['--topo-order', '--reverse', `--max-count=${2 * maxCommits}`];
  const args = ['log', '-z', ...orderArgs, ...flags, '--boundary', '--format=%m%H %T %P%n%at %ae%n%B', '--stdin'];
  const entries = await gitList(args, { ...options, input });
  // git marks a boundary commit with `-`.
  const isBoundary = (entry: string): boolean => entry.startsWith('-');
  return {
    commits: entries.filter((entry) => !isBoundary(entry)).map(parseLogEntry),
    boundary: entries.filter(isBoundary).map((entry) => parseLogEntry(entry).id),
  };
}

function parseLogEntry(entry: string): Commit {
  const [, ids = '', authorship = '', message = ''] = /^.(.*)\n(.*)\n([\s\S]*)$/.exec(entry) ?? [];
  const [id, tree = '', ...parents] = ids.trim().split(' ');
  return {
    id: commitIdSchema.parse(id),
    tree,
    parents: parents.map((parent) => commitIdSchema.parse(parent)),
    authorship,
    message,
  };
}

/**
 * Lists the remote's branch and tag tips. Omits tips that contain the commit from which this attempt started: an
 * earlier attempt may have pushed it, but it is still the agent's work.
 */
async function listRemoteTips({ base, start, mirrorDir: gitDir, signal }: HistoryRequest): Promise<readonly string[]> {
  const isStartOnRemote = start !== base && (await gitSucceeds(['cat-file', '-e', start], { gitDir, signal }));
  const excludeArgs = isStartOnRemote ? [`--no-contains=${start}`] : [];
  const refArgs = ['for-each-ref', '--format=%(objectname)', ...excludeArgs, 'refs/heads', 'refs/tags'];
  return (await gitOutput(refArgs, { gitDir, signal })).split('\n').filter((id) => id !== '');
}

/**
 * Returns the index of the last commit that copies a commit of `tip`, or -1. `git rebase` and `git commit
 * --amend --no-edit` keep a commit's author, author date and message.
 */
async function findLastCopy(commits: readonly Commit[], tip: CommitId, head: CommitId, options: GitOptions) {
  const { commits: replaced } = await listCommits(tip, [head], options);
  return commits.findLastIndex(({ authorship, message }) =>
    replaced.some((original) => original.authorship === authorship && original.message === message),
  );
}

/** Drops each parent that another parent contains (B3), as after `git merge --no-ff`, and merges that then add nothing. */
async function dropRedundantMerges(commits: readonly Commit[], options: GitOptions): Promise<readonly Commit[]> {
  const kept: Commit[] = [];
  const replacements = new Map<CommitId, CommitId>();
  for (const commit of commits) {
    const candidates = commit.parents.map((parent) => replacements.get(parent) ?? parent);
    const [parent, ...otherParents] = await independentCommits(candidates, options);
    const isRedundant = parent !== undefined && commit.parents.length > 1 && otherParents.length === 0;
    if (isRedundant && commit.tree === (await gitOutput(['rev-parse', `${parent}^{tree}`], options)))
      replacements.set(commit.id, parent);
    else kept.push({ ...commit, parents: parent === undefined ? [] : [parent, ...otherParents] });
  }
  return kept;
}
