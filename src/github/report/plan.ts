import { isEnded } from '../../view/task-text.ts';
import { isBlockedComment, progressMarker } from './marker.ts';
import { formatProgress, type ReportedTask, type WorkerNameLookup } from './progress-text.ts';

/** Minimum interval between two writes of the same comment. */
const minWriteIntervalMs = 5_000;

/** A progress comment that exists on GitHub. */
export interface PostedComment {
  readonly id: number;
  readonly body: string;
  readonly editedAt: number;
}

export interface ReportSnapshot {
  readonly reported: ReportedTask;
  readonly nameOf: NonNullable<WorkerNameLookup>;
  /** Null until the repository has been fetched. `at` is the time of the fetch. */
  readonly repository: { readonly isPrivate: boolean; readonly defaultBranch: string; readonly at: number } | null;
  /** True if the login's API quota is so low that the remainder is reserved for the user. */
  readonly isQuotaLow: boolean;
}

/** Cached state of an issue's progress comment. */
export interface ReportCache {
  /** Oldest first. Null if the comments must be fetched, because another PC may have changed them. */
  readonly comments: readonly PostedComment[] | null;
  /** The comment that this PC just created. GitHub may not list it yet. */
  readonly created: PostedComment | null;
  /** True once a comment has been seen. If `comments` is empty later, a user has deleted the comment. */
  readonly hadComment: boolean;
  /** True if GitHub does not allow this login to write the comment. */
  readonly isRefused: boolean;
  readonly writtenAt: number;
}

export const emptyReportCache: ReportCache = {
  comments: null,
  created: null,
  hadComment: false,
  isRefused: false,
  writtenAt: Number.NEGATIVE_INFINITY,
};

export type ReportAction =
  | { readonly type: 'read-repository' }
  | { readonly type: 'read' }
  | { readonly type: 'create'; readonly body: string }
  | { readonly type: 'edit'; readonly id: number; readonly body: string }
  | { readonly type: 'remove'; readonly id: number };

export type ReportStep = ReportAction | { readonly type: 'wait'; readonly ms: number } | { readonly type: 'rest' };

const idleStep: ReportStep = { type: 'rest' };

/** Returns the next step that brings an issue's progress comment up to date. Pure. */
export function planReportStep(
  { reported, nameOf, repository, isQuotaLow }: ReportSnapshot,
  cache: ReportCache,
  now: number,
): ReportStep {
  const hasEnded = isEnded(reported.task);
  // Write the final result even if the quota is low: it is a single write, and users are waiting for it.
  if (cache.isRefused || (isQuotaLow && !hasEnded)) return idleStep;
  if (cache.comments === null) return { type: 'read' };
  const [comment, duplicate] = cache.comments;
  // Two PCs created a comment concurrently. Every PC keeps the oldest comment.
  if (duplicate !== undefined) return { type: 'remove', id: duplicate.id };
  if (comment === undefined && cache.hadComment) return idleStep;
  // A newer request is blocked by other issues. Keep the "blocked" text until its work starts.
  if (hasEnded && isBlockedComment(comment?.body) && lastChangeTimeOf(reported) < (comment?.editedAt ?? 0))
    return idleStep;
  if (repository === null) return { type: 'read-repository' };
  const text = formatProgress(reported, repository.isPrivate ? nameOf : null, repository.defaultBranch);
  const body = `${progressMarker}\n${text}`;
  if (comment?.body === body) return idleStep;
  if (now < cache.writtenAt + minWriteIntervalMs)
    return { type: 'wait', ms: cache.writtenAt + minWriteIntervalMs - now };
  // Refetch the repository before writing PC names: it may have become public.
  if (repository.isPrivate && now - repository.at > minWriteIntervalMs) return { type: 'read-repository' };
  return comment === undefined ? { type: 'create', body } : { type: 'edit', id: comment.id, body };
}

export function afterRead(cache: ReportCache, listedComments: readonly PostedComment[]): ReportCache {
  const { created } = cache;
  const comments =
    created === null || listedComments.some(({ id }) => id === created.id)
      ? listedComments
      : [...listedComments, created];
  return { ...cache, comments, created: null, hadComment: cache.hadComment || comments.length > 0 };
}

export const afterCreate = (cache: ReportCache, created: PostedComment): ReportCache => ({
  ...cache,
  comments: null,
  created,
  writtenAt: created.editedAt,
});

export const afterEdit = (cache: ReportCache, editedComment: PostedComment): ReportCache => ({
  ...cache,
  comments: cache.comments && [editedComment],
  writtenAt: editedComment.editedAt,
});

export const afterRemove = (cache: ReportCache, removedId: number): ReportCache => ({
  ...cache,
  comments: cache.comments?.filter(({ id }) => id !== removedId) ?? null,
});

/** Invalidates the cached comments: a write that reported a failure may still have been applied. */
export const afterFailure = (cache: ReportCache, isRefused: boolean): ReportCache => ({
  ...cache,
  comments: null,
  isRefused,
});

export const lastChangeTimeOf = ({ task }: Pick<ReportedTask, 'task'>): number =>
  Math.max(
    Date.parse(task.createdAt),
    ...task.attempts.map(({ startedAt, endedAt }) => Date.parse(endedAt ?? startedAt)),
  );
