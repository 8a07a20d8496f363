import type { FreeBytes } from '../../git/disk-space.ts';
import type { SetupSettings, VerifySettings } from '../../project/settings.ts';
import type { RetentionStatus } from '../../protocol/agent.ts';
import type { HostId, TaskId } from '../../protocol/values/ids.ts';
import type { SandboxFactory } from '../../sandbox/sandbox.ts';
import type { CheckpointFiles } from '../checkpoint/files.ts';
import type { NoExecutor, Reviewer } from '../executors/choose.ts';
import type { Executor } from '../executors/executor.ts';
import type { ForgeResolver } from '../forge/forge.ts';
import type { readGitIdentity } from '../publish/identity.ts';
import type { AskForReview } from '../review/ports.ts';
import type { SpecialistCatalogue } from '../specialists/catalogue.ts';

export interface AgentRunnerOptions {
  /** The peer's state folder. The peer's store has locked it, so no other process uses it. */
  readonly home: string;
  readonly host: HostId;
  readonly executor: Executor | NoExecutor;
  /** Additional executors of this PC. Each job names the executor to use. */
  readonly extraExecutors?: readonly Executor[];
  /** Reviews each change before it is published. */
  readonly reviewer?: Reviewer | null;
  /** Requests a review from another PC if this PC lacks the reviewing agent. */
  readonly askForReview?: AskForReview;
  readonly forgeFor: ForgeResolver;
  readonly files: CheckpointFiles;
  readonly specialists: SpecialistCatalogue;
  /** The default model for tasks that name none. If null, the specialist or the agent chooses. */
  readonly model?: string | null;
  /** The share of a subscription plan that is reserved for its owner. */
  readonly planReservePercent?: number;
  readonly checkpointEveryMs: number;
  /** A secret known only to this mesh, used to distinguish its commits from those of other meshes. See `eventOf`. */
  readonly mesh?: string;
  readonly verify?: VerifySettings;
  readonly setup?: SetupSettings;
  /** Tells whether the files that were kept for a task are still needed. */
  readonly fateOf?: (task: TaskId) => RetentionStatus;
  /** Creates the agents' sandboxes. If omitted, agents run unconfined. */
  readonly sandboxes?: SandboxFactory;
  /**
   * Returns the author and committer of published commits. Defaults to the identity in the user's git configuration.
   */
  readonly identityFor?: typeof readGitIdentity;
  /** The repositories whose commits are signed off in the user's name. */
  readonly signOff?: Readonly<Record<string, boolean>>;
  readonly freeBytes?: FreeBytes;
  /** Delays between retries after a network error. */
  readonly backoffMs?: readonly number[];
}
