import { waitBeforeRetry, withRetries } from '../../base/retry.ts';
import type { CommitChecks } from '../../git/commit/commit.ts';
import { buildReplies, type ChangeSummary, splitReplies } from '../../github/text/replies.ts';
import { toVerifiedFlag, verdictFromTrailer } from '../../project/testing/verdict.ts';
import type { AgentReport, Job, PublishStep } from '../../protocol/agent.ts';
import { candidateBranchesOf } from '../../protocol/record.ts';
import type { TaskResult } from '../../protocol/state.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { addUsd } from '../../protocol/values/money.ts';
import { type AttemptResult, failedResult } from '../attempt-result.ts';
import type { Forge } from '../forge/forge.ts';
import type { Grant, Grants } from './grants.ts';
import { judgePullTip, judgeTip } from './judge-tip.ts';
import { formatPullRequest, type WorkDescription } from './pull-request-text.ts';

export interface PublisherDeps {
  readonly job: Job;
  /** The id of the event that the task responds to, as in the `Mesh-Event` commit trailer. */
  readonly event: string;
  readonly forge: Forge;
  readonly grants: Grants;
  readonly report: (report: AgentReport) => void;
  /** Returns the ids of the GitHub comments that arrived while the agent worked. Each of them gets a reply. */
  readonly getNewCommentIds: () => readonly number[];
  /** Returns the cost of this attempt so far. */
  readonly getCostUsd: () => number | null;
  /** Returns the models used across all attempts. */
  readonly getModels?: () => readonly string[];
  /** The delay before each retry of a request to the forge. */
  readonly backoffMs: readonly number[];
  readonly signal: AbortSignal;
}

/** The outcome of publishing. It does not include the cost, which the caller adds. */
export type PublishOutcome = { readonly type: 'done'; readonly result: TaskResult } | AttemptResult;

/**
 * Maximum number of pushes that may fail because the branch has moved. Beyond this, someone else is probably using the
 * branch.
 */
const maxLostRaces = 5;

/**
 * Pushes a commit, then opens the pull request or replies on it. Each step needs a grant: a short-lived permission from
 * the task's leader.
 */
export class Publisher {
  readonly #deps: PublisherDeps;
  readonly #candidateBranches: readonly [string, ...string[]];
  /** Whether the task adds to an existing pull request. */
  readonly #isFollowUp: boolean;
  #branch: string;

  constructor(deps: PublisherDeps) {
    this.#deps = deps;
    this.#candidateBranches = candidateBranchesOf(deps.job.task, deps.event);
    this.#branch = this.#candidateBranches[0];
    this.#isFollowUp = deps.job.task.body.source.type === 'pull';
  }

  /** The branch to publish on. Changes to the next candidate if the branch holds somebody else's commits. */
  get branch(): string {
    return this.#branch;
  }

  /**
   * Finishes publishing a commit that an earlier attempt has pushed. Returns null if there is no such commit. A
   * follow-up task accepts any branch tip that responds to its event, even if another task pushed it.
   */
  async resumeEarlierPublish(): Promise<PublishOutcome | null> {
    const { job, event } = this.#deps;
    if (job.publication === null && !this.#isFollowUp) return null;
    for (const branch of this.#candidateBranches) {
      const tip = await this.#readTip(branch);
      const isPushed = this.#isFollowUp ? tip?.event === event : tip?.commit === job.publication?.commit;
      if (!tip || !isPushed) continue;
      this.#branch = branch;
      return this.adoptCommit(tip.commit, tip);
    }
    return null;
  }

  /** Accepts an already pushed commit as the result, and opens the pull request or replies on it. */
  adoptCommit(commit: CommitId, checks: CommitChecks | null, branch = this.#branch): Promise<PublishOutcome> {
    this.#branch = branch;
    return this.#openPullRequestOrReply(commit, { summary: null, ...descriptionFromChecks(checks) });
  }

  /**
   * Pushes the commit and opens the pull request. If the connection fails or the branch has moved, reads the branch
   * again and retries with a new grant.
   *
   * Set `wasBranchMissing` to skip the first read if the branch was missing a moment ago. This is safe: if the branch
   * exists by now, the server rejects the push.
   */
  async publish(
    commit: CommitId,
    gitDir: string,
    pendingDescription: Promise<WorkDescription>,
    wasBranchMissing = false,
  ): Promise<PublishOutcome> {
    const { job, event, forge, backoffMs, signal } = this.#deps;
    const ourWork = { task: job.task.id, attempt: job.attempt, event, commit };
    let shouldSkipRead = wasBranchMissing;
    for (let lostRaces = 0, pushErrorCount = 0; lostRaces < maxLostRaces; ) {
      const tip = shouldSkipRead ? null : await this.#readTip();
      shouldSkipRead = false;
      const verdict = judgeTip(tip, ourWork, this.#branch);
      if (verdict.type === 'taken') {
        const nextBranch = this.#candidateBranches[this.#candidateBranches.indexOf(this.#branch) + 1];
        if (verdict.by === 'duplicate' || nextBranch === undefined) return failedResult(verdict.reason, null, true);
        this.#branch = nextBranch;
        continue;
      }
      if (verdict.type === 'there') {
        const isOurCommit = verdict.commit === commit;
        const description = await pendingDescription;
        return this.#openPullRequestOrReply(
          verdict.commit,
          isOurCommit ? description : { ...description, ...descriptionFromChecks(tip) },
        );
      }
      const { expectedTip } = verdict;
      await this.#acquireGrant('push', commit, expectedTip);
      try {
        const pushResult = await forge.push({ gitDir, commit, branch: this.#branch, expectedTip });
        if (pushResult.type === 'pushed') return this.#openPullRequestOrReply(commit, await pendingDescription);
        lostRaces += 1;
      } catch (error) {
        const delayMs = backoffMs[pushErrorCount];
        if (delayMs === undefined) throw error;
        pushErrorCount += 1;
        await waitBeforeRetry(error, delayMs, signal);
      }
    }
    return failedResult(`the branch \`${this.#branch}\` moved with every push`, null);
  }

  /**
   * Pushes the commit to the branch of the task's pull request, on top of `startCommit`. Never overwrites a commit: if
   * someone else has pushed, this attempt fails and the next one continues from the new tip.
   */
  async pushToPullRequest(
    commit: CommitId,
    startCommit: CommitId,
    gitDir: string,
    pendingDescription: Promise<WorkDescription>,
  ): Promise<PublishOutcome> {
    const { event, forge, backoffMs, signal } = this.#deps;
    let tipCommit = commit;
    const push = async (): Promise<PublishOutcome | null> => {
      const verdict = judgePullTip(await this.#readTip(), { event, commit, start: startCommit });
      if (verdict.type === 'gone') return failedResult(`the branch \`${this.#branch}\` was deleted`, null, true);
      if (verdict.type === 'there') {
        tipCommit = verdict.commit;
        return null;
      }
      if (verdict.type === 'push') {
        await this.#acquireGrant('push', commit, startCommit);
        const pushResult = await forge.push({ gitDir, commit, branch: this.#branch, expectedTip: startCommit });
        if (pushResult.type === 'pushed') return null;
      }
      return failedResult(
        `somebody pushed to \`${this.#branch}\` meanwhile: the next attempt continues from there`,
        null,
      );
    };
    const failure = await withRetries(push, backoffMs, signal);
    if (failure !== null) return failure;
    const description = await pendingDescription;
    if (tipCommit === commit) return this.#openPullRequestOrReply(tipCommit, description);
    // The tip is another task's commit for the same event, so our file list does not describe it.
    const { files: _, ...descriptionWithoutFiles } = description;
    return this.#openPullRequestOrReply(tipCommit, descriptionWithoutFiles);
  }

  /** Replies to the reviewers. `commit` is the tip of the pull request's branch. */
  async replyToReviewers(commit: CommitId, description: WorkDescription): Promise<PublishOutcome> {
    const { job, event, forge, backoffMs, signal } = this.#deps;
    const { source } = job.task.body;
    if (source.type !== 'pull') throw new Error('bug: a reply without a pull request');
    const verified = toVerifiedFlag(description.verdict);
    const changes = { commit, files: description.files ?? null };
    const comments = [...(source.comments ?? []), ...this.#deps.getNewCommentIds()];
    const replies = buildReplies({ ...source, comments }, splitReplies(description.summary), event, changes);
    const shouldMarkReady = verified === true && source.adopted !== true;
    const send = async (): Promise<void> => {
      await this.#acquireGrant('open', commit, commit);
      await forge.postReplies(source.number, replies);
      if (shouldMarkReady) await forge.markReady(source.number);
    };
    if (replies.length > 0 || shouldMarkReady) await withRetries(send, backoffMs, signal);
    const { number, url } = source;
    const result = { branch: this.#branch, commit, pullRequest: { number, url, state: 'open' as const } };
    return { type: 'done', result: verified === null ? result : { ...result, verified } };
  }

  /**
   * Opens the pull request, as a draft if the tests failed. A follow-up replies on its existing pull request instead.
   */
  async #openPullRequestOrReply(commit: CommitId, description: WorkDescription): Promise<PublishOutcome> {
    const { job, event, forge, getCostUsd, backoffMs, signal } = this.#deps;
    if (this.#isFollowUp) return this.replyToReviewers(commit, description);
    const verified = toVerifiedFlag(description.verdict);
    const { review } = description;
    const testAndReviewFields = {
      ...(verified !== null && { verified }),
      ...(review && { secondLook: { by: review.by, remarks: review.remarks } }),
    };
    const toOutcome = (result: TaskResult): PublishOutcome => ({
      type: 'done',
      result: { ...result, ...testAndReviewFields },
    });
    if (!forge.opensPullRequests) return toOutcome({ branch: this.#branch, commit, pullRequest: null });
    const totalCostUsd = addUsd(job.earlierCostUsd, getCostUsd() ?? 0);
    const agentText = splitReplies(description.summary);
    const { title, body } = formatPullRequest(
      job.task,
      job.attempt,
      { ...description, summary: agentText.summary, models: this.#deps.getModels?.() ?? [] },
      totalCostUsd,
    );
    const isDraft = verified === false;
    const open = async (): Promise<TaskResult> => {
      await this.#acquireGrant('open', commit, commit);
      const result = await forge.openPullRequest({
        branch: this.#branch,
        candidateBranches: this.#candidateBranches,
        task: job.task.id,
        event,
        base: job.task.body.base,
        title,
        body,
        isDraft,
        labels: job.task.body.labels ?? [],
        commit,
      });
      const replies = this.#buildIssueReplies(result, agentText, { commit, files: description.files ?? null });
      if (result.pullRequest !== null && replies.length > 0)
        await forge.postReplies(result.pullRequest.number, replies);
      return result;
    };
    return toOutcome(await withRetries(open, backoffMs, signal));
  }

  /**
   * Builds the replies to issue comments that arrived while the agent worked. The replies are posted on the pull
   * request.
   */
  #buildIssueReplies({ pullRequest }: TaskResult, agentText: ReturnType<typeof splitReplies>, changes: ChangeSummary) {
    const { source } = this.#deps.job.task.body;
    const comments = [...this.#deps.getNewCommentIds()];
    if (source.type !== 'issue' || pullRequest === null || comments.length === 0) return [];
    const replyTargets = { threads: [], comments, onIssue: { number: source.number, comments }, url: pullRequest.url };
    return buildReplies(replyTargets, agentText, this.#deps.event, changes);
  }

  /** Requests a grant, and repeats the request until a grant arrives that has not expired. */
  async #acquireGrant(step: PublishStep, commit: CommitId, expectedTip: CommitId | null): Promise<void> {
    const { grants, report, signal } = this.#deps;
    for (let grant: Grant | null = null; grant === null || !grant.isValid(); ) {
      const pendingGrant = grants.waitFor(step, signal);
      report({ type: 'ready', step, commit, expectedTip });
      grant = await pendingGrant;
    }
  }

  #readTip(branch = this.#branch): ReturnType<Forge['fetchTip']> {
    const { forge, backoffMs, signal } = this.#deps;
    return withRetries(() => forge.fetchTip(branch), backoffMs, signal);
  }
}

/** Rebuilds the test verdict and the review from the trailers of a published commit. */
const descriptionFromChecks = (checks: CommitChecks | null): Pick<WorkDescription, 'verdict' | 'review'> => ({
  verdict: verdictFromTrailer(checks?.verified ?? null),
  review: checks?.review ?? null,
});
