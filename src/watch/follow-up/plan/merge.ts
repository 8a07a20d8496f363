/**
 * The mesh merges when somebody has said yes, nobody has spoken since, and nothing is red or running. It leaves no
 * standing order on the forge. `decideMerge` says at each poll whether to merge now, and the follower asks it once more
 * right before it does. docs/reference/merge-rules.md explains the conditions.
 */
import type { RuleState } from '../../../forge/reviews.ts';
import { needsApproval } from '../../../protocol/checks.ts';
import { hasOldFailures, type MergeWait } from '../../../protocol/merging.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { TaskJson } from '../../../view/task-json.ts';
import { isEnded } from '../../../view/text/task-text.ts';
import { findOpeningStep, hasRunChecks } from '../../../view/work.ts';
import { type CheckWait, describeWorkflowNeed, findCheckWait, isHeadSilent } from './check-wait.ts';
import { type Consent, findHoldLabel, findMergeComment, judgeConsent, listDecisions, type Yes } from './consent.ts';
import { findWaitingRequest } from './context.ts';
import { describeMergeBlockers, findMergeBlockers, isHeadNew } from './merge-blockers.ts';
import { areOldFailuresAccepted, mayAcceptOldFailures } from './old-failures.ts';
import { canRecheck, endOf, findOpenRecheck, isOutrun, isVerdictCurrent } from './recheck.ts';
import { formatCodeSpans, type PlanInput, type PullQuery, queryIfStale } from './state.ts';
import { isHeld } from './verdict.ts';

export interface MergeDecision {
  /** `merge`, or the first thing that the merge waits for. */
  readonly type: 'merge' | MergeWait;
  /** What a person must give it, such as `a review by @acme/web`. For `refused`, the forge's reason. */
  readonly needs?: string | undefined;
  /** What the mesh must ask the forge before it can say more. */
  readonly query?: PullQuery;
  /** Absent if the decision did not get that far. */
  readonly consent?: Consent;
  readonly checkWait?: CheckWait;
}

/** After a refusal, the mesh waits as long as the refusals have lasted, within these bounds. */
const retryDelayMs = { min: 2_000, max: 10 * 60_000 };
/** How long a pull request keeps its turn while the forge is not ready to merge it. */
const forgePatienceMs = 2 * 60_000;

const ask = (query: PullQuery): MergeDecision => ({ type: 'forge', query });

/** This function is pure. */
export function decideMerge(input: PlanInput): MergeDecision {
  const objection = findObjection(input);
  // A `/peer merge` that came too early leaves the draft as it is. Its author needs to hear why.
  if (objection === 'draft' && mayAcceptOldFailures(input) && findMergeComment(input))
    return findOldFailuresWait(input) ?? { type: objection };
  if (objection !== null) return { type: objection };
  const rules = input.autoMerge === 'off' ? null : readRules(input);
  if (rules !== null && 'type' in rules) return ask(rules);
  const consent = judgeConsent(input, rules?.demand ?? null);
  if (consent.type === 'ask') return ask(consent);
  const decision =
    findChecksFileWait(input, consent) ??
    findConsentWait(input, consent) ??
    findOldFailuresWait(input) ??
    findUntestedWait(input, consent) ??
    findQueueWait(input, consent) ??
    (findMergeBlockers(input).length > 0 ? ({ type: 'rules', needs: describeMergeBlockers(input) } as const) : null) ??
    (consent.type === 'given' ? (findForgeWait(input) ?? findOwnWait(input)) : findPersonWait(input, rules));
  return { ...decision, consent };
}

/** Returns what holds the merge, whenever the yes came. */
function findObjection(input: PlanInput): MergeWait | null {
  const { pull, work, tasks, baseTip } = input;
  if (input.isStopped) return 'stopped';
  const hasOpenStep = work !== null && !isRecheck(work.current) && !isEnded(work.current);
  if (tasks.some(({ hasEnded }) => !hasEnded) || hasOpenStep) return 'step';
  if (findWaitingRequest(input) !== null) return 'request';
  if (pull.isDraft) return 'draft';
  if (pull.isMergeable === false) return 'conflict';
  if (isVerdictCurrent(work, baseTip) && isHeld(input) && !mayAcceptOldFailures(input)) return 'fix';
  return listDecisions(input, 'changes-requested').length > 0 ? 'changes' : null;
}

/** A pull request could otherwise choose its own checks. The mesh's agents cannot publish a change to that file. */
function findChecksFileWait(input: PlanInput, consent: Consent): MergeDecision | null {
  if (input.trackedPull.task !== null || consent.type !== 'given') return null;
  const query = queryIfStale(input, 'editsChecksFile', `${input.pull.head} ${input.pull.base}`, Infinity);
  if (query !== null) return ask(query);
  return input.cache.queryResults.editsChecksFile?.value
    ? { type: 'person', needs: 'a merge by hand, because it changes `.peer/checks.yml`' }
    : null;
}

function findConsentWait(input: PlanInput, consent: Consent): MergeDecision | null {
  if (consent.type === 'ended') return { type: 'consent', needs: `a \`/peer merge\` after ${consent.since}` };
  const label = findHoldLabel(input);
  if (label !== undefined) return { type: 'consent', needs: `the label ${formatCodeSpans([label])} to be removed` };
  if (consent.type === 'unknown') return { type: 'forge' };
  if (hasUnapprovedOmission(input, consent))
    return { type: 'consent', needs: 'a `/peer merge`, because the agent left some of its work out' };
  return areOldTestsApproved(input, consent) ? null : { type: 'expectations' };
}

/** Whether a step has left work out, and no person has approved the merge since. */
function hasUnapprovedOmission({ work }: PlanInput, consent: Consent): boolean {
  if (consent.type !== 'given') return false;
  const unapprovedSteps = consent.yes.type === 'opening' ? (work?.steps ?? []) : consent.repairs;
  return unapprovedSteps.some(({ result }) => result?.incomplete);
}

/** If the base branch has moved since the result, the recheck comes first: the tests may pass by now. */
function findOldFailuresWait(input: PlanInput): MergeDecision | null {
  const { work, baseTip, mayMerge } = input;
  if (!isVerdictCurrent(work, baseTip) || !hasOldFailures(work?.head?.checkedBy?.result ?? {})) return null;
  const isAccepted = areOldFailuresAccepted(input);
  if (typeof isAccepted !== 'boolean') return ask(isAccepted);
  const action = mayMerge ? 'a new `/peer merge`' : 'a merge by hand';
  return isAccepted
    ? null
    : { type: 'consent', needs: `${action}, because tests fail both with and without this change` };
}

/** On somebody else's pull request, a yes may come before the first result. It does not approve a merge without tests. */
function findUntestedWait({ work, pull }: PlanInput, consent: Consent): MergeDecision | null {
  const couldNotRun = ({ result }: TaskJson): boolean =>
    result?.verified === null && result.testProblem !== undefined && result.testProblem.code !== 'no-tests';
  const checkedBy = work?.head?.checkedBy;
  if (consent.type !== 'given' || findOpeningStep(work) !== null || pull.checks.length > 0) return null;
  if (!checkedBy || !couldNotRun(checkedBy) || consent.yes.at >= endOf(work.steps.find(couldNotRun))) return null;
  return { type: 'consent', needs: 'a new `/peer merge`, because the mesh could not run its tests' };
}

/** A yes approves only those changes to old tests that were pushed before it. */
function areOldTestsApproved(input: PlanInput, consent: Consent): boolean {
  if (listDecisions(input, 'approved').some(({ commit }) => commit === input.pull.head)) return true;
  const given = consent.type === 'given' ? consent : null;
  const repairs = given?.repairs.map(({ result }) => result) ?? [];
  if (repairs.some((result) => needsApproval(result?.oldTests) && !result?.hasSameTests)) return false;
  // A later step may not run the old tests at all. That does not undo what they have said.
  if (!needsApproval(input.work?.steps.findLast(({ result }) => result?.oldTests)?.result?.oldTests)) return true;
  return given !== null && given.yes.type !== 'opening' && repairs.every((result) => result?.verified);
}

function findQueueWait({ queueState, work, askedAt }: PlanInput, consent: Consent): MergeDecision | null {
  if (queueState.type === 'none') return null;
  if (queueState.type === 'queued') return { type: 'queue' };
  const lastPush = work?.steps.findLast((step) => !isRecheck(step) && hasRunChecks(step));
  return Math.max(yesOf(consent)?.at ?? 0, askedAt ?? 0, endOf(lastPush)) < queueState.at ? { type: 'dequeued' } : null;
}

export const yesOf = (consent: Consent | undefined): Yes | undefined =>
  consent !== undefined && 'yes' in consent ? consent.yes : undefined;

/** Nobody has said yes, so the mesh does nothing for the merge. */
function findPersonWait(input: PlanInput, rules: RuleState | null): MergeDecision {
  const { pull, work, baseTip, mayMerge } = input;
  if (rules !== null) return { type: rules.demand === 'nothing' ? 'unprotected' : 'review' };
  if (findOpenRecheck(work) !== undefined) return { type: 'recheck' };
  const orMerge = mayMerge ? ', or a `/peer merge`' : '';
  if (pull.isBehind) return { type: 'update', needs: `an update from its base branch${orMerge}` };
  if (!isVerdictCurrent(work, baseTip))
    return {
      // If only the base branch has moved, the pull request is as ready for a review as it was.
      type: work?.head?.checkedBy ? 'person' : 'recheck',
      needs: mayMerge ? 'a `/peer merge`, which checks it again first' : 'a recheck with `/peer retry`',
    };
  if (pull.isMergeable === null) return { type: 'forge' };
  return mayMerge ? { type: 'person' } : { type: 'person', needs: 'a merge by hand' };
}

/** Returns what the branch's rules, the checks or the forge itself have against the merge. */
function findForgeWait(input: PlanInput): MergeDecision | null {
  const { pull, cache, now } = input;
  const rules = readRules(input);
  if ('type' in rules) return ask(rules);
  const checkWait = rules.wait === 'review' ? null : findCheckWait(input);
  if (checkWait?.type === 'ask') return ask(checkWait);
  if (checkWait?.type === 'silent')
    return { type: 'ci', checkWait, needs: `a result from ${checkWait.names.join(', ')}` };
  if (checkWait !== null) return { type: 'ci', checkWait, needs: describeWorkflowNeed(checkWait.causes) };
  if (rules.wait === 'ci' && isHeadSilent(input))
    return { type: 'ci', needs: 'a result from a check that the mesh cannot see or skip' };
  if (rules.wait !== null) return { type: rules.wait };
  // A forge may accept an update, and then leave the head as it is.
  if ((pendingUpdateAgeMs(input) ?? 0) >= forgePatienceMs)
    return { type: 'refused', needs: 'update the branch yourself' };
  if (cache.refusal?.head !== pull.head) return null;
  const { since, at, reason } = cache.refusal;
  if (now - at >= Math.min(Math.max(at - since, retryDelayMs.min), retryDelayMs.max)) return null;
  return reason === null && at - since < forgePatienceMs
    ? { type: 'forge' }
    : { type: 'refused', needs: reason ?? undefined };
}

/** Returns the next of the mesh's own steps. */
function findOwnWait(input: PlanInput): MergeDecision {
  const { pull, work, baseTip } = input;
  if (input.isAnotherPullNext) return { type: 'turn' };
  if (pull.isBehind) return { type: 'update' };
  if (isVerdictCurrent(work, baseTip) && findOpenRecheck(work) === undefined)
    return { type: pull.isMergeable === null ? 'forge' : 'merge' };
  if (canRecheck(input) || input.isMeshFull) return { type: isOutrun(input) ? 'outrun' : 'recheck' };
  if (findOpenRecheck(work) !== undefined) return { type: 'recheck', needs: 'a PC that can run its checks' };
  // `/peer retry` would also let agents work on it.
  const action = input.isMergeOnly ? 'a merge by hand, or a `/peer retry`' : 'a `/peer retry`';
  return { type: 'recheck', needs: `${action}, because the mesh could not run its checks in three tries` };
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

/** Whether only the mesh's own steps stand between the pull request and its merge. The others then wait. */
export function isInLine(input: PlanInput): boolean {
  const { type, consent } = decideMerge(input);
  if (consent?.type !== 'given') return false;
  return type === 'recheck' || type === 'outrun' ? canRecheck(input) : type === 'merge' || type === 'update';
}

/** Whether a pull request that had its turn keeps it. Otherwise every branch would be updated after every merge. */
export function keepsTurn(input: PlanInput, inLineAt: number): boolean {
  const [{ type, checkWait }, states] = [decideMerge(input), input.pull.checks.map(({ state }) => state)];
  if (type === 'ci' && checkWait?.type === 'silent') return false;
  if (type === 'ci') return states.includes('running') || (isHeadNew(input) && !states.includes('failed'));
  return type === 'forge' && input.now - inLineAt < retryDelayMs.max;
}
