import type { RepositoryName } from '../../forge/names.ts';
import type { TaskId, TaskKey, WallMs } from '../../protocol/values/ids.ts';
import type { Priority } from '../../protocol/values/names.ts';
import type { Watch, WatchKey } from '../../protocol/watch.ts';
import type { Restriction } from '../commands/access/restriction.ts';
import type { Command } from '../commands/command.ts';
import type { NoteMesh } from '../conversation/later-changes.ts';
import type { ExpiredPull, FollowUpMesh } from '../follow-up/pull-mesh.ts';
import type { PartsMesh, PreparedTask } from '../parts/mesh.ts';
import type { IssueRound } from '../tasks/rounds.ts';
import type { StartRequest } from './decide/facts.ts';

export type WatchedRepository = Pick<Watch, 'owner' | 'name' | 'label' | 'budgetUsd' | 'base'> & Restriction;

/** The submitted task, or the reason for the refusal. If `isFull`, a retry can succeed once other tasks have ended. */
export type SubmitOutcome = { readonly task: TaskId } | { readonly refused: string; readonly isFull?: boolean };

/** The mesh operations that the watcher depends on. */
export interface WatcherMesh extends FollowUpMesh, NoteMesh {
  readonly parts: PartsMesh;
  /** Lists all watched repositories. */
  watches(): readonly {
    readonly key: WatchKey;
    readonly watch: Watch;
    /** Whether this PC polls the repository. */
    readonly isOurs: boolean;
    readonly poller?: { readonly name: string } | null;
    /** Set if this PC polls too, because the poller is an older PC that would leave parts waiting. */
    readonly keepsParts?: true;
    /** Set if this PC has left the polling to a peer on a newer, incompatible release. */
    readonly isLeft?: true;
  }[];
  /** Advertises which watched repositories this PC can currently poll. */
  advertisePollable(keys: readonly WatchKey[]): Promise<void>;
  /** Returns all tasks with this key. Each task is one round of work on the issue. */
  rounds(key: TaskKey): readonly IssueRound[];
  /** A task that was submitted up to this time may be missing from `rounds`. 0 if none is. */
  forgottenUntil(): number;
  /** Returns the issues of a repository that have an open task. */
  listIssuesWithOpenTask(repository: RepositoryName): readonly number[];
  isSpecialty(name: string): boolean;
  /** Continues the issue's failed or waiting work, or else submits the issue. @throws ForgeError */
  startTask(repository: WatchedRepository, request: StartRequest, prepared?: PreparedTask): Promise<SubmitOutcome>;
  /** Sends a comment as a note to the agents of the tasks whose key starts with `keyPrefix`. */
  sendNote(keyPrefix: string, command: Command): Promise<void>;
  /** Cancels the open tasks with this key that are older than the stop, and dismisses their failures. */
  cancelTasks(key: TaskKey, command: Command): Promise<void>;
  /** Cancels the open task with this key, because the comment that asked for it is gone. */
  withdrawTask(key: TaskKey): Promise<void>;
  /** Applies a label from `labelledAt` to the open task with this key. Returns false if the next poll must try again. */
  prioritize(key: TaskKey, priority: Priority, labelledAt: WallMs): Promise<boolean>;
  /** Returns the keys of the work that counts against the watch's `maxOpen`. */
  listTakenSlots(repository: RepositoryName): ReadonlySet<TaskKey>;
  listExpiredPulls(repository: RepositoryName): readonly ExpiredPull[];
}
