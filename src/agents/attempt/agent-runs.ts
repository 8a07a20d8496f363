import { randomUUID } from 'node:crypto';
import type { Job } from '../../protocol/agent.ts';
import { AwakeClock } from '../../sandbox/limits/awake-clock.ts';
import { type LoginNeeds, noSandbox, type Places, type Sandbox } from '../../sandbox/sandbox.ts';
import type { Executor, ExecutorContext, ExecutorEvent, ExecutorOutcome, RunLimits } from '../executors/executor.ts';
import { learnLogin } from '../executors/own-login.ts';
import { AttemptUsage } from './attempt-usage.ts';
import type { StepParts } from './job-parts.ts';

/** Enough for any issue, and a limit for an agent that repeats itself. */
const defaultTurns = 200;

export interface AgentRunsParts extends Pick<StepParts, 'sandbox' | 'markPrefix' | 'signal' | 'onEvent'> {
  readonly job: Pick<Job, 'task' | 'attempt' | 'spendableUsd'>;
}

/** What one run has of its own. */
export interface AgentRun
  extends Pick<ExecutorContext, 'specialist' | 'prompt' | 'followUp' | 'words' | 'cwd' | 'folder' | 'sessionDir'> {
  readonly places: Places;
  /** Default: the attempt's own. */
  readonly sandbox?: Sandbox;
  /** The longest time that it may take, if that is less than what is left. */
  readonly maxMs?: number;
  /** Comes before what it says about its progress. */
  readonly progress?: string;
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
    { places, sandbox = this.#parts.sandbox, maxMs = Infinity, progress, ...own }: AgentRun,
  ): Promise<ExecutorOutcome> {
    const { job, signal } = this.#parts;
    let login: LoginNeeds | undefined;
    const confine: ExecutorContext['confine'] = async (command, needs) => {
      login = needs.login ?? login;
      await learnLogin(login);
      return sandbox.confine(command, needs, places);
    };
    const context: ExecutorContext = {
      ...{ task: job.task, attempt: job.attempt, ...own, signal, confine },
      limits: this.#limits(maxMs),
      seenCwd: sandbox.pathOf(own.cwd, places),
      isConfined: sandbox.name !== noSandbox.name,
      mark: this.mark(),
    };
    const [clock, startedAt] = [new AwakeClock(), performance.now()];
    const looking = setInterval(() => clock.look(), 1_000);
    try {
      return await executor.run(context, (event) =>
        this.#onEvent(
          event.type === 'progress' && progress !== undefined
            ? { ...event, text: `${progress}: ${event.text}` }
            : event,
        ),
      );
    } finally {
      clearInterval(looking);
      this.#sleptMs += Math.max(0, performance.now() - startedAt - clock.look());
      this.#usage.endRun();
      // The agent's program may have renewed it.
      await learnLogin(login);
    }
  }

  confine(places: Places): ExecutorContext['confine'] {
    return (command, needs) => this.#parts.sandbox.confine(command, needs, places);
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

  #limits(maxMs = Infinity): RunLimits {
    const { task, spendableUsd } = this.#parts.job;
    const { spentUsd } = this.#usage;
    return {
      wallMs: Math.min(this.leftMs, maxMs),
      idleMs: task.body.limits.idleMs,
      turns: defaultTurns,
      costUsd: spendableUsd === null ? null : spendableUsd - spentUsd,
      spentUsd,
    };
  }
}
