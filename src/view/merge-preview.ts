import { z } from 'zod';
import type { MergeReasonType } from './merge-reason.ts';
import { mergeReasonTypes } from './text/merge/merge-table.ts';

/** No enum, because the list of reasons is not part of the released interface. */
const reasonTypeSchema = z
  .string()
  .refine((text) => mergeReasonTypes.some((type) => type === text)) as z.ZodType<MergeReasonType>;

/** `needs` says what a person must give, such as "a review by @acme/web". */
const namedReasonSchema = z.object({ type: reasonTypeSchema, needs: z.string().optional() });
export type NamedReason = z.infer<typeof namedReasonSchema>;

/** What a `/peer merge` would do to a pull request now. */
export const mergePreviewSchema = z.object({
  head: z.string(),
  /** A `/peer merge` stands, so that another one would only move the pull request to the end of the line. */
  isApproved: z.boolean(),
  /** Why the pull request is not merged without the approval, and with it. Null if the mesh would merge it. */
  before: namedReasonSchema.nullable(),
  after: namedReasonSchema.nullable(),
  /** All that a person must still remove after the approval. `after` may be one of them. */
  blockers: z.array(namedReasonSchema).optional(),
  /** Why the approval would lead to no merge, or would override a person's stop. */
  obstacle: reasonTypeSchema.nullable(),
  /** One for each type. `/peer merge` accepts some warnings only after the mesh has listed them in a comment. */
  warnings: z.array(z.object({ type: reasonTypeSchema, text: z.string(), needsSecondApproval: z.boolean() })),
  /** The failing checks that the base branch has too. They do not block a merge. */
  inheritedChecks: z.array(z.string()),
  /** The expected checks that have not started. One that is no longer awaited has a warning. */
  missingChecks: z.array(z.object({ name: z.string(), isAwaited: z.boolean() })),
});
export type MergePreview = z.infer<typeof mergePreviewSchema>;
