import { harmless, harmlessLine } from '../../base/harmless.ts';
import type { ReviewTrailer } from '../../git/commit/commit.ts';
import { fenced } from '../../github/text/fenced.ts';

/** What came of letting another agent read a change before it is published. */
export interface Review extends ReviewTrailer {
  /** The remarks, or why there is no review. Absent if only an earlier attempt knew. */
  readonly said?: string;
  /** Whether the first agent has finished its work again after the remarks. Absent if unknown. */
  readonly isAnswered?: boolean;
}

/** One line for a log. */
export function describeReview({ by, remarks, said = '' }: Review): string {
  if (remarks === null) return `not reviewed: ${by} ${said}`;
  return remarks === 0
    ? `${by} found nothing to correct`
    : `${by} has ${remarksText(remarks)}: ${said.replaceAll('\n', ' ')}`;
}

const maxReason = 500;

/** For a pull request. It says nothing that GitHub would act on, whatever the reviewer has said. */
export function reviewText({ by, remarks, said, isAnswered }: Review): string {
  if (remarks === null) {
    const why = harmlessLine(said ?? 'could not do it in an earlier attempt', maxReason).replace(/\.$/, '');
    return `**Nobody has reviewed this change yet:** ${by} ${why}.`;
  }
  if (remarks === 0) return `Reviewed by ${by}, which found nothing to correct.`;
  const then = { true: ', which the agent has answered', false: ', which the agent has **not** answered', unknown: '' };
  const sentence = `Reviewed by ${by}: ${remarksText(remarks)}${then[`${isAnswered ?? 'unknown'}`]}`;
  return said === undefined ? `${sentence}.` : `${sentence}:\n\n${fenced(harmless(said))}`;
}

const remarksText = (count: number): string => (count === 1 ? '1 remark' : `${count} remarks`);
