/** What branch protection requires of people, such as a code owner's review. The mesh cannot provide these things. */
import { clip } from '../../../../base/lines.ts';
import { countBlockingThreads, type PullCheck } from '../../../../forge/reviews.ts';
import { sanitizeSummary } from '../../../../forge/text/summary.ts';
import type { Requirement } from '../../../../view/merge-reason.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import type { PlanInput, PollInput } from '../input.ts';

/** How long after a push an expected check may take to appear. */
export const missingCheckTimeoutMs = 5 * 60_000;
/** For this long after a push, the pull request is read at every poll, because more checks may appear. */
const newHeadMs = 10 * 60_000;

export function* listRequirements(input: PlanInput): Rule<readonly Requirement[]> {
  const { pull, mergeRules, threads } = input;
  if (pull.isEmpty) return [{ type: 'no-changes', base: pull.base }];
  // The forge asks code owners for their review automatically, except on a draft.
  const owners = pull.pendingReviewerCount > 0 && !pull.isDraft ? yield* facts.missingCodeOwners() : [];
  const count = countBlockingThreads(threads, mergeRules);
  const waitingChecks = pull.checks.filter(
    (check) => mergeRules.requiredChecks.has(check.name) && check.obstacle === undefined && needsUserAction(check),
  );
  const mayStillReport =
    headAgeMs(input) < missingCheckTimeoutMs || pull.checks.some(({ state }) => state === 'running');
  const missingChecks = mayStillReport || !pull.areChecksComplete ? [] : findMissingChecks(pull.checks, input);
  return [
    ...waitingChecks.map(toWaitingCheck),
    ...missingChecks.map((name): Requirement => ({ type: 'required-check-absent', name })),
    ...(owners.length === 0 ? [] : [{ type: 'code-owner-review', owners } as const]),
    ...(count === 0 ? [] : [{ type: 'open-conversations', count } as const]),
  ];
}

const headAgeMs = ({ headSeenAt, now }: PlanInput): number => now - headSeenAt;

export const isHeadNew = (input: PlanInput): boolean => headAgeMs(input) < newHeadMs;

/** Returns the required checks that have not reported, for example because a path filter skips their workflow. */
export const findMissingChecks = (checks: readonly PullCheck[], { mergeRules }: PollInput): readonly string[] =>
  [...mergeRules.requiredChecks].filter((name) => !checks.some((check) => check.name === name));

/** Whether the check waits for a person. A pending commit status does not count: it may just as well be running. */
const needsUserAction = ({ state, pendingSince }: PullCheck): boolean =>
  state === 'stopped' || (state === 'waiting' && pendingSince === undefined);

const toWaitingCheck = ({ name, outputText }: PullCheck): Requirement => ({
  type: 'required-check-waits',
  name,
  output: sanitizeSummary(clip(outputText, 500)),
});
