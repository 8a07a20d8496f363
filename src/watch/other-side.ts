import type { RepositoryName } from '../forge/names.ts';
import type { TaskId, TaskKey } from '../protocol/values/ids.ts';

/** What the poller knows about the PCs that are out of reach, and may be polling too (C6). */
export interface OtherSide {
  exists(): boolean;
  /** Applies the ends and requests that the repository's claims carry. Does nothing in a complete mesh. */
  readClaims(repository: RepositoryName, maxAgeMs?: number): Promise<void>;
  /** Whether that read has failed, so that a request from the other side may be unknown here (C10). */
  hasUnreadClaims(repository: RepositoryName): boolean;
  /** Says that a poll has acted on every stop and closed issue, so the absent PCs' tasks may start here (O2). */
  confirmPoll(repository: RepositoryName): Promise<void>;
  /** Returns the name of the PC that has claimed one of these issues or pull requests, or null. */
  findWorker(repository: RepositoryName, numbers: readonly (number | undefined)[]): string | null;
  /** Returns the keys of the issues that the other side has claimed. */
  listIssueKeys(repository: RepositoryName): readonly TaskKey[];
  knowsEndOf(task: TaskId): boolean;
}
