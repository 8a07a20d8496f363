import { z } from 'zod';

const texts = z.array(z.string()).readonly();

/** What the checks must know about the work so far, and cannot read from its commit. It is saved with the work. */
export const checkHistorySchema = z.object({
  /** A change must not remove a test of these suites. */
  failedSuiteIds: texts,
  hasHookFailed: z.boolean(),
  hasAskedAboutSkips: z.literal(true).optional(),
  /** See `agent-setup/foreign-lines.ts`. */
  foreignLines: z.array(z.object({ path: z.string(), lines: texts })).readonly(),
});
export type CheckHistory = z.infer<typeof checkHistorySchema>;

export const noCheckHistory: CheckHistory = { failedSuiteIds: [], hasHookFailed: false, foreignLines: [] };
