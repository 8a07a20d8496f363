import { setTimeout as delay } from 'node:timers/promises';
import { AwakeClock } from '../../../sandbox/limits/awake-clock.ts';
import { cutShort } from '../../../sandbox/limits/limited.ts';
import { type ExecutorContext, type ExecutorEvent, type ExecutorOutcome, failed } from '../executor.ts';
import { outage } from '../gate/refusals.ts';
import { noted } from './output.ts';

/** What one start of an agent's program begins with. */
export interface LaunchOptions {
  /** The conversation that `text` continues; null for a new one. */
  readonly resumed: string | null;
  readonly text: string;
}

export type RunOutcome =
  | ExecutorOutcome
  /** The conversation cannot go on: it does not exist, or it is too long for the model. */
  | { readonly type: 'no-session'; readonly reason?: string }
  /** The API is overloaded or out of reach. The conversation can go on later. */
  | { readonly type: 'again'; readonly reason: string; readonly afterMs: number; readonly isDown: boolean };

export interface Driven {
  /** For people. */
  readonly name: string;
  /** The pauses after `again`. */
  readonly backoffMs?: readonly number[];
  /** The id of the conversation in the session's folder. */
  savedSession(): Promise<string | null>;
  /** Starts the program once. The context's time limit is what is left. */
  start(start: LaunchOptions, context: ExecutorContext): Promise<RunOutcome>;
}

const goOnText = 'The connection to the model was lost for a while. Go on with your task.';

/**
 * Runs an agent's program until it has an outcome. Resumes its conversation if there is one, begins anew if that fails,
 * and goes on after a pause if the API was overloaded. All starts and pauses share one time limit.
 */
export async function drive(
  agent: Driven,
  context: ExecutorContext,
  onEvent: (event: ExecutorEvent) => void,
): Promise<ExecutorOutcome> {
  const { prompt, followUp, limits, signal } = context;
  const whole: LaunchOptions = { resumed: null, text: followUp === null ? prompt : `${prompt}\n\n${followUp}` };
  const continuing = async (text: string | null): Promise<LaunchOptions> => {
    const resumed = text === null ? null : await agent.savedSession();
    return resumed === null || text === null ? whole : { resumed, text };
  };
  const pausesMs = [...(agent.backoffMs ?? [])];
  const clock = new AwakeClock();
  const looking = setInterval(() => clock.look(), 1_000);
  try {
    let start = await continuing(followUp);
    for (let wallMs = limits.wallMs; wallMs > 0; wallMs = limits.wallMs - clock.look()) {
      const outcome = await agent.start(start, { ...context, limits: { ...limits, wallMs } });
      if (signal.aborted) return { type: 'interrupted' };
      if (outcome.type === 'no-session') {
        if (start === whole) return failed(outcome.reason ?? `${agent.name} lost its session`);
        start = whole;
        continue;
      }
      if (outcome.type !== 'again') return outcome;
      const pauseMs = Math.max(pausesMs.shift() ?? Infinity, outcome.afterMs);
      if (pauseMs >= limits.wallMs - clock.look()) return (outcome.isDown ? outage : failed)(outcome.reason);
      onEvent(noted(`${outcome.reason}; another try follows`));
      await delay(pauseMs, undefined, { signal }).catch(() => {});
      if (signal.aborted) return { type: 'interrupted' };
      start = await continuing(goOnText);
    }
    return failed(`the agent ${cutShort('over-time', limits)}`);
  } finally {
    clearInterval(looking);
  }
}
