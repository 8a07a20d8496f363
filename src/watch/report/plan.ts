import { isBlockedComment, progressMarker } from '../../forge/text/marker.ts';
import { isEnded } from '../../view/task-text.ts';
import { formatProgress, type ReportedTask, type WorkerNameLookup } from './progress-text.ts';

/** Minimum interval between two writes of the same comment. */
const minWriteIntervalMs = 5_000;

export interface PostedComment {
  readonly id: number;
  readonly body: string;
  readonly editedAt: number;
}

/** The inputs that decide what an issue's progress comment should say. */
export interface ReportSnapshot {
  readonly reportedTask: ReportedTask;
  readonly pcNameOf: NonNullable<WorkerNameLookup>;
  /** Null until the repository has been fetched. `at` is the time of the fetch. */
  readonly repository: { readonly isPrivate: boolean; readonly defaultBranch: string; readonly at: number } | null;
  /** True if the forge's API quota is low. The mesh then leaves the remaining quota to the user. */
  readonly isQuotaLow: boolean;
}

export interface ReportCache {
  /**
   * The progress comments, oldest first. Null if they must be fetched, because another PC may have changed
   * them.
   */
  readonly comments: readonly PostedComment[] | null;
  /** The comment that this PC just created. The forge may not list it yet. */
  readonly createdComment: PostedComment | null;
  /** True once a comment has been seen. If `comments` is empty later, a user has deleted the comment. */
  readonly hadComment: boolean;
  /** True if the forge does not allow this PC to write the comment. */
  readonly isWriteDenied: boolean;
  readonly lastWriteAt: number;
}

export const emptyReportCache: ReportCache = {
  comments: null,
  createdComment: null,
  hadComment: false,
  isWriteDenied: false,
  lastWriteAt: Number.NEGATIVE_INFINITY,
};

export type ReportAction =
  | { readonly type: 'read-repository' }
  | { readonly type: 'read' }
  | { readonly type: 'create'; readonly body: string }
  | { readonly type: 'edit'; readonly id: number; readonly body: string }
  | { readonly type: 'remove'; readonly id: number };

/** The next step for a progress comment. The type `rest` means that there is nothing to do. */
export type ReportStep = ReportAction | { readonly type: 'wait'; readonly ms: number } | { readonly type: 'rest' };

const idleStep: ReportStep = { type: 'rest' };

/** Returns the next step that brings an issue's progress comment up to date. Pure. */
export function planReportStep(
  { reportedTask, pcNameOf, repository, isQuotaLow }: ReportSnapshot,
  cache: ReportCache,
  now: number,
): ReportStep {
  const hasEnded = isEnded(reportedTask.task);
  // Write the final result even if the quota is low: it is a single write, and users are waiting for it.
  if (cache.isWriteDenied || (isQuotaLow && !hasEnded)) return idleStep;
  if (cache.comments === null) return { type: 'read' };
  const [comment, duplicate] = cache.comments;
  // Two PCs created a comment concurrently. Every PC keeps the oldest comment.
  if (duplicate !== undefined) return { type: 'remove', id: duplicate.id };
  if (comment === undefined && cache.hadComment) return idleStep;
  // Keep a "blocked" comment that was written after this task ended, until new work starts. The comment belongs to a
  // newer request for this issue, which waits for other issues.
  if (hasEnded && isBlockedComment(comment?.body) && lastChangeTimeOf(reportedTask) < (comment?.editedAt ?? 0))
    return idleStep;
  if (repository === null) return { type: 'read-repository' };
  const text = formatProgress(reportedTask, repository.isPrivate ? pcNameOf : null, repository.defaultBranch);
  const body = `${progressMarker}\n${text}`;
  if (comment?.body === body) return idleStep;
  if (now < cache.lastWriteAt + minWriteIntervalMs)
    return { type: 'wait', ms: cache.lastWriteAt + minWriteIntervalMs - now };
  // The text contains PC names only in a private repository. Check again before writing: the repository may have become
  // public.
  if (repository.isPrivate && now - repository.at > minWriteIntervalMs) return { type: 'read-repository' };
  return comment === undefined ? { type: 'create', body } : { type: 'edit', id: comment.id, body };
}

export function cacheAfterRead(cache: ReportCache, listedComments: readonly PostedComment[]): ReportCache {
  const { createdComment } = cache;
  const comments =
    createdComment === null || listedComments.some(({ id }) => id === createdComment.id)
      ? listedComments
      : [...listedComments, createdComment];
  return { ...cache, comments, createdComment: null, hadComment: cache.hadComment || comments.length > 0 };
}

export const cacheAfterCreate = (cache: ReportCache, createdComment: PostedComment): ReportCache => ({
  ...cache,
  comments: null,
  createdComment,
  lastWriteAt: createdComment.editedAt,
});

export const cacheAfterEdit = (cache: ReportCache, editedComment: PostedComment): ReportCache => ({
  ...cache,
  comments: cache.comments && [editedComment],
  lastWriteAt: editedComment.editedAt,
});

export const cacheAfterRemove = (cache: ReportCache, removedId: number): ReportCache => ({
  ...cache,
  comments: cache.comments?.filter(({ id }) => id !== removedId) ?? null,
});

/** Invalidates the cached comments: a write that reported a failure may still have been applied. */
export const cacheAfterFailure = (cache: ReportCache, isWriteDenied: boolean): ReportCache => ({
  ...cache,
  comments: null,
  isWriteDenied,
});

export const lastChangeTimeOf = ({ task }: Pick<ReportedTask, 'task'>): number =>
  Math.max(
    Date.parse(task.createdAt),
    ...task.attempts.map(({ startedAt, endedAt }) => Date.parse(endedAt ?? startedAt)),
  );
