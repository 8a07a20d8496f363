import { z } from 'zod';
import { pluralize } from '../../base/console-text.ts';
import { oneLine } from '../../base/lines.ts';
import { sanitizeForForge } from '../../base/text/sanitize-for-forge.ts';
import { toCodeBlock } from '../../forge/text/markdown/code-block.ts';

/** The result of a second agent's review of a change before it is published. */
export const reviewSchema = z.object({
  /** The name of the reviewer's executor. */
  by: z.string(),
  /** How many problems the reviewer has found. Null if the review has failed. */
  remarks: z.int().nullable(),
  /** The text of the remarks, or the reason why there was no review. Absent if only a commit's trailer is known. */
  details: z.string().optional(),
  /** Whether the authoring agent has addressed the remarks in a further turn. Absent if unknown. */
  isAnswered: z.boolean().optional(),
});
export type Review = z.infer<typeof reviewSchema>;

export function describeReview({ by, remarks, details = '' }: Review): string {
  if (remarks === null) return `not reviewed: ${by} ${details}`;
  return remarks === 0
    ? `${by} found nothing to correct`
    : `${by} has ${pluralize(remarks, 'remark')}: ${details.replaceAll('\n', ' ')}`;
}

const maxReasonLength = 500;

/**
 * Formats the review for a pull request. The reviewer's text is sanitized, so that it cannot mention users or close
 * issues.
 */
export function formatReviewSection({ by, remarks, details, isAnswered }: Review): string {
  if (remarks === null) {
    const reason = sanitizeForForge(
      oneLine(details ?? 'could not finish its review in an earlier attempt', maxReasonLength),
    ).replace(/\.$/, '');
    return `**Nobody has reviewed this change yet:** ${by} ${reason}.`;
  }
  if (remarks === 0) return `Reviewed by ${by}, which found nothing to correct.`;
  const answerSuffixes = {
    true: ', which the agent has answered',
    false: ', which the agent has **not** answered',
    unknown: '',
  };
  const sentence = `Reviewed by ${by}: ${pluralize(remarks, 'remark')}${answerSuffixes[`${isAnswered ?? 'unknown'}`]}`;
  return details === undefined ? `${sentence}.` : `${sentence}:\n\n${toCodeBlock(sanitizeForForge(details))}`;
}
