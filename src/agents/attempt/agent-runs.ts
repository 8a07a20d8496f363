import { randomUUID } from 'node:crypto';
import type { Job } from '../../protocol/agent.ts';
import { leftUsd, usdText } from '../../protocol/values/money.ts';
import { AwakeClock } from '../../sandbox/limits/awake-clock.ts';
import { type LoginNeeds, noSandbox, type Places, type Sandbox } from '../../sandbox/sandbox.ts';
import {
  costLimitOf,
  defaultCostUsd,
  defaultTaskUsd,
  type Executor,
  type ExecutorContext,
  type ExecutorEvent,
  type ExecutorOutcome,
  type RunLimits,
} from '../executors/executor.ts';
import { learnLogin } from '../executors/own-login.ts';
import { AttemptUsage } from './attempt-usage.ts';
import type { StepParts } from './job-parts.ts';

/** Enough for any issue, and a limit for an agent that repeats itself. */
const defaultTurns = 200;

export interface AgentRunsParts extends Pick<StepParts, 'sandbox' | 'markPrefix' | 'signal' | 'onEvent'> {
  readonly job: Pick<Job, 'task' | 'attempt' | 'spendableUsd' | 'leftTodayUsd'> & Partial<Pick<Job, 'earlierCostUsd'>>;
}

/** What one run has of its own. */
export interface AgentRun
  extends Pick<ExecutorContext, 'specialist' | 'prompt' | 'followUp' | 'words' | 'cwd' | 'folder' | 'sessionDir'> {
  readonly places: Places;
  /** Default: the attempt's own. */
  readonly sandbox?: Sandbox;
  /** The longest time that it may take, if that is less than what is left. */
  readonly maxMs?: number;
  /** It reviews the work of the attempt's agent. */
  readonly isReview?: boolean;
}

/** Runs the agents of an attempt, one after the other. All runs share the attempt's time and budget. */
export class AgentRuns {
  readonly #parts: AgentRunsParts;
  readonly #startedAt = performance.now();
  /** How long this PC has slept while agents were running. */
  #sleptMs = 0;
  readonly #usage = new AttemptUsage();

  constructor(parts: AgentRunsParts) {
    this.#parts = parts;
  }

  async run(
    executor: Executor,
    { places, sandbox = this.#parts.sandbox, maxMs = Infinity, isReview = false, ...own }: AgentRun,
  ): Promise<ExecutorOutcome> {
    const { job, signal } = this.#parts;
    let login: LoginNeeds | undefined;
    const confine: ExecutorContext['confine'] = async (command, needs) => {
      login = needs.login ?? login;
      await learnLogin(login);
      return sandbox.confine(command, needs, places);
    };
    const context: ExecutorContext = {
      task: job.task,
      attempt: job.attempt,
      ...own,
      signal,
      confine,
      limits: this.#limitsFor(executor, maxMs),
      seenCwd: sandbox.pathOf(own.cwd, places),
      isConfined: sandbox.name !== noSandbox.name,
      isInPlace: sandbox.isInPlace === true,
      mark: this.mark(),
    };
    const [clock, startedAt] = [new AwakeClock(), performance.now()];
    const looking = setInterval(() => clock.look(), 1_000);
    try {
      return await executor.run(context, (event) => {
        const told = isReview ? ofReview(executor, event) : event;
        if (told !== null) this.#onEvent(told);
      });
    } finally {
      clearInterval(looking);
      this.#sleptMs += Math.max(0, performance.now() - startedAt - clock.look());
      this.#usage.endRun();
      // The agent's program may have renewed it.
      await learnLogin(login);
    }
  }

  /** For the processes of one command. */
  mark(): string {
    return `${this.#parts.markPrefix}${randomUUID()}`;
  }

  /** Whether time and budget are left for another run. */
  get canGoOn(): boolean {
    const { costUsd } = this.#limits();
    return this.leftMs > 1_000 && (costUsd === null || costUsd > 0);
  }

  /** At least 1 ms, because a time limit of 0 would mean no limit. */
  get leftMs(): number {
    const { wallMs } = this.#parts.job.task.body.limits;
    return Math.max(1, wallMs - (performance.now() - this.#startedAt - this.#sleptMs));
  }

  #onEvent(event: ExecutorEvent): void {
    this.#parts.onEvent(event.type === 'usage' ? this.#usage.add(event) : event);
  }

  /** The job's limit does not cover today's budget if its own agent is prepaid, or works on another PC. */
  #limitsFor({ isPrepaid }: Executor, maxMs: number): RunLimits {
    const { leftTodayUsd } = this.#parts.job;
    const limits = this.#limits(maxMs);
    if (isPrepaid === true || leftTodayUsd === undefined) return limits;
    return { ...limits, costUsd: Math.min(costLimitOf(limits), leftUsd(leftTodayUsd, this.#usage.spentUsd)) };
  }

  #limits(maxMs = Infinity): RunLimits {
    const { task, spendableUsd, earlierCostUsd = 0 } = this.#parts.job;
    const { spentUsd } = this.#usage;
    return {
      wallMs: Math.min(this.leftMs, maxMs),
      idleMs: task.body.limits.idleMs,
      turns: defaultTurns,
      costUsd: spendableUsd === null ? null : spendableUsd - spentUsd,
      // Attempts that are handed over do not count as failures, so there may be more than three.
      spentUsd: spentUsd + leftUsd(earlierCostUsd, defaultTaskUsd - defaultCostUsd),
    };
  }
}

/** The reviewer's model and plan are not those of the attempt. */
function ofReview({ name }: Executor, event: ExecutorEvent): ExecutorEvent | null {
  if (event.type === 'model' || event.type === 'plan') return null;
  if (event.type === 'progress') return { ...event, text: `${name} reviews the change: ${event.text}` };
  if (event.type !== 'usage' || event.costUsd === null) return event;
  return { ...event, review: event.review ?? { agent: name, costUsd: event.costUsd } };
}

/** Why no agent may start for this job; null if one may. */
export function spentReason({ spendableUsd, earlierCostUsd }: Job, { name, isPrepaid }: Executor): string | null {
  if (spendableUsd !== null) return spendableUsd > 0 ? null : 'nothing is left of what the task may cost';
  if (isPrepaid === true || name === 'command' || earlierCostUsd < defaultTaskUsd) return null;
  return `it has cost ${usdText(earlierCostUsd)}, and a task without a budget may cost ${usdText(defaultTaskUsd)}`;
}
