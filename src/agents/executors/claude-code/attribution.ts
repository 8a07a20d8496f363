import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';

const settingsSchema = z.object({
  /** `commit` is the text that the CLI appends to a commit message. */
  attribution: z
    .union([z.boolean(), z.object({ commit: z.string().optional() })])
    .optional()
    .catch(undefined),
  /** The predecessor of `attribution`. */
  includeCoAuthoredBy: z.boolean().optional().catch(undefined),
});

/** Whether Claude Code would name a co-author, given the texts of its settings files. An earlier file takes precedence. */
export function wantsCoAuthor(settingsTexts: readonly (string | null)[]): boolean {
  const files = settingsTexts.flatMap((text) => parseJsonAs(settingsSchema, text?.trim() ?? '') ?? []);
  const [choice = true] = [
    ...files.flatMap(({ attribution }) => (typeof attribution === 'object' ? attribution.commit : attribution) ?? []),
    ...files.flatMap(({ includeCoAuthoredBy }) => includeCoAuthoredBy ?? []),
  ];
  return typeof choice === 'boolean' ? choice : /co-authored-by:/i.test(choice);
}
