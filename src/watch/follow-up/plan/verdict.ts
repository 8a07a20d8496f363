/** Keeps a pull request's description and draft state consistent with the test result of its head commit. */
import { hasSection, type VerdictSection, withSection } from '../../../forge/text/description.ts';
import { resultMarker } from '../../../forge/text/marker.ts';
import { needsApproval } from '../../../protocol/checks.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { TaskJson } from '../../../view/task-json.ts';
import { isEnded } from '../../../view/text/task-text.ts';
import { hasRunChecks, holdCauseOf, type Work } from '../../../view/work.ts';
import { describeHead } from '../../report/head-text.ts';
import type { Rule } from '../facts/fact.ts';
import { hasOpenTask, type PollInput, withThreads } from './input.ts';
import { findMissingChecks } from './merge/requirements.ts';
import { areOldFailuresAccepted, mayAcceptOldFailures } from './merge/result-warnings.ts';
import { hasRecheckLostTests } from './recheck.ts';
import { formatCodeSpans, type PullAction, unlessPerformed } from './steps.ts';

/** Updates the draft state and the shown test result, if a crash, a recheck or a push has left them outdated. */
export function* planVerdict(input: PollInput): Rule<PullAction | null> {
  if (input.trackedPull.task === null) return planHold(input) ?? planResultComment(input);
  return planHold(input) ?? planDescription(input) ?? (yield* planReady(input));
}

/** Converts a failing pull request to a draft and turns off auto-merge, once per commit, so that a person can undo it. */
function planHold(input: PollInput): PullAction | null {
  const { pull, work, holds, trackedPull } = input;
  const checkedBy = work?.head?.checkedBy;
  const cause = holdCauseOf(checkedBy);
  if (!checkedBy || cause === null || holds.commits.includes(pull.head)) return null;
  // If the base branch starts to fail, do not comment on every open pull request.
  if (cause === 'base' && isRecheck(checkedBy)) return null;
  // If the first commit failed, or the previous one failed in the same way, the pull request was already a draft. A
  // person has then marked it as ready, and the mesh respects that.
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

function toSection({ pull, work }: PollInput): VerdictSection | null {
  // While a task is publishing, the head may be its new commit, whose test result has not arrived yet.
  if (!work?.head || work.current.state === 'publishing') return null;
  const { verdict, checkedBy } = work.head;
  return {
    commit: pull.head,
    verdict,
    text: describeHead(work.head),
    cause: holdCauseOf(checkedBy),
    recheck: checkedBy && isRecheck(checkedBy) ? checkedBy.id.slice(0, 8) : undefined,
    // Show the cost only once the agent has ended. For an issue in parts, the list of parts shows the cost instead.
    costUsd: isEnded(work.current) && !work.origin.afterParts ? work.costUsd : null,
  };
}

function planDescription(input: PollInput): PullAction | null {
  const { pull, work, trackedPull } = input;
  const section = toSection(input);
  if (section === null) return null;
  const checkedBy = work?.head?.checkedBy;
  // An older version describes the first commit in another format. Keep that text, which is correct and has the logs.
  const isTrue = checkedBy?.id === trackedPull.task && !hasSection(pull.body);
  if (isTrue || withSection(pull.body, section) === pull.body) return null;
  const id = `describe ${pull.head} ${checkedBy?.id}${section.costUsd ? ` ${section.costUsd}` : ''}`;
  return unlessPerformed(input, { type: 'describe', id, section });
}

/** The mesh does not edit the description of somebody else's pull request. It keeps the test result in one comment. */
function planResultComment(input: PollInput): PullAction | null {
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

/**
 * Marks the mesh's draft as ready for review once the cause is gone. `markReady` does not touch a draft that a person
 * made.
 */
function* planReady(input: PollInput): Rule<PullAction | null> {
  const { pull, work, holds } = input;
  const checkedBy = work?.head?.checkedBy;
  if (!pull.isDraft || !checkedBy || hasOpenTask(input)) return null;
  // A pull request may be a draft for a cause that the result omits, such as deleted tests. Only a recheck ends that.
  const { verified, oldTests } = checkedBy.result ?? {};
  const endsHold = isRecheck(checkedBy) && (verified || !needsApproval(oldTests));
  const isCleared = !isHeld(input) && !hasRecheckLostTests(work) && (endsHold || !holds.commits.includes(pull.head));
  const hasCiPassed =
    pull.checks.length > 0 &&
    pull.checks.every(({ state }) => state === 'passed') &&
    findMissingChecks(pull.checks, input).length === 0;
  const isReady =
    isCleared ||
    (holdCauseOf(checkedBy) === 'base' && hasCiPassed) ||
    (!input.isStopped && mayAcceptOldFailures(input) && (yield* areOldFailuresAccepted(yield* withThreads(input))));
  if (!isReady) return null;
  return unlessPerformed(input, { type: 'ready', id: `ready ${checkedBy.id} ${holds.draftedAt}` });
}

/** Whether the test results block the merge. A failure keeps blocking later commits until they show that it is fixed. */
export function isHeld({ work }: Pick<PollInput, 'work'>): boolean {
  if (holdCauseOf(work?.head?.checkedBy) !== null) return true;
  if (work === null || work.head?.verdict === 'passed') return false;
  const sinceVerified = work.steps.slice(work.steps.findLastIndex(({ result }) => result?.verified) + 1);
  return sinceVerified.some((step) => (holdCauseOf(step) ?? 'base') !== 'base' && !isFixedOnHead(step, work));
}

/** Whether each check that failed in this task has passed on the head. Failed or removed tests need a verified result. */
function isFixedOnHead(step: TaskJson, { head, steps }: Work): boolean {
  const failed = step.result?.checks?.filter(({ result }) => result === 'failed') ?? [];
  if (holdCauseOf(step) !== 'change' || step.result?.failedTests !== undefined || failed.length === 0) return false;
  const { checks = [], isUpdateBuilt } = head?.checkedBy?.result ?? {};
  // A successful install has no entry in `checks`, so a passing build stands for it. An agent could have deleted a
  // check, so this applies only if no agent has pushed.
  const hasInstalled = isUpdateBuilt === true && steps.filter(hasRunChecks).every(isRecheck);
  return failed.every(({ command }) => {
    const onHead = checks.filter((check) => check.command === command);
    return onHead.length === 0 ? hasInstalled : onHead.every(({ result, tests }) => result === 'passed' && !tests);
  });
}
