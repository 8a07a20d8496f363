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
  /** The history may be why the CLI has refused, or why the vendor has answered with an unexplained status 400. */
  | { readonly type: 'rejected'; readonly reason: string }
  /** The vendor has refused the conversation under its usage policy. */
  | { readonly type: 'refused'; readonly reason: string }
  /** The peer has ended the launch. `text` resumes the conversation at once. */
  | { readonly type: 'restart'; readonly text: string }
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
  const rejection = context.followUp === null ? null : await readRejection(context);
  if (rejection?.type === 'refused' && !mayReplaceRefused(context.task, rejection.task))
    return policyFailure('it has refused this conversation before');
  const spare = new SpareSession(context.sessionDir);
  if (rejection !== null) await spare.keep();
  await clearRejection(context);
  return new LaunchLoop(agent, context, onEvent, spare).run(rejection !== null);
}

/** The launches of one run of an agent. Each `#after…` method returns the next launch, or the final outcome. */
class LaunchLoop {
  readonly #agent: DrivableAgent;
  readonly #context: ExecutorContext;
  readonly #onEvent: (event: ExecutorEvent) => void;
  readonly #spare: SpareSession;
  readonly #launches: Launches;
  readonly #clock = new AwakeClock();
  readonly #delaysMs: number[];
  #hasReplacedRejected = false;

  constructor(
    agent: DrivableAgent,
    context: ExecutorContext,
    onEvent: (event: ExecutorEvent) => void,
    spare: SpareSession,
  ) {
    this.#agent = agent;
    this.#context = context;
    this.#onEvent = onEvent;
    this.#spare = spare;
    this.#launches = new Launches(context, onEvent);
    this.#delaysMs = [...(agent.backoffMs ?? [])];
  }

  /** `wasRejected` says that the API has rejected the saved conversation in an earlier run. */
  async run(wasRejected: boolean): Promise<ExecutorOutcome> {
    const { followUp, limits } = this.#context;
    const clockTimer = setInterval(() => this.#clock.tick(), 1_000);
    try {
      let launch = await (wasRejected
        ? this.#replaceConversation('the API has rejected the old one')
        : this.#resume(followUp));
      for (let remainingMs = limits.wallMs; remainingMs > 0; remainingMs = this.#readRemainingMs()) {
        const next = await this.#launchOnce(launch, remainingMs);
        if ('type' in next) return next;
        launch = next;
      }
      return failedOutcome(`the agent ${describeTimeout('over-time', limits)}`);
    } finally {
      clearInterval(clockTimer);
      await this.#spare.restore();
    }
  }

  async #launchOnce(launch: LaunchOptions, remainingMs: number): Promise<LaunchOptions | ExecutorOutcome> {
    let hasAnswer = false;
    const outcome = await this.#agent.launch(launch, this.#launches.next(remainingMs), this.#launches.onEvent, () => {
      hasAnswer = true;
    });
    if (hasAnswer || outcome.type === 'finished' || outcome.type === 'refused') await this.#spare.discard();
    if (this.#context.signal.aborted) return { type: 'interrupted' };
    switch (outcome.type) {
      case 'no-session':
        return this.#afterLostSession(launch, outcome.reason);
      case 'rejected':
        return this.#afterRejection(outcome.reason);
      case 'refused':
        await markRejection(this.#context, 'refused');
        return policyFailure(outcome.reason);
      case 'restart':
        return this.#resume(outcome.text);
      case 'again':
        return this.#afterTransientFailure(outcome);
      default:
        return outcome;
    }
  }

  async #afterLostSession({ resumedId }: LaunchOptions, reason?: string): Promise<LaunchOptions | ExecutorOutcome> {
    if (resumedId === null) return failedOutcome(reason ?? `${this.#agent.name} lost its session`);
    await this.#spare.keep();
    await markConversationLost(this.#context);
    return this.#startAnew();
  }

  async #afterRejection(reason: string): Promise<LaunchOptions | ExecutorOutcome> {
    if (this.#hasReplacedRejected) {
      await markRejection(this.#context, 'rejected');
      return failedOutcome(reason);
    }
    this.#hasReplacedRejected = true;
    return this.#replaceConversation(reason);
  }

  async #afterTransientFailure({
    reason,
    minDelayMs,
    status,
  }: Extract<LaunchOutcome, { type: 'again' }>): Promise<LaunchOptions | ExecutorOutcome> {
    const { signal } = this.#context;
    const delayMs = Math.max(this.#delaysMs.shift() ?? Infinity, minDelayMs);
    if (delayMs >= this.#readRemainingMs())
      return isOutageStatus(status) ? outageOutcome(reason, status) : failedOutcome(reason);
    this.#onEvent(meshLogEvent(`${reason}; trying again`));
    await delay(delayMs, undefined, { signal }).catch(() => {});
    return signal.aborted ? { type: 'interrupted' } : this.#resume(resumePrompt);
  }

  #readRemainingMs(): number {
    return this.#context.limits.wallMs - this.#clock.tick();
  }

  #startAnew(hint = ''): LaunchOptions {
    const { prompt, followUp } = this.#context;
    const text = [prompt, followUp, ...this.#launches.deliveredNotes, hint].filter(Boolean).join('\n\n');
    return { resumedId: null, text };
  }

  async #replaceConversation(reason: string): Promise<LaunchOptions> {
    this.#onEvent({ type: 'progress', text: clip(`going on in a new conversation: ${reason}`, maxProgressLength) });
    await this.#spare.keep();
    await markConversationLost(this.#context);
    return this.#startAnew(restartText);
  }

  async #resume(text: string | null): Promise<LaunchOptions> {
    if (text === null) return this.#startAnew();
    const resumedId = await this.#agent.findSavedSessionId();
    return resumedId === null ? this.#startAnew() : { resumedId, text };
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
