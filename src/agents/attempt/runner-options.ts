import type { FreeBytes } from '../../git/space.ts';
import type { SetupSettings, VerifySettings } from '../../project/settings.ts';
import type { Fate } from '../../protocol/agent.ts';
import type { HostId, TaskId } from '../../protocol/values/ids.ts';
import type { Sandboxes } from '../../sandbox/sandbox.ts';
import type { CheckpointFiles } from '../checkpoint/files.ts';
import type { NoExecutor, Reviewer } from '../executors/choose.ts';
import type { Executor } from '../executors/executor.ts';
import type { ForgeFor } from '../forge/forge.ts';
import type { identityFor } from '../publish/identity.ts';
import type { AskForReview } from '../review/ports.ts';
import type { SpecialistCatalogue } from '../specialists/catalogue.ts';

export interface AgentRunnerOptions {
  /** The peer's state folder. The peer's store has locked it, so no other process uses it. */
  readonly home: string;
  readonly host: HostId;
  readonly executor: Executor | NoExecutor;
  /** Further agents of this PC. A job names the one that works on it. */
  readonly next?: readonly Executor[];
  /** Reads each change before it is published. */
  readonly reviewer?: Reviewer | null;
  /** Lets an agent of another PC review a change if this one lacks the agent. */
  readonly askForReview?: AskForReview;
  readonly forgeFor: ForgeFor;
  readonly files: CheckpointFiles;
  readonly specialists: SpecialistCatalogue;
  /** The model for tasks that name none. Null: the specialist or the agent chooses. */
  readonly model?: string | null;
  /** How much of a plan is kept for its owner. */
  readonly planReservePercent?: number;
  readonly checkpointEveryMs: number;
  /** A secret that only this mesh knows. It distinguishes the mesh's commits from those of others: see `eventOf`. */
  readonly mesh?: string;
  readonly verify?: VerifySettings;
  readonly setup?: SetupSettings;
  /** Tells whether the files that were kept for a task are still needed. */
  readonly fateOf?: (task: TaskId) => Fate;
  /** Makes the agents' sandboxes. Without it, agents run unconfined. */
  readonly sandboxes?: Sandboxes;
  /** The author and committer of published commits. The default is the identity in the person's git configuration. */
  readonly identityFor?: typeof identityFor;
  /** The repositories whose commits are signed off in the person's name. */
  readonly signOff?: Readonly<Record<string, boolean>>;
  readonly freeBytes?: FreeBytes;
  /** Pauses between tries when the network fails, in milliseconds. */
  readonly backoffMs?: readonly number[];
}
