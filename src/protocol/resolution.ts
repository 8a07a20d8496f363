import { z } from 'zod';
import { wallMsSchema } from './values/ids.ts';

/**
 * How a user resolved an ended task. `merged`, `closed`: the state of the task's pull request, or of its branch in a
 * local repository. `dismissed`: no further work is needed. `taken`: the user continues the work in their own clone.
 */
export const ResolutionStates = ['merged', 'closed', 'dismissed', 'taken'] as const;

/** What a user did with a task after it ended. */
export const resolutionSchema = z.object({
  state: z.enum(ResolutionStates),
  at: wallMsSchema,
  /** Who resolved the task: a GitHub login, or the name of the user's PC. Null if unknown. */
  by: z.string().max(100).nullable(),
});
export type Resolution = Readonly<z.infer<typeof resolutionSchema>>;

/**
 * Picks one of two resolutions, independent of their order, so that all peers agree. The state with the higher
 * `precedence` wins, then the earlier time.
 */
export function mergeResolutions(a: Resolution | null, b: Resolution | null): Resolution | null {
  if (a === null || b === null) return a ?? b;
  const order = precedence[b.state] - precedence[a.state] || a.at - b.at;
  return order < 0 || (order === 0 && (a.by ?? '') >= (b.by ?? '')) ? a : b;
}

const precedence = { dismissed: 0, taken: 1, closed: 2, merged: 3 } as const;
