/** The user-facing statuses of a task. `statusOf` derives the status, and all display code branches on it. */
export const Statuses = [
  'waiting',
  'working',
  'needs-answer',
  'in-review',
  'merged',
  /** The pull request was closed without a merge, or the branch was deleted. */
  'closed',
  'failed',
  'cancelled',
  /** The work continues in a later round, or in a user's own clone. */
  'continued',
  /** A user marked the task as needing no further work. */
  'dismissed',
  /** The task's state is unknown to this version of issue-mesh, because a newer version wrote it. */
  'newer',
] as const;
export type Status = (typeof Statuses)[number];
