/** Keeps a pull request in line with the verdict of its head commit. A worker does the same when it pushes. */
import { hasSection, type VerdictSection, withSection } from '../../../forge/text/description.ts';
import { resultMarker } from '../../../forge/text/marker.ts';
import { needsApproval } from '../../../protocol/checks.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import { isEnded } from '../../../view/text/task-text.ts';
import { hasRunChecks, holdCauseOf } from '../../../view/work.ts';
import { describeHead } from '../../report/head-text.ts';
import { findMissingChecks } from './merge/requirements.ts';
import { areOldFailuresAccepted, mayAcceptOldFailures } from './merge/result-warnings.ts';
import { isRecheckBlind } from './recheck.ts';
import { formatCodeSpans, type PlanInput, type PullAction, type PullQuery, unlessPerformed } from './state.ts';

/** Returns the next correction of what a person's push, a crash or an older PC has left behind. */
export const planVerdict = (input: PlanInput): PullAction | PullQuery | null =>
  planHold(input) ??
  (input.trackedPull.task === null ? planResultComment(input) : (planDescription(input) ?? planReady(input)));

/** Each commit is held once, so a person can overrule the mesh. */
function planHold(input: PlanInput): PullAction | null {
  const { pull, work, holds, trackedPull } = input;
  const checkedBy = work?.head?.checkedBy;
  const cause = holdCauseOf(checkedBy);
  if (!checkedBy || cause === null || holds.commits.includes(pull.head)) return null;
  // A base branch that turns red is no reason to write on every pull request.
  if (cause === 'base' && isRecheck(checkedBy)) return null;
  // A first commit that fails opens as a draft. If it is none, or the cause is an old one, a person has ended the draft.
  const previous = work.steps.slice(0, work.steps.indexOf(checkedBy)).findLast(hasRunChecks);
  const mayDraft = trackedPull.task !== null && previous !== undefined && holdCauseOf(previous) !== cause;
  if (pull.autoMergeBy === null && (pull.isDraft || !mayDraft)) return null;
  const place = isRecheck(checkedBy) ? ` when it is merged with ${formatCodeSpans([pull.base])}` : '';
  const reason = cause === 'removed' ? 'it removes or skips tests.' : `its checks fail${place}.`;
  return unlessPerformed(input, {
    type: 'hold',
    id: `hold ${pull.head}`,
    hold: { commit: pull.head, reason, mayDraft },
  });
}

function toSection({ pull, work }: PlanInput): VerdictSection | null {
  // The head may be the commit that is being published, whose verdict the mesh does not have yet.
  if (!work?.head || work.current.state === 'publishing') return null;
  const { verdict, checkedBy } = work.head;
  return {
    commit: pull.head,
    verdict,
    text: describeHead(work.head),
    cause: holdCauseOf(checkedBy),
    recheck: checkedBy && isRecheck(checkedBy) ? checkedBy.id.slice(0, 8) : undefined,
    // The cost of a running agent changes all the time. The list of parts has the total cost of an issue in parts.
    costUsd: isEnded(work.current) && !work.origin.afterParts ? work.costUsd : null,
  };
}

function planDescription(input: PlanInput): PullAction | null {
  const { pull, work, trackedPull } = input;
  const section = toSection(input);
  if (section === null) return null;
  const checkedBy = work?.head?.checkedBy;
  // What an older PC wrote about the first commit is true, and has the logs.
  const isTrue = checkedBy?.id === trackedPull.task && !hasSection(pull.body);
  if (isTrue || withSection(pull.body, section) === pull.body) return null;
  const id = `describe ${pull.head} ${checkedBy?.id}${section.costUsd ? ` ${section.costUsd}` : ''}`;
  return unlessPerformed(input, { type: 'describe', id, section });
}

/** The description of somebody else's pull request is theirs, so the result is one comment that the mesh keeps current. */
function planResultComment(input: PlanInput): PullAction | null {
  const { pull, work } = input;
  const section = toSection(input);
  const hasComment = pull.conversation.some(({ body }) => body.startsWith(resultMarker));
  if (section === null || pull.fork !== null || (section.verdict === 'unchecked' && !hasComment)) return null;
  return unlessPerformed(input, {
    type: 'show-result',
    id: `result ${pull.head} ${work?.head?.checkedBy?.id}`,
    section,
  });
}

/** `markReady` leaves a draft that a person has made. */
function planReady(input: PlanInput): PullAction | PullQuery | null {
  const { pull, work, holds, tasks } = input;
  const checkedBy = work?.head?.checkedBy;
  if (!pull.isDraft || !checkedBy || tasks.some(({ hasEnded }) => !hasEnded)) return null;
  // A worker may hold a commit for a reason that its result does not show, such as deleted tests that it could not count.
  const { verified, oldTests } = checkedBy.result ?? {};
  const endsHold = isRecheck(checkedBy) && (verified || !needsApproval(oldTests));
  const isCleared = !isHeld(input) && !isRecheckBlind(work) && (endsHold || !holds.commits.includes(pull.head));
  const hasCiPassed =
    pull.checks.length > 0 &&
    pull.checks.every(({ state }) => state === 'passed') &&
    findMissingChecks(pull.checks, input).length === 0;
  const isReady =
    isCleared ||
    (holdCauseOf(checkedBy) === 'base' && hasCiPassed) ||
    (!input.isStopped && mayAcceptOldFailures(input) && areOldFailuresAccepted(input));
  if (isReady !== true) return isReady || null;
  return unlessPerformed(input, { type: 'ready', id: `ready ${checkedBy.id} ${holds.draftedAt}` });
}

/** Whether the head's verdict forbids a merge. After a change has failed, only checks that pass clear it. */
export function isHeld({ work }: PlanInput): boolean {
  if (holdCauseOf(work?.head?.checkedBy) !== null) return true;
  if (work?.head?.verdict === 'passed') return false;
  const deciding = work?.steps.findLast((step) => step.result?.verified || (holdCauseOf(step) ?? 'base') !== 'base');
  return holdCauseOf(deciding) !== null;
}
