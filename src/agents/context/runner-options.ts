import type { ForgeResolver } from '../../forge/forge.ts';
import type { FreeSpaceReader } from '../../git/disk-space.ts';
import type { RetentionStatus } from '../../protocol/agent.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import type { Effort } from '../../protocol/values/attempt/effort.ts';
import type { Note } from '../../protocol/values/attempt/notes.ts';
import type { HostId, TaskId } from '../../protocol/values/ids.ts';
import type { ForgeIdentity, RepositoryNames } from '../../protocol/watching/repository-names.ts';
import type { Watch } from '../../protocol/watching/watch.ts';
import type { SandboxFactory } from '../../sandbox/sandbox.ts';
import type { AskForReview } from '../../view/review-ports.ts';
import type { NoExecutor, Reviewer } from '../executors/choose.ts';
import type { Executor } from '../executors/executor.ts';
import type { AttemptSettings } from '../settings/attempt-settings.ts';
import type { SpecialistCatalogue } from '../specialists/catalogue.ts';
import type { CheckpointFiles } from './checkpoint-files.ts';
import type { readGitIdentity } from './identity.ts';

export interface AgentRunnerOptions extends Partial<AttemptSettings> {
  /** The peer's state folder, not the user's home directory. This process holds an exclusive lock on it. */
  readonly home: string;
  readonly host: HostId;
  readonly executor: Executor | NoExecutor;
  /** Additional executors of this PC. Each job names the executor to use. */
  readonly extraExecutors?: readonly Executor[];
  /** The agent that reviews each change before it is published. */
  readonly reviewer?: Reviewer | null;
  /** Requests a review from another PC if this PC lacks the reviewing agent. */
  readonly askForReview?: AskForReview;
  readonly forgeFor: ForgeResolver;
  /** Stores and fetches checkpoint files. */
  readonly files: CheckpointFiles;
  readonly specialists: SpecialistCatalogue;
  /** The default model for tasks that name none. If null, the specialist or the agent chooses. */
  readonly model?: string | null;
  /** The reasoning effort for specialists that name none. If null, the agent chooses. */
  readonly effort?: Effort | null;
  readonly checkpointIntervalMs: number;
  /** A secret known only to this mesh, used to distinguish its commits from those of other meshes. See `eventIdOf`. */
  readonly meshSecret?: string;
  /** The settings as they are now. They replace those in these options. */
  readonly liveSettings?: { readonly current: Partial<AttemptSettings>; update(): Promise<void> };
  /** Returns a task's status, which determines how long this PC keeps the task's files. */
  readonly retentionStatusOf?: (task: TaskId) => RetentionStatus;
  /** Returns the base branch that the repository's watch names, if any. */
  readonly watchedBranchOf?: (repository: Repository) => string | null;
  /** Returns the repository's watch, or null if it is not watched. */
  readonly watchOf?: (repository: Repository) => Pick<Watch, 'owner' | 'name' | 'with' | 'base'> | null;
  /** Returns the repository's current and former names, and for a folder those of its origin. */
  readonly namesOf?: (repository: Repository, identity?: ForgeIdentity) => RepositoryNames | Promise<RepositoryNames>;
  /** Whether a poller would build the parts of this task's plan. */
  readonly mayHaveParts?: (draft: Draft) => boolean;
  /** Reads the rest of a note from the forge. @throws ForgeError */
  readonly readWholeNote?: (repository: Repository, note: Note) => Promise<Note>;
  /** Creates the agents' sandboxes. If omitted, agents run unconfined. */
  readonly sandboxes?: SandboxFactory;
  /**
   * Returns the author and committer of published commits. Defaults to the identity in the user's git configuration.
   */
  readonly identityFor?: typeof readGitIdentity;
  /** Reads the free disk space at a path, in bytes. */
  readonly freeBytes?: FreeSpaceReader;
  /** Delays between retries after a network error. */
  readonly backoffMs?: readonly number[];
}
