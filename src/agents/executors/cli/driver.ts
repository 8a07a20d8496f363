import { setTimeout as delay } from 'node:timers/promises';
import { AwakeClock } from '../../../sandbox/limits/awake-clock.ts';
import { describeTimeout } from '../../../sandbox/limits/time-limits.ts';
import { outageOutcome } from '../api-proxy/refusals.ts';
import { type ExecutorContext, type ExecutorEvent, type ExecutorOutcome, failedOutcome } from '../executor.ts';
import { meshLogEvent } from './output.ts';
import { markConversationLost } from './session-files.ts';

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
  /** A transient API failure. Resume the conversation after at least `minDelayMs`. */
  | { readonly type: 'again'; readonly reason: string; readonly minDelayMs: number; readonly isOutage: boolean };

/** An agent CLI that `driveAgent` can launch, resume and retry. */
export interface DrivableAgent {
  readonly name: string;
  /** The delay before each retry after a transient API failure. */
  readonly backoffMs?: readonly number[];
  /** Returns the id of the saved conversation, or null if there is none. */
  findSavedSessionId(): Promise<string | null>;
  /** Launches the CLI once. `context.limits.wallMs` is the time that remains for the run. */
  launch(launch: LaunchOptions, context: ExecutorContext): Promise<LaunchOutcome>;
}

const resumePrompt = 'The connection to the model was lost for a while. Go on with your task.';

/**
 * Launches an agent's CLI until there is a final outcome. Resumes the saved conversation if possible, and otherwise
 * starts a new one. Retries after a delay if the API is overloaded. All launches and delays share one time limit.
 */
export async function driveAgent(
  agent: DrivableAgent,
  context: ExecutorContext,
  onEvent: (event: ExecutorEvent) => void,
): Promise<ExecutorOutcome> {
  const { prompt, followUp, limits, signal } = context;
  const freshLaunch: LaunchOptions = { resumedId: null, text: followUp === null ? prompt : `${prompt}\n\n${followUp}` };
  const chooseLaunchOptions = async (text: string | null): Promise<LaunchOptions> => {
    const resumedId = text === null ? null : await agent.findSavedSessionId();
    return resumedId === null || text === null ? freshLaunch : { resumedId, text };
  };
  const delaysMs = [...(agent.backoffMs ?? [])];
  const clock = new AwakeClock();
  const clockTimer = setInterval(() => clock.tick(), 1_000);
  try {
    let launch = await chooseLaunchOptions(followUp);
    for (let remainingMs = limits.wallMs; remainingMs > 0; remainingMs = limits.wallMs - clock.tick()) {
      const outcome = await agent.launch(launch, { ...context, limits: { ...limits, wallMs: remainingMs } });
      if (signal.aborted) return { type: 'interrupted' };
      if (outcome.type === 'no-session') {
        if (launch === freshLaunch) return failedOutcome(outcome.reason ?? `${agent.name} lost its session`);
        await markConversationLost(context);
        launch = freshLaunch;
        continue;
      }
      if (outcome.type !== 'again') return outcome;
      const delayMs = Math.max(delaysMs.shift() ?? Infinity, outcome.minDelayMs);
      if (delayMs >= limits.wallMs - clock.tick())
        return (outcome.isOutage ? outageOutcome : failedOutcome)(outcome.reason);
      onEvent(meshLogEvent(`${outcome.reason}; trying again`));
      await delay(delayMs, undefined, { signal }).catch(() => {});
      if (signal.aborted) return { type: 'interrupted' };
      launch = await chooseLaunchOptions(resumePrompt);
    }
    return failedOutcome(`the agent ${describeTimeout('over-time', limits)}`);
  } finally {
    clearInterval(clockTimer);
  }
}
