import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Task } from '../../protocol/record.ts';
import { resultBranchOf } from '../../protocol/task/branch-names.ts';
import { existingBranchOf, handoverOf } from '../../protocol/task/source.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { cloneGitOptions } from '../clone/clone.ts';
import type { SavedCheckpoint } from '../commit/bundle.ts';
import { type GitIdentity, isUnfinishedCommit } from '../commit/commit.ts';
import { listCommits, readHistory } from '../commit/history.ts';
import { mergeMessageOf, rebaseWork, tryMerge } from '../commit/merge.ts';
import { markUnmodified } from '../commit/staging/unmodified.ts';
import { listChangedWorkflows } from '../commit/workflows.ts';
import { WorkspaceError } from '../errors.ts';
import { changedPaths } from '../file-entries.ts';
import { type GitOptions, git } from '../git.ts';
import { fetchById, findMergeBases, gitList, gitOutput, gitSucceeds, hasCommit, isAncestor } from '../git-queries.ts';
import type { Base } from '../remote/branches.ts';
import { findForcePushedTip, type Mirror } from '../remote/mirror.ts';
import { noMerge, resolveRoutineConflicts, type StartingMerge } from './merging/routine-merge.ts';

/**
 * Where an attempt starts, and what its commits build on. It is decided once, when the workspace opens:
 *
 *     remoteBase ── a person's commits ── base ── the agent's earlier commits ── start ── reopened changes
 */
export interface StartPoint {
  /** The commit that the agent's commits go on top of. It and its history keep their ids (B1). */
  readonly base: CommitId;
  /** The last commit below the work that the remote has. Equals `base`, unless a person has handed over commits. */
  readonly remoteBase: CommitId;
  /** HEAD of the agent's clone. */
  readonly start: CommitId;
  /** The saved work, whose files the clone gets. Differs from `start` if it has unfinished changes. */
  readonly saved: CommitId;
  /** A remote commit that the work must contain. The peer merges it into the files, and the agent resolves conflicts. */
  readonly merged: CommitId | null;
  /** Saved work that conflicts with the branch's new commits. The agent gets it as one change, and resolves that. */
  readonly conflicting: Pick<SavedCheckpoint, 'base' | 'commit'> | null;
  /** A commit of the branch that the work aims at. If a force push removes it, the work must not bring it back. */
  readonly target: Base | null;
  /** Whether the clone has exactly the saved work. */
  readonly isAsSaved: boolean;
  /** Set if the saved work has moved onto new commits of its branch, which have touched none of its files. */
  readonly isBesidePush?: true;
  /** Set if the saved work is left out, because a person has resolved the conflicts of its merge meanwhile. */
  readonly isSuperseded?: true;
}

/** Whether the peer merges something into the clone's files, so that no commit describes them. */
export const hasMerge = ({ merged, conflicting }: StartPoint): boolean => merged !== null || conflicting !== null;

export interface StartRequest {
  readonly task: Task;
  readonly mirror: Mirror;
  /** The saved work of an earlier attempt, or a person's handover. */
  readonly savedWork: SavedCheckpoint | null;
  /** The bare repository that holds `savedWork`. */
  readonly savedWorkDir: string;
  readonly scratch: string;
  readonly identity: GitIdentity;
  readonly signal: AbortSignal;
}

/** @throws WorkspaceError `handover-outdated`. */
export async function findStartPoint(request: StartRequest): Promise<StartPoint> {
  const { task, mirror, savedWork, savedWorkDir, signal } = request;
  const { branch, commit: tip } = mirror.base;
  const options = { gitDir: savedWorkDir, signal };
  const existingBranch = existingBranchOf(task.body);
  const branchToMerge = existingBranch?.mergesTarget === true ? task.body.base : null;
  const withTarget = (point: Omit<StartPoint, 'target'>): StartPoint => {
    if (existingBranch === null) return { ...point, target: { branch, commit: point.remoteBase } };
    return { ...point, target: branchToMerge && point.merged ? { branch: branchToMerge, commit: point.merged } : null };
  };
  const startAt = async (base: CommitId, isAsSaved = false): Promise<StartPoint> => {
    const targetTip = branchToMerge === null ? undefined : mirror.branches.get(branchToMerge);
    // Someone may have resolved the conflict in the meantime.
    const merged = targetTip && !(await isAncestor(targetTip, base, { gitDir: mirror.dir, signal })) ? targetTip : null;
    return withTarget({ base, remoteBase: base, start: base, saved: base, merged, conflicting: null, isAsSaved });
  };
  const resume = async (base: CommitId, remoteBase: CommitId, saved: CommitId, isAsSaved: boolean) => {
    const reopened = await reopenUnfinished(base, saved, options);
    // New work that has merged its base branch sits on that branch's commits, which are not the agent's.
    if (existingBranch === null && reopened.start !== base && (await isAncestor(reopened.start, tip, options)))
      return withTarget({ base, remoteBase, start: base, saved, merged: reopened.start, conflicting: null, isAsSaved });
    const merged = reopened.merged ?? (branchToMerge === null ? null : await findMerged(request, base, saved));
    return withTarget({ base, remoteBase, start: reopened.start, saved, merged, conflicting: null, isAsSaved });
  };
  if (savedWork === null) return startAt(tip);

  const handedOver = await findHandedOverHead(task, savedWork, options);
  const isRewritten = (await findForcePushedTip(savedWork.base, branch, mirror, signal)) !== null;
  if (handedOver !== null && !(await isAncestor(handedOver, tip, options))) {
    if (isRewritten) throw createOutdatedHandoverError(task, branch);
    // The clone and the commits for publishing read their history from the mirror.
    await fetchById(savedWorkDir, handedOver, { gitDir: mirror.dir, signal });
    const point = await resume(handedOver, savedWork.base, savedWork.commit, true);
    if (existingBranch === null || (await isAncestor(tip, handedOver, options))) return point;
    // Someone has pushed to the branch. A person's commits cannot move (B1), so the work gets a merge.
    const isMerged = await isAncestor(tip, savedWork.commit, options);
    // An unfinished merge of another commit stays closed, because the clone can hold only one.
    const staysClosed = point.merged !== null && !(await isAncestor(point.merged, tip, options));
    return { ...point, start: staysClosed ? point.saved : point.start, merged: tip, isAsSaved: isMerged };
  }

  const base = handedOver ?? savedWork.base;
  // Nothing ties work without a change to its commit, such as a question or a plan that has waited for days.
  if (savedWork.commit === base) return startAt(tip, base === tip && base === savedWork.base);
  const hasMoved = existingBranch === null ? isRewritten : base !== tip;
  if (!hasMoved) return resume(base, base, savedWork.commit, base === savedWork.base);
  const { parents } = await readSavedHistory(request, base, savedWork.commit);
  const context = { ...request, publishDir: savedWorkDir };
  const merged = existingBranch === null ? undefined : parents[1];
  const isMergedTwice = merged !== undefined && (await hasMergedSince(base, tip, merged, options));
  // The person may have kept their side of a conflict. That changes no file, so the agent's resolution would replace it.
  if (isMergedTwice) {
    const { conflicts } = await tryMerge(context, await findMergeBases(base, merged, options), base, merged);
    if (conflicts.length > 0) return { ...(await startAt(tip)), isSuperseded: true };
  }
  const isBesidePush =
    existingBranch !== null &&
    !isRewritten &&
    !isMergedTwice &&
    !(await changeSameFile(base, [tip, savedWork.commit], options));
  const isConflict = existingBranch?.followUp?.why === 'conflict';
  // A half-resolved merge cannot move, and a resolution says nothing about another version of its files.
  if (isConflict && !(isBesidePush && (await isFullyCommitted(base, savedWork.commit, options)))) return startAt(tip);
  const moved = await rebaseWork(context, { commit: savedWork.commit, parents }, base, tip);
  if (moved !== null)
    return { ...(await resume(tip, tip, moved.commit, false)), ...(isBesidePush && { isBesidePush }) };
  if (isConflict) return startAt(tip);
  return { ...(await startAt(tip)), merged: parents[1] ?? null, conflicting: { base, commit: savedWork.commit } };
}

/**
 * Returns the head that a person handed over, if the saved work builds on it. Returns null for two kinds of work from
 * older versions, which count as the agent's: squashed work, and work with workflow changes that are not allowed.
 */
async function findHandedOverHead({ body }: Task, savedWork: SavedCheckpoint, options: GitOptions) {
  const head = handoverOf(body)?.commit;
  if (head === undefined || !(await hasCommit(head, options))) return null;
  if (!(await isAncestor(head, savedWork.commit, options)) || (await isAncestor(head, savedWork.base, options)))
    return null;
  // Only older versions send no `localBranch`. They did not refuse such workflow changes.
  const isUnchecked = !body.allowWorkflows && !('localBranch' in body.source);
  return isUnchecked && (await listChangedWorkflows([savedWork.base], head, options)).length > 0 ? null : head;
}

export function createOutdatedHandoverError(task: Task, branch: string): WorkspaceError {
  const fix = `run \`peer checkout ${shortTaskId(task.id)}\`, rebase, and hand the work over again`;
  return new WorkspaceError(
    'handover-outdated',
    `your commits build on a history that \`${branch}\` no longer has: ${fix}`,
  );
}

/** Finds the commit below the unfinished changes at the end of the saved work (B2), and the commit that they merge. */
async function reopenUnfinished(base: CommitId, saved: CommitId, options: GitOptions) {
  const { commits } = await listCommits(saved, [base], options, ['--first-parent']);
  const unfinished = commits.slice(commits.findLastIndex((commit) => !isUnfinishedCommit(commit)) + 1);
  const [start = saved, merged = null] = unfinished[0]?.parents ?? [];
  return { start, merged };
}

const isFullyCommitted = async (base: CommitId, saved: CommitId, options: GitOptions): Promise<boolean> =>
  (await reopenUnfinished(base, saved, options)).start === saved;

/** Whether the branch has got commits of `other` between `base` and `tip`. */
async function hasMergedSince(base: CommitId, tip: CommitId, other: CommitId, options: GitOptions): Promise<boolean> {
  const known = await findMergeBases(base, other, options);
  return (await findMergeBases(tip, other, options)).some((commit) => !known.includes(commit));
}

async function changeSameFile(base: CommitId, [one, other]: readonly [CommitId, CommitId], options: GitOptions) {
  const paths = new Set(await changedPaths(base, one, options));
  return (await changedPaths(base, other, options)).some((path) => paths.has(path));
}

const readSavedHistory = ({ mirror, savedWorkDir, signal }: StartRequest, base: CommitId, saved: CommitId) =>
  readHistory({ base, start: saved, merged: null, mirrorDir: mirror.dir, signal }, saved, {
    gitDir: savedWorkDir,
    signal,
  });

/** Returns the remote commit that the saved work has merged, or null. */
const findMerged = async (request: StartRequest, base: CommitId, saved: CommitId): Promise<CommitId | null> =>
  (await readSavedHistory(request, base, saved)).parents[1] ?? null;

/** State files of an unfinished merge or cherry-pick. */
const mergeStateFiles = ['MERGE_HEAD', 'MERGE_MSG', 'MERGE_MODE', 'AUTO_MERGE', 'CHERRY_PICK_HEAD'];

/**
 * Brings a fresh clone of `point.base` to the start point, and describes the merge in its files. No agent has touched the
 * clone, so git may run in it.
 */
export async function checkOutStartPoint(
  clone: string,
  { base, start, saved, merged, conflicting }: StartPoint,
  { task, savedWorkDir, scratch, signal }: StartRequest,
): Promise<StartingMerge> {
  const options = cloneGitOptions(clone, signal);
  // git reports conflicts with exit code 1. The peer creates the commit, so git's own merge state goes.
  const applyWithConflicts = async (args: readonly string[]): Promise<readonly string[]> => {
    const isClean = await gitSucceeds(args, options);
    await Promise.all(mergeStateFiles.map((name) => rm(join(clone, '.git', name), { force: true })));
    return isClean ? [] : gitList(['diff', '-z', '--name-only', '--diff-filter=U'], options);
  };
  if (conflicting !== null) {
    await fetchById(savedWorkDir, conflicting.commit, options);
    const args = ['commit-tree', `${conflicting.commit}^{tree}`, '-p', conflicting.base, '-m', 'saved work'];
    const change = commitIdSchema.parse(await gitOutput(args, options));
    return { conflicts: await applyWithConflicts(['cherry-pick', '--no-commit', change]), isRoutine: false };
  }
  if (saved !== base) {
    await fetchById(savedWorkDir, saved, options);
    await git(['checkout', '--quiet', '--no-track', '-B', resultBranchOf(task), saved], options);
    await markUnmodified(clone, options);
  }
  const needsMerge = merged !== null && !(await isAncestor(merged, saved, options));
  const conflicts = needsMerge ? await applyWithConflicts(['merge', '--quiet', '--no-commit', '--no-ff', merged]) : [];
  if (needsMerge) await writeFile(join(clone, '.git', 'MERGE_MSG'), `${mergeMessageOf(merged)}\n`);
  // Unlike `git reset --soft`, this also works while files have conflicts.
  if (start !== saved) await git(['update-ref', 'HEAD', start], options);
  if (!needsMerge) return noMerge;
  await mkdir(scratch, { recursive: true });
  return resolveRoutineConflicts({ ours: saved, theirs: merged, conflicts }, { ...options, scratch });
}
