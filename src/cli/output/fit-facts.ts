import { widthOf } from '../../base/width.ts';

const separator = ' · ';

/** Enough for `PR #23 · +912 −340 · verified · new tests fail without it`. */
const reviewFactsWidth = 58;
/** Enough for `PR #23 · +912 −340 · verified`, or for a warning in its place. A readable title comes before the proof. */
const mainFactsWidth = 40;
const readableTitleWidth = 36;
export const minReviewTitleWidth = 18;

/** Returns the width of the titles under "To review". It is the same for all rows, so that their facts can be compared. */
export const reviewTitleWidthOf = (sharedWidth: number): number =>
  Math.max(
    sharedWidth - reviewFactsWidth,
    Math.min(sharedWidth - mainFactsWidth, readableTitleWidth),
    minReviewTitleWidth,
  );

/** Leaves out the last facts of a row until it fits. Half a fact may say the opposite, as in `new tests fail with…`. */
export function fitFacts(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  const facts = text.split(separator);
  while (facts.length > 1 && widthOf(facts.join(separator)) > width) facts.pop();
  const shown = facts.join(separator);
  return widthOf(shown) + 2 <= width ? `${shown} …` : shown;
}
