/**
 * Some causes of a cancellation decide what happens next. Released versions store them as the sentence that people read,
 * so these texts must never change, and only `decodeCancelCause` may compare them.
 */
export const cancelReasons = {
  /** The poller has written an order into the record. */
  recorded: 'its parts are issues of their own',
  /** The part is to start again when its parent is resumed. */
  parentStopped: 'its parent issue is stopped',
  /** The only request of a round was deleted. A round with saved work ends as failed, with this reason. */
  requestDeleted: 'its request was deleted',
  /** A follow-up with saved work ends as failed, with this reason, and otherwise counts as cancelled. */
  pullEnded: 'its pull request was merged or closed',
} as const;

export type CancelCause = keyof typeof cancelReasons;

const causes = Object.keys(cancelReasons) as readonly CancelCause[];

/** Returns null for any other reason, which is only shown. */
export const decodeCancelCause = (reason: string | null | undefined): CancelCause | null =>
  causes.find((cause) => cancelReasons[cause] === reason) ?? null;

/** Whether a task has ended as failed only so that its saved work stays. Nobody needs to act on it. */
export const isEndedByPull = (reason: string | null | undefined): boolean => decodeCancelCause(reason) === 'pullEnded';
