import { sanitizeLine } from '../../base/console-text.ts';
import { messageOf, usageError } from '../../base/exit.ts';
import type { SubmitRequest } from '../../daemon/requests/draft.ts';
import { findRemoteFor, type RepositoryRemote, withRemote } from '../../daemon/work/repository.ts';
import { requestLineage } from '../../daemon/work/saved-work.ts';
import type { BranchPull } from '../../forge/pulls/branch-pull.ts';
import { gitOutputOrNull, isAncestor } from '../../git/git-queries.ts';
import { findLocalClone, type LocalClone } from '../../git/local/clone.ts';
import { findParentBranch, type LocalBranch, readCurrentBranch } from '../../git/local/target.ts';
import { type RemoteBranches, readRemoteBranches } from '../../git/remote/branches.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { LineageJson } from '../../peer/control/schemas/work.ts';
import { formatRepository } from '../../protocol/task/repository.ts';
import type { ContinuedBranch } from '../../protocol/task/source.ts';
import type { TaskJson } from '../../view/task-json.ts';
import type { Context } from '../context.ts';
import { findPull } from '../forge/peer-queries.ts';
import type { SubmitFlags } from '../submit-flags.ts';

/** Where the work in a person's clone belongs. */
export interface HandoverPlan {
  readonly clone: LocalClone;
  readonly remote: RepositoryRemote;
  /** Null if the remote does not answer. Another PC may still be able to run the task. */
  readonly remoteBranches: RemoteBranches | null;
  /** Where the clone tracks the remote's branches, such as `refs/remotes/origin/`. */
  readonly prefix: string;
  readonly branch: LocalBranch | null;
  /** The branch that `peer checkout` may move. Never the default branch, or the one that the work aims at. */
  readonly localBranch: string | null;
  /** The branch that the work aims at. */
  readonly target: string;
  readonly isDefaultTarget: boolean;
  /** The published branch that gets the work. Null if the work gets a new one. */
  readonly continues: ContinuedBranch | null;
  /** The task whose work the clone has, if that work is neither merged nor closed. */
  readonly earlierTask: TaskJson | null;
  /** The request, which is a prompt if the person named a pull request. */
  readonly request: SubmitRequest;
}

export async function planHandover(
  context: Context,
  client: ControlClient,
  request: SubmitRequest,
  flags: SubmitFlags,
): Promise<HandoverPlan> {
  const { repository } = request;
  const clone = await findLocalClone(context.cwd);
  const remote = clone && (await findRemoteFor(repository, clone, context));
  if (clone === null || remote === null)
    throw usageError(
      `--here sends the work in a clone of ${sanitizeLine(formatRepository(repository))}, but this folder is not such a clone. Run the command in your clone.`,
    );
  const prefix = remote.name === null ? 'refs/heads/' : `refs/remotes/${remote.name}/`;
  const branch = await readCurrentBranch(clone);
  const remoteBranches = await withRemote(context, repository, remote, (gitRemote) =>
    readRemoteBranches(gitRemote, AbortSignal.timeout(20_000)),
  ).catch(() => null);
  const defaultBranch =
    remoteBranches?.defaultBranch ??
    (await gitOutputOrNull(['symbolic-ref', '--quiet', `${prefix}HEAD`], clone.options))?.slice(prefix.length) ??
    flags.base;
  if (defaultBranch === undefined)
    throw usageError("cannot determine the repository's default branch: specify it with --base");
  const exists = (name: string): boolean => remoteBranches?.tips.has(name) ?? true;

  const ownBranch = branch?.name === defaultBranch ? null : branch;
  const earlier = ownBranch && (await findEarlierWork(client, ownBranch, formatRepository(repository)));
  // A new branch without commits may have the same name as somebody else's.
  const isOnlyNamesake =
    ownBranch?.upstream !== ownBranch?.name &&
    (await isAncestor('HEAD', prefix + defaultBranch, clone.options).catch(() => false));
  const publishedName = earlier?.lineage.continues?.branch ?? (isOnlyNamesake ? undefined : ownBranch?.name);
  const branchName = publishedName !== undefined && exists(publishedName) ? publishedName : null;
  const { pull, isNamed, isUnknown } = await findPullFor(context, client, request, branchName);
  const target =
    flags.base ??
    (pull?.isIntegrationBranch && !isNamed ? pull.branch : pull?.base) ??
    earlier?.lineage.base ??
    (await findParentBranch(clone, branch, { prefix, defaultBranch, exists }));
  const isTheirs = earlier?.lineage.continues == null || earlier.lineage.continues.adopted === true;
  const knownBranch = isUnknown && branchName !== null ? earlier?.lineage.continues : null;
  // `--base` with another branch than the pull request's asks for new work.
  const continues: ContinuedBranch | null =
    pull !== null && pull.base === target
      ? { branch: pull.branch, pull: { number: pull.number, url: pull.url }, ...(isTheirs && { adopted: true }) }
      : (knownBranch ?? null);
  return {
    clone,
    remote,
    remoteBranches,
    prefix,
    branch,
    localBranch: ownBranch === null || ownBranch.name === target ? null : ownBranch.name,
    target,
    isDefaultTarget: target === defaultBranch,
    continues,
    earlierTask: earlier?.task ?? null,
    request: isNamed
      ? { type: 'prompt', repository, prompt: `Finish the work of pull request #${pull?.number}` }
      : request,
  };
}

/** Finds the task whose work is on the branch: `peer checkout` put it there, or the task published that branch. */
async function findEarlierWork(
  client: ControlClient,
  { name, taskId }: LocalBranch,
  repository: string,
): Promise<{ readonly task: TaskJson; readonly lineage: LineageJson } | null> {
  const found = (await client.tasks()).findLast(
    (task) =>
      task.repository.toLowerCase() === repository.toLowerCase() &&
      (task.id === taskId || task.result?.branch === name),
  );
  if (found === undefined) return null;
  const lineage = await requestLineage(client, found);
  const task = await client.task(lineage.task);
  const isOver = task.status === 'merged' || task.status === 'closed';
  return isOver ? null : { task, lineage };
}

/**
 * Finds the pull request that the person named instead of an issue, or else the open one of their branch. `isUnknown` is
 * set if no forge could say.
 */
async function findPullFor(
  context: Context,
  client: ControlClient,
  request: SubmitRequest,
  branch: string | null,
): Promise<{ readonly pull: BranchPull | null; readonly isNamed?: true; readonly isUnknown?: true }> {
  const { repository } = request;
  if (repository.type !== 'github') return { pull: null, isUnknown: true };
  const name = { owner: repository.owner, name: repository.name };
  let named: BranchPull | null;
  try {
    named = request.type === 'issue' ? await findPull(client, context.env, { ...name, number: request.number }) : null;
    if (named === null)
      return { pull: branch === null ? null : await findPull(client, context.env, { ...name, branch }) };
  } catch (error) {
    context.err(`note: could not look for an open pull request: ${sanitizeLine(messageOf(error))}`);
    return { pull: null, isUnknown: true };
  }
  if (!named.isOpen) throw usageError(`pull request #${named.number} is not open: reopen it, or give a --prompt`);
  if (named.isInFork)
    throw usageError(
      `the branch of pull request #${named.number} is in a fork: give a --prompt for a new pull request`,
    );
  return { pull: named, isNamed: true };
}
