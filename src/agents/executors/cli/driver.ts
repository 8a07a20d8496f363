import { setTimeout as delay } from 'node:timers/promises';
import { AwakeClock } from '../../../sandbox/limits/awake-clock.ts';
import { describeTimeout } from '../../../sandbox/limits/time-limits.ts';
import { outageOutcome } from '../api-proxy/refusals.ts';
import { type ExecutorContext, type ExecutorEvent, type ExecutorOutcome, failedOutcome } from '../executor.ts';
import { meshLogEvent } from './output.ts';

/** The conversation and prompt for one launch of an agent's CLI. */
export interface LaunchOptions {
  /** The id of the conversation that `text` continues. Null starts a new conversation. */
  readonly resumedId: string | null;
  readonly text: string;
}

export type RunOutcome =
  | ExecutorOutcome
  /** The conversation cannot be resumed: it does not exist, or it is too long for the model. */
  | { readonly type: 'no-session'; readonly reason?: string }
  /** The API is overloaded or unreachable. The conversation can be resumed later. */
  | { readonly type: 'again'; readonly reason: string; readonly afterMs: number; readonly isDown: boolean };

/** An agent CLI that `driveAgent` can launch, resume and retry. */
export interface DrivableAgent {
  /** The name shown to users. */
  readonly name: string;
  /** The delays before each retry after an `again` outcome. */
  readonly backoffMs?: readonly number[];
  /** Returns the id of the conversation in the session folder. */
  savedSession(): Promise<string | null>;
  /** Launches the CLI once. The context's time limit is the remaining time. */
  start(launch: LaunchOptions, context: ExecutorContext): Promise<RunOutcome>;
}

const resumePrompt = 'The connection to the model was lost for a while. Go on with your task.';

/**
 * Runs an agent's CLI until it has an outcome. Resumes the saved conversation if there is one, and starts a new one if
 * that fails. Retries after a delay if the API is overloaded. All launches and delays share one time limit.
 */
export async function driveAgent(
  agent: DrivableAgent,
  context: ExecutorContext,
  onEvent: (event: ExecutorEvent) => void,
): Promise<ExecutorOutcome> {
  const { prompt, followUp, limits, signal } = context;
  const freshLaunch: LaunchOptions = { resumedId: null, text: followUp === null ? prompt : `${prompt}\n\n${followUp}` };
  const resumeOrRestart = async (text: string | null): Promise<LaunchOptions> => {
    const resumedId = text === null ? null : await agent.savedSession();
    return resumedId === null || text === null ? freshLaunch : { resumedId, text };
  };
  const delaysMs = [...(agent.backoffMs ?? [])];
  const clock = new AwakeClock();
  const clockTimer = setInterval(() => clock.tick(), 1_000);
  try {
    let launch = await resumeOrRestart(followUp);
    for (let wallMs = limits.wallMs; wallMs > 0; wallMs = limits.wallMs - clock.tick()) {
      const outcome = await agent.start(launch, { ...context, limits: { ...limits, wallMs } });
      if (signal.aborted) return { type: 'interrupted' };
      if (outcome.type === 'no-session') {
        if (launch === freshLaunch) return failedOutcome(outcome.reason ?? `${agent.name} lost its session`);
        launch = freshLaunch;
        continue;
      }
      if (outcome.type !== 'again') return outcome;
      const delayMs = Math.max(delaysMs.shift() ?? Infinity, outcome.afterMs);
      if (delayMs >= limits.wallMs - clock.tick())
        return (outcome.isDown ? outageOutcome : failedOutcome)(outcome.reason);
      onEvent(meshLogEvent(`${outcome.reason}; another try follows`));
      await delay(delayMs, undefined, { signal }).catch(() => {});
      if (signal.aborted) return { type: 'interrupted' };
      launch = await resumeOrRestart(resumePrompt);
    }
    return failedOutcome(`the agent ${describeTimeout('over-time', limits)}`);
  } finally {
    clearInterval(clockTimer);
  }
}
