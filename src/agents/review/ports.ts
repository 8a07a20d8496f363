import type { Task } from '../../protocol/record.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import type { ReviewRequest, ReviewUpdate } from '../../protocol/values/review.ts';

/** Requests a review from the idle PCs that have the reviewing agent. Resolves to null if no PC reviewed the work. */
export type AskForReview = (
  request: ReviewRequest,
  onNews: (news: ReviewUpdate) => void,
  signal: AbortSignal,
) => Promise<ReviewUpdate | null>;

/** Reviews another PC's work. Returns null if this PC is busy or does not have the requested agent. */
export type GiveReview = (
  task: Task,
  request: ReviewRequest,
  from: PeerId,
  onNews: (news: ReviewUpdate) => void,
  signal: AbortSignal,
) => Promise<ReviewUpdate> | null;
