import { isEnded } from '../../facts/task-text.ts';
import { isBlockedComment, progressMarker } from './marker.ts';
import { type NameOf, progressText, type Reported } from './progress-text.ts';

/** The shortest time between two edits of one comment. */
const pauseMs = 5_000;

/** A progress comment of the mesh, as GitHub shows it. */
export interface Shown {
  readonly id: number;
  readonly body: string;
  readonly editedAt: number;
}

export interface ReportSnapshot {
  readonly reported: Reported;
  readonly nameOf: NonNullable<NameOf>;
  /** Null until it was read. */
  readonly repository: { readonly isPrivate: boolean; readonly defaultBranch: string; readonly at: number } | null;
  /** Whether the rest of the login's quota is left to the person. */
  readonly isQuotaLow: boolean;
}

/** What is known about the comment of one issue. */
export interface ReportCache {
  /** Oldest first. Null: they must be read, because another PC may have changed them. */
  readonly comments: readonly Shown[] | null;
  /** The one that was just written. GitHub may not list it yet. */
  readonly created: Shown | null;
  /** If there is none any more, a person has deleted it. */
  readonly hadComment: boolean;
  /** GitHub does not let this login write it. */
  readonly isRefused: boolean;
  readonly writtenAt: number;
}

export const noMemory: ReportCache = {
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

const rest: ReportStep = { type: 'rest' };

/** The next step for the progress comment of an issue. Pure. */
export function plan(
  { reported, nameOf, repository, isQuotaLow }: ReportSnapshot,
  memory: ReportCache,
  now: number,
): ReportStep {
  const hasEnded = isEnded(reported.task);
  // The result is written anyway: it comes once, and people wait for it.
  if (memory.isRefused || (isQuotaLow && !hasEnded)) return rest;
  if (memory.comments === null) return { type: 'read' };
  const [comment, duplicate] = memory.comments;
  // Another PC has written one at the same time. All keep the oldest.
  if (duplicate !== undefined) return { type: 'remove', id: duplicate.id };
  if (comment === undefined && memory.hadComment) return rest;
  // A later request waits for other issues. The comment says so until that work begins.
  if (hasEnded && isBlockedComment(comment?.body) && lastChangeOf(reported) < (comment?.editedAt ?? 0)) return rest;
  if (repository === null) return { type: 'read-repository' };
  const text = progressText(reported, repository.isPrivate ? nameOf : null, repository.defaultBranch);
  const body = `${progressMarker}\n${text}`;
  if (comment?.body === body) return rest;
  if (now < memory.writtenAt + pauseMs) return { type: 'wait', ms: memory.writtenAt + pauseMs - now };
  // It may have become public.
  if (repository.isPrivate && now - repository.at > pauseMs) return { type: 'read-repository' };
  return comment === undefined ? { type: 'create', body } : { type: 'edit', id: comment.id, body };
}

export function afterRead(memory: ReportCache, listed: readonly Shown[]): ReportCache {
  const { created } = memory;
  const comments = created === null || listed.some(({ id }) => id === created.id) ? listed : [...listed, created];
  return { ...memory, comments, created: null, hadComment: memory.hadComment || comments.length > 0 };
}

export const afterCreate = (memory: ReportCache, created: Shown): ReportCache => ({
  ...memory,
  comments: null,
  created,
  writtenAt: created.editedAt,
});

export const afterEdit = (memory: ReportCache, edited: Shown): ReportCache => ({
  ...memory,
  comments: memory.comments && [edited],
  writtenAt: edited.editedAt,
});

export const afterRemove = (memory: ReportCache, removed: number): ReportCache => ({
  ...memory,
  comments: memory.comments?.filter(({ id }) => id !== removed) ?? null,
});

/** A write may have been carried out although it failed, so the comments are read again. */
export const afterFailure = (memory: ReportCache, isRefused: boolean): ReportCache => ({
  ...memory,
  comments: null,
  isRefused,
});

export const lastChangeOf = ({ task }: Pick<Reported, 'task'>): number =>
  Math.max(
    Date.parse(task.createdAt),
    ...task.attempts.map(({ startedAt, endedAt }) => Date.parse(endedAt ?? startedAt)),
  );
