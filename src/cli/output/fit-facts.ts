/** Shares one line between the title of a row and its facts. */
import { widthOf } from '../../base/text/width.ts';
import { isSpecial } from '../../view/text/review-text.ts';
import { isUpForReview, joinFacts } from '../../view/text/status-label.ts';
import type { StatusLabel } from '../../view/text/tone.ts';
import type { Work } from '../../view/work.ts';

/** Enough for `PR #123 · +1,912 −340 · verified`. The titles get all further room, as far as they need it. */
const mainFactsWidth = 33;
const minReviewTitleWidth = 18;

export const maxTitleWidthOf = (sharedWidth: number): number =>
  Math.max(sharedWidth - mainFactsWidth, minReviewTitleWidth);

/** A title gives way to the facts that set its row apart. */
export function reviewTitleWidthOf(facts: readonly StatusLabel[], sharedWidth: number): number {
  const specialWidth = widthOf(joinFacts(facts.slice(0, facts.findLastIndex(isSpecial) + 1)));
  return Math.max(sharedWidth - specialWidth, minReviewTitleWidth);
}

/**
 * Leaves out the last facts of a row until it fits. Half a fact may say the opposite, as in `new tests fail with…`. A
 * question, an error or the reason for a wait stays, because its start says more than nothing.
 */
export function fitFacts(work: Work, facts: readonly StatusLabel[], width: number): readonly StatusLabel[] {
  if (work.isBlocking || (!isUpForReview(work) && work.waitsFor !== 'agent' && work.waitsFor !== null)) return facts;
  const minCount = isUpForReview(work) ? Math.max(1, facts.findIndex(isSpecial) + 1) : 1;
  const shown = [...facts];
  while (shown.length > minCount && widthOf(joinFacts(shown)) > width) shown.pop();
  return shown;
}
