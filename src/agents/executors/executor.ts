import type { GitIdentity } from '../../git/commit/commit.ts';
import type { Cause } from '../../protocol/causes.ts';
import type { Task } from '../../protocol/record.ts';
import type { AttemptDetails } from '../../protocol/values/attempt-details.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { leftUsd } from '../../protocol/values/money.ts';
import type { TimeLimits } from '../../sandbox/limits/limited.ts';
import type { OutputStream } from '../../sandbox/processes/supervised.ts';
import type { Confine } from '../../sandbox/sandbox.ts';
import type { Personal } from '../specialists/personal.ts';
import type { Specialist } from '../specialists/specialist.ts';

/** The limits of one agent run. A run that reaches one of them has failed. */
export interface RunLimits extends TimeLimits {
  /** The maximum number of model calls. */
  readonly turns: number;
  /** Null if nobody has set a limit. Executors whose key is billed by use then apply `defaultCostUsd`. */
  readonly costUsd: number | null;
  /** The cost of earlier runs of the same attempt: `defaultCostUsd` covers all of them together. */
  readonly spentUsd?: number;
}

/** The default cost limits of an attempt, and of all attempts of a task together, in USD. */
export const defaultCostUsd = 5;
export const defaultTaskUsd = 15;

/** The cost limit of a run whose key is billed by use, in USD. */
export const costLimitOf = ({ costUsd, spentUsd = 0 }: Pick<RunLimits, 'costUsd' | 'spentUsd'>): number =>
  costUsd ?? leftUsd(defaultCostUsd, spentUsd);

/** The share of `idleMs` that a single command may take. The command then ends before its silence would end the run. */
export const commandShare = 0.8;

/** What an executor is given for one attempt. */
export interface ExecutorContext {
  readonly task: Task;
  readonly attempt: number;
  readonly specialist: Specialist;
  /** The person's own skills and MCP servers. Their instructions are in the specialist's prompt. Absent = none. */
  readonly personal?: Personal;
  /** The first message of a new session. If there is a `followUp`, it comes after this. */
  readonly prompt: string;
  /**
   * The message that continues the session in `sessionDir`. It says that the agent was interrupted, what has failed, or
   * what else to do. Null starts a new session.
   */
  readonly followUp: string | null;
  readonly limits: RunLimits;
  /** Confines a command to what belongs to the attempt. The executor must pass every command through it. */
  readonly confine: Confine;
  /** Whether `confine` puts commands into a sandbox. */
  readonly isConfined: boolean;
  /** See `Sandbox`. */
  readonly isInPlace?: boolean;
  /** The agent's working folder: its clone, or the task's folder in it. */
  readonly cwd: string;
  /** Where a confined command sees `cwd`. */
  readonly seenCwd: string;
  /** An existing folder outside the clone for the executor's own files. It is deleted after the job. */
  readonly folder: string;
  /** Files in this folder are saved with the work and restored for the attempt that continues it. */
  readonly sessionDir: string;
  /** `supervise` puts this mark on every process that the executor starts. */
  readonly mark: string;
  /**
   * What people say while the agent works. An executor that cannot pass it on leaves it: the agent then gets it with the
   * `followUp` of another run.
   */
  readonly words?: Words;
  /** Aborted when the attempt must stop. The outcome is then `interrupted`, once no process is left. */
  readonly signal: AbortSignal;
}

export interface Words {
  /** `tell` gets everything that the agent has not heard, now and later, until the returned function is called. */
  listen(tell: (words: { readonly key: string; readonly text: string }) => void): () => void;
  /** These words are in the agent's session now. */
  heard(key: string): void;
}

export type ExecutorEvent =
  /** One line for people about what the agent is doing. */
  | { readonly type: 'progress'; readonly text: string }
  /** Raw output, for the attempt's log. */
  | { readonly type: 'output'; readonly line: string; readonly stream: OutputStream }
  /** A tool that the agent was not allowed to use. */
  | { readonly type: 'denied'; readonly tool: string; readonly detail: string }
  /** The model that the agent works with. */
  | { readonly type: 'model'; readonly name: string }
  /** How much of one limit of a plan is used, by the word of the agent's program. */
  | { readonly type: 'plan'; readonly usedPercent: number; readonly resetsAt: WallMs | null }
  /** Totals of this run so far, not increments. */
  | {
      readonly type: 'usage';
      readonly inputTokens: number;
      readonly outputTokens: number;
      readonly costUsd: number | null;
      /** Set if the run is a review: who does it, and its part of the cost. */
      readonly review?: AttemptDetails['review'];
    };

export type ExecutorOutcome =
  /** `summary` is the agent's own description of its work, for the pull request. */
  | { readonly type: 'finished'; readonly summary: string | null }
  | { readonly type: 'failed'; readonly reason: string }
  /** The agent cannot go on without an answer from a person. */
  | { readonly type: 'asked'; readonly question: string }
  | { readonly type: 'quota'; readonly until: WallMs | null; readonly why: Cause }
  | { readonly type: 'interrupted' };

export const failed = (reason: string): ExecutorOutcome => ({ type: 'failed', reason });

/** Why an executor cannot run here. */
export interface Unusable {
  readonly problem: string;
  /** What a person can do about it; any one of these is enough. */
  readonly fixes: readonly string[];
  /** The command for the first fix, if there is one. */
  readonly how?: string;
  /** The setup is correct, and the problem may pass: a person may only have to log in. */
  readonly mayPass?: boolean;
}

/** `about` says for people what will work here, and with which login. */
export type Usable = { readonly usable: true; readonly about?: string } | ({ readonly usable: false } & Unusable);

/** Runs an agent on a task. The result is whatever the agent leaves in its clone, committed or not. */
export interface Executor {
  readonly name: string;
  /** Names the format of the files in `sessionDir`; null if the executor keeps none. */
  readonly session: string | null;
  /** The agent as a co-author of its commits. Absent if it is not credited. */
  readonly coAuthor?: GitIdentity;
  /** Its work costs nothing more, as with a plan. */
  readonly isPrepaid?: boolean;
  /** Whether the executor can run on this PC now. */
  usable(): Promise<Usable>;
  /** Never rejects because of what the agent does. A rejection is a fault of this PC, such as a full disk. */
  run(context: ExecutorContext, onEvent: (event: ExecutorEvent) => void): Promise<ExecutorOutcome>;
}
