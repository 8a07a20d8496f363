import type { TaskKey } from '../../protocol/values/ids.ts';
import type { Watch, WatchKey } from '../../protocol/watch.ts';
import type { RepositoryName } from '../api/github.ts';
import type { PullMesh } from '../follow-up/pull-mesh.ts';
import type { IssueRound, TriggerEvent } from './triggers.ts';

export type WatchedRepository = Pick<Watch, 'owner' | 'name' | 'budgetUsd' | 'base'>;

/** What watching needs from the mesh. */
export interface WatcherMesh extends PullMesh {
  /** `isLeft`: a part of the mesh that cannot be reached polls the repository, and takes its issues. */
  watches(): readonly {
    readonly key: WatchKey;
    readonly watch: Watch;
    readonly isOurs: boolean;
    readonly isLeft?: true;
  }[];
  /** Says which watched repositories this PC can poll now. */
  notePolls(keys: readonly WatchKey[]): Promise<void>;
  rounds(key: TaskKey): readonly IssueRound[];
  /** The issues of a repository that the mesh works on now. */
  openIssues(repository: RepositoryName): readonly number[];
  isSpecialty(name: string): boolean;
  /** Submits the issue. Returns why that is not possible, or null. @throws ForgeError */
  start(repository: WatchedRepository, trigger: TriggerEvent): Promise<string | null>;
  /** Passes a comment on to the agents that work on tasks whose key starts like this. */
  say(keyStart: string, trigger: TriggerEvent): Promise<void>;
  /** Cancels the open tasks of the key. */
  stop(key: TaskKey, trigger: TriggerEvent): Promise<void>;
}
