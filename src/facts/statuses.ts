/** Where a task stands for a person. Every text and every list switches on this, and only `statusOf` derives it. */
export const Statuses = [
  'waiting',
  'working',
  'needs-answer',
  'in-review',
  'merged',
  'closed',
  'failed',
  'cancelled',
  /** The work goes on as a later round, or in a person's own clone. */
  'continued',
  'dismissed',
  'newer',
] as const;
export type Status = (typeof Statuses)[number];
