/** The user-facing statuses of a task. All texts and lists switch on the status, and only `statusOf` derives it. */
export const Statuses = [
  'waiting',
  'working',
  'needs-answer',
  'in-review',
  'merged',
  'closed',
  'failed',
  'cancelled',
  /** The work continues in a later round, or in a user's own clone. */
  'continued',
  'dismissed',
  'newer',
] as const;
export type Status = (typeof Statuses)[number];
