import { messageOf } from '../../base/exit.ts';
import type { Snapshot } from '../../git/commit/work.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { ReviewRequest, ReviewUpdate } from '../../protocol/values/attempt/review.ts';
import { awakeTime } from '../../sandbox/limits/awake-clock.ts';
import type { Sandbox } from '../../sandbox/sandbox.ts';
import type { AskForReview } from '../../view/review-ports.ts';
import type { AgentRuns } from '../context/agent-runs.ts';
import type { NoExecutor, Reviewer } from '../executors/choose.ts';
import type { Executor, ExecutorOutcome } from '../executors/executor.ts';
import { findBaseInstructions } from './instructions.ts';
import { buildReviewPrompt, parseRemarks } from './remarks.ts';
import type { Review } from './review.ts';
import { createReviewerSpecialist, type ReviewSettings } from './specialist.ts';

export const reviewTimeoutMs = 15 * 60_000;

export interface ReviewChangeDeps {
  readonly reviewer: Reviewer;
  readonly settings: ReviewSettings;
  /**
   * Opens a fresh sandbox for the reviewer. The first agent's sandbox is not reused, because its home folder still has
   * that agent's files.
   */
  readonly openSandbox: () => Sandbox;
  readonly workspace: Workspace;
  readonly agentRuns: AgentRuns;
  readonly askForReview: AskForReview;
  /** The saved copy of the change, for a review on another PC. Null if saving failed. */
  readonly checkpoint: ReviewRequest['work'] | null;
  /** The task description given to the agent that made the change. */
  readonly taskText: string;
  readonly signal: AbortSignal;
}

/**
 * Runs a second agent to review a finished change. The reviewer works in a copy, so it cannot modify the commit. A
 * failed review does not throw, so that the change can still be published.
 */
export async function reviewChange(deps: ReviewChangeDeps, snapshot: Snapshot): Promise<Review> {
  const { reviewer, agentRuns, signal } = deps;
  const { name: reviewerName } = reviewer;
  const failedReview = (reason: string): Review => ({ by: reviewerName, remarks: null, details: reason });
  const executor = 'reason' in reviewer ? createRemoteExecutor(deps, reviewer) : reviewer;
  const spentLimit = agentRuns.findSpentLimit(executor, true);
  if (spentLimit !== null) return failedReview(`did not start, because ${spentLimit}`);
  const outcome = await runReviewer(deps, executor, snapshot).catch((error: unknown): ExecutorOutcome => {
    signal.throwIfAborted();
    return { type: 'failed', reason: messageOf(error) };
  });
  if (outcome.type !== 'finished') signal.throwIfAborted();
  switch (outcome.type) {
    case 'finished': {
      const remarks = parseRemarks(outcome.summary);
      if (remarks === null) return failedReview('did not say what it found');
      return { by: reviewerName, remarks: remarks.length, details: remarks.map((remark) => `- ${remark}`).join('\n') };
    }
    case 'failed':
      return failedReview(`failed: ${outcome.reason}`);
    case 'quota':
      return failedReview(
        outcome.why.code === 'api-down' ? 'could not reach its model' : 'has reached its usage limit, or cannot log in',
      );
    case 'asked':
    case 'interrupted':
      return failedReview('did not finish');
  }
}

/** Creates an executor that delegates the review to another PC, because this PC does not have the reviewing agent. */
const createRemoteExecutor = (
  { askForReview, checkpoint, agentRuns }: ReviewChangeDeps,
  { name, reason }: NoExecutor & { readonly name: string },
): Executor => ({
  name,
  sessionFormat: null,
  // The cost counts against the other PC's daily budget, not against this PC's.
  isPrepaid: true,
  checkUsability: async () => ({ isUsable: true }),
  run: async ({ task, prompt, limits, signal }, onEvent) => {
    const onUpdate = ({ progress, costUsd, by: reviewingPeer }: ReviewUpdate): void => {
      if (progress !== '') onEvent({ type: 'progress', text: progress });
      if (costUsd !== null)
        onEvent({
          type: 'usage',
          inputTokens: 0,
          outputTokens: 0,
          costUsd,
          review: { agent: name, peer: reviewingPeer, costUsd },
        });
    };
    const { idleMs, costUsd } = limits;
    const request = {
      task: task.id,
      agent: name,
      prompt,
      limits: { wallMs: Math.ceil(limits.wallMs), idleMs, costUsd },
      taskCostUsd: agentRuns.taskCostUsd,
    };
    // PCs are asked one after another, and all of them share this deadline.
    const deadline = new AbortController();
    const cancelTimeout = awakeTime.after(request.limits.wallMs, () => deadline.abort());
    const deadlineSignal = AbortSignal.any([signal, deadline.signal]);
    const asking = checkpoint && askForReview({ ...request, work: checkpoint }, onUpdate, deadlineSignal);
    const finalUpdate = await Promise.resolve(asking).finally(cancelTimeout);
    if (finalUpdate?.end === undefined)
      return { type: 'failed', reason: `no free PC has it, and the one that did the work cannot run it: ${reason}` };
    onUpdate(finalUpdate);
    const { said: summary, trouble: errorMessage } = finalUpdate.end;
    return errorMessage === null ? { type: 'finished', summary } : { type: 'failed', reason: errorMessage };
  },
});

async function runReviewer(
  { settings, openSandbox, workspace, agentRuns, taskText, signal }: ReviewChangeDeps,
  executor: Executor,
  snapshot: Snapshot,
): Promise<ExecutorOutcome> {
  const baseCommit = await workspace.target.readBaseCommit(signal);
  const instructions = await findBaseInstructions(baseCommit);
  await using opened = await workspace.openDisposableClone(snapshot, instructions, signal);
  const sandbox = openSandbox();
  try {
    return await agentRuns.run(executor, {
      ...opened.copy,
      baseCommit,
      sandbox,
      specialist: createReviewerSpecialist(executor, settings),
      prompt: buildReviewPrompt(workspace.atStart.point.remoteBase, taskText),
      followUp: null,
      timeoutMs: reviewTimeoutMs,
      isReview: true,
    });
  } finally {
    await sandbox.close();
  }
}
