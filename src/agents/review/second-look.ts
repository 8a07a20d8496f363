import { messageOf } from '../../base/exit.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { ReviewNews, ReviewRequest } from '../../protocol/values/review.ts';
import type { Sandbox } from '../../sandbox/sandbox.ts';
import type { AgentRuns } from '../attempt/agent-runs.ts';
import type { NoExecutor, Reviewer } from '../executors/choose.ts';
import type { Executor, ExecutorOutcome } from '../executors/executor.ts';
import type { AskForReview } from './ports.ts';
import { remarksIn, reviewPrompt, reviewer as specialist } from './remarks.ts';
import type { Review } from './review.ts';

/** The time limit of a review. */
const reviewMs = 15 * 60_000;

export interface SecondLookParts {
  readonly reviewer: Reviewer;
  /** The reviewer gets a sandbox of its own, because the first agent has left files in the home of the other one. */
  readonly openSandbox: () => Sandbox;
  readonly workspace: Workspace;
  readonly runs: AgentRuns;
  readonly askForReview: AskForReview;
  /** The checkpoint with the change, for other PCs. Null if it could not be saved. */
  readonly work: ReviewRequest['work'] | null;
  /** The task, as the first agent was told. */
  readonly wanted: string;
  readonly signal: AbortSignal;
}

/**
 * Lets another agent read a finished change. It works in a copy, so it cannot change the commit. If it cannot do it, the
 * change is published without a review.
 */
export async function reviewChange(parts: SecondLookParts, commit: CommitId): Promise<Review> {
  const { reviewer, runs, signal } = parts;
  const { name: by } = reviewer;
  const not = (said: string): Review => ({ by, remarks: null, said });
  if (!runs.canGoOn) return not('had no time or budget left');
  const executor = 'reason' in reviewer ? elsewhere(parts, reviewer) : reviewer;
  const outcome = await run(parts, executor, commit).catch((error: unknown): ExecutorOutcome => {
    signal.throwIfAborted();
    return { type: 'failed', reason: messageOf(error) };
  });
  signal.throwIfAborted();
  switch (outcome.type) {
    case 'finished': {
      const remarks = remarksIn(outcome.summary);
      if (remarks === null) return not('did not say what it found');
      return { by, remarks: remarks.length, said: remarks.map((remark) => `- ${remark}`).join('\n') };
    }
    case 'failed':
      return not(`failed: ${outcome.reason}`);
    case 'quota':
      return not(
        outcome.why.code === 'api-down' ? 'could not reach its model' : 'has reached its usage limit, or cannot log in',
      );
    case 'asked':
    case 'interrupted':
      return not('did not finish');
  }
}

/** Stands for an agent that this PC lacks: another PC runs it. */
const elsewhere = (
  { askForReview, work }: SecondLookParts,
  { name, reason }: NoExecutor & { readonly name: string },
): Executor => ({
  name,
  session: null,
  // The daily budget of the other PC applies, and not that of this one.
  isPrepaid: true,
  usable: async () => ({ usable: true }),
  run: async ({ task, prompt, limits, signal }, onEvent) => {
    const onNews = ({ progress, costUsd, by: peer }: ReviewNews): void => {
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
    // For all PCs that are asked, one after the other.
    const inTime = AbortSignal.any([signal, AbortSignal.timeout(request.limits.wallMs)]);
    const last = work === null ? null : await askForReview({ ...request, work }, onNews, inTime);
    if (last?.end === undefined)
      return { type: 'failed', reason: `no free PC has it, and the one that did the work cannot run it: ${reason}` };
    onNews(last);
    const { said, trouble } = last.end;
    return trouble === null ? { type: 'finished', summary: said } : { type: 'failed', reason: trouble };
  },
});

async function run(
  { openSandbox, workspace, runs, wanted, signal }: SecondLookParts,
  executor: Executor,
  commit: CommitId,
): Promise<ExecutorOutcome> {
  const sandbox = openSandbox();
  try {
    return await workspace.withCopy(
      commit,
      (copy) =>
        runs.run(executor, {
          ...copy,
          sandbox,
          specialist,
          prompt: reviewPrompt(workspace.base.commit, wanted),
          followUp: null,
          maxMs: reviewMs,
          isReview: true,
        }),
      signal,
    );
  } finally {
    await sandbox.close();
  }
}
