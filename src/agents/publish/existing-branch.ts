import { withRetries } from '../../base/retry.ts';
import { findCommitForEvent } from '../../forge/git/branches.ts';
import { buildReplies, splitReplies } from '../../forge/text/replies.ts';
import { WorkspaceError } from '../../git/errors.ts';
import { isAncestor } from '../../git/git-queries.ts';
import type { Mirror } from '../../git/mirror.ts';
import { createVerdict, toVerifiedFlag } from '../../project/testing/verdict.ts';
import type { ExistingBranch } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { failedResult, unchangedResult } from '../attempt-result.ts';
import { judgePullTip } from './judge-tip.ts';
import {
  acquireGrant,
  descriptionFromChecks,
  fetchTip,
  type PublishedWork,
  type Publisher,
  type PublisherDeps,
  type PublishOutcome,
  type PublishRequest,
} from './publisher.ts';
import type { WorkDescription } from './pull-request-text.ts';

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
  async resumeEarlierPublish(): Promise<PublishOutcome | null> {
    const { branch } = this.#target;
    const tip = await fetchTip(this.#deps, branch);
    return tip?.event === this.#deps.event ? this.adoptCommit({ branch, commit: tip.commit, checks: tip }) : null;
  }

  async inspectBranch({ dir, base }: Mirror): Promise<PublishedWork | null> {
    const commit = await findCommitForEvent(dir, base.commit, this.#deps.event, this.#deps.signal);
    if (commit === null) await this.#requireOpenPull();
    return commit && { branch: this.#target.branch, commit, checks: null };
  }

  /** The poller of a watched repository cancels its follow-ups. Nobody may have seen that another pull request ended. */
  async #requireOpenPull(): Promise<void> {
    const { pull, followUp } = this.#target;
    if (followUp !== null || pull === null || (await this.#deps.forge.isPullOpen?.(pull.number)) !== false) return;
    const fix = 'reopen it, or take the work with `peer checkout`';
    throw new WorkspaceError('branch-taken', `pull request #${pull.number} is no longer open: ${fix}`);
  }

  adoptCommit({ commit, checks }: PublishedWork): Promise<PublishOutcome> {
    return this.#reply(commit, { summary: null, ...descriptionFromChecks(checks) });
  }

  /**
   * Never overwrites a commit: if someone else has pushed, this attempt fails and the next one continues from the new
   * tip.
   */
  async publish({ commit, workspace, description }: PublishRequest): Promise<PublishOutcome> {
    const { event, forge, backoffMs, signal } = this.#deps;
    const { branch } = this.#target;
    const { publishDir: gitDir, tipAtStart: start } = workspace;
    let tipCommit = commit;
    const push = async (): Promise<PublishOutcome | null> => {
      const verdict = judgePullTip(await fetchTip(this.#deps, branch), { event, commit, start });
      if (verdict.type === 'gone') return failedResult(`the branch \`${branch}\` was deleted`, null, true);
      if (verdict.type === 'there') {
        tipCommit = verdict.commit;
        return null;
      }
      if (verdict.type === 'push') {
        // The lease alone would also allow a push that drops the branch's commits.
        if (!(await isAncestor(start, commit, { gitDir, signal })))
          throw new Error(`bug: the work lacks \`${branch}\``);
        await this.#requireOpenPull();
        await acquireGrant(this.#deps, 'push', commit, start);
        if ((await forge.push({ gitDir, commit, branch, expectedTip: start })).type === 'pushed') return null;
      }
      return failedResult(`somebody pushed to \`${branch}\` meanwhile: the next attempt continues from there`, null);
    };
    const failure = await withRetries(push, backoffMs, signal);
    if (failure !== null) return failure;
    if (tipCommit === commit) return this.#reply(commit, await description);
    // The tip is another task's commit for the same event, so our file list does not describe it.
    const { files: _, ...descriptionWithoutFiles } = await description;
    return this.#reply(tipCommit, descriptionWithoutFiles);
  }

  /** Reviewers get a reply even without a change. A person who asked for more gets the agent's words as a question. */
  async endWithoutChanges(summary: string | null, tip: CommitId): Promise<PublishOutcome> {
    const { followUp } = this.#target;
    if (followUp?.why !== 'reviews') return unchangedResult(summary, null, followUp === null);
    return this.#reply(tip, { summary, verdict: createVerdict('not-run'), files: [] });
  }

  /** Replies to the reviewers, and marks a draft as ready if its tests pass now. `commit` is the branch's tip. */
  async #reply(commit: CommitId, description: WorkDescription): Promise<PublishOutcome> {
    const { event, forge, getNewCommentIds, backoffMs, signal } = this.#deps;
    const { branch, pull, followUp, isAdopted } = this.#target;
    const verified = toVerifiedFlag(description.verdict);
    const result = { branch, commit, pullRequest: pull && { ...pull, state: 'open' as const } };
    const outcome = { type: 'done', result: verified === null ? result : { ...result, verified } } as const;
    if (pull === null) return outcome;
    const comments = [...(followUp?.comments ?? []), ...getNewCommentIds()];
    const changes = { commit, files: description.files ?? null };
    const requests = { threads: [], url: pull.url, ...followUp, comments };
    const replies = buildReplies(requests, splitReplies(description.summary), event, changes);
    const shouldMarkReady = verified === true && !isAdopted;
    const send = async (): Promise<void> => {
      await acquireGrant(this.#deps, 'open', commit, commit);
      await forge.postReplies?.(pull.number, replies);
      if (shouldMarkReady) await forge.markReady?.(pull.number);
    };
    if (replies.length > 0 || shouldMarkReady) await withRetries(send, backoffMs, signal);
    return outcome;
  }
}
