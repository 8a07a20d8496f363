/** `agents/` and `peer/` both use these ports. They are not in `protocol/`, because nothing there may wait. */
import type { Task } from '../protocol/record.ts';
import type { ReviewRequest, ReviewUpdate } from '../protocol/values/attempt/review.ts';
import type { PeerId } from '../protocol/values/ids.ts';

/**
 * Requests a review from the idle PCs that have the requested agent. Resolves to the final update, or to null if no PC
 * reviewed the work.
 */
export type AskForReview = (
  request: ReviewRequest,
  onUpdate: (update: ReviewUpdate) => void,
  signal: AbortSignal,
) => Promise<ReviewUpdate | null>;

/**
 * Reviews another PC's work and resolves to the final update. Returns null if this PC is busy or lacks the requested
 * agent.
 */
export type ReviewRequestHandler = (
  task: Task,
  request: ReviewRequest,
  requester: PeerId,
  onUpdate: (update: ReviewUpdate) => void,
  signal: AbortSignal,
) => Promise<ReviewUpdate> | null;
