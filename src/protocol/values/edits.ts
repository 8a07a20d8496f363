import { z } from 'zod';
import { compareStrings } from './compare-strings.ts';
import { peerIdSchema } from './ids.ts';

/**
 * A Lamport timestamp that orders the edits of a replicated list. `by` is the edit's author. `count` exceeds the count
 * of every edit that the author has seen. Edits with the same count are concurrent.
 */
export const editSchema = z.object({ count: z.int().positive(), by: peerIdSchema });
export type Edit = Readonly<z.infer<typeof editSchema>>;

export const compareEdits = (a: Edit, b: Edit): number => a.count - b.count || compareStrings(a.by, b.by);
