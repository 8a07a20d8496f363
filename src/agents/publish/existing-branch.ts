import { clip } from '../../base/lines.ts';
import { withRetries } from '../../base/retry.ts';
import { findCommitForEvent } from '../../forge/git/branches.ts';
import { WorkspaceError } from '../../git/errors.ts';
import { isAncestor } from '../../git/git-queries.ts';
import type { Mirror } from '../../git/remote/mirror.ts';
import { listUnjudged } from '../../project/judge/retest.ts';
import { createVerdict, holdCauseOfVerdict, toVerifiedFlag } from '../../project/judge/verdict.ts';
import { packFacts } from '../../protocol/stored/result.ts';
import type { ExistingBranch } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { failedResult, unchangedResult } from '../attempt-result.ts';
import { hasNothingToDo } from '../prompt/last-message.ts';
import { failAsTooLate } from './ended-pull.ts';
import { judgePullTip } from './judge-tip.ts';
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
import {
  adviseOnChecks,
  hasSameTests,
  inheritsRemoval,
  type ReportedWork,
  readOwnTextChange,
  replyOnPull,
} from './pull-reply.ts';
import { findHoldReason, hasAcceptableFailures } from './pull-request-text.ts';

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

  async adoptCommit({ commit, checks }: PublishedWork, findings: Findings): Promise<PublishOutcome> {
    // As in `publish`, the answer may be that another PC tests the commit.
    if (findings.isRetest && listUnjudged(findings.verdict).length > 0)
      await acquireGrant(this.#deps, 'push', commit, commit);
    return this.#finish(commit, findings, checks !== null);
  }

  /**
   * Never overwrites a commit: if someone else has pushed, this attempt fails, and the next one moves the work onto the
   * new tip. It counts as a failure, so that pushes that never stop cannot keep the task running.
   */
  async publish({ snapshot: { commit, gitDir }, workspace, description }: PublishRequest): Promise<PublishOutcome> {
    const { event, forge, backoffMs, signal } = this.#deps;
    const { branch, pull, isAdopted } = this.#target;
    const { tipAtStart: start } = workspace;
    const reason = findHoldReason(await description);
    const cause = holdCauseOfVerdict((await description).verdict);
    const mayMove = listUnjudged((await description).verdict).length > 0;
    const isInherited = inheritsRemoval(this.#target, await description);
    const isAcceptable = hasAcceptableFailures(this.#deps.job.task, await description);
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
          await forge.hold?.(pull.number, { commit, reason, cause, mayDraft: !isAdopted, isInherited, isAcceptable });
        await acquireGrant(this.#deps, 'push', commit, start);
        // A grant can take long, for example while a new leader is elected.
        const endedMeanwhile = await this.#failIfEnded();
        if (endedMeanwhile !== null) return endedMeanwhile;
        if ((await forge.push({ gitDir, commit, branch, expectedTip: start })).type === 'pushed') return null;
      }
      return failedResult(`somebody pushed to \`${branch}\` meanwhile, so the work was not pushed`, null);
    };
    const failure = await withRetries(push, backoffMs, signal);
    if (failure !== null) return failure;
    if (tipCommit === commit) return this.#finish(commit, await description);
    // The tip is another task's commit for the same event, so our checks say nothing about it.
    return this.#finish(
      tipCommit,
      { summary: (await description).summary, ...descriptionFromChecks(tipChecks) },
      false,
    );
  }

  /** Reviewers get a reply even without a change. A person who asked for more gets the agent's words as a question. */
  async endWithoutChanges(summary: string | null, tip: CommitId): Promise<PublishOutcome> {
    const { followUp } = this.#target;
    // A comment shows the first 1,000 characters of a reason, and they must include the advice.
    const advice = adviseOnChecks(this.#target);
    if (
      followUp?.why !== 'reviews' &&
      !hasNothingToDo(summary) &&
      (await readOwnTextChange(this.#deps, this.#target)) === null
    )
      return unchangedResult(
        summary && [advice.length > 0 ? clip(summary, 500) : summary, ...advice].join('\n\n'),
        null,
        followUp === null,
      );
    return this.#finish(tip, { summary, verdict: createVerdict('not-run'), files: [], isUnchanged: true }, false);
  }

  /** Returns the task's result, after replying on the pull request if there is one. `commit` is the branch's tip. */
  async #finish(commit: CommitId, description: ReportedWork, hasVerdict = true): Promise<PublishOutcome> {
    const { branch, pull } = this.#target;
    const verified = toVerifiedFlag(description.verdict);
    const result = {
      branch,
      commit,
      pullRequest: pull && { ...pull, state: 'open' as const },
      ...(hasSameTests(description) && packFacts({ hasSameTests: true })),
      ...(verified !== null && { verified }),
    };
    if (pull !== null) await replyOnPull(this.#deps, { ...this.#target, pull }, { commit, description, hasVerdict });
    return { type: 'done', result };
  }
}
