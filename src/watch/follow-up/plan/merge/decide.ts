/**
 * The mesh merges a pull request that has an approval, no blocker, no warning that is not accepted, and nothing left to
 * wait for. It leaves no standing order on the forge. `decideMerge` says at each poll whether to merge now, and the
 * follower asks once more right before it does. docs/reference/merge-rules.md explains the conditions.
 */
import type { RuleState } from '../../../../forge/reviews.ts';
import { isRecheck } from '../../../../protocol/values/task-key.ts';
import type { MergeReason } from '../../../../view/merge-reason.ts';
import { rowOf } from '../../../../view/text/merge-table.ts';
import { isEnded } from '../../../../view/text/task-text.ts';
import { hasRunChecks } from '../../../../view/work.ts';
import { isLeftToBot } from '../bot-updates.ts';
import { findWaitingRequest } from '../context.ts';
import { canRecheck, endOf, findOpenRecheck, isBaseTooBusy, isVerdictCurrent } from '../recheck.ts';
import { type PlanInput, type PullQuery, queryIfStale } from '../state.ts';
import { isHeld } from '../verdict.ts';
import { groupWarnings, type KeyedWarning } from './acceptance.ts';
import {
  type Approval,
  type ApprovalState,
  approvalOf,
  findHoldLabel,
  findMergeCommand,
  judgeApprovals,
  listDecisions,
  withLabelApproval,
} from './approval.ts';
import { findEndedBase, findLongLivedHead } from './branches.ts';
import { isHeadSilent, judgeCi } from './ci.ts';
import { findLabelObstacle } from './label-evidence.ts';
import { listRequirements } from './requirements.ts';
import { areOldFailuresAccepted, listResultWarnings, mayAcceptOldFailures } from './result-warnings.ts';

export interface MergeDecision {
  /** The first thing that keeps the pull request from being merged. Null if the mesh merges now. */
  readonly reason: MergeReason | null;
  /** Set if `reason` is a warning: all those that need a `/peer merge`. */
  readonly warnings?: readonly KeyedWarning[];
  /** What the mesh must ask the forge before it can say more. */
  readonly query?: PullQuery;
  /** Absent if the decision did not get that far. */
  readonly approval?: ApprovalState;
}

/** What one rule finds. Null if the rule has nothing against the merge. */
type Finding =
  | MergeReason
  | { readonly type: 'warnings'; readonly warnings: readonly KeyedWarning[] }
  | PullQuery
  | null;

/** After a refusal, the mesh waits as long as the refusals have lasted, within these bounds. */
export const retryDelayMs = { min: 2_000, max: 10 * 60_000 };
/** How long a pull request keeps its turn while the forge is not ready to merge it. */
const forgePatienceMs = 2 * 60_000;

function toDecision(finding: Finding): MergeDecision {
  if (finding?.type === 'ask') return { reason: { type: 'forge-pending' }, query: finding };
  if (finding?.type !== 'warnings') return { reason: finding };
  const { warnings } = finding;
  return { reason: groupWarnings(warnings)[0] ?? { type: 'forge-pending' }, warnings };
}

/** This function is pure. */
export function decideMerge(input: PlanInput): MergeDecision {
  const decision = applyRules(input);
  const longLivedHead = decision.reason && rowOf(decision.reason.type).needsPush && findLongLivedHead(input);
  return longLivedHead ? { ...decision, ...toDecision(longLivedHead) } : decision;
}

function applyRules(input: PlanInput): MergeDecision {
  const objection = findObjection(input);
  // A `/peer merge` that came too early leaves the mesh's draft as it is. Its author needs to hear why.
  if (objection?.type === 'draft' && mayAcceptOldFailures(input) && findMergeCommand(input)) {
    const command = judgeApprovals(input, null);
    if (command.type === 'ask') return toDecision(command);
    return toDecision((areOldFailuresAccepted(input) === false && findResultWarnings(input, command)) || objection);
  }
  if (objection !== null) return toDecision(objection);
  const rules = input.autoMerge === 'off' ? null : readRules(input);
  if (rules !== null && 'type' in rules) return toDecision(rules);
  const approval = withLabelApproval(input, judgeApprovals(input, rules?.demand ?? null));
  if (approval.type === 'ask') return toDecision(approval);
  const finding =
    findChecksFileEdit(input, approval) ??
    findHold(input, approval) ??
    (approval.type === 'given' ? findEndedBase(input) : null) ??
    findResultWarnings(input, approval) ??
    findLabelObstacle(input, approval) ??
    findQueueReason(input, approval) ??
    listRequirements(input)[0] ??
    (approval.type === 'given'
      ? (findForgeReason(input, approval) ?? findRefusal(input, approval.approval) ?? findOwnStep(input))
      : explainMissingApproval(input, rules));
  return { ...toDecision(finding), approval };
}

/** Returns what holds the merge, with or without an approval. */
function findObjection(input: PlanInput): Finding {
  const { pull, work, tasks, baseTip } = input;
  if (input.isStopped) return { type: 'stopped' };
  const hasOpenStep = work !== null && !isRecheck(work.current) && !isEnded(work.current);
  if (tasks.some(({ hasEnded }) => !hasEnded) || hasOpenStep) return { type: 'agent-working' };
  if (findWaitingRequest(input) !== null) return { type: 'request-waiting' };
  if (pull.isDraft) return { type: 'draft' };
  if (pull.isMergeable === false) return explainConflict(input);
  // An empty pull request has the failures of its base branch, or old ones. Nobody needs to fix those here.
  if (pull.isEmpty) return { type: 'no-changes', base: pull.base };
  if (isVerdictCurrent(work, baseTip) && isHeld(input) && !mayAcceptOldFailures(input)) return { type: 'tests-failed' };
  return listDecisions(input, 'changes-requested').length > 0 ? { type: 'changes-requested' } : null;
}

function explainConflict(input: PlanInput): Finding {
  const isLeft = isLeftToBot(input);
  return typeof isLeft === 'boolean' ? { type: isLeft ? 'bot-rebases' : 'conflict' } : isLeft;
}

/** A pull request could otherwise choose its own checks. With `--allow-workflows`, an agent can change that file too. */
function findChecksFileEdit(input: PlanInput, approval: ApprovalState): Finding {
  if (approval.type !== 'given') return null;
  return (
    queryIfStale(input, 'editsChecksFile', `${input.pull.head} ${input.pull.base}`, Infinity) ??
    (input.cache.queryResults.editsChecksFile?.value ? { type: 'edits-checks-file' } : null)
  );
}

function findHold(input: PlanInput, approval: ApprovalState): Finding {
  if (approval.type === 'ended') return approval.reason;
  const label = findHoldLabel(input);
  if (label !== undefined) return { type: 'hold-label', label };
  return approval.type === 'unknown' ? { type: 'forge-pending' } : null;
}

/** The warnings about CI come with these, so that one `/peer merge` can accept them all. */
function findResultWarnings(input: PlanInput, approval: ApprovalState): Finding {
  const warnings = listResultWarnings(input, approval);
  if ('type' in warnings) return warnings;
  if (warnings.length === 0) return null;
  if (approval.type !== 'given') return { type: 'warnings', warnings };
  const ci = judgeCi(input, approval);
  return 'type' in ci ? ci : (ci.blocker ?? { type: 'warnings', warnings: [...warnings, ...ci.warnings] });
}

function findQueueReason({ queueState, work, askedAt, hadMergeLabel }: PlanInput, approval: ApprovalState): Finding {
  if (queueState.type === 'none') return null;
  if (queueState.type === 'queued')
    return { type: hadMergeLabel && approval.type === 'missing' ? 'label-removed' : 'in-queue' };
  const lastPush = work?.steps.findLast((step) => !isRecheck(step) && hasRunChecks(step));
  const renewedAt = Math.max(approvalOf(approval)?.at ?? 0, askedAt ?? 0, endOf(lastPush));
  return renewedAt < queueState.at ? { type: 'left-queue' } : null;
}

/** Without an approval, the mesh does nothing for the merge. `rules` is null without `--auto-merge`. */
function explainMissingApproval(input: PlanInput, rules: RuleState | null): MergeReason {
  const { pull, work, baseTip, mayMerge } = input;
  if (rules !== null) return { type: rules.demand === 'nothing' ? 'unprotected' : 'review-required' };
  if (findOpenRecheck(work) !== undefined) return { type: 'rechecking' };
  if (!mayMerge) return { type: 'by-hand' };
  if (pull.isBehind) return { type: 'unapproved-behind' };
  // If only the base branch has moved, the pull request is as ready for a review as it was.
  if (!isVerdictCurrent(work, baseTip))
    return { type: work?.head?.checkedBy ? 'unapproved-old-result' : 'unapproved-untested' };
  return { type: pull.isMergeable === null ? 'forge-pending' : 'not-approved' };
}

/** Returns what the branch's rules or the checks have against the merge. */
function findForgeReason(input: PlanInput, approval: ApprovalState): Finding {
  const rules = readRules(input);
  if ('type' in rules) return rules;
  if (rules.wait === 'review') return { type: 'review-required' };
  const ciReason = findCiReason(input, approval);
  if (ciReason !== null || rules.wait === null) return ciReason;
  if (rules.wait !== 'ci') return { type: rules.wait === 'forge' ? 'forge-pending' : 'rule-not-met' };
  // The mesh excuses a failure that comes from the base branch, but a rule does not.
  const { pull, mergeRules } = input;
  if (pull.checks.some(({ name, state }) => state === 'failed' && mergeRules.requiredChecks.has(name)))
    return { type: 'check-failed' };
  return { type: isHeadSilent(input) ? 'check-hidden' : 'checks-running' };
}

function findCiReason(input: PlanInput, approval: ApprovalState): Finding {
  const ci = judgeCi(input, approval);
  if ('type' in ci) return ci;
  const { blocker, warnings, isPending } = ci;
  if (blocker !== null) return blocker;
  if (warnings.length === 0) return isPending ? { type: 'checks-running' } : null;
  // The first test of somebody else's pull request may add to the warnings.
  const isTestDue = !input.work?.head?.checkedBy && !input.pull.isBehind && canRecheck(input);
  return (isTestDue && findOwnStep(input)) || { type: 'warnings', warnings };
}

/** Returns a reason while the mesh waits to ask the forge again for a merge or an update. */
function findRefusal(input: PlanInput, approval: Approval): Finding {
  const { pull, cache, now } = input;
  // A forge may accept an update, and then leave the head as it is.
  if ((pendingUpdateAgeMs(input) ?? 0) >= forgePatienceMs) return { type: 'update-failed' };
  if (cache.refusal?.head !== pull.head) return null;
  const { since, at, cause } = cache.refusal;
  if (cause?.kind === 'final' && approval.at <= at) return { type: 'merge-impossible', message: cause.reason };
  if (now - at >= Math.min(Math.max(at - since, retryDelayMs.min), retryDelayMs.max)) return null;
  return cause?.kind !== 'fixable' && at - since < forgePatienceMs
    ? { type: 'forge-pending' }
    : { type: 'merge-refused', message: cause?.reason ?? null };
}

/** Returns the next of the mesh's own steps. */
function findOwnStep(input: PlanInput): Finding {
  const { pull, work, baseTip, isMergeOnly } = input;
  if (input.isAnotherPullNext) return { type: 'other-pull-first' };
  if (pull.isBehind) return { type: 'updating' };
  if (isVerdictCurrent(work, baseTip) && findOpenRecheck(work) === undefined)
    return pull.isMergeable === null ? { type: 'forge-pending' } : null;
  if (canRecheck(input) || input.isMeshFull) return { type: isBaseTooBusy(input) ? 'base-too-busy' : 'rechecking' };
  return findOpenRecheck(work) === undefined ? { type: 'recheck-failed', isMergeOnly } : { type: 'no-pc-for-recheck' };
}

/** Returns how long ago the mesh asked for an update of this head. Null if it has not, or may ask again. */
export function pendingUpdateAgeMs({ pull, cache, now }: PlanInput): number | null {
  const at = cache.performedActions.findLast(({ id }) => id === `update ${pull.head}`)?.at;
  return at !== undefined && now - at < retryDelayMs.max ? now - at : null;
}

/** The forge's answer may lag, and it sends no event when its rules change. */
const ruleTtlMs = { forge: 0, rules: 60_000, other: 5 * 60_000 };

function readRules(input: PlanInput): RuleState | PullQuery {
  const { head, base, decisions, checks } = input.pull;
  const key = [
    head,
    base,
    decisions.map(({ id, verdict }) => id + verdict),
    checks.map(({ name, state }) => name + state),
  ];
  const known = input.cache.queryResults.rules?.value;
  const ttlMs = ruleTtlMs[known?.wait === 'forge' || known?.wait === 'rules' ? known.wait : 'other'];
  return queryIfStale(input, 'rules', key.join(), ttlMs) ?? (known as RuleState);
}
