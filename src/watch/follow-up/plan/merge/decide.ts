/**
 * The mesh merges a pull request that has an approval, no blocker, no unaccepted warning, and nothing left to wait for.
 * `decideMerge` runs at each poll, and once more right before the merge. See docs/guides/merging.md.
 */

import { findHoldLabel, findTitleMarker } from '../../../../forge/text/hold-markers.ts';
import { isRecheck } from '../../../../protocol/values/task-key.ts';
import { hasRunChecks } from '../../../../view/concerns/head.ts';
import { isHeld } from '../../../../view/concerns/holds.ts';
import type { MergeReason, MergeReasonType, Requirement } from '../../../../view/merge-reason.ts';
import { isEnded } from '../../../../view/text/task-text.ts';
import { awaitsOtherPc } from '../../../../view/work.ts';
import { isListedBot } from '../../../commands/access/bots.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import { findMergeChecksNeed } from '../../pull-to-task.ts';
import { isLeftToBot } from '../bot-updates.ts';
import { buildFollowUpContext, findWaitingRequest } from '../context.ts';
import { hasOpenTask, nextAnswerOf, type PlanInput } from '../input.ts';
import type { NeededRepair } from '../merge-line/arrange.ts';
import { isRepairUpToLine, judgeUnattendedRepair } from '../merge-line/repairs.ts';
import { canRecheck, endOf, findOpenRecheck, isBaseTooBusy, isVerdictCurrent } from '../recheck.ts';
import { hasOpenBotFindings } from '../requests/review-bots.ts';
import {
  type ApprovalState,
  approvalOf,
  findMergeCommand,
  isWithdrawn,
  judgeApprovals,
  judgeMergeCommand,
  listDecisions,
  wasReportedAsCancelled,
} from './approval.ts';
import { isCiOverdue, judgeCi } from './ci.ts';
import { findLabelObstacle } from './label-evidence.ts';
import { listAgentRepairs } from './repair-loss.ts';
import { listRequirements } from './requirements.ts';
import { groupWarnings, type KeyedWarning } from './warnings/acceptance.ts';
import { listSettingsWarnings } from './warnings/edited-settings.ts';
import { listForgeWarnings } from './warnings/forge-warnings.ts';
import { isHoldAccepted, listResultWarnings, mayAcceptHold } from './warnings/result-warnings.ts';

export interface MergeDecision {
  /** The first reason why the pull request cannot be merged. Null if the mesh merges it now. */
  readonly reason: MergeReason | null;
  /** If `reason` is a warning, these are all the warnings that a `/peer merge` must accept. */
  readonly warnings?: readonly KeyedWarning[];
  readonly requirements: readonly Requirement[];
  /** Absent if a rule has blocked the merge before any rule asked for the approval. */
  readonly approval?: ApprovalState | undefined;
}

interface MergeInput extends PlanInput, Pick<MergeDecision, 'requirements'> {
  approval(): Rule<ApprovalState>;
}

/** What one rule has against the merge. Null if the rule has no objection. */
type Finding = MergeReason | { readonly type: 'warnings'; readonly warnings: readonly KeyedWarning[] } | null;

type MergeRule = (input: MergeInput) => Finding | Rule<Finding>;

const rulesOfWork: readonly MergeRule[] = [
  ({ isStopped }) => (isStopped ? { type: 'stopped' } : null),
  (input) => (isAgentWorking(input) ? { type: 'agent-working' } : null),
  (input) => (findWaitingRequest(input) ? { type: 'request-waiting' } : null),
];

/** The first rule with a finding decides. If no rule has a finding, the mesh merges. */
const orderedRules: readonly MergeRule[] = [
  ...rulesOfWork,
  findUnreportedLoss,
  findOpenObjection,
  findDraft,
  findConflict,
  // Report an empty pull request before its failed tests, because it should be closed and not fixed.
  ({ pull }) => (pull.isEmpty ? { type: 'no-changes', base: pull.base } : null),
  (input) => (haveTestsFailed(input) ? { type: 'tests-failed' } : null),
  findRequestedChanges,
  findChecksFileEdit,
  findUnknownTask,
  findCancellationOrHold,
  findEndedBase,
  findWarnings,
  findLabelObstacle,
  findQueueReason,
  ({ requirements }) => requirements[0] ?? null,
  findMissingApproval,
  // Only a pull request with a valid approval gets this far.
  findRequiredReview,
  findAskedReviewers,
  findCiReason,
  findUnmetProtection,
  findRefusal,
  findOwnStep,
  ({ hasUnreadClaims }) => (hasUnreadClaims ? { type: 'claims-unread' } : null),
];

/** The rules that would still need a person once a conflict is resolved. */
const rulesAfterRepair: readonly MergeRule[] = [
  findAbsentAuthor,
  findRequestedChanges,
  findChecksFileEdit,
  findCancellationOrHold,
  findEndedBase,
  findWarnings,
  ({ requirements }) =>
    requirements.find(({ type }) => type === 'open-conversations' || type === 'required-check-waits') ?? null,
  findMissingApproval,
  findRequiredReview,
  findAskedReviewers,
  findFailureBesideConflict,
];

/** The rules that keep `peer merge` from approving: the head will be replaced, or the mesh may not merge it. */
export const rulesBeforeApproval: readonly MergeRule[] = [
  ...rulesOfWork,
  (input) => (hasFailure(input) ? { type: 'tests-failed' } : null),
  findFailedCheck,
  ({ pull, work, trackedPull }) => {
    const waitsAsOwnDraft = work !== null && awaitsOtherPc(work) && trackedPull.task !== null;
    return pull.isDraft && !waitsAsOwnDraft ? { type: 'draft' } : null;
  },
  ({ mayMerge }) => (mayMerge ? null : { type: 'by-hand' }),
  findChecksFileEdit,
  findUnknownTask,
];

/** A new commit on the pull request's branch is the usual remedy for these reasons. */
export const reasonsForPush: readonly MergeReasonType[] = [
  'conflict',
  'tests-failed',
  'check-failed',
  'updating',
  'unapproved-behind',
];

/** Bounds for the delay before retrying a merge that the forge has refused. The delay doubles with each refusal. */
export const retryDelayMs = { min: 2_000, max: 10 * 60_000 };
/** How long the forge may take to get ready for a merge, or to update a branch, before the mesh reports a problem. */
export const forgePatienceMs = 2 * 60_000;

export function* decideMerge(input: PlanInput, rules = orderedRules): Rule<MergeDecision> {
  const requirements = yield* listRequirements(input);
  let approval: ApprovalState | undefined;
  const mergeInput: MergeInput = {
    ...input,
    requirements,
    *approval() {
      approval ??= yield* judgeApprovals(input);
      return approval;
    },
  };
  for (const rule of rules) {
    const result = rule(mergeInput);
    const finding = result !== null && 'next' in result ? yield* result : result;
    if (finding === null) continue;
    if (finding.type === 'warnings') {
      const { warnings } = finding;
      return { reason: groupWarnings(warnings)[0] ?? { type: 'forge-pending' }, warnings, requirements, approval };
    }
    const longLivedHead = reasonsForPush.includes(finding.type) ? yield* findLongLivedHead(input) : null;
    return { reason: longLivedHead ?? finding, requirements, approval };
  }
  return { reason: null, requirements, approval };
}

/** Returns the approval if the merge needs nothing more from a person, or if the forge cannot tell yet. */
export function* findSufficientApproval(input: PlanInput): Rule<ApprovalState | null> {
  if (input.pull.isDraft && !isDraftPassing(input)) return null;
  const { reason, approval = null } = yield* decideMerge(input, rulesAfterRepair);
  return reason === null || (reason.type === 'forge-pending' && approval?.type === 'unknown') ? approval : null;
}

/** Lists all that a person must remove, whatever comes first. `decideMerge` names only one reason, such as a conflict. */
export function* listBlockers(input: PlanInput): Rule<readonly MergeReason[]> {
  const reasons = [...listHolds(input.pull), ...(yield* listRequirements(input))];
  for (const rule of [findRequestedChanges, findEndedBase, findRequiredReview]) {
    const { reason } = yield* decideMerge(input, [rule]);
    if (reason !== null) reasons.push(reason);
  }
  // A required check may not start on a commit with a conflict.
  return reasons.filter(({ type }) => type !== 'required-check-absent' || input.pull.isMergeable !== false);
}

/** Whether the mesh has made the pull request a draft, and is about to get the result that ends the draft. */
function isDraftPassing(input: PlanInput): boolean {
  const next = nextAnswerOf(input)?.type;
  return input.trackedPull.task !== null && (next === 'ask' || next === 'any-pc');
}

/** Whether the merge needs nothing more from a person once the awaited PCs have passed the head. */
export function* isApprovedDuringWait(input: PlanInput): Rule<boolean> {
  const rules = rulesAfterRepair.filter((rule) => rule !== findAbsentAuthor);
  return (yield* decideMerge(input, rules)).reason === null;
}

/** Returns the conflict repair that the line must allow first. Null if there is none, or if a person has asked for it. */
export function* findNeededRepair(input: PlanInput): Rule<NeededRepair | 'limit-reached' | null> {
  if (!(yield* isRepairUpToLine(input))) return null;
  const since = input.conflictSeenAt ?? input.now;
  return (yield* findSufficientApproval(input))
    ? { stage: 'needed', since }
    : yield* judgeUnattendedRepair(input, since);
}

/** Says why the line does not let the mesh repair the pull request's conflict now. */
export function* findRepairDelay(input: PlanInput): Rule<'repair-waits' | 'conflict-returns' | null> {
  const repair = yield* findNeededRepair(input);
  if (repair === 'limit-reached') return 'conflict-returns';
  return repair === null || input.clearance.repair === 'now' ? null : 'repair-waits';
}

/** The mesh never updates or repairs a long-lived branch such as `develop`. See `forge/pulls/long-lived.ts`. */
export function* findLongLivedHead({ pull }: PlanInput): Rule<MergeReason | null> {
  const isLongLived = pull.fork === null && (yield* facts.isHeadLongLived());
  return isLongLived ? { type: 'long-lived-head', branch: pull.branch } : null;
}

const isAgentWorking = (input: PlanInput): boolean =>
  hasOpenTask(input) || (input.work !== null && !isRecheck(input.work.current) && !isEnded(input.work.current));

const haveTestsFailed = (input: PlanInput): boolean => isVerdictCurrent(input.work, input.baseTip) && hasFailure(input);

/** A wait is no failure: `findOpenObjection` and the warnings block its merge. */
const hasFailure = (input: PlanInput): boolean =>
  isHeld(input.work) && !input.work?.head?.wait && !mayAcceptHold(input);

/** A repair that loses the change may also leave a draft or an empty pull request. Neither may hide the loss. */
function* findUnreportedLoss(input: MergeInput): Rule<Finding> {
  if (listAgentRepairs(input).length === 0) return null;
  const state = yield* judgeApprovals(input);
  if (state.type !== 'cancelled' || state.reason.type !== 'change-undone') return null;
  return wasReportedAsCancelled(input, state.approval) ? null : yield* findCancellationOrHold(input);
}

/** W7: the merge waits for the PC that must answer. If that PC cannot be asked, `findWarnings` has a warning. */
function* findOpenObjection(input: MergeInput): Rule<Finding> {
  const next = nextAnswerOf(input)?.type;
  // No PC can test a commit with a conflict.
  if (next === undefined || next === 'later' || input.pull.isMergeable === false || input.pull.isEmpty) return null;
  // The wait may last for days, and nobody must rely on an approval that has ended meanwhile.
  if ((yield* input.approval()).type === 'cancelled') return yield* findCancellationOrHold(input);
  // The draft must not hide the warning, because accepting the warning ends the draft.
  if (next === 'person') return input.pull.isDraft ? yield* findWarnings(input) : null;
  const hasNoTryLeft = next === 'any-pc' && findOpenRecheck(input.work) === undefined && !canRecheck(input);
  return hasNoTryLeft && !input.isMeshFull
    ? { type: 'recheck-failed', isMergeOnly: input.isMergeOnly }
    : { type: 'awaits-author' };
}

function findAbsentAuthor(input: PlanInput): Finding {
  return nextAnswerOf(input)?.type === 'away' ? { type: 'awaits-author' } : null;
}

function* findDraft(input: MergeInput): Rule<Finding> {
  if (!input.pull.isDraft) return null;
  // If `/peer merge` came before failing or removed tests were reported, it has not accepted them. Return the warning
  // about those tests, which tells the person more than the reason "draft".
  const isTooEarly = mayAcceptHold(input) && findMergeCommand(input) && !(yield* isHoldAccepted(input));
  const warnings = isTooEarly && (yield* findWarnings({ ...input, approval: () => judgeMergeCommand(input) }));
  return warnings || { type: 'draft', ...(input.trackedPull.task !== null && hasFailure(input) && { isHeld: true }) };
}

function* findConflict(input: PlanInput): Rule<Finding> {
  const delay = yield* findRepairDelay(input);
  if (delay !== null) return { type: delay };
  if (input.pull.isMergeable !== false) return null;
  return { type: (yield* isLeftToBot(input)) ? 'bot-rebases' : 'conflict' };
}

function findRequestedChanges(input: PlanInput): Finding {
  const isOpen = listDecisions(input, 'changes-requested').some((review) => !isWithdrawn(input, review));
  return isOpen ? { type: 'changes-requested' } : null;
}

/** Only a person may merge a change of `.peer/checks.yml`. Otherwise a pull request could choose its own checks. */
function* findChecksFileEdit({ approval }: MergeInput): Rule<Finding> {
  const isApproved = (yield* approval()).type === 'given';
  return isApproved && (yield* facts.editsChecksFile()) ? { type: 'edits-checks-file' } : null;
}

/** The result of a task that only a missing PC knows may have a warning, such as work that was left out (C6). */
function* findUnknownTask({ knowsEndOf, approval }: MergeInput): Rule<Finding> {
  if (knowsEndOf === undefined || (yield* approval()).type !== 'given') return null;
  return (yield* facts.tasksOfCommits()).every(knowsEndOf) ? null : { type: 'unknown-task' };
}

/** Lists the label and the marker in the title that block the merge. */
export function listHolds({ labels, title }: Pick<PlanInput['pull'], 'labels' | 'title'>): readonly MergeReason[] {
  const [label, marker] = [findHoldLabel(labels), findTitleMarker(title)];
  return [
    ...(label === undefined ? [] : [{ type: 'hold-label', label } as const]),
    ...(marker === undefined ? [] : [{ type: 'hold-title', marker } as const]),
  ];
}

function* findCancellationOrHold(input: MergeInput): Rule<Finding> {
  const { pull, approval } = input;
  const state = yield* approval();
  if (state.type === 'cancelled')
    return state.reason.type === 'bot-review' && hasOpenBotFindings(input) ? { type: 'bot-findings' } : state.reason;
  return listHolds(pull)[0] ?? (state.type === 'unknown' ? { type: 'forge-pending' } : null);
}

/** Blocks the merge if the base branch's own pull request has ended, because the change would never reach `main`. */
function* findEndedBase({ pull, approval }: MergeInput): Rule<Finding> {
  const endedPull = (yield* approval()).type === 'given' ? yield* facts.endedPullOfBase() : null;
  return endedPull === null ? null : { type: 'base-ended', base: pull.base, pull: endedPull };
}

/** Lists the open warnings that are not about CI. `unknown` means that git has not answered yet. */
export function* listChangeWarnings(input: PlanInput, state: ApprovalState): Rule<readonly KeyedWarning[] | 'unknown'> {
  const ofSettings = yield* listSettingsWarnings(input, state);
  if (ofSettings === 'unknown') return ofSettings;
  return [...(yield* listForgeWarnings(input, state)), ...(yield* listResultWarnings(input, state)), ...ofSettings];
}

/** Returns the warnings about the change together with those about CI, so that one `/peer merge` accepts all. */
function* findWarnings(input: MergeInput): Rule<Finding> {
  const state = yield* input.approval();
  const warnings = yield* listChangeWarnings(input, state);
  if (warnings === 'unknown') return { type: 'forge-pending' };
  if (warnings.length === 0) return null;
  if (state.type !== 'given') return { type: 'warnings', warnings };
  const ci = yield* judgeCi(input, state);
  return ci.blocker ?? { type: 'warnings', warnings: [...warnings, ...ci.warnings] };
}

function* findQueueReason({ queueState, work, askedAt, hadMergeLabel, approval }: MergeInput): Rule<Finding> {
  if (queueState.type === 'none') return null;
  const state = yield* approval();
  if (queueState.type === 'queued')
    return { type: hadMergeLabel && state.type === 'missing' ? 'label-removed' : 'in-queue' };
  const lastPush = work?.steps.findLast((step) => !isRecheck(step) && hasRunChecks(step));
  const renewedAt = Math.max(approvalOf(state)?.at ?? 0, askedAt ?? 0, endOf(lastPush));
  return renewedAt < queueState.at ? { type: 'left-queue' } : null;
}

/** Blocks every merge that has no valid approval, with the reason that tells a person what to do next. */
function* findMissingApproval(input: MergeInput): Rule<Finding> {
  const { pull, work, baseTip, mayMerge, autoMerge, approval } = input;
  if ((yield* approval()).type === 'given') return null;
  if (hasOpenBotFindings(input)) return { type: 'bot-findings' };
  if (autoMerge !== 'off')
    return { type: (yield* facts.protection()).demand === 'nothing' ? 'unprotected' : 'review-required' };
  if (findOpenRecheck(work) !== undefined) return { type: 'rechecking' };
  if (!mayMerge) return { type: 'by-hand' };
  if (pull.isBehind) return { type: 'unapproved-behind' };
  if (!isVerdictCurrent(work, baseTip))
    return { type: work?.head?.checkedBy ? 'unapproved-old-result' : 'unapproved-untested' };
  return { type: pull.isMergeable === null ? 'forge-pending' : 'not-approved' };
}

function* findRequiredReview(input: PlanInput): Rule<Finding> {
  if ((yield* facts.protection()).wait !== 'review') return null;
  const requests = listDecisions(input, 'changes-requested');
  const areAllWithdrawn = requests.length > 0 && requests.every((review) => isWithdrawn(input, review));
  return { type: areAllWithdrawn ? 'changes-requested' : 'review-required' };
}

/** Only a `/peer merge` after the request passes over a reviewer. */
function* findAskedReviewers(input: PlanInput): Rule<Finding> {
  const { pull, restriction } = input;
  if (pull.pendingReviewerCount === 0) return null;
  const command = yield* judgeMergeCommand(input);
  const passedAt = command.type === 'given' ? command.approval.at : 0;
  const names = (yield* facts.reviewRequests())
    .filter(({ name, at }) => at >= passedAt && !isListedBot(restriction, name))
    .map(({ name }) => name);
  return names.length === 0 ? null : { type: 'review-requested', names };
}

function* findFailedCheck(input: MergeInput): Rule<Finding> {
  const { blocker } = yield* judgeCi(input, yield* input.approval());
  return blocker?.type === 'required-run-stuck' || blocker?.type === 'required-check-late' ? null : blocker;
}

function* findCiReason(input: MergeInput): Rule<Finding> {
  const { blocker, warnings, isPending } = yield* judgeCi(input, yield* input.approval());
  if (blocker !== null) return blocker;
  if (warnings.length === 0) return isPending ? { type: 'checks-running' } : null;
  // Test an untested pull request before listing its warnings, because the test result may add more warnings.
  const isTestDue = !input.work?.head?.checkedBy && !input.pull.isBehind && canRecheck(input);
  return (isTestDue && findOwnStep(input)) || { type: 'warnings', warnings };
}

/** Returns a problem with the checks that the agents will not fix. CI may not start at all on a commit with a conflict. */
function* findFailureBesideConflict(input: MergeInput): Rule<Finding> {
  const { pull, conflictSeenAt } = input;
  if (conflictSeenAt === undefined || hasOpenTask(input)) return null;
  if (hasFailure(input)) return { type: 'tests-failed' };
  if (pull.checks.every(({ state }) => state === 'passed')) return null;
  const { blocker, warnings } = yield* judgeCi(input, yield* input.approval());
  if (blocker?.type === 'check-failed' && findMergeChecksNeed(pull, [], buildFollowUpContext(input))) return null;
  return blocker ?? (warnings.length > 0 ? { type: 'warnings', warnings } : null);
}

function* findUnmetProtection(input: PlanInput): Rule<Finding> {
  const { wait } = yield* facts.protection();
  if (wait === null) return null;
  if (wait !== 'ci') return { type: wait === 'forge' ? 'forge-pending' : 'rule-not-met' };
  // The mesh ignores a check that also fails on the base branch, but branch protection still blocks on a required one.
  if (input.pull.checks.some(({ name, state }) => state === 'failed' && input.mergeRules.requiredChecks.has(name)))
    return { type: 'check-failed' };
  return { type: (yield* isCiOverdue(input)) ? 'check-hidden' : 'checks-running' };
}

/** After the forge has refused a merge or a branch update, returns a reason until it is time to try again. */
function* findRefusal(input: MergeInput): Rule<Finding> {
  const { pull, refusal, now } = input;
  // A forge may accept the request to update a branch, and then not update it.
  if ((pendingUpdateAgeMs(input) ?? 0) >= forgePatienceMs) return { type: 'update-failed' };
  if (refusal?.head !== pull.head) return null;
  const { since, at, cause } = refusal;
  const approvedAt = approvalOf(yield* input.approval())?.at ?? 0;
  if (cause?.kind === 'final' && approvedAt <= at) return { type: 'merge-impossible', message: cause.reason };
  if (now - at >= Math.min(Math.max(at - since, retryDelayMs.min), retryDelayMs.max)) return null;
  return cause?.kind !== 'fixable' && at - since < forgePatienceMs
    ? { type: 'forge-pending' }
    : { type: 'merge-refused', message: cause?.reason ?? null };
}

/** Returns what the mesh itself must still do: merge another pull request, update the branch, or run a recheck. */
function findOwnStep(input: PlanInput): Finding {
  const { pull, work, baseTip, isMergeOnly } = input;
  const isTested = isVerdictCurrent(work, baseTip) && findOpenRecheck(work) === undefined;
  const canUseTurn = pull.isBehind || isTested || canRecheck(input);
  if (canUseTurn && !input.clearance.hasTurn) return { type: 'other-pull-first' };
  if (pull.isBehind) return { type: 'updating' };
  if (isTested) return pull.isMergeable === null ? { type: 'forge-pending' } : null;
  if (canRecheck(input) || input.isMeshFull) return { type: isBaseTooBusy(input) ? 'base-too-busy' : 'rechecking' };
  return findOpenRecheck(work) === undefined ? { type: 'recheck-failed', isMergeOnly } : { type: 'no-pc-for-recheck' };
}

/** Returns how long ago the mesh asked the forge to update the branch. Null if it has not asked, or may ask again. */
export function pendingUpdateAgeMs({ pull, performedActions, now }: PlanInput): number | null {
  const at = performedActions.findLast(({ id }) => id === `update ${pull.head}`)?.at;
  return at !== undefined && now - at < retryDelayMs.max ? now - at : null;
}
