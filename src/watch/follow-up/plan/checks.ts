import { sanitizeLineForForge } from '../../../base/text/sanitize-for-forge.ts';
import { findUnfixableCause } from '../../../forge/checks/unfixable-checks.ts';
import { failsAlike, type PullCheck } from '../../../forge/reviews.ts';
import { isConventional, toConventionalTitle } from '../../../forge/text/conventional-commits.ts';
import { findTitleMarker } from '../../../forge/text/hold-markers.ts';
import { holdCauseOf } from '../../../view/concerns/head.ts';
import { hadNoAgent } from '../../../view/work.ts';
import type { Rule } from '../facts/fact.ts';
import { facts } from '../facts/table.ts';
import type { FailedCheck } from '../open-pull.ts';
import { type ChecksNeed, type FollowUpContext, findMergeChecksNeed } from '../pull-to-task.ts';
import { needsUpdateFirst, planUpdateForFailure } from './inherited-failures.ts';
import type { PlanInput } from './input.ts';
import { findMissingChecks } from './merge/requirements.ts';
import { hasOnlyTested } from './recheck.ts';
import {
  commentOnce,
  formatCodeSpans,
  type PullAction,
  type PullStep,
  performThenWait,
  unlessPerformed,
  waitStep,
} from './steps.ts';

export interface FixableChecks {
  readonly type: 'fixable';
  readonly need: ChecksNeed;
  readonly failures: readonly FailedCheck[];
}

/** Whether an agent has left the head with failing checks. CI's failure is then no news, and only a person's hint helps. */
export function hasAgentGivenUp({ work }: PlanInput): boolean {
  const step = work?.head?.checkedBy;
  return !!step && holdCauseOf(step) === 'change' && !hadNoAgent(step) && !hasOnlyTested(step);
}

/** Returns the failures of CI that have started no repair because the agent had given up. They go with the next request. */
export function* listWithheldFailures(input: PlanInput): Rule<readonly FailedCheck[]> {
  const failed = input.pull.checks.filter(({ state }) => state === 'failed');
  if (failed.length === 0 || !hasAgentGivenUp(input)) return [];
  const onBaseTip = yield* facts.baseTipChecks();
  const own = failed.filter((check) => !failsAlike(onBaseTip, check));
  return (yield* facts.failureDetails(own, input.pull.head)).filter((one) => findUnfixableCause(one) === null);
}

/**
 * Selects the failed checks that a commit can fix. Returns a step instead if an action or a wait must come first, and
 * null if no check can be fixed and a comment has said so.
 */
export function* triageFailedChecks(input: PlanInput, need: ChecksNeed): Rule<PullStep | FixableChecks | null> {
  const onBaseTip = yield* facts.baseTipChecks();
  const failsOnBase = (check: PullCheck): boolean => failsAlike(onBaseTip, check);
  const failedChecks = need.failedChecks.filter((check) => !failsOnBase(check));
  const baseFailureNames = need.failedChecks.filter(failsOnBase).map(({ name }) => name);
  // Every failed check also fails on the base branch. Keep polling: a fix on the base branch does not change the pull
  // request, so the poller would otherwise skip the pull request and miss the fix.
  if (failedChecks.length === 0)
    return commentOnce(input, { type: 'fails-on-base' }, baseFailureText(input, baseFailureNames)) ?? waitStep;
  if (!need.isFromQueue && (yield* needsUpdateFirst(input, failedChecks)))
    return yield* planUpdateForFailure(input, failedChecks);
  // Rerun first, in case the tests are flaky. Skip that for the merge queue, which does not wait for reruns.
  const rerunStep = need.isFromQueue
    ? null
    : performThenWait(input, { type: 'rerun', id: `rerun ${need.key}`, checks: failedChecks });
  if (rerunStep !== null) return rerunStep;
  const allFailures = yield* facts.failureDetails(failedChecks, need.key);
  const failures = allFailures.filter((failure) => findUnfixableCause(failure) === null);
  const unfixableStep = allFailures.map((failure) => planUnfixableCheck(input, failure)).find((step) => step !== null);
  return (
    unfixableStep ??
    (failures.length === 0 ? null : { type: 'fixable', need: { ...need, failedChecks, baseFailureNames }, failures })
  );
}

/**
 * Returns the step for a check that no commit can fix: retitle the pull request, wait for the check to restart after a
 * retitle, or post a comment.
 */
function planUnfixableCheck(input: PlanInput, failure: FailedCheck): PullStep | null {
  const cause = findUnfixableCause(failure);
  if (cause === null) return null;
  const { name, outputText, log, annotations } = failure;
  const needsConventionalTitle =
    cause === 'title' && /conventional|semantic|release type|\bfeat\b/i.test([name, outputText, log].join());
  // The type can complete a closing phrase, as in `fix: #12 is back`.
  const title = sanitizeLineForForge(toConventionalTitle(input.pull.title, []), 250);
  const retitleAction = { type: 'retitle', id: 'retitle', title } as const;
  const isRetitleNeededOrDone = !isConventional(input.pull.title) || unlessPerformed(input, retitleAction) === null;
  // `fix: WIP: …` would no longer block the merge.
  const mayRetitle = input.trackedPull.task !== null && findTitleMarker(input.pull.title) === undefined;
  const retitleStep =
    needsConventionalTitle && mayRetitle && isRetitleNeededOrDone ? performThenWait(input, retitleAction) : null;
  const explanation = explainUnfixableCause(cause, annotations);
  // Post one comment per cause: if the account is out of Actions minutes, a hundred jobs may fail alike.
  return (
    retitleStep ??
    commentOnce(input, { type: 'unfixable-check', cause }, `The check ${formatCodeSpans([name])} ${explanation}.`)
  );
}

function baseFailureText({ pull: { base }, mergeRules }: PlanInput, names: readonly string[]): string {
  const isBlocking = names.some((name) => mergeRules.requiredChecks.has(name));
  const requiredNotice = isBlocking ? ` A required check blocks the merge until \`${base}\` is fixed.` : '';
  const [noun, verb, pronoun] = names.length === 1 ? ['check', 'fails', 'it'] : ['checks', 'fail', 'them'];
  return `The ${noun} ${formatCodeSpans(names)} also ${verb} on \`${base}\`, so this pull request cannot fix ${pronoun}.${requiredNotice}`;
}

function* findQueueRemoval({ pull, queueState }: PlanInput) {
  const removal = queueState.type === 'removed' ? yield* facts.queueRemoval(queueState.eventId) : null;
  if (removal === null) return null;
  const isConflict = /conflict/i.test(removal.reason);
  // `findConflictNeed` handles conflicts with the base branch. If the pull request is mergeable, the conflict exists
  // only in the merge queue, so report it here.
  if (isConflict && pull.isMergeable !== true) return null;
  return { ...removal, isConflict, failedChecks: removal.checks.filter(({ state }) => state === 'failed') };
}

/** Checks that fail only in the merge queue get one repair for each head commit. */
export function* findQueueNeed(input: PlanInput, context: FollowUpContext): Rule<ChecksNeed | null> {
  const { failedChecks = [] } = (yield* findQueueRemoval(input)) ?? {};
  const need = failedChecks.length === 0 ? null : findMergeChecksNeed(input.pull, failedChecks, context);
  return need && { ...need, isFromQueue: true };
}

export function* planQueueRemovalComment(input: PlanInput): Rule<PullAction | null> {
  const { pull } = input;
  const removal = yield* findQueueRemoval(input);
  if (removal === null) return null;
  const { reason, testedCommit, checks, failedChecks, isConflict } = removal;
  const missingChecks = pull.areChecksComplete ? findMissingChecks(checks, input) : [];
  const cause = isConflict
    ? 'it conflicts with a pull request that was ahead of it'
    : failedChecks.length > 0
      ? `${formatCodeSpans(failedChecks.map(({ name }) => name))} failed in the queue`
      : missingChecks.length > 0
        ? `${formatCodeSpans(missingChecks)} must pass, but did not run in the queue. A workflow runs there only if it has the trigger \`merge_group\``
        : `GitHub’s reason is ${formatCodeSpans([reason])}`;
  const text = `The merge queue removed this pull request: ${cause}. Fix the cause, then add the pull request to the queue again.`;
  return commentOnce(input, { type: 'left-queue', commit: testedCommit ?? pull.head }, text);
}

function explainUnfixableCause(cause: string, annotations: readonly string[]): string {
  if (cause === 'start')
    return `never started, so no commit can fix it. ${annotations.length > 0 ? `The error is: ${formatCodeSpans(annotations.slice(0, 1))}.` : 'Open the check to see why.'} Fix the cause, then run the check again`;
  if (cause === 'quota')
    return 'fails because a quota of its service is used up, so no commit can fix it. Open the check to see which quota, and run the check again when the quota allows it';
  return `fails because of the ${cause} of this pull request, so no commit can fix it. Open the check to see what to change`;
}
