import type { Settings } from '../settings.ts';

type Gap = readonly [violation: RegExp, appliesTo: (settings: Settings) => boolean];

/** The violations that the mesh is known to commit. Delete a line to enforce it. WEEK_GAPS=none enforces all. */
const gaps: readonly Gap[] = [
  // A command during the work, or a label on somebody else's pull request, may get no answer.
  [/^rule 15:/, () => true],
  // On somebody else's pull request, `/peer` in a review is overheard until a comment or the label has come.
  [/^rule 2: .* on the pull request/, () => true],
  // A new poller judges old commands by the tasks of today, and refuses those that were carried out.
  [/^rule (5: one more poll|16:)/, ({ endedKept }) => endedKept !== null],
  // A stranger's command during the work is refused only by a later poller.
  [/^rule (5: one more poll reacts|16: .* refusal)/, ({ hasStrangers }) => hasStrangers],
  // A poller may still act on a deleted command, which a new poller does not know.
  [/^rule (5: one more poll|16:)/, ({ hasDeletions }) => hasDeletions],
  // With a quote or a signature, a bare command counts as a request.
  [/^rule (7|10|17):/, ({ hasBareEmails }) => hasBareEmails],
];

/** `restarts.test.ts` avoids the weeks in which a restart is known to matter. Delete a line to enforce it. */
export const restartGaps: Partial<Settings> = {
  endedKept: null,
  hasStrangers: false,
  hasDeletions: false,
};

export const isKnownGap = (violation: string, settings: Settings): boolean =>
  process.env.WEEK_GAPS !== 'none' &&
  gaps.some(([pattern, appliesTo]) => pattern.test(violation) && appliesTo(settings));
