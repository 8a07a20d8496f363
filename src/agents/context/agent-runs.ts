import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { Job } from '../../protocol/agent.ts';
import { findSpentBudget, remainingBudgetOf } from '../../protocol/task/budget.ts';
import { withoutHandoverModel } from '../../protocol/task/wanted-model.ts';
import { addUsd, formatUsd, remainingUsd } from '../../protocol/values/money.ts';
import { AwakeClock } from '../../sandbox/limits/awake-clock.ts';
import { openTmpDir } from '../../sandbox/processes/environment.ts';
import { type AttemptPaths, noSandbox, type Sandbox } from '../../sandbox/sandbox.ts';
import {
  costLimitOf,
  type Executor,
  type ExecutorContext,
  type ExecutorEvent,
  type ExecutorOutcome,
  type RunLimits,
} from '../executors/executor.ts';
import { LoginSecrets } from '../executors/login-secrets.ts';
import { UsageTotals } from '../executors/usage-totals.ts';
import type { StepDeps } from './deps.ts';
import { RecentActions } from './recent-actions.ts';
import { createAgentPathShortener, withShortPaths } from './short-paths.ts';

/** Maximum number of model turns in one agent run. High enough for any issue, but stops an agent that loops. */
export const defaultMaxTurns = 300;

export interface AgentRunsDeps extends Pick<StepDeps, 'sandbox' | 'processTagPrefix' | 'signal' | 'onEvent'> {
  readonly job: Pick<Job, 'task' | 'attempt' | 'spendableUsd' | 'leftTodayUsd' | 'earlierCostUsd'>;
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
    const loginSecrets = new LoginSecrets();
    const confine: ExecutorContext['confine'] = async (command, sandboxNeeds) => {
      loginSecrets.update(sandboxNeeds.login);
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
      allowsEveryHost: sandbox.allowsEveryHost === true,
      processTag: this.createProcessTag(),
    };
    const costBeforeUsd = this.taskCostUsd;
    const capUsd = costCapOf(executor, context.limits);
    const isBoundByTask = capUsd === this.#remainingBudgetUsd;
    const shorten = createAgentPathShortener(sandbox, attemptPaths, runOptions.outputDir);
    const actions = new RecentActions();
    const clock = new AwakeClock();
    const clockTimer = setInterval(() => clock.tick(), 1_000);
    try {
      const outcome = await executor.run(context, (event) => {
        this.hasAgentStarted = true;
        loginSecrets.update();
        if (event.type === 'usage' && event.outputTokens > 0) onAnswer?.();
        if (event.type === 'progress') actions.record(event.text);
        const forwarded = isReview ? toReviewEvent(executor, event) : event;
        if (forwarded !== null) this.#onEvent(forwarded);
      });
      this.hasAgentStarted = true;
      if (outcome.type === 'finished' || outcome.type === 'asked') {
        onAnswer?.();
        if (!isReview) this.#onEvent({ type: 'turn-finished' });
      }
      if (outcome.type === 'failed') {
        const lastActions = isReview ? [] : actions.listLast(shorten);
        if (lastActions.length > 0) this.#onEvent({ type: 'last-actions', actions: lastActions });
        const isBilledRun = isBilled(executor) || this.taskCostUsd > costBeforeUsd;
        const estimateReason =
          outcome.isAtCostLimit && isBoundByTask
            ? `by the agent's own estimate, the last ${formatUsd(capUsd)} of its budget are spent`
            : null;
        const reason = (isBilledRun ? findSpentBudget(job.task.body, this.taskCostUsd) : null) ?? estimateReason;
        // Only a daily budget is worth a wait. The task's budget is spent for every later attempt too.
        if (reason !== null) return { type: 'failed', reason, isFinal: true };
      }
      return withShortPaths(outcome, shorten);
    } finally {
      clearInterval(clockTimer);
      this.#spentMs += clock.tick();
      this.#usage.endRun();
      await tmpDir.close();
      loginSecrets.update();
    }
  }

  /** Returns a unique tag for the processes of one command. */
  createProcessTag(): string {
    return `${this.#deps.processTagPrefix}${randomUUID()}`;
  }

  /** What all attempts of the task have cost so far. */
  get taskCostUsd(): number {
    return addUsd(this.#deps.job.earlierCostUsd, this.#usage.spentUsd);
  }

  /** Whether enough time and budget remain for another run of this agent. */
  canContinue(executor: Executor): boolean {
    return this.findSpentLimit(executor, false) === null;
  }

  /** Returns which limit allows no further run of this agent on this PC, or null. */
  findSpentLimit(executor: Executor, isReview: boolean): string | null {
    if (this.remainingMs <= 1_000) return "the task's time is used up";
    const isCapSpent = costCapOf(executor, this.#limitsForExecutor(executor, Infinity, isReview)) === 0;
    return this.findSpentBudget(executor) ?? (isCapSpent ? 'the daily budget is spent' : null);
  }

  /** Returns why the task's budget allows no further run of this agent on any PC, or null. */
  findSpentBudget(executor: Executor): string | null {
    const { body } = this.#deps.job.task;
    return body.limits.budgetUsd !== null || isBilled(executor) ? findSpentBudget(body, this.taskCostUsd) : null;
  }

  /** The agents' remaining time. At least 1 ms, because a time limit of 0 would mean no limit. */
  get remainingMs(): number {
    const { wallMs } = this.#deps.job.task.body.limits;
    return Math.max(1, wallMs - this.#spentMs);
  }

  #onEvent(event: ExecutorEvent): void {
    this.#deps.onEvent(event.type === 'usage' ? this.#usage.update(event) : event);
  }

  get #remainingBudgetUsd(): number {
    return remainingBudgetOf(this.#deps.job.task.body, this.taskCostUsd);
  }

  get #spendableUsd(): number | null {
    const { spendableUsd } = this.#deps.job;
    return spendableUsd === null ? null : remainingUsd(spendableUsd, this.#usage.spentUsd);
  }

  /**
   * Returns the limits of the next run, of which the lowest applies. Today's remaining budget is among them, because
   * `job.spendableUsd` omits it if the task's main agent is prepaid or runs on another PC.
   */
  #limitsForExecutor({ isPrepaid }: Executor, timeoutMs: number, isReview: boolean): RunLimits {
    const { task, leftTodayUsd } = this.#deps.job;
    // The core limits the extra usage of the main agent, but not that of a reviewer.
    const hasDailyCap = leftTodayUsd !== undefined && (isPrepaid !== true || isReview);
    const dailyCapUsd = hasDailyCap ? remainingUsd(leftTodayUsd, this.#usage.spentUsd) : Infinity;
    return {
      wallMs: Math.min(this.remainingMs, timeoutMs),
      idleMs: task.body.limits.idleMs,
      turns: defaultMaxTurns,
      costUsd: this.#spendableUsd,
      billedUsd: Math.min(this.#remainingBudgetUsd, dailyCapUsd),
    };
  }
}

/** Nobody knows what a `command` agent costs. */
const isBilled = ({ name, isPrepaid }: Executor): boolean => isPrepaid !== true && name !== 'command';

/** With a subscription, the agent's estimate is held only against `costUsd`, which may be a daily budget. */
const costCapOf = (executor: Executor, limits: RunLimits): number | null =>
  isBilled(executor) ? costLimitOf(limits) : limits.costUsd;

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
