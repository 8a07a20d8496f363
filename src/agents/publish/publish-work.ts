import { awaitAll } from '../../base/await-all.ts';
import type { Forge } from '../../forge/forge.ts';
import { workaroundFor } from '../../forge/git/refusal.ts';
import type { SealedSnapshot } from '../../git/commit/work.ts';
import { createWorkflowsOnlyError, type ExcludedChanges } from '../../git/commit/workflows.ts';
import { countChangedLines, findMergeBase } from '../../git/git-queries.ts';
import { readBranchTip } from '../../git/remote/mirror.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { FetchResult } from '../../git/workspace/workspace-context.ts';
import type { Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Review } from '../review/review.ts';
import { describeWork } from './describe-work.ts';
import type { Omissions } from './omissions.ts';
import type { PreflightResult } from './preflight.ts';
import type { Publisher, PublishOutcome } from './publisher.ts';
import type { WorkDescription } from './pull-request-text.ts';
import { updateFromBase } from './update-from-base.ts';

export interface FinishedWork extends Pick<WorkDescription, 'summary' | 'verdict'> {
  readonly review: Review | null;
  readonly omissions: Omissions;
  readonly snapshot: SealedSnapshot;
  /** The fetch after the agent finished. */
  readonly fetchResult: FetchResult;
}

/**
 * GitHub may reject a push that lacks the base branch's newest workflows. The fix is to merge that branch, which may
 * move again in the meantime. This is the maximum number of such merges.
 */
const maxMerges = 3;

interface PublishWorkDeps {
  readonly task: Task;
  readonly workspace: Workspace;
  readonly forge: Pick<Forge, 'opensPullRequests'>;
  readonly publisher: Publisher;
  readonly preflight: PreflightResult;
  readonly signal: AbortSignal;
  readonly reportProgress: (text: string) => void;
}

interface PublishedOutcome {
  readonly outcome: PublishOutcome;
  /** Those of the work, and the workflows that were withheld. */
  readonly omissions: Omissions;
  /** Whether the branch has the very files that the checks have seen. */
  readonly isAsChecked: boolean;
}

/**
 * Publishes the agent's commit. Changes to GitHub workflows are excluded unless the task allows them.
 * @throws WorkspaceError if excluding the workflows leaves no changes.
 */
export async function publishWork(deps: PublishWorkDeps, work: FinishedWork): Promise<PublishedOutcome> {
  const { task, workspace, signal } = deps;
  const { snapshot, excludedChanges } = await workspace.commits.prepareToPublish(
    work.snapshot,
    work.fetchResult,
    signal,
  );
  if (snapshot === null) throw createWorkflowsOnlyError(task.id);
  const omissions = { ...work.omissions, workflows: excludedChanges?.files };
  const outcome = await publishSnapshot(deps, { ...work, omissions }, snapshot, excludedChanges);
  // The checks ran without the withheld workflows too. But a rebase, a merge or a duplicate task changes the files.
  const isAsChecked =
    outcome.type === 'done' &&
    outcome.result.commit === snapshot.commit &&
    snapshot.rewrittenBranch === work.snapshot.rewrittenBranch;
  return { outcome, omissions, isAsChecked };
}

async function publishSnapshot(
  { task, workspace, forge, publisher, preflight, signal, reportProgress }: PublishWorkDeps,
  { snapshot: sealed, fetchResult, summary, verdict, review, omissions }: FinishedWork,
  snapshot: SealedSnapshot,
  excludedChanges: ExcludedChanges | null,
): Promise<PublishOutcome> {
  reportProgress(`publishing ${snapshot.commit.slice(0, 10)}`);
  const baseBranch = await workspace.target.findName(signal);
  // Only a pull request shows the details of a new branch.
  const needsDetails = forge.opensPullRequests || !publisher.isNewWork;
  const pendingDetails = needsDetails ? describeWork(workspace, snapshot, task, signal) : Promise.resolve({});
  const pendingDescription = pendingDetails.then((details) => ({
    summary,
    verdict,
    review,
    omissions,
    leftOut: excludedChanges,
    lacksSignature: preflight.lacksSignature,
    ...details,
  }));
  const publish = async (current: SealedSnapshot, mergeCount: number): Promise<PublishOutcome> => {
    const description =
      mergeCount === 0
        ? pendingDescription
        : Promise.resolve({ ...(await pendingDescription), mergedBaseBranch: baseBranch });
    try {
      return await publisher.publish({ snapshot: current, workspace, fetchResult, description });
    } catch (error) {
      if (workaroundFor(error) !== 'merge-base' || mergeCount >= maxMerges) throw error;
      const mergedCommit = await updateFromBase(
        { workspace, identity: preflight.identity, signal },
        current,
        baseBranch,
      );
      if (mergedCommit === null) throw error;
      reportProgress(
        `GitHub accepts the push only with the newest workflows of ${baseBranch}: publishing ${mergedCommit.slice(0, 10)}`,
      );
      return publish({ ...current, commit: mergedCommit }, mergeCount + 1);
    }
  };
  const [outcome] = await awaitAll([publish(snapshot, 0), pendingDescription]);
  if (outcome.type !== 'done' || outcome.result.commit === null) return outcome;
  const { commit: head, pullRequest } = outcome.result;
  // The base of its checkpoint says the same for new work that has neither moved nor merged anything.
  const isOnItsBase = head === sealed.commit && snapshot.parents.length === 1;
  const needsForkPoint = !(publisher.isNewWork && isOnItsBase);
  if (!needsForkPoint && pullRequest !== null) return outcome;
  const options = { gitDir: snapshot.gitDir, signal };
  const forkPoint = await findForkPoint(
    workspace,
    head,
    isOnItsBase ? snapshot.parents[0] : null,
    baseBranch,
    options,
  ).catch(() => null);
  if (forkPoint === null) return outcome;
  const size = pullRequest === null && (await countChangedLines(forkPoint, head, options).catch(() => null));
  return { ...outcome, result: { ...outcome.result, ...(needsForkPoint && { forkPoint }), ...(size && { size }) } };
}

/** Lets `peer diff` show the whole branch without fetching its history. */
async function findForkPoint(
  { mirror }: Workspace,
  commit: CommitId,
  onlyParent: CommitId | null | undefined,
  branch: string,
  options: { gitDir: string; signal: AbortSignal },
) {
  const tip = await readBranchTip(mirror, branch, options.signal);
  return tip === null || tip === onlyParent ? tip : findMergeBase(commit, tip, options);
}
