import { messageOf } from '../../base/exit.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { ReviewRequest, ReviewUpdate } from '../../protocol/values/review.ts';
import type { Sandbox } from '../../sandbox/sandbox.ts';
import type { AgentRuns } from '../attempt/agent-runs.ts';
import type { NoExecutor, Reviewer } from '../executors/choose.ts';
import type { Executor, ExecutorOutcome } from '../executors/executor.ts';
import type { AskForReview } from './ports.ts';
import { parseRemarks, reviewPrompt, reviewer as specialist } from './remarks.ts';
import type { Review } from './review.ts';

const reviewTimeoutMs = 15 * 60_000;

export interface ReviewChangeDeps {
  readonly reviewer: Reviewer;
  /**
   * Opens a separate sandbox for the reviewer, because the authoring agent has left files in its own sandbox's home
   * folder.
   */
  readonly openSandbox: () => Sandbox;
  readonly workspace: Workspace;
  readonly runs: AgentRuns;
  readonly askForReview: AskForReview;
  /** The checkpoint that holds the change, for a review on another PC. Null if the checkpoint could not be saved. */
  readonly work: ReviewRequest['work'] | null;
  /** The task as it appeared in the authoring agent's prompt. */
  readonly taskText: string;
  readonly signal: AbortSignal;
}

/**
 * Has a second agent review a finished change. The reviewer works in a copy, so it cannot modify the commit. If the
 * review fails, the change is published unreviewed.
 */
export async function reviewChange(deps: ReviewChangeDeps, commit: CommitId): Promise<Review> {
  const { reviewer, runs, signal } = deps;
  const { name: by } = reviewer;
  const notReviewed = (reason: string): Review => ({ by, remarks: null, said: reason });
  if (!runs.canContinue) return notReviewed('had no time or budget left');
  const executor = 'reason' in reviewer ? createRemoteExecutor(deps, reviewer) : reviewer;
  const outcome = await runReviewer(deps, executor, commit).catch((error: unknown): ExecutorOutcome => {
    signal.throwIfAborted();
    return { type: 'failed', reason: messageOf(error) };
  });
  signal.throwIfAborted();
  switch (outcome.type) {
    case 'finished': {
      const remarks = parseRemarks(outcome.summary);
      if (remarks === null) return notReviewed('did not say what it found');
      return { by, remarks: remarks.length, said: remarks.map((remark) => `- ${remark}`).join('\n') };
    }
    case 'failed':
      return notReviewed(`failed: ${outcome.reason}`);
    case 'quota':
      return notReviewed(
        outcome.why.code === 'api-down' ? 'could not reach its model' : 'has reached its usage limit, or cannot log in',
      );
    case 'asked':
    case 'interrupted':
      return notReviewed('did not finish');
  }
}

/** Creates a stand-in executor for an agent that this PC lacks. The executor delegates the review to another PC. */
const createRemoteExecutor = (
  { askForReview, work }: ReviewChangeDeps,
  { name, reason }: NoExecutor & { readonly name: string },
): Executor => ({
  name,
  session: null,
  // The other PC's daily budget applies, not this PC's.
  isPrepaid: true,
  usable: async () => ({ usable: true }),
  run: async ({ task, prompt, limits, signal }, onEvent) => {
    const onNews = ({ progress, costUsd, by: peer }: ReviewUpdate): void => {
      if (progress !== '') onEvent({ type: 'progress', text: progress });
      if (costUsd !== null)
        onEvent({ type: 'usage', inputTokens: 0, outputTokens: 0, costUsd, review: { agent: name, peer, costUsd } });
    };
    const { idleMs, costUsd } = limits;
    const request = {
      task: task.id,
      agent: name,
      prompt,
      limits: { wallMs: Math.ceil(limits.wallMs), idleMs, costUsd },
    };
    // One deadline covers all the PCs that are asked in turn.
    const deadlineSignal = AbortSignal.any([signal, AbortSignal.timeout(request.limits.wallMs)]);
    const finalUpdate = work === null ? null : await askForReview({ ...request, work }, onNews, deadlineSignal);
    if (finalUpdate?.end === undefined)
      return { type: 'failed', reason: `no free PC has it, and the one that did the work cannot run it: ${reason}` };
    onNews(finalUpdate);
    const { said, trouble } = finalUpdate.end;
    return trouble === null ? { type: 'finished', summary: said } : { type: 'failed', reason: trouble };
  },
});

async function runReviewer(
  { openSandbox, workspace, runs, taskText, signal }: ReviewChangeDeps,
  executor: Executor,
  commit: CommitId,
): Promise<ExecutorOutcome> {
  const sandbox = openSandbox();
  try {
    return await workspace.withDisposableClone(
      commit,
      (copy) =>
        runs.run(executor, {
          ...copy,
          sandbox,
          specialist,
          prompt: reviewPrompt(workspace.base.commit, taskText),
          followUp: null,
          maxMs: reviewTimeoutMs,
          isReview: true,
        }),
      signal,
    );
  } finally {
    await sandbox.close();
  }
}
