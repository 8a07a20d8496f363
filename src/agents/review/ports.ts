import type { Task } from '../../protocol/record.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import type { ReviewNews, ReviewRequest } from '../../protocol/values/review.ts';

/** Asks the free PCs that have the agent. Null if none of them has reviewed the work. */
export type AskForReview = (
  request: ReviewRequest,
  onNews: (news: ReviewNews) => void,
  signal: AbortSignal,
) => Promise<ReviewNews | null>;

/** Reviews the work of another PC. Null if this one has no such agent, or is not free. */
export type GiveReview = (
  task: Task,
  request: ReviewRequest,
  from: PeerId,
  onNews: (news: ReviewNews) => void,
  signal: AbortSignal,
) => Promise<ReviewNews> | null;
