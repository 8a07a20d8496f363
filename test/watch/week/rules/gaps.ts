import type { Settings } from '../settings.ts';

type Gap = readonly [violation: RegExp, appliesTo: (settings: Settings) => boolean];

/**
 * The violations that are known limits of the product. Delete a line to enforce it.
 * WEEK_GAPS=none enforces all.
 */
const gaps: readonly Gap[] = [
  // No feed has reviews. On somebody else's pull request, the mesh reads them only after a comment or the label.
  [/^rule 2: .* on the unfollowed pull request/, () => true],
  // A stranger's request during the work gets no reaction, but gets one once that work is pruned.
  [
    /^rule (5: one more poll reacts|16: .* refusal)/,
    ({ hasStrangers, endedKept }) => hasStrangers && endedKept !== null,
  ],
  // Two sides post an answer in the same second, and the request that would find the duplicate is lost.
  [/^rule 5: said twice: .*answer to/, ({ hasTwoSides = false, hasFaults }) => hasTwoSides && hasFaults],
  // After a stop and a `/peer merge`, only a later poller lists the requests that the merge has dropped.
  [/^rule 5: one more poll posts .* was merged before/, ({ endedKept }) => endedKept !== null],
];

/** `restarts.test.ts` avoids the weeks in which a restart is known to matter. Delete a line to enforce it. */
export const restartGaps: Partial<Settings> = {
  endedKept: null,
  // A running poller still knows a deleted command until it reads that issue again.
  hasDeletions: false,
};

export const isKnownGap = (violation: string, settings: Settings): boolean =>
  process.env.WEEK_GAPS !== 'none' &&
  gaps.some(([pattern, appliesTo]) => pattern.test(violation) && appliesTo(settings));
