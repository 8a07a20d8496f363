import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { Job } from '../../protocol/agent.ts';
import { withoutHandoverModel } from '../../protocol/task/wanted-model.ts';
import { formatUsd, remainingUsd } from '../../protocol/values/money.ts';
import { AwakeClock } from '../../sandbox/limits/awake-clock.ts';
import { openTmpDir } from '../../sandbox/processes/environment.ts';
import { type AttemptPaths, type LoginNeeds, noSandbox, type Sandbox } from '../../sandbox/sandbox.ts';
import {
  costLimitOf,
  defaultAttemptBudgetUsd,
  defaultTaskBudgetUsd,
  type Executor,
  type ExecutorContext,
  type ExecutorEvent,
  type ExecutorOutcome,
  type RunLimits,
} from '../executors/executor.ts';
import { registerLoginSecrets } from '../executors/login-secrets.ts';
import { UsageTotals } from '../executors/usage-totals.ts';
import type { StepDeps } from './deps.ts';
import { createAgentPathShortener, withShortPaths } from './short-paths.ts';

/** Maximum number of model turns in one agent run. High enough for any issue, but stops an agent that loops. */
export const defaultMaxTurns = 200;

export interface AgentRunsDeps extends Pick<StepDeps, 'sandbox' | 'processTagPrefix' | 'signal' | 'onEvent'> {
  readonly job: Pick<Job, 'task' | 'attempt' | 'spendableUsd' | 'leftTodayUsd'> & Partial<Pick<Job, 'earlierCostUsd'>>;
}

/** The options that differ between the runs of an attempt. */
export interface AgentRunOptions
  extends Pick<
    ExecutorContext,
    | 'specialist'
    | 'standingRules'
    | 'prompt'
    | 'followUp'
    | 'noteChannel'
    | 'cwd'
    | 'baseCommit'
    | 'folder'
    | 'sessionDir'
    | 'outputDir'
  > {
  readonly attemptPaths: AttemptPaths;
  /** Defaults to the attempt's sandbox. */
  readonly sandbox?: Sandbox;
  /** Time limit of this run. The attempt's remaining time applies if it is shorter. */
  readonly timeoutMs?: number;
  /** True if this run reviews the main agent's work. */
  readonly isReview?: boolean;
  /** Called whenever the model has answered, which shows that the prompt is in the session. */
  readonly onAnswer?: () => void;
}

/** Runs the agents of an attempt, one after the other. All runs share the attempt's time and budget. */
export class AgentRuns {
  /** True once an agent has emitted an event or ended a run. An error before then cannot be an agent's fault. */
  hasAgentStarted = false;
  readonly #deps: AgentRunsDeps;
  /** How long agents have run while this PC was awake. The checks between their runs have their own time. */
  #spentMs = 0;
  readonly #usage = new UsageTotals();

  constructor(deps: AgentRunsDeps) {
    this.#deps = deps;
  }

  async run(
    executor: Executor,
    {
      attemptPaths,
      sandbox = this.#deps.sandbox,
      timeoutMs = Infinity,
      isReview = false,
      onAnswer,
      ...runOptions
    }: AgentRunOptions,
  ): Promise<ExecutorOutcome> {
    const { job, signal } = this.#deps;
    const isConfined = sandbox.name !== noSandbox.name;
    const toSandboxPath = (path: string): string => sandbox.toSandboxPath(path, attemptPaths);
    let loginNeeds: LoginNeeds | undefined;
    const confine: ExecutorContext['confine'] = async (command, sandboxNeeds) => {
      loginNeeds = sandboxNeeds.login ?? loginNeeds;
      await registerLoginSecrets(loginNeeds);
      const env = {
        ...command.env,
        ...(runOptions.outputDir && { PEER_OUTPUT_DIR: toSandboxPath(runOptions.outputDir) }),
      };
      return sandbox.confine({ ...command, env }, { ...sandboxNeeds, isAgent: true }, attemptPaths);
    };
    const tmpDir = await openTmpDir(join(runOptions.folder, 'tmp'), isConfined);
    const context: ExecutorContext = {
      task: isReview ? withoutHandoverModel(job.task) : job.task,
      attempt: job.attempt,
      ...runOptions,
      signal,
      confine,
      limits: this.#limitsForExecutor(executor, timeoutMs, isReview),
      clone: attemptPaths.clone,
      sandboxCwd: toSandboxPath(runOptions.cwd),
      toSandboxPath,
      otherDirs: (attemptPaths.others ?? []).map(({ dir }) => toSandboxPath(dir)),
      privateFolder: join(attemptPaths.stateDir, 'cli'),
      tmpDir: tmpDir.path,
      isConfined,
      isInPlace: sandbox.isInPlace === true,
      processTag: this.createProcessTag(),
    };
    const clock = new AwakeClock();
    const clockTimer = setInterval(() => clock.tick(), 1_000);
    try {
      const outcome = await executor.run(context, (event) => {
        this.hasAgentStarted = true;
        if (event.type === 'usage' && event.outputTokens > 0) onAnswer?.();
        const forwarded = isReview ? toReviewEvent(executor, event) : event;
        if (forwarded !== null) this.#onEvent(forwarded);
      });
      this.hasAgentStarted = true;
      if (outcome.type === 'finished' || outcome.type === 'asked') {
        onAnswer?.();
        if (!isReview) this.#onEvent({ type: 'turn-finished' });
      }
      return withShortPaths(outcome, createAgentPathShortener(sandbox, attemptPaths, runOptions.outputDir));
    } finally {
      clearInterval(clockTimer);
      this.#spentMs += clock.tick();
      this.#usage.endRun();
      await tmpDir.close();
      // The agent's CLI may have refreshed its login tokens, so register them for redaction again.
      await registerLoginSecrets(loginNeeds);
    }
  }

  /** Returns a unique tag for the processes of one command. */
  createProcessTag(): string {
    return `${this.#deps.processTagPrefix}${randomUUID()}`;
  }

  /** Whether enough time and budget remain for another run. */
  get canContinue(): boolean {
    const { costUsd } = this.#remainingLimits();
    return this.remainingMs > 1_000 && (costUsd === null || costUsd > 0);
  }

  /** The agents' remaining time. At least 1 ms, because a time limit of 0 would mean no limit. */
  get remainingMs(): number {
    const { wallMs } = this.#deps.job.task.body.limits;
    return Math.max(1, wallMs - this.#spentMs);
  }

  #onEvent(event: ExecutorEvent): void {
    this.#deps.onEvent(event.type === 'usage' ? this.#usage.update(event) : event);
  }

  /**
   * Returns the limits of the next run. A run that is billed by usage is also capped at today's remaining budget. The
   * cap is applied here because `job.spendableUsd` omits it if the task's main agent is prepaid or runs on another PC.
   */
  #limitsForExecutor({ isPrepaid }: Executor, timeoutMs: number, isReview: boolean): RunLimits {
    const { leftTodayUsd } = this.#deps.job;
    const limits = this.#remainingLimits(timeoutMs);
    if (leftTodayUsd === undefined) return limits;
    const cappedUsd = Math.min(costLimitOf(limits), remainingUsd(leftTodayUsd, this.#usage.spentUsd));
    if (isPrepaid !== true) return { ...limits, costUsd: cappedUsd };
    // The core limits the extra usage of the main agent, but not that of a reviewer.
    return isReview ? { ...limits, extraUsageUsd: cappedUsd } : limits;
  }

  #remainingLimits(timeoutMs = Infinity): RunLimits {
    const { task, spendableUsd, earlierCostUsd = 0 } = this.#deps.job;
    const { spentUsd } = this.#usage;
    return {
      wallMs: Math.min(this.remainingMs, timeoutMs),
      idleMs: task.body.limits.idleMs,
      turns: defaultMaxTurns,
      costUsd: spendableUsd === null ? null : spendableUsd - spentUsd,
      // A handover to another PC does not count as a failure, so the retry limit does not bound a task's total cost.
      // Earlier attempts may use the default task budget minus one attempt's budget. Count any excess as spent by this
      // attempt, so that the task stays within its default budget.
      spentUsd: spentUsd + remainingUsd(earlierCostUsd, defaultTaskBudgetUsd - defaultAttemptBudgetUsd),
    };
  }
}

/**
 * Adapts an event of a review run. Drops the model and subscription plan events, which describe the reviewer and not
 * the attempt.
 */
function toReviewEvent({ name }: Executor, event: ExecutorEvent): ExecutorEvent | null {
  if (event.type === 'model' || event.type === 'plan') return null;
  if (event.type === 'extra-usage') return { ...event, isReview: true };
  if (event.type === 'progress') return { ...event, text: `${name} reviews the change: ${event.text}` };
  if (event.type !== 'usage' || event.costUsd === null) return event;
  return { ...event, review: event.review ?? { agent: name, costUsd: event.costUsd } };
}

/** Returns why the task's budget allows no further run, or null if an agent may start. */
export function budgetExhaustedReason(job: Job, { name, isPrepaid }: Executor): string | null {
  const { earlierCostUsd } = job;
  const { budgetUsd } = job.task.body.limits;
  // An unfunded PC may spend nothing, whatever the task has left.
  const spendableUsd = job.isUnfunded ? budgetUsd && remainingUsd(budgetUsd, earlierCostUsd) : job.spendableUsd;
  if (spendableUsd !== null) return spendableUsd > 0 ? null : 'nothing is left of what the task may cost';
  if (isPrepaid === true || name === 'command' || earlierCostUsd < defaultTaskBudgetUsd) return null;
  return `it has cost ${formatUsd(earlierCostUsd)}, and a task without a budget may cost ${formatUsd(defaultTaskBudgetUsd)}`;
}
