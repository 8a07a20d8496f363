import { setTimeout as delay } from 'node:timers/promises';
import { clip } from '../../../base/lines.ts';
import type { Task } from '../../../protocol/record.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import { AwakeClock } from '../../../sandbox/limits/awake-clock.ts';
import { describeTimeout } from '../../../sandbox/limits/time-limits.ts';
import { type ExecutorContext, type ExecutorEvent, type ExecutorOutcome, failedOutcome } from '../executor.ts';
import { isOutageStatus, outageOutcome } from '../outages.ts';
import { restartText } from '../restart-text.ts';
import { Launches } from './launches.ts';
import { maxProgressLength, meshLogEvent } from './output.ts';
import { clearRejection, markConversationLost, markRejection, readRejection } from './session-files.ts';
import { SpareSession } from './spare-session.ts';

export interface LaunchOptions {
  /** The id of the conversation that `text` continues. Null starts a new conversation. */
  readonly resumedId: string | null;
  readonly text: string;
}

/** The outcome of one launch of an agent's CLI: either final, or a reason to launch it again. */
export type LaunchOutcome =
  | ExecutorOutcome
  /** The conversation cannot be resumed: it does not exist, or it is too long for the model. */
  | { readonly type: 'no-session'; readonly reason?: string }
  /** The vendor has answered with a status 400 that has no other meaning. The history may be the cause. */
  | { readonly type: 'rejected'; readonly reason: string }
  /** The vendor has refused the conversation under its usage policy. */
  | { readonly type: 'refused'; readonly reason: string }
  /** A transient API failure with this HTTP status. Resume the conversation after at least `minDelayMs`. */
  | { readonly type: 'again'; readonly reason: string; readonly minDelayMs: number; readonly status: number };

/** An agent CLI that `driveAgent` can launch, resume and retry. */
export interface DrivableAgent {
  readonly name: string;
  /** The delay before each retry after a transient API failure. */
  readonly backoffMs?: readonly number[];
  /** Returns the id of the saved conversation, or null if there is none. */
  findSavedSessionId(): Promise<string | null>;
  /**
   * Launches the CLI once. `context.limits` has the time and the budget that remain for the run. Calls `onAnswer` before
   * it returns if the model has answered at all.
   */
  launch(
    launch: LaunchOptions,
    context: ExecutorContext,
    onEvent: (event: ExecutorEvent) => void,
    onAnswer: () => void,
  ): Promise<LaunchOutcome>;
}

const resumePrompt = 'The connection to the model was lost for a while. Go on with your task.';

/**
 * Launches an agent's CLI until there is a final outcome. Resumes the saved conversation if possible, and otherwise
 * starts a new one, which replaces the saved one once the model has answered. Retries after a delay if the API is
 * overloaded. All launches and delays share one time limit.
 */
export async function driveAgent(
  agent: DrivableAgent,
  context: ExecutorContext,
  onEvent: (event: ExecutorEvent) => void,
): Promise<ExecutorOutcome> {
  const { prompt, followUp, limits, signal, task } = context;
  const rejection = followUp === null ? null : await readRejection(context);
  if (rejection?.type === 'refused' && !mayReplaceRefused(task, rejection.task))
    return policyFailure('it has refused this conversation before');
  const spare = new SpareSession(context.sessionDir);
  if (rejection !== null) await spare.keep();
  await clearRejection(context);

  const launches = new Launches(context, onEvent);
  const startAnew = (hint = ''): LaunchOptions => ({
    resumedId: null,
    text: [prompt, followUp, ...launches.deliveredNotes, hint].filter(Boolean).join('\n\n'),
  });
  const replaceConversation = async (reason: string): Promise<LaunchOptions> => {
    onEvent({ type: 'progress', text: clip(`going on in a new conversation: ${reason}`, maxProgressLength) });
    await spare.keep();
    await markConversationLost(context);
    return startAnew(restartText);
  };
  const resume = async (text: string | null): Promise<LaunchOptions> => {
    const resumedId = text === null ? null : await agent.findSavedSessionId();
    return resumedId === null || text === null ? startAnew() : { resumedId, text };
  };
  const delaysMs = [...(agent.backoffMs ?? [])];
  let hasReplacedRejected = false;
  const clock = new AwakeClock();
  const clockTimer = setInterval(() => clock.tick(), 1_000);
  try {
    let launch = await (rejection === null
      ? resume(followUp)
      : replaceConversation('the API has rejected the old one'));
    for (let remainingMs = limits.wallMs; remainingMs > 0; remainingMs = limits.wallMs - clock.tick()) {
      let hasAnswer = false;
      const outcome = await agent.launch(launch, launches.next(remainingMs), launches.onEvent, () => {
        hasAnswer = true;
      });
      if (hasAnswer || outcome.type === 'finished' || outcome.type === 'refused') await spare.discard();
      if (signal.aborted) return { type: 'interrupted' };
      switch (outcome.type) {
        case 'no-session':
          if (launch.resumedId === null) return failedOutcome(outcome.reason ?? `${agent.name} lost its session`);
          await spare.keep();
          await markConversationLost(context);
          launch = startAnew();
          break;
        case 'rejected':
          if (hasReplacedRejected) {
            await markRejection(context, 'rejected');
            return failedOutcome(outcome.reason);
          }
          hasReplacedRejected = true;
          launch = await replaceConversation(outcome.reason);
          break;
        case 'refused':
          await markRejection(context, 'refused');
          return policyFailure(outcome.reason);
        case 'again': {
          const delayMs = Math.max(delaysMs.shift() ?? Infinity, outcome.minDelayMs);
          if (delayMs >= limits.wallMs - clock.tick())
            return isOutageStatus(outcome.status)
              ? outageOutcome(outcome.reason, outcome.status)
              : failedOutcome(outcome.reason);
          onEvent(meshLogEvent(`${outcome.reason}; trying again`));
          await delay(delayMs, undefined, { signal }).catch(() => {});
          if (signal.aborted) return { type: 'interrupted' };
          launch = await resume(resumePrompt);
          break;
        }
        default:
          return outcome;
      }
    }
    return failedOutcome(`the agent ${describeTimeout('over-time', limits)}`);
  } finally {
    clearInterval(clockTimer);
    await spare.restore();
  }
}

/** The mesh never works around a vendor's policy by itself: neither in the same task, nor in an automatic repair. */
function mayReplaceRefused({ id, body }: Task, refusedTask: string): boolean {
  const cause = existingBranchOf(body)?.followUp?.why ?? 'reviews';
  return id !== refusedTask && (body.round > 1 || cause === 'reviews');
}

const policyFailure = (reason: string): ExecutorOutcome => ({
  type: 'failed',
  reason: `the model's vendor has refused the work under its usage policy (a retry starts a new conversation): ${reason}`,
  isFinal: true,
});
