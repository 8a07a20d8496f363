/** Keeps a pull request's description and draft state consistent with the test result of its head commit. */

import { hasSection, type VerdictSection, withSection } from '../../../forge/text/description.ts';
import { resultMarker } from '../../../forge/text/marker.ts';
import { needsApproval } from '../../../protocol/checks.ts';
import { shortTaskId } from '../../../protocol/values/short-ids.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import { addsNoFailure, overrulingText } from '../../../protocol/watching/merging.ts';
import { hasAcceptableFailures, hasConcern } from '../../../view/concerns/concerns.ts';
import { listFailedRows } from '../../../view/concerns/fixed-checks.ts';
import { hasRunChecks, holdCauseOf } from '../../../view/concerns/head.ts';
import { isHeld, removedTestsOf, wasPublishedWithOldFailures } from '../../../view/concerns/holds.ts';
import { awaitsAgent } from '../../../view/task/follow-ups.ts';
import type { TaskJson } from '../../../view/task-json.ts';
import { testProblemText } from '../../../view/text/checks/test-problem-text.ts';
import { findAgentWait } from '../../../view/text/placement/wait-reason.ts';
import { isEnded } from '../../../view/text/task-text.ts';
import { awaitsOtherPc, type Work } from '../../../view/work.ts';
import { describeHead } from '../../report/head-text.ts';
import { describeAgentWait } from '../../report/progress-text.ts';
import type { Rule } from '../facts/fact.ts';
import { facts } from '../facts/table.ts';
import { hasOpenTask, nextAnswerOf, type PollInput, withThreads } from './input.ts';
import { judgeMergeCommand } from './merge/approval.ts';
import { findRepairDelay, findSufficientApproval } from './merge/decide.ts';
import { findMissingChecks } from './merge/requirements.ts';
import { areObjectionsAccepted } from './merge/warnings/accepted-objections.ts';
import { isHoldAccepted, mayAcceptHold } from './merge/warnings/result-warnings.ts';
import { quietBaseMs } from './merge-line/arrange.ts';
import { isConflictRepair, maxUnattendedRepairs } from './merge-line/repairs.ts';
import { hasOnlyTested, hasRecheckLostTests } from './recheck.ts';
import { commentOnce, formatCodeSpans, type PullAction, unlessPerformed } from './steps.ts';

/** Updates the draft state and the shown test result, if a crash, a recheck or a push has left them outdated. */
export function* planVerdict(input: PollInput): Rule<PullAction | null> {
  const hold = planHold(input) ?? planFailedWaitComment(input);
  if (hold !== null) return hold;
  const section = yield* withConflictNote(toSection(input), input);
  if (input.trackedPull.task === null) return section && planResultComment(input, section);
  return (section && planDescription(input, section)) ?? (yield* planReady(input));
}

const conflictNotes = {
  'repair-waits': `issue-mesh resolves one conflict at a time, once the base branch has not changed for ${quietBaseMs / 60_000} minutes.`,
  'conflict-returns': `Agents have already resolved ${maxUnattendedRepairs} conflicts here, so issue-mesh waits for your comment or review.`,
};

/** Says why the repair of a conflict does not start. Null unless there is one that no PC takes. */
export function describeWaitingRepair(work: Work | null): string | null {
  const repair = work?.steps.find((step) => isConflictRepair(step) && awaitsAgent(step));
  if (repair === undefined) return null;
  const wait = findAgentWait(repair.waiting);
  const subject = wait === null ? 'a PC' : `an agent, because ${describeAgentWait(wait.causes)}`;
  return `Its repair waits for ${subject}. For details, run \`peer task ${shortTaskId(repair.id)}\`.`;
}

const withNote = (section: VerdictSection, note: string): VerdictSection => ({
  ...section,
  conflictNote: `**This pull request has a conflict.** ${note}`,
});

/** Says why the pull request's conflict stays. Returns null until the line has decided that. */
function* withConflictNote(section: VerdictSection | null, polled: PollInput): Rule<VerdictSection | null> {
  const waitingRepair = describeWaitingRepair(polled.work);
  if (section !== null && waitingRepair !== null) return withNote(section, waitingRepair);
  if (section === null || polled.conflictSeenAt === undefined) return section;
  const input = yield* withThreads(polled);
  const delay = yield* findRepairDelay(input);
  if (delay === null || (yield* findSufficientApproval(input))) return section;
  if (delay === 'repair-waits' && input.clearance.repair === undefined) return null;
  if (delay === 'repair-waits' && (yield* facts.hasRoutineConflict()) === true) return section;
  return withNote(section, `${conflictNotes[delay]} To have the conflict resolved now, comment \`/peer\`.`);
}

/** A note can come and go on one commit, so only the last action of the type counts as performed. */
function unlessShown(input: PollInput, type: 'describe' | 'show-result', section: VerdictSection): PullAction | null {
  const { commit, verdict, recheck, costUsd, conflictNote } = section;
  const id = [type, commit, input.work?.head?.checkedBy?.id, verdict, recheck, costUsd, conflictNote].join(' ');
  return input.performedActions.findLast((one) => one.id.startsWith(type))?.id === id ? null : { type, id, section };
}

/** Old failures that `/peer merge` can accept make no draft. */
const isAcceptable = ({ head, concerns }: Work): boolean =>
  holdCauseOf(head?.checkedBy) === 'base' && hasAcceptableFailures(concerns);

/** Makes a failing pull request a draft and turns off auto-merge. Acts once per commit, so a person can undo both. */
function planHold(input: PollInput): PullAction | null {
  const { pull, work, holds, trackedPull } = input;
  const checkedBy = work?.head?.checkedBy;
  const cause = holdCauseOf(checkedBy);
  if (!checkedBy || cause === null || holds.commits.includes(pull.head)) return null;
  // If a recheck fails because the base branch is broken, do nothing. Otherwise every open pull request gets a comment.
  // The same holds while an author is away. The result itself blocks the mesh's merge.
  const hasBaseBroken = cause === 'base' && !(trackedPull.task !== null && wasPublishedWithOldFailures(work.steps));
  if ((hasBaseBroken || cause === 'author') && isRecheck(checkedBy)) return null;
  // If the first commit failed, or the previous commit failed in the same way, the mesh has already made the pull
  // request a draft. If a person has since marked it as ready, do not make it a draft again.
  const previous = work.steps.slice(0, work.steps.indexOf(checkedBy)).findLast(hasRunChecks);
  const hadSameCause = holdCauseOf(previous) === cause && !addsNoFailure(previous?.result ?? {});
  const isKnown = hadSameCause || (cause === 'removed' && removedTestsOf(previous) > 0);
  const mayDraft = trackedPull.task !== null && previous !== undefined && !isKnown && !isAcceptable(work);
  if (pull.autoMergeBy === null && (pull.isDraft || !mayDraft)) return null;
  const reason = describeHold(input, checkedBy);
  return unlessPerformed(input, {
    type: 'hold',
    id: `hold ${pull.head}`,
    hold: { commit: pull.head, reason, mayDraft },
  });
}

/** A repair replaces the result in the description, so only this comment records what the awaited PC has found. */
function planFailedWaitComment(input: PollInput): PullAction | null {
  const { pull, work, trackedPull } = input;
  const checkedBy = work?.head?.checkedBy;
  if (!checkedBy || trackedPull.task === null || !pull.isDraft || holdCauseOf(checkedBy) !== 'change') return null;
  if (!work.steps.some((step) => step.result?.commit === pull.head && holdCauseOf(step) === 'author')) return null;
  const text = `**issue-mesh** has tested commit ${pull.head.slice(0, 7)} again, and ${describeHold(input, checkedBy)}`;
  return commentOnce(input, { type: 'failed-after-wait', commit: pull.head }, text);
}

function describeHold({ pull, work }: PollInput, step: TaskJson): string {
  const problem = step.result?.testProblem;
  if (holdCauseOf(step) === 'removed') return 'it removes or skips tests.';
  if (holdCauseOf(step) === 'author' && problem) return `${testProblemText(problem)}.`;
  const failed = listFailedRows(step).flatMap(({ command }) => command || []);
  const names = failed.length === 0 ? '' : ` (${formatCodeSpans(failed)})`;
  // Only the same PC's earlier pass shows that the base branch has brought the failure.
  const hasPassedBefore = work?.steps.some(
    ({ result, worker }) => result?.commit === pull.head && result.verified && worker === step.worker,
  );
  const text = `its checks fail${names}${hasPassedBefore ? ` when it is merged with ${formatCodeSpans([pull.base])}` : ''}.`;
  return holdCauseOf(step) === 'change' ? `${text} ${overrulingText}` : text;
}

function toSection({ pull, work }: PollInput): VerdictSection | null {
  // While a task is publishing, the head may be its new commit, whose test result has not arrived yet.
  if (!work?.head || work.current.state === 'publishing') return null;
  const { verdict, checkedBy } = work.head;
  const recheck = checkedBy && hasOnlyTested(checkedBy) ? shortTaskId(checkedBy.id) : undefined;
  return {
    commit: pull.head,
    verdict,
    text: describeHead(work.head, work.concerns),
    cause: holdCauseOf(checkedBy),
    isAcceptable: isAcceptable(work),
    // The PC that has run the checks may not have known of the objection, so its text is replaced too.
    recheck:
      checkedBy && hasConcern(work.concerns, 'open-objection') ? `contested-${shortTaskId(checkedBy.id)}` : recheck,
    // Show the cost only once the agent has ended. If the issue was split into parts, their list shows the cost.
    costUsd: isEnded(work.current) && !work.origin.afterParts ? work.costUsd : null,
  };
}

function planDescription(input: PollInput, section: VerdictSection): PullAction | null {
  const { pull, work, trackedPull } = input;
  const checkedBy = work?.head?.checkedBy;
  // Older versions of issue-mesh put the test result in the description without a marked section. If the head's result
  // still comes from the task that opened the pull request, keep that text: it is up to date and includes logs.
  const hasCurrentOldResult = checkedBy?.id === trackedPull.task && !hasSection(pull.body);
  if (hasCurrentOldResult || withSection(pull.body, section) === pull.body) return null;
  return unlessShown(input, 'describe', section);
}

/** The mesh does not edit the description of somebody else's pull request. It keeps the test result in one comment. */
function planResultComment(input: PollInput, section: VerdictSection): PullAction | null {
  const { pull, work } = input;
  const hasComment = pull.conversation.some(({ body }) => body.startsWith(resultMarker));
  if (pull.fork !== null || (section.verdict === 'unchecked' && !hasComment)) return null;
  const repairs = work?.steps.filter((step) => isConflictRepair(step) && hasRunChecks(step)) ?? [];
  const resolutions = repairs.flatMap(({ result }) => result?.commit ?? []);
  return unlessShown(input, 'show-result', { ...section, resolutions });
}

/**
 * Marks a draft as ready for review once the reason for the draft, such as failing tests, is gone. If a person made the
 * pull request a draft, `markReady` leaves it a draft.
 */
export function* planReady(input: PollInput): Rule<PullAction | null> {
  const { pull, work, holds } = input;
  const checkedBy = work?.head?.checkedBy;
  if (!pull.isDraft || !checkedBy || hasOpenTask(input)) return null;
  if (work !== null && awaitsOtherPc(work)) {
    if (input.isStopped || nextAnswerOf(input)?.type !== 'person') return null;
    const planInput = yield* withThreads(input);
    return (yield* areObjectionsAccepted(planInput, yield* judgeMergeCommand(planInput))) ? toReadyAction(input) : null;
  }
  // If the mesh made the pull request a draft at this commit, require a recheck. The result of an agent's task is not
  // enough, because it omits some reasons for a draft, such as deleted tests.
  const { verified, oldTests } = checkedBy.result ?? {};
  const endsHold = hasOnlyTested(checkedBy) && (verified || !needsApproval(oldTests));
  const isCleared =
    !isHeld(input.work) && !hasRecheckLostTests(work) && (endsHold || !holds.commits.includes(pull.head));
  const hasCiPassed =
    pull.checks.length > 0 &&
    pull.checks.every(({ state }) => state === 'passed') &&
    findMissingChecks(pull.checks, input).length === 0;
  const isReady =
    isCleared ||
    isAcceptable(work) ||
    (holdCauseOf(checkedBy) === 'base' && hasCiPassed) ||
    (!input.isStopped && mayAcceptHold(input) && (yield* isHoldAccepted(yield* withThreads(input))));
  return isReady ? toReadyAction(input) : null;
}

const toReadyAction = (input: PollInput): PullAction | null =>
  unlessPerformed(input, { type: 'ready', id: `ready ${input.work?.head?.checkedBy?.id} ${input.holds.draftedAt}` });
