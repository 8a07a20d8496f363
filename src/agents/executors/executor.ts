import type { GitIdentity } from '../../git/commit/commit.ts';
import type { Cause } from '../../protocol/causes.ts';
import type { Task } from '../../protocol/record.ts';
import type { AttemptDetails } from '../../protocol/values/attempt-details.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { remainingUsd } from '../../protocol/values/money.ts';
import type { TimeLimits } from '../../sandbox/limits/time-limits.ts';
import type { OutputStream } from '../../sandbox/processes/supervised.ts';
import type { Confine } from '../../sandbox/sandbox.ts';
import type { PersonalConfig } from '../specialists/personal.ts';
import type { Specialist } from '../specialists/specialist.ts';

/** The limits of one agent run. A run that reaches one of them has failed. */
export interface RunLimits extends TimeLimits {
  /** The maximum number of model calls. */
  readonly turns: number;
  /** Null if no limit is configured. Executors that are billed by usage then apply `defaultAttemptBudgetUsd`. */
  readonly costUsd: number | null;
  /** The cost of the attempt's earlier runs. `defaultAttemptBudgetUsd` covers all its runs together. */
  readonly spentUsd?: number;
}

/** The default cost limits for one attempt and, below, for all attempts of a task. */
export const defaultAttemptBudgetUsd = 5;
export const defaultTaskBudgetUsd = 15;

/** Returns the cost limit in USD of a run that is billed by usage. */
export const costLimitOf = ({ costUsd, spentUsd = 0 }: Pick<RunLimits, 'costUsd' | 'spentUsd'>): number =>
  costUsd ?? remainingUsd(defaultAttemptBudgetUsd, spentUsd);

/** The fraction of `idleMs` that one command may take, so that a silent command times out before the whole run does. */
export const commandTimeoutFraction = 0.8;

/** The input of one executor run. */
export interface ExecutorContext {
  readonly task: Task;
  readonly attempt: number;
  readonly specialist: Specialist;
  /**
   * The user's personal skills and MCP servers, if any. The user's instructions are already in the specialist's prompt.
   */
  readonly personal?: PersonalConfig;
  /** The first message of a new session. A `followUp` is appended to it. */
  readonly prompt: string;
  /**
   * The message that resumes the session in `sessionDir`. It tells the agent that it was interrupted, what failed, or
   * what else to do. Null starts a new session.
   */
  readonly followUp: string | null;
  readonly limits: RunLimits;
  /** Wraps a command in the attempt's sandbox. The executor must pass every command through this function. */
  readonly confine: Confine;
  /** Whether `confine` puts commands into a sandbox. */
  readonly isConfined: boolean;
  /** True if the sandbox leaves folders at their real paths. See `Sandbox`. */
  readonly isInPlace?: boolean;
  /** The agent's working folder: its clone, or the task's folder in it. */
  readonly cwd: string;
  /** The path of `cwd` as seen inside the sandbox. */
  readonly sandboxCwd: string;
  /** An existing folder outside the clone for the executor's own files. It is deleted after the job. */
  readonly folder: string;
  /** Files in this folder are saved with the work and restored for the attempt that continues it. */
  readonly sessionDir: string;
  /** The tag that `supervise` puts on every process that the executor starts. */
  readonly processTag: string;
  /**
   * The notes that users send while the agent works. An executor that cannot deliver them ignores this field. The agent
   * then gets them in the `followUp` of the next run.
   */
  readonly noteChannel?: NoteChannel;
  /**
   * Aborted when the attempt must stop. The run then resolves with `interrupted`, after all its processes have ended.
   */
  readonly signal: AbortSignal;
}

/** Delivers the notes of users to a running agent. */
export interface NoteChannel {
  /** Calls `listener` with every unacknowledged note, now and later. Returns a function that unsubscribes. */
  subscribe(listener: (note: { readonly key: string; readonly text: string }) => void): () => void;
  /** Confirms that the note with this key is now in the agent's session. */
  acknowledge(key: string): void;
}

export type ExecutorEvent =
  /** One line that tells users what the agent is doing. */
  | { readonly type: 'progress'; readonly text: string }
  /** Raw output, for the attempt's log. */
  | { readonly type: 'output'; readonly line: string; readonly stream: OutputStream }
  /** A tool that the agent was not allowed to use. */
  | { readonly type: 'denied'; readonly tool: string; readonly detail: string }
  /** The model that the agent works with. */
  | { readonly type: 'model'; readonly name: string }
  /** The usage of one limit of a subscription plan, as reported by the agent's CLI. */
  | { readonly type: 'plan'; readonly usedPercent: number; readonly resetsAt: WallMs | null }
  /** Totals of this run so far, not increments. */
  | {
      readonly type: 'usage';
      readonly inputTokens: number;
      readonly outputTokens: number;
      readonly costUsd: number | null;
      /** Set if the run is a review: the reviewing agent and its share of the cost. */
      readonly review?: AttemptDetails['review'];
    };

export type ExecutorOutcome =
  /** `summary` is the agent's own description of its work, for the pull request. */
  | { readonly type: 'finished'; readonly summary: string | null }
  | { readonly type: 'failed'; readonly reason: string }
  /** The agent cannot continue without an answer from a user. */
  | { readonly type: 'asked'; readonly question: string }
  | { readonly type: 'quota'; readonly until: WallMs | null; readonly why: Cause }
  | { readonly type: 'interrupted' };

export const failedOutcome = (reason: string): ExecutorOutcome => ({ type: 'failed', reason });

/** Why an executor cannot run here. */
export interface UnusableReason {
  readonly problem: string;
  /** Possible fixes. Any one of them is enough. */
  readonly fixes: readonly string[];
  /** The shell command that performs the first fix, if there is one. */
  readonly how?: string;
  /** True if the configuration is correct and the problem may go away, for example when the user logs in. */
  readonly isTransient?: boolean;
}

/** Whether an executor can run. `about` tells the user what will run, and with which login. */
export type Usability =
  | { readonly usable: true; readonly about?: string }
  | ({ readonly usable: false } & UnusableReason);

/** Runs an agent on a task. The result is whatever the agent leaves in its clone, committed or not. */
export interface Executor {
  readonly name: string;
  /** The name of the file format in `sessionDir`. Null if the executor has no sessions. */
  readonly session: string | null;
  /** The agent as a co-author of its commits. Absent if it is not credited. */
  readonly coAuthor?: GitIdentity;
  /** True if runs incur no extra cost, as with a subscription plan. */
  readonly isPrepaid?: boolean;
  /** Checks whether the executor can run on this PC now. */
  usable(): Promise<Usability>;
  /**
   * Runs the agent. Rejects only on a fault of this PC, such as a full disk, and never because of what the agent does.
   */
  run(context: ExecutorContext, onEvent: (event: ExecutorEvent) => void): Promise<ExecutorOutcome>;
}
