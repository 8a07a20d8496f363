import { withRetries } from '../../base/retry.ts';
import { findCommitForEvent } from '../../forge/git/branches.ts';
import { buildExplanation, buildReplies, isSummaryUnused, matchReplies } from '../../forge/text/replies.ts';
import { WorkspaceError } from '../../git/errors.ts';
import { isAncestor } from '../../git/git-queries.ts';
import type { Mirror } from '../../git/mirror.ts';
import { listUnjudged } from '../../project/judge/retest.ts';
import { createVerdict, holdCauseOfVerdict, toVerifiedFlag } from '../../project/judge/verdict.ts';
import type { ExistingBranch } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { failedResult, unchangedResult } from '../attempt-result.ts';
import { readTextChange, type TextChange } from '../description/present-text.ts';
import { attachToReplies, markAsPartial, updateText } from '../description/update-text.ts';
import { hasNothingToDo, readLastMessage } from '../prompt/last-message.ts';
import { listWarnings } from '../testing/verdict-text.ts';
import { failAsTooLate } from './ended-pull.ts';
import { judgePullTip } from './judge-tip.ts';
import { isIncomplete } from './omissions.ts';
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
import { findHoldReason, formatOmissions, toVerdictSection, type WorkDescription } from './pull-request-text.ts';

/** Adds commits to a branch that people also push to, and replies on its pull request. */
export class ExistingBranchPublisher implements Publisher {
  readonly isNewWork = false;
  readonly #deps: PublisherDeps;
  readonly #target: ExistingBranch;

  constructor(deps: PublisherDeps, target: ExistingBranch) {
    this.#deps = deps;
    this.#target = target;
  }

  /** Accepts any branch tip that responds to the task's event, even if another task pushed it. */
  async findEarlierPush(): Promise<PublishedWork | null> {
    const { branch } = this.#target;
    const tip = await fetchTip(this.#deps, branch);
    return tip?.event === this.#deps.event ? { branch, commit: tip.commit, checks: tip } : null;
  }

  async inspectBranch({ dir, base }: Mirror): Promise<PublishedWork | null> {
    const { branch } = this.#target;
    const commit = await findCommitForEvent(dir, base.commit, this.#deps.event, this.#deps.signal);
    if (commit !== null) return { branch, commit, checks: null };
    const endedPull = await this.#findEndedPull();
    if (endedPull !== null) {
      const fix = 'reopen it, or take the work with `peer checkout`';
      throw new WorkspaceError('branch-taken', `pull request #${endedPull} is no longer open: ${fix}`);
    }
    await this.#deps.forge.assertCanPushTo?.(branch);
    return null;
  }

  /** Returns the number of the pull request if it is merged or closed. A poller may see that too late, or not exist. */
  async #findEndedPull(): Promise<number | null> {
    const { pull } = this.#target;
    return pull !== null && (await this.#deps.forge.isPullOpen?.(pull.number)) === false ? pull.number : null;
  }

  async #failIfEnded(): Promise<PublishOutcome | null> {
    const endedPull = await this.#findEndedPull();
    return endedPull === null ? null : failAsTooLate(this.#deps, endedPull);
  }

  adoptCommit({ commit, checks }: PublishedWork, findings: Findings): Promise<PublishOutcome> {
    return this.#reply(commit, findings, checks !== null);
  }

  /**
   * Never overwrites a commit: if someone else has pushed, this attempt fails and the next one continues from the new
   * tip.
   */
  async publish({ snapshot: { commit, gitDir }, workspace, description }: PublishRequest): Promise<PublishOutcome> {
    const { event, forge, backoffMs, signal } = this.#deps;
    const { branch, pull, isAdopted } = this.#target;
    const { tipAtStart: start } = workspace;
    const reason = findHoldReason(await description);
    const cause = holdCauseOfVerdict((await description).verdict);
    const mayMove = listUnjudged((await description).verdict).length > 0;
    const isInherited = this.#inheritsRemoval(await description);
    let tipCommit = commit;
    let tipChecks: PublishedWork['checks'] = null;
    const push = async (): Promise<PublishOutcome | null> => {
      const tip = await fetchTip(this.#deps, branch);
      const verdict = judgePullTip(tip, { event, commit, start });
      if (verdict.type === 'there') {
        [tipCommit, tipChecks] = [verdict.commit, tip];
        return null;
      }
      const tooLate = await this.#failIfEnded();
      if (tooLate !== null) return tooLate;
      if (verdict.type === 'gone') return failedResult(`the branch \`${branch}\` was deleted`, null, true);
      if (verdict.type === 'push') {
        // The lease alone would also allow a push that drops the branch's commits.
        if (!(await isAncestor(start, commit, { gitDir, signal })))
          throw new Error(`bug: the work lacks \`${branch}\``);
        // The answer to the first request may be that another PC tests the work. The pull request must then be untouched.
        if (pull !== null && mayMove) await acquireGrant(this.#deps, 'push', commit, start);
        if (pull !== null) await forge.dequeue?.(pull.number);
        // A person's auto-merge may take the commit as soon as it is pushed.
        if (pull !== null && reason !== null)
          await forge.hold?.(pull.number, { commit, reason, cause, mayDraft: !isAdopted, isInherited });
        await acquireGrant(this.#deps, 'push', commit, start);
        // A grant can take long, for example while a new leader is elected.
        const endedMeanwhile = await this.#failIfEnded();
        if (endedMeanwhile !== null) return endedMeanwhile;
        if ((await forge.push({ gitDir, commit, branch, expectedTip: start })).type === 'pushed') return null;
      }
      return failedResult(`somebody pushed to \`${branch}\` meanwhile: the next attempt continues from there`, null);
    };
    const failure = await withRetries(push, backoffMs, signal);
    if (failure !== null) return failure;
    if (tipCommit === commit) return this.#reply(commit, await description);
    // The tip is another task's commit for the same event, so our checks say nothing about it.
    return this.#reply(tipCommit, { summary: (await description).summary, ...descriptionFromChecks(tipChecks) }, false);
  }

  /** Reviewers get a reply even without a change. A person who asked for more gets the agent's words as a question. */
  async endWithoutChanges(summary: string | null, tip: CommitId): Promise<PublishOutcome> {
    const { followUp } = this.#target;
    if (followUp?.why !== 'reviews' && !hasNothingToDo(summary) && (await this.#readTextChange()) === null)
      return unchangedResult(
        summary && [summary, ...adviseOnChecks(this.#target)].join('\n\n'),
        null,
        followUp === null,
      );
    return this.#reply(tip, { summary, verdict: createVerdict('not-run'), files: [], isUnchanged: true }, false);
  }

  /** Whether the commit resolves a conflict, and lacks only tests that earlier commits have removed. That is no news. */
  #inheritsRemoval(description: WorkDescription): boolean {
    const removesTests = holdCauseOfVerdict(description.verdict) === 'removed';
    return this.#target.followUp?.why === 'conflict' && removesTests && hasSameTests(description);
  }

  async #readTextChange(): Promise<TextChange | null> {
    const outputDir = this.#deps.getOutputDir();
    return outputDir === null || this.#target.followUp?.fork !== undefined ? null : readTextChange(outputDir);
  }

  /**
   * Replies to the reviewers, or else explains the commit. Writes the verdict into the description, and ends a draft
   * whose checks pass now. `commit` is the branch's tip.
   */
  async #reply(
    commit: CommitId,
    description: WorkDescription & { readonly isUnchanged?: boolean },
    hasVerdict = true,
  ): Promise<PublishOutcome> {
    const { job, event, forge, getNewComments, backoffMs, signal } = this.#deps;
    const { branch, pull, followUp, isAdopted } = this.#target;
    const verified = toVerifiedFlag(description.verdict);
    const pullRequest = pull && { ...pull, state: 'open' as const };
    const result = { branch, commit, pullRequest, ...(hasSameTests(description) && { sameTests: true as const }) };
    const outcome = { type: 'done', result: verified === null ? result : { ...result, verified } } as const;
    if (pull === null) return outcome;
    const comments = [...(followUp?.comments ?? []), ...getNewComments().map(({ id }) => id)];
    const fromIssue = getNewComments().filter(({ issue = pull.number }) => issue !== pull.number);
    const issue = followUp?.onIssue?.number ?? fromIssue[0]?.issue;
    const issueIds = [...(followUp?.onIssue?.comments ?? []), ...fromIssue.map(({ id }) => id)];
    const onIssue = issue === undefined ? undefined : { number: issue, comments: issueIds };
    const pictures = await attachToReplies(this.#deps, pull.number, this.#deps.getOutputDir(), description.summary);
    const { files = null, isUnchanged = false } = description;
    const changes = { commit, files, isUnchanged, failsChecks: verified === false, pictures };
    const requests = { threads: [], url: pull.url, ...followUp, comments, onIssue };
    const requestIds = [...requests.threads, ...(followUp?.reviews ?? []), ...comments];
    const agentText = matchReplies(readLastMessage(description.summary), requestIds);
    const replies = buildReplies(requests, agentText, event, changes);
    // Work that is called off must not leave its description behind.
    const textChange = hasNothingToDo(description.summary) ? null : await this.#readTextChange();
    const isRequested = followUp === null || followUp.why === 'reviews' || comments.length > 0;
    const textNotice = textChange && (await updateText(this.#deps, pull.number, textChange, isRequested));
    if (isIncomplete(description.omissions) && !isAdopted) await markAsPartial(this.#deps, pull.number);
    // The description of a person's pull request has no verdict.
    const warnings = isAdopted ? listWarnings(description.verdict) : [];
    const advice = isUnchanged ? adviseOnChecks(this.#target) : [];
    const inheritsRemoval = this.#inheritsRemoval(description);
    const omissions = [
      ...warnings,
      ...formatOmissions(job.task, inheritsRemoval ? { ...description, deletedTests: [] } : description),
      ...(textNotice ? [textNotice] : []),
      ...advice,
    ];
    const hasMoreToSay = omissions.length > 0 || isSummaryUnused(agentText, requestIds);
    const isExplained = replies.length > 0 && followUp?.why === 'reviews' && !hasMoreToSay;
    const hasResolved = followUp?.why === 'conflict' && hasVerdict;
    // The description or the comment with the test result records the repair. A fork's pull request has neither.
    const isRoutine =
      hasResolved &&
      !isRequested &&
      !followUp.fork &&
      omissions.length === 0 &&
      (inheritsRemoval || findHoldReason(description) === null);
    const explanation =
      isExplained || isRoutine ? [] : [buildExplanation(job.task.body, agentText.summary, event, changes, omissions)];
    const isReady = verified === true && !isAdopted && findHoldReason(description) === null;
    const send = async (): Promise<void> => {
      // What only describes a pushed commit is true even if this attempt has lost the task.
      if (replies.length > 0 || isReady) await acquireGrant(this.#deps, 'open', commit, commit);
      await forge.postReplies?.(pull.number, [...replies, ...explanation]);
      if (hasVerdict && !isAdopted)
        await forge.describe?.(pull.number, {
          ...toVerdictSection(job.task, commit, description),
          ...(hasResolved && { resolutions: [commit], conflictedPaths: description.conflictedPaths }),
        });
      if (isReady) await forge.markReady?.(pull.number, commit);
    };
    await withRetries(send, backoffMs, signal);
    return outcome;
  }
}

/** For an agent that has found nothing to repair. */
const adviseOnChecks = ({ followUp }: ExistingBranch): readonly string[] =>
  followUp?.why === 'checks'
    ? ['If no commit can fix a CI check, `peer watch --ignore-check NAME` lets issue-mesh ignore that check.']
    : [];

/** Whether the pull request edits old tests, but neither this commit nor what it merges has touched any of them. */
function hasSameTests({ verdict, files, mergedFiles = [] }: WorkDescription): boolean {
  const editedPaths = verdict.oldTests?.paths ?? [];
  return (
    editedPaths.length > 0 && files != null && ![...files, ...mergedFiles].some((file) => editedPaths.includes(file))
  );
}
