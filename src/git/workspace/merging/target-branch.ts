import { awaitAll } from '../../../base/await-all.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import type { Snapshot } from '../../commit/work.ts';
import { CommitFiles } from '../../commit-files.ts';
import { type GitFileEntry, isGitlink, listTreeFiles } from '../../file-entries.ts';
import { findMergeBase, hasCommit, isAncestor } from '../../git-queries.ts';
import { type Base, readDefaultBase } from '../../remote/branches.ts';
import { readBranchTip } from '../../remote/mirror.ts';
import { withMergeContext } from '../work-commits.ts';
import type { WorkingCopyTarget } from '../working-copies.ts';
import type { WorkingTree } from '../working-tree.ts';
import type { FetchResult, WorkspaceContext } from '../workspace-context.ts';
import { planRoutineMerge, storeResolvedFile } from './routine-merge.ts';
import { buildMergeScript, commitOnlyPaths, createTrialMerge, listNewCommits, type TrialMerge } from './trial-merge.ts';

export interface PendingMerge extends Base {
  readonly conflicts: readonly string[];
  /** The id and subject of each commit that came in. */
  readonly newCommits: readonly string[];
}

/** A commit that only a snapshot's repository has. Its working copy never becomes the base. */
export type ChangeTarget = Required<Omit<WorkingCopyTarget, 'installFrom'>>;

/**
 * The branch that the work aims at. Keeps the baseline, which is the commit that the work is compared with, and merges
 * it with the work: on trial for the checks, or into the clone's files for the agent.
 */
export class TargetBranch {
  readonly #context: WorkspaceContext;
  readonly #tree: WorkingTree;
  /** Records that the clone holds a new merge, which must be known after a restart. */
  readonly #onMerged: () => Promise<void>;
  #baseline: WorkingCopyTarget | null = null;
  #name: string | undefined;

  constructor(context: WorkspaceContext, tree: WorkingTree, onMerged: () => Promise<void>) {
    this.#context = context;
    this.#tree = tree;
    this.#onMerged = onMerged;
  }

  get isResolvedByPeer(): boolean {
    return this.#context.isResolvedByPeer;
  }

  /** The files that conflicted at the start of this attempt. */
  get conflictedPaths(): readonly string[] {
    return [...this.#context.conflicts, ...this.#context.resolvedPaths];
  }

  /** Returns the name of the branch that the work aims at. */
  async findName(signal: AbortSignal): Promise<string> {
    this.#name ??= this.#context.point.target?.branch ?? (await findTargetName(this.#context, signal));
    return this.#name;
  }

  /** Describes what the peer has merged into the files before the agent's start, without a commit. Null if nothing. */
  async describeMerge(signal: AbortSignal): Promise<PendingMerge | null> {
    const { point, conflicts, mirror } = this.#context;
    const { conflicting } = point;
    const commit = conflicting === null ? point.merged : mirror.base.commit;
    if (commit === null) return null;
    const branch = commit === mirror.base.commit ? this.#tree.base.branch : await this.findName(signal);
    const since = conflicting?.base ?? point.base;
    const newCommits = await listNewCommits({ publishDir: mirror.dir, signal }, since, commit, conflicts).catch(
      () => [],
    );
    return { branch, commit, conflicts, newCommits };
  }

  /**
   * Returns the commit at which the work left the branch that it aims at. Tests that a pull request or a person's commits
   * broke then count as new failures, which the task must fix.
   */
  async getBaseline(signal: AbortSignal): Promise<WorkingCopyTarget> {
    if (this.#baseline !== null) return this.#baseline;
    const { task, point, files, mirror } = this.#context;
    const options = { gitDir: mirror.dir, signal };
    const isNewWork = existingBranchOf(task.body) === null;
    const commit = isNewWork ? point.remoteBase : ((await this.#findForkPoint(signal)) ?? point.remoteBase);
    this.#baseline = { commit, files: commit === point.base ? files : await listTreeFiles(commit, options) };
    return this.#baseline;
  }

  /** Saved work decides what is merged, and an agent may have merged any branch. So only the target's own commits count. */
  async #findForkPoint(signal: AbortSignal): Promise<CommitId | null> {
    const { point, mirror } = this.#context;
    const tip = await this.#findTip(signal);
    const commits = [point.base, ...(point.target === null ? [] : [point.target.commit])];
    return tip && findMergeBase(tip, commits, { gitDir: mirror.dir, signal });
  }

  /** Returns null if the branch is gone, or if its name cannot be found out. */
  async #findTip(signal: AbortSignal): Promise<CommitId | null> {
    const branch = await this.findName(signal).catch(() => null);
    signal.throwIfAborted();
    return branch === null ? null : readBranchTip(this.#context.mirror, branch, signal);
  }

  /**
   * Returns the only commit whose files may direct the peer: the baseline, if it is a commit of the target branch.
   * Otherwise it is that branch's tip. If the branch is gone, the commit has no files.
   */
  async readBaseCommit(signal: AbortSignal): Promise<CommitFiles> {
    const { task, mirror } = this.#context;
    const options = { gitDir: mirror.dir, signal };
    const baseline = await this.getBaseline(signal);
    const tip = existingBranchOf(task.body) === null ? baseline.commit : await this.#findTip(signal);
    if (tip === null) return new CommitFiles([], options);
    const files = (await isAncestor(baseline.commit, tip, options))
      ? baseline.files
      : await listTreeFiles(tip, options);
    return new CommitFiles(files, options);
  }

  /** Returns the tips of the target branch and of the task's own, now and at the attempt's start. A force push moves them. */
  async listOwnTips(signal: AbortSignal): Promise<readonly CommitId[]> {
    const { mirror } = this.#context;
    const branches = [mirror.base.branch, await this.findName(signal)];
    const tips = await awaitAll(branches.map((branch) => readBranchTip(mirror, branch, signal)));
    const earlierTips = [...branches.map((branch) => mirror.branches.get(branch)), this.#tree.mergedTarget?.commit];
    return [...new Set([...tips, ...earlierTips].flatMap((tip) => tip ?? []))];
  }

  /**
   * Makes the tip of the base branch the commit that the work is compared with, and returns it. After a force push the
   * old commit stays, and `prepareToPublish` moves the work. `earlierTip` is used instead, if the mirror has it.
   */
  async advanceBaseline(_: FetchResult, signal: AbortSignal, earlierTip?: CommitId): Promise<Base> {
    const { commit } = await this.getBaseline(signal);
    const branch = await this.findName(signal);
    const options = { gitDir: this.#context.mirror.dir, signal };
    // A conflict with a newer tip would go to an agent, whereas the next task may resolve it for nothing.
    const pin = earlierTip ?? (this.isResolvedByPeer ? this.#context.point.merged : null);
    const isPinned = pin !== null && (pin === commit || (await hasCommit(pin, options)));
    const tip = isPinned ? pin : await readBranchTip(this.#context.mirror, branch, signal);
    if (tip === null || tip === commit || !(await isAncestor(commit, tip, options))) return { branch, commit };
    this.#baseline = { commit: tip, files: await listTreeFiles(tip, options) };
    return { branch, commit: tip };
  }

  /** Merges a snapshot with the baseline, in the snapshot's repository. */
  async mergeWithBaseline({ commit, parents, gitDir }: Snapshot, signal: AbortSignal): Promise<TrialMerge> {
    const { commit: tip } = await this.getBaseline(signal);
    if (parents.includes(tip)) return { type: 'needless', commit };
    return withMergeContext(this.#context, gitDir, signal, (context) => createTrialMerge(context, commit, tip));
  }

  /**
   * Resolves the conflicts of a snapshot with the baseline, for `mergeIntoFiles`. Returns null unless all of
   * them are routine.
   */
  async resolveRoutinely(
    { commit, gitDir }: Snapshot,
    conflicts: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly GitFileEntry[] | null> {
    const { commit: tip } = await this.getBaseline(signal);
    const { files, isRoutine } = await withMergeContext(this.#context, gitDir, signal, ({ scratch }) =>
      planRoutineMerge({ ours: commit, theirs: tip, conflicts }, { gitDir, scratch, signal }),
    );
    // The clone borrows the mirror's objects.
    const options = { gitDir: this.#context.mirror.dir, signal };
    return isRoutine ? awaitAll(files.map((file) => storeResolvedFile(file, options))) : null;
  }

  /**
   * Merges the baseline into the clone's files, so that the work's next commit contains it. `runInSandbox` says whether
   * its script has succeeded. Returns false if the files are as before.
   */
  async mergeIntoFiles(
    { excludedPaths }: Snapshot,
    runInSandbox: (script: string) => Promise<boolean>,
    signal: AbortSignal,
    resolved: readonly GitFileEntry[] = [],
  ): Promise<boolean> {
    const tree = this.#tree;
    const { merged } = tree.pending;
    // The clone can hold only one merge, and the baseline does not contain a colleague's push.
    if (merged !== null && merged !== this.#context.point.target?.commit) return false;
    const { commit: tip } = await this.getBaseline(signal);
    const head = await tree.readHeadCommit();
    const isMerged = head !== null && (await runInSandbox(buildMergeScript(tip, merged, excludedPaths, resolved)));
    await tree.makeReadable();
    if (!isMerged) return false;
    // If the agent has only fast-forwarded, HEAD is somebody else's.
    const isOwnHead = !(await hasCommit(head, { gitDir: this.#context.mirror.dir, signal }));
    tree.recordMerge({ branch: await this.findName(signal), commit: tip }, isOwnHead ? head : undefined);
    await this.#onMerged();
    return true;
  }

  /** Returns the baseline with only some paths of a change. */
  async withOnlyPaths(change: ChangeTarget, paths: readonly string[], signal: AbortSignal): Promise<ChangeTarget> {
    const { gitDir } = change.source;
    const { commit: start } = await this.getBaseline(signal);
    const commit = await withMergeContext(this.#context, gitDir, signal, (context) =>
      commitOnlyPaths(context, start, change, paths),
    );
    return this.toWorkingCopyTarget({ commit, gitDir }, signal);
  }

  async toWorkingCopyTarget(
    { commit, gitDir }: Pick<Snapshot, 'commit' | 'gitDir'>,
    signal: AbortSignal,
  ): Promise<ChangeTarget> {
    const [files, baseline] = await awaitAll([listTreeFiles(commit, { gitDir, signal }), this.getBaseline(signal)]);
    // A working copy gets the submodules of this commit.
    const base =
      describeSubmodules(files) === describeSubmodules(baseline.files) ? baseline.commit : this.#tree.base.commit;
    return { commit, files, source: { gitDir, base } };
  }
}

const describeSubmodules = (files: readonly GitFileEntry[]): string =>
  JSON.stringify(files.filter(({ path, modeAndId }) => path === '.gitmodules' || isGitlink(modeAndId)));

/** Returns the name of the branch that a task aims at. */
export const findTargetName = async (
  { task, remote }: Pick<WorkspaceContext, 'task' | 'remote'>,
  signal: AbortSignal,
): Promise<string> => task.body.base ?? remote.defaultBranch ?? (await readDefaultBase(remote, signal)).branch;
