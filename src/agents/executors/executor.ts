import type { GitIdentity } from '../../git/commit/commit.ts';
import type { CommitFiles } from '../../git/commit-files.ts';
import type { Cause } from '../../protocol/causes.ts';
import type { Task } from '../../protocol/record.ts';
import type { AgentAction, AttemptDetails } from '../../protocol/values/attempt/attempt-details.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import type { TimeLimits } from '../../sandbox/limits/time-limits.ts';
import type { Confine, LoginNeeds } from '../../sandbox/sandbox.ts';
import type { PersonalConfig } from '../specialists/personal.ts';
import type { Specialist } from '../specialists/specialist.ts';
import type { SelfHostedModel } from './self-hosted-model.ts';

/** The limits of one agent run. A run that reaches one of them has failed. */
export interface RunLimits extends TimeLimits {
  /** The maximum number of model calls. */
  readonly turns: number;
  /** The budget that the user has set, or null. Claude Code also applies it to its estimate of a subscription's calls. */
  readonly costUsd: number | null;
  /** A further limit for calls that are billed, which include a subscription's extra usage. */
  readonly billedUsd: number;
}

/** Returns how much the run's billed calls may cost. */
export const costLimitOf = ({ costUsd, billedUsd }: RunLimits): number => Math.min(costUsd ?? Infinity, billedUsd);

/**
 * The timeout of one shell command, as a fraction of the run's idle timeout. A command that prints nothing then times
 * out before the whole run does.
 */
export const commandTimeoutFraction = 0.8;
/** The timeout of a shell command for which the model names none. */
export const defaultCommandTimeoutMs = 2 * 60_000;

/** The folder with an issue's pictures and files, inside the executor's `folder`. */
export const attachmentsFolderName = 'attachments';

export interface ExecutorContext {
  readonly task: Task;
  readonly attempt: number;
  /** The system prompt, model and tools for this kind of work. */
  readonly specialist: Specialist;
  /**
   * The user's personal skills and MCP servers, if any. The user's personal instructions are already part of
   * `specialist.prompt`.
   */
  readonly personal?: PersonalConfig;
  /** For the system prompt of an agent that replaces old messages with a summary. A reviewer has none. */
  readonly standingRules?: string;
  /** The first message of a new session. `followUp` is appended to it, if set. */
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
  /** True if commands see each folder at its host path, because the sandbox mounts nothing. */
  readonly isInPlace?: boolean;
  /** True if `allowHosts` has `*`. Only then may the model's vendor open an address for the agent. */
  readonly allowsEveryHost?: boolean;
  /** The root of the agent's clone. Never search for it, because the agent can add or delete a `.git`. */
  readonly clone: string;
  /** The agent's working directory: the root of its clone, or the subfolder that the task names. */
  readonly cwd: string;
  readonly sandboxCwd: string;
  /** Returns the path by which the agent should know a file. Under bubblewrap, it is the same in every attempt. */
  readonly toSandboxPath: (path: string) => string;
  /**
   * An existing scratch folder for the executor's own files, outside the clone. The folder is deleted when the attempt
   * ends.
   */
  readonly folder: string;
  /** Like `folder`, but no command of the agent can reach it. It may not exist yet. */
  readonly privateFolder: string;
  /** The settings of a CLI with a login come from this commit, because the agent can edit those in the clone. */
  readonly baseCommit?: CommitFiles;
  /** An existing folder for the agent's `TMPDIR`. */
  readonly tmpDir: string;
  /**
   * The folder for the agent's session. Its files are saved in checkpoints, and restored when a later attempt resumes
   * the work.
   */
  readonly sessionDir: string;
  /** The folder that `confine` names in `PEER_OUTPUT_DIR`. The agent's tools must be able to write it. A reviewer has none. */
  readonly outputDir?: string;
  /** The copies of other repositories, as commands see them. The agent's tools must be able to use them. */
  readonly otherDirs?: readonly string[];
  /** The tag to put on every process that the executor starts, so that the peer can find and kill them. */
  readonly processTag: string;
  /**
   * Delivers the messages that users send while the agent works. If an executor ignores this channel, the agent gets
   * the messages in the `followUp` of its next run.
   */
  readonly noteChannel?: NoteChannel;
  /**
   * Aborted when the attempt must stop. The run then resolves with `interrupted`, after all its processes have ended.
   */
  readonly signal: AbortSignal;
}

/** What an executor needs to start its CLI, whatever the task is. */
export type LaunchContext = Omit<ExecutorContext, 'task' | 'attempt' | 'prompt' | 'followUp'>;

/** Whether a CLI with a subscription's login gets a sandbox of its own. */
export const hasLoginSandbox = ({ isConfined, isInPlace }: Pick<LaunchContext, 'isConfined' | 'isInPlace'>): boolean =>
  isConfined && isInPlace !== true;

/** How a trial start of an agent's CLI has ended. `model` is what a task would ask for, or null for the CLI's default. */
export type ProbeResult =
  { readonly model: string | null; readonly effort: string | null; readonly warning?: string } | UnusableReason;

/** Delivers notes to a running agent. A note is a message from a user. */
export interface NoteChannel {
  /** Calls `listener` with every unacknowledged note, now and later. Returns a function that unsubscribes. */
  subscribe(listener: (note: { readonly key: string; readonly text: string }) => void): () => void;
  acknowledge(key: string): void;
}

export type ExecutorEvent =
  /** One line that tells users what the agent is doing. */
  | { readonly type: 'progress'; readonly text: string }
  /** Raw output, for the attempt's log. */
  | { readonly type: 'output'; readonly line: string }
  /** A tool that the agent was not allowed to use. */
  | { readonly type: 'denied'; readonly tool: string; readonly detail: string }
  /** A fault of the agent's setup. An attempt that fails or changes nothing repeats it in its result. */
  | { readonly type: 'warning'; readonly text: string }
  /** The model that the agent works with. */
  | { readonly type: 'model'; readonly name: string }
  /**
   * The usage of a subscription plan, as reported by the agent's CLI. `usedPercent` is relative to the plan's limit.
   * `minutes` is the window's length, and `family` is set if the window covers only one model family.
   */
  | {
      readonly type: 'plan';
      readonly usedPercent: number;
      readonly resetsAt: WallMs | null;
      readonly minutes?: number;
      readonly family?: string;
    }
  /** The main agent's run has failed after these actions. `AgentRuns` sends this event for every executor. */
  | { readonly type: 'last-actions'; readonly actions: readonly AgentAction[] }
  /** The main agent has finished a turn. `AgentRuns` sends this event for every executor. */
  | { readonly type: 'turn-finished' }
  /**
   * The subscription does not cover the calls, so they are billed until `resetsAt`. `usage` events have their cost. The
   * agent of a review sets `isReview`.
   */
  | {
      readonly type: 'extra-usage';
      readonly resetsAt: WallMs | null;
      readonly family?: string;
      readonly isReview?: boolean;
    }
  /** The tokens and cost of this run so far. The values are totals, not increments. */
  | {
      readonly type: 'usage';
      readonly inputTokens: number;
      readonly outputTokens: number;
      readonly costUsd: number | null;
      /** Set if the run is a review: the reviewing agent and its share of the cost. */
      readonly review?: AttemptDetails['review'];
    };

/** Bounds the lists of a `TurnReport`. */
export const maxReportedItems = 1_000;

/** What an executor knows about a turn that the agent has ended by itself. */
export interface TurnReport {
  /** The messages with which the agent has ended its turn. There are several after a note or a Stop hook. */
  readonly summary: string | null;
  /** The agent's last words before `summary`, usually beside a tool call. `summary` may only point to them. */
  readonly messageBeforeLast?: string;
  /** Set if `summary` is a remark about the progress, and not a final answer. */
  readonly isOnlyCommentary?: true;
  /** A plan that a program has printed before its last lines. */
  readonly proposal?: string;
  readonly runningCommands?: readonly string[];
  /** The unfinished steps of the agent's own list. Absent if the turn has not touched that list. */
  readonly openSteps?: readonly string[];
  /** The files that its file tools have written, as the agent has named them. */
  readonly createdPaths?: readonly string[];
}

/**
 * How a run ended. `quota` means that this PC cannot run the agent now, for example because of a usage limit or a
 * rejected login. The task is not at fault. `until` is the time to retry, or null if unknown.
 */
export type ExecutorOutcome =
  | ({ readonly type: 'finished' } & TurnReport)
  | {
      readonly type: 'failed';
      readonly reason: string;
      /** Set if another attempt would fail in the same way. */
      readonly isFinal?: true;
      /** Set if the agent's CLI has stopped because of its own estimate of the cost. */
      readonly isAtCostLimit?: true;
    }
  /** The agent cannot continue without an answer from a user. `message` also has all that leads to the question. */
  | { readonly type: 'asked'; readonly question: string; readonly message?: string }
  | { readonly type: 'quota'; readonly until: WallMs | null; readonly why: Cause; readonly mayBeTaskFault?: true }
  | { readonly type: 'interrupted' };

export const failedOutcome = (reason: string): ExecutorOutcome => ({ type: 'failed', reason });

/** Another attempt would only resume the conversation that goes in circles. */
export const turnLimitOutcome = (turns: number) =>
  ({ type: 'failed', reason: `the agent was not done after ${turns} turns`, isFinal: true }) as const;

/** Why an executor cannot run on this PC. */
export interface UnusableReason {
  readonly problem: string;
  /** Possible fixes. Any one of them is enough. */
  readonly fixes: readonly string[];
  /** The shell command that performs the first fix, if there is one. */
  readonly fixCommand?: string;
  /** True if the configuration is correct and the problem may go away, for example when the user logs in. */
  readonly isTransient?: boolean;
}

/** Whether an executor can run. `description` gives the agent's version and login, for display. */
export type Usability =
  | {
      readonly isUsable: true;
      readonly description?: string;
      /** Who pays for the agent's calls, such as `your Claude subscription`. Absent if unknown or free. */
      readonly paidBy?: string;
      readonly warning?: string;
      /** Set if the agent's CLI uses a login that it has stored in a folder, which not every sandbox can lend. */
      readonly storedLogin?: LoginNeeds['names'];
    }
  | ({ readonly isUsable: false } & UnusableReason);

/** Runs an agent on a task. The result is whatever the agent leaves in its clone, committed or not. */
export interface Executor {
  readonly name: string;
  /** The name of the format in which the executor saves sessions. Null if it saves none. */
  readonly sessionFormat: string | null;
  /** The identity to credit as co-author of the agent's commits, if any. */
  readonly coAuthor?: GitIdentity;
  /** False if a request for `model` is answered by a model that `coAuthor` does not stand for, such as a local one. */
  readonly isCoAuthorsModel?: ((model: string | null) => boolean) | undefined;
  /** Whether the agent's own settings want a co-author, or other trailers. `readFile` reads a file of the repository. */
  readonly readAttribution?:
    | ((readFile: (path: string) => Promise<string | null>) => Promise<boolean | readonly string[]>)
    | undefined;
  /** The server of a model that the user hosts, if the agent calls one. */
  readonly selfHostedModel?: SelfHostedModel | null | undefined;
  /** The model for a task that names none, if it is known before the run. */
  readonly defaultModel?: string | undefined;
  /** True if runs incur no extra cost, as with a subscription plan. */
  readonly isPrepaid?: boolean;
  /** Checks whether the executor can run on this PC now. */
  checkUsability(): Promise<Usability>;
  /**
   * Starts the agent's CLI as `run` does, but only to ask for its status: no model is called, and no login is renewed.
   * Absent if the agent has no such command.
   */
  probe?(context: LaunchContext): Promise<ProbeResult>;
  /**
   * Runs the agent. Rejects only on a fault of this PC, such as a full disk, and never because of what the agent does.
   */
  run(context: ExecutorContext, onEvent: (event: ExecutorEvent) => void): Promise<ExecutorOutcome>;
}
