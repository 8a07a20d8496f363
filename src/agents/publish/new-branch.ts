import { waitBeforeRetry, withRetries } from '../../base/retry.ts';
import type { BranchTip } from '../../forge/forge.ts';
import { readLocalTip } from '../../forge/git/branches.ts';
import {
  type AgentText,
  buildReplies,
  type ChangeSummary,
  isSummaryUnused,
  matchReplies,
} from '../../forge/text/replies.ts';
import { WorkspaceError } from '../../git/errors.ts';
import { type Mirror, readBranchTip } from '../../git/remote/mirror.ts';
import { holdCauseOfVerdict, toVerifiedFlag } from '../../project/judge/verdict.ts';
import type { TaskResult } from '../../protocol/state.ts';
import { candidateBranchesOf } from '../../protocol/task/branch-names.ts';
import { scheduledRunOf } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { addUsd } from '../../protocol/values/money.ts';
import { failedResult, unchangedResult } from '../attempt-result.ts';
import { noOutput, readOutput } from '../description/output.ts';
import { parseAgentSection, versionOf } from '../description/section.ts';
import { attachToReplies, updateText } from '../description/update-text.ts';
import { hasNothingToDo, readLastMessage } from '../prompt/last-message.ts';
import { failAsTooLate } from './ended-pull.ts';
import { judgeTip, type TipVerdict } from './judge-tip.ts';
import {
  acquireGrant,
  descriptionFromChecks,
  type Findings,
  fetchTip,
  type PublishedWork,
  type Publisher,
  type PublisherDeps,
  type PublishOutcome,
  type PublishRequest,
} from './publisher.ts';
import { findHoldReason, formatPullRequest, hasAcceptableFailures, type WorkDescription } from './pull-request-text.ts';

/**
 * Maximum number of pushes that may fail because the branch has moved. Beyond this, someone else is probably using the
 * branch.
 */
const maxLostRaces = 5;

/** Publishes on a branch of the task's own, and opens a pull request for it. */
export class NewBranchPublisher implements Publisher {
  readonly isNewWork = true;
  readonly #deps: PublisherDeps;
  readonly #candidateBranches: readonly [string, ...string[]];
  /** The branch to publish on. Changes to the next candidate if the branch holds somebody else's commits. */
  #branch: string;

  constructor(deps: PublisherDeps) {
    this.#deps = deps;
    this.#candidateBranches = candidateBranchesOf(deps.job.task, deps.event);
    this.#branch = this.#candidateBranches[0];
  }

  async findEarlierPush(): Promise<PublishedWork | null> {
    const { publication } = this.#deps.job;
    for (const branch of publication === null ? [] : this.#candidateBranches) {
      const tip = await fetchTip(this.#deps, branch);
      if (tip !== null && tip.commit === publication?.commit) return { branch, commit: tip.commit, checks: tip };
    }
    return null;
  }

  /** The mesh can be unaware of a pushed result if the PCs that store the task were restored from an older backup. */
  async inspectBranch({ dir, branches }: Mirror): Promise<PublishedWork | null> {
    const { task, notes = [] } = this.#deps.job;
    const [preferredBranch] = this.#candidateBranches;
    // Git stores a branch as a file in a folder, so `peer` and `peer/issue-7` cannot both exist.
    const conflictingBranch = [...branches.keys()].find(
      (name) => preferredBranch.startsWith(`${name}/`) || name.startsWith(`${preferredBranch}/`),
    );
    if (conflictingBranch !== undefined) {
      const message = `the repository has a branch \`${conflictingBranch}\`, so \`${preferredBranch}\` cannot be made: rename or delete \`${conflictingBranch}\``;
      throw new WorkspaceError('branch-taken', message);
    }
    let reason = '';
    for (const branch of this.#candidateBranches) {
      const tip = branches.has(branch) ? await readLocalTip(dir, `refs/heads/${branch}`) : null;
      const verdict = this.#judge(tip, null, branch);
      // The agent that made the commit may have missed some of the notes (I17 in docs/internals/protocol.md).
      if (verdict.type !== 'taken')
        return tip?.task === task.id && notes.length === 0 ? { branch, commit: tip.commit, checks: tip } : null;
      reason = verdict.reason;
      if (verdict.by === 'duplicate') break;
    }
    throw new WorkspaceError('branch-taken', reason);
  }

  adoptCommit({ branch, commit, checks }: PublishedWork, findings: Findings): Promise<PublishOutcome> {
    this.#branch = branch;
    return this.#openPullRequest(commit, { ...findings, review: checks?.review ?? null });
  }

  /** If the connection fails or the branch has moved, reads the branch again and retries with a new grant. */
  async publish({
    snapshot: { commit, gitDir },
    workspace,
    fetchResult,
    description,
  }: PublishRequest): Promise<PublishOutcome> {
    const { forge, backoffMs, signal } = this.#deps;
    // Skipping the first read is safe: if the branch exists by now, the server rejects the push.
    let shouldSkipRead =
      fetchResult.isCurrent && (await readBranchTip(workspace.mirror, this.#branch, signal)) === null;
    for (let lostRaces = 0, pushErrorCount = 0; lostRaces < maxLostRaces;) {
      const tip = shouldSkipRead ? null : await fetchTip(this.#deps, this.#branch);
      shouldSkipRead = false;
      const verdict = this.#judge(tip, commit, this.#branch);
      if (verdict.type === 'taken') {
        const nextBranch = this.#candidateBranches[this.#candidateBranches.indexOf(this.#branch) + 1];
        if (verdict.by === 'duplicate' || nextBranch === undefined) return failedResult(verdict.reason, null, true);
        this.#branch = nextBranch;
        continue;
      }
      if (verdict.type === 'there') {
        const theirChecks = verdict.commit !== commit && descriptionFromChecks(tip);
        return this.#openPullRequest(verdict.commit, { ...(await description), ...theirChecks });
      }
      const { expectedTip } = verdict;
      await acquireGrant(this.#deps, 'push', commit, expectedTip);
      const endedPull = await this.#findEndedPull(commit);
      if (endedPull !== null) return failAsTooLate(this.#deps, endedPull);
      try {
        const pushResult = await forge.push({
          gitDir,
          commit,
          branch: this.#branch,
          expectedTip,
        });
        if (pushResult.type === 'pushed') return this.#openPullRequest(commit, await description);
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

  async endWithoutChanges(summary: string | null): Promise<PublishOutcome> {
    if (scheduledRunOf(this.#deps.job.task.body) === null && !hasNothingToDo(summary))
      return unchangedResult(summary, null, true);
    return {
      type: 'done',
      result: { branch: this.#branch, commit: null, pullRequest: null, nothingToDo: true },
      costUsd: null,
    };
  }

  /**
   * An earlier attempt may have opened the pull request. If that has ended since, it is the task's result, unless a note
   * has asked for more.
   */
  async #findEndedPull(commit: CommitId): Promise<number | null> {
    const { job, event, forge, backoffMs, signal } = this.#deps;
    if (job.attempt === 1 || !job.notes?.length) return null;
    const work = { branch: this.#branch, candidateBranches: this.#candidateBranches, task: job.task.id, event, commit };
    return withRetries(async () => (await forge.findEndedPull?.(work)) ?? null, backoffMs, signal);
  }

  #judge(tip: BranchTip | null, commit: CommitId | null, branch: string): TipVerdict {
    const { job, event } = this.#deps;
    return judgeTip(tip, { task: job.task.id, attempt: job.attempt, event, commit }, branch);
  }

  /** Opens the pull request, as a draft if the work has new failures or removes tests. */
  async #openPullRequest(commit: CommitId, description: WorkDescription): Promise<PublishOutcome> {
    const { job, event, forge, getCostUsd, getModels, backoffMs, signal } = this.#deps;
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
    const agentText = matchReplies(readLastMessage(description.summary), this.#issueCommentIds);
    const outputDir = this.#deps.getOutputDir();
    const output = outputDir === null ? noOutput : await readOutput(outputDir, agentText.summary);
    const { title, body, isPartial } = formatPullRequest(
      job.task,
      job.attempt,
      commit,
      { ...description, summary: agentText.summary, output, models: getModels() },
      totalCostUsd,
    );
    const isSummaryShown = output.body === '' || output.body === agentText.summary;
    const replyText = isSummaryShown ? agentText : withSummaryInFirstReply(agentText, this.#issueCommentIds);
    const reason = findHoldReason(description);
    const open = async (): Promise<TaskResult> => {
      await acquireGrant(this.#deps, 'open', commit, commit);
      const result = await forge.openPullRequest({
        branch: this.#branch,
        candidateBranches: this.#candidateBranches,
        task: job.task.id,
        event,
        base: job.task.body.base,
        title,
        body,
        isDraft: reason !== null && !hasAcceptableFailures(job.task, description),
        labels: job.task.body.labels ?? [],
        commit,
      });
      // The result may not show that tests were removed, and the forge may have refused the draft.
      if (reason !== null && verified !== false && result.pullRequest?.state === 'open')
        await forge.hold?.(result.pullRequest.number, {
          commit,
          reason,
          cause: holdCauseOfVerdict(description.verdict),
          mayDraft: false,
        });
      const changes = { commit, files: description.files ?? null };
      const replies = await this.#buildIssueReplies(result, replyText, changes);
      if (result.pullRequest !== null && replies.length > 0)
        await forge.postReplies?.(result.pullRequest.number, replies);
      return result;
    };
    const result = await withRetries(open, backoffMs, signal);
    // Gitea takes pictures only for a pull request that exists.
    if (result.pullRequest?.state === 'open' && output.pictures.size > 0) {
      const version = versionOf(parseAgentSection({ title, body }));
      await updateText(this.#deps, result.pullRequest.number, { ...output, version }, false);
    }
    const { pullRequest } = result;
    return toOutcome(isPartial && pullRequest ? { ...result, pullRequest: { ...pullRequest, isPartial } } : result);
  }

  get #issueCommentIds(): readonly number[] {
    return this.#deps.job.task.body.source.type === 'issue' ? this.#deps.getNewComments().map(({ id }) => id) : [];
  }

  /**
   * Builds the replies to issue comments that arrived while the agent worked. The replies are posted on the pull
   * request.
   */
  async #buildIssueReplies({ pullRequest }: TaskResult, agentText: AgentText, changes: ChangeSummary) {
    const { source } = this.#deps.job.task.body;
    const comments = [...this.#issueCommentIds];
    if (source.type !== 'issue' || pullRequest === null || comments.length === 0) return [];
    const replyTargets = { threads: [], comments, onIssue: { number: source.number, comments }, url: pullRequest.url };
    const texts = comments.map((id) => agentText.replies.get(id) || agentText.summary).join('\n\n');
    const pictures = await attachToReplies(this.#deps, pullRequest.number, this.#deps.getOutputDir(), texts);
    return buildReplies(replyTargets, agentText, this.#deps.event, { ...changes, pictures });
  }
}

/** The text before the replies may be meant for the people who have commented. */
function withSummaryInFirstReply(text: AgentText, commentIds: readonly number[]): AgentText {
  const [first] = commentIds;
  if (first === undefined || !isSummaryUnused(text, commentIds)) return text;
  return { ...text, replies: new Map(text.replies).set(first, `${text.summary}\n\n${text.replies.get(first)}`) };
}
