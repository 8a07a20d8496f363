/**
 * The mesh leaves no standing order on the forge. `decideMerge` says at each poll whether to merge now, and the follower
 * asks it once more right before it does. docs/merging.md explains the conditions.
 */
import type { Review } from '../../../forge/reviews.ts';
import { onceMarker } from '../../../forge/text/marker.ts';
import { needsApproval } from '../../../protocol/checks.ts';
import type { MergeWait } from '../../../protocol/merging.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { TaskJson } from '../../../view/task-json.ts';
import { isEnded } from '../../../view/text/task-text.ts';
import { hasRunChecks, isRequested } from '../../../view/work.ts';
import { listExhaustedThreads, listOpenRequests } from '../pull-to-task.ts';
import { buildFollowUpContext, findWaitingRequest, withoutHandledComments } from './context.ts';
import { findMergeBlockers, isHeadNew } from './merge-blockers.ts';
import { canRecheck, endOf, findOpenRecheck, isOutrun, isVerdictCurrent } from './recheck.ts';
import { type PlanInput, type PullAction, type PullQuery, queryIfStale, unlessPerformed } from './state.ts';
import { isHeld } from './verdict.ts';

export type MergeDecision = 'merge' | MergeWait;

/** After a refusal, the mesh waits as long as the refusals have lasted, within these bounds. */
const retryDelayMs = { min: 2_000, max: 10 * 60_000 };
/** How long a pull request keeps its turn while the forge is not ready to merge it. */
const forgePatienceMs = 2 * 60_000;

/** Returns `merge`, or the first thing that the merge waits for. This function is pure. */
export function decideMerge(input: PlanInput): MergeDecision {
  const wait = findObjection(input) ?? findRuleWait(input);
  if (wait !== null) return wait;
  const { pull, work, baseTip, canAutoMerge, isAnotherPullNext } = input;
  if (canAutoMerge && isAnotherPullNext) return 'turn';
  if (pull.isBehind) return 'update';
  if (!isVerdictCurrent(work, baseTip) || findOpenRecheck(work) !== undefined)
    return isOutrun(input) ? 'outrun' : 'recheck';
  if (pull.isMergeable === null) return 'forge';
  return canAutoMerge ? 'merge' : 'person';
}

/** Returns what people or the mesh's own checks have against the merge. */
function findObjection(input: PlanInput): MergeWait | null {
  const { pull, work, tasks, baseTip, queueState } = input;
  if (input.isStopped) return 'stopped';
  if (tasks.some(({ hasEnded }) => !hasEnded) || (work !== null && !isEnded(work.current))) return 'step';
  if (findWaitingRequest(input) !== null) return 'request';
  if (pull.isDraft) return 'draft';
  if (pull.isMergeable === false) return 'conflict';
  if (isVerdictCurrent(work, baseTip) && isHeld(input)) return 'fix';
  if (listDecisions(input, 'changes-requested').length > 0) return 'changes';
  if (input.canAutoMerge && consentTimeOf(input) < openRequestTimeOf(input)) return 'consent';
  const isHeadApproved = listDecisions(input, 'approved').some(({ commit }) => commit === pull.head);
  // A later step may not run the old tests at all. That does not undo what they have said.
  const oldTests = work?.steps.findLast(({ result }) => result?.oldTests)?.result?.oldTests;
  if (needsApproval(oldTests) && !isHeadApproved) return 'expectations';
  if (queueState.type === 'none') return null;
  if (queueState.type === 'queued') return 'queue';
  const lastPush = work?.steps.findLast((step) => !isRecheck(step) && hasRunChecks(step));
  return Math.max(consentTimeOf(input), input.askedAt ?? 0, endOf(lastPush)) < queueState.at ? 'dequeued' : null;
}

/** Returns what the forge has against the merge. */
function findRuleWait(input: PlanInput): MergeWait | null {
  const { pull, cache, now } = input;
  if (findMergeBlockers(input).length > 0) return 'rules';
  if (!input.canAutoMerge) return null;
  const rules = cache.queryResults.rules?.value ?? 'forge';
  if (rules !== 'met') return rules;
  // A forge may accept an update, and then leave the head as it is.
  if ((pendingUpdateAgeMs(input) ?? 0) >= forgePatienceMs) return 'refused';
  if (cache.refusal?.head !== pull.head) return null;
  const { since, at, reason } = cache.refusal;
  if (now - at >= Math.min(Math.max(at - since, retryDelayMs.min), retryDelayMs.max)) return null;
  return reason === null && at - since < forgePatienceMs ? 'forge' : 'refused';
}

/** Returns how long ago the mesh asked for an update of this head. Null if it has not, or may ask again. */
function pendingUpdateAgeMs({ pull, cache, now }: PlanInput): number | null {
  const at = cache.performedActions.findLast(({ id }) => id === `update ${pull.head}`)?.at;
  return at !== undefined && now - at < retryDelayMs.max ? now - at : null;
}

const listDecisions = ({ pull, writers }: PlanInput, verdict: Review['verdict']): readonly Review[] =>
  pull.decisions.filter((review) => review.verdict === verdict && writers.has(review.by));

/** When a person last said that the work may go on as it is. */
const consentTimeOf = (input: PlanInput): number =>
  Math.max(input.consentedAt ?? 0, ...listDecisions(input, 'approved').map(({ at }) => at));

/** Whether a person's words came too late for the step's agent. */
const hasLateNote = ({ history }: TaskJson): boolean => history.some(({ event }) => event === 'note-late');

/** Since when a request is left without a commit, or an agent's question without an answer. 0 if none is. */
function openRequestTimeOf(input: PlanInput): number {
  const [pull, context] = [withoutHandledComments(input), buildFollowUpContext(input)];
  const { threadRequests, reviews } = listOpenRequests(pull, context);
  const requests = [
    ...reviews,
    ...threadRequests.map(({ request }) => request),
    ...listExhaustedThreads(pull, context),
  ];
  const steps = input.work?.steps.filter((one) => !isRecheck(one)) ?? [];
  const stillAsks = (one: TaskJson): boolean => one === steps.at(-1) && one.status === 'needs-answer';
  const step = steps.findLast((one) => isRequested(one) || stillAsks(one) || hasLateNote(one));
  const isOpen = step !== undefined && (!hasRunChecks(step) || hasLateNote(step));
  return Math.max(isOpen ? endOf(step) : 0, ...requests.map(({ at }) => at + 1));
}

/** Whether only the mesh's own steps stand between the pull request and its merge. The others then wait. */
export function isInLine(input: PlanInput): boolean {
  if (!input.canAutoMerge) return false;
  const decision = decideMerge(input);
  return decision === 'recheck' || decision === 'outrun'
    ? canRecheck(input)
    : decision === 'merge' || decision === 'update';
}

/** Whether a pull request that had its turn keeps it. Otherwise every branch would be updated after every merge. */
export function keepsTurn(input: PlanInput, inLineAt: number): boolean {
  const [decision, states] = [decideMerge(input), input.pull.checks.map(({ state }) => state)];
  if (decision === 'ci') return states.includes('running') || (isHeadNew(input) && !states.includes('failed'));
  return decision === 'forge' && input.now - inLineAt < retryDelayMs.max;
}

/** The forge's answer may lag, and it sends no event when its rules change. */
const ruleTtlMs = { forge: 0, rules: 60_000, other: 5 * 60_000 };

export function planRuleQuery(input: PlanInput): PullQuery | null {
  if (!input.canAutoMerge || findObjection(input) !== null) return null;
  const { head, base, decisions, checks } = input.pull;
  const key = [
    head,
    base,
    decisions.map(({ id, verdict }) => id + verdict),
    checks.map(({ name, state }) => name + state),
  ];
  const known = input.cache.queryResults.rules?.value;
  return queryIfStale(input, 'rules', key.join(), ruleTtlMs[known === 'forge' || known === 'rules' ? known : 'other']);
}

export function planMerge(input: PlanInput): PullAction | null {
  if (!input.canAutoMerge) return null;
  const decision = decideMerge(input);
  if (decision === 'merge') return { type: 'merge', id: 'merge' };
  const needsUpdate = decision === 'update' && pendingUpdateAgeMs(input) === null;
  return needsUpdate ? { type: 'update-branch', id: `update ${input.pull.head}` } : null;
}

/** The mesh may share its login with a person. So it takes each order back once, and they can give it again. */
export function planTakeBack(input: PlanInput): PullAction | null {
  const { pull, queueState, hasOwnOrder } = input;
  if (!hasOwnOrder) return null;
  const once = (order: 'auto-merge' | 'queue', id: string, text: string) =>
    pull.conversation.some(
      ({ body, by }) => body.includes(onceMarker(id)) && (by?.isBot || by?.login === ownerOfOrder(input)),
    )
      ? null
      : unlessPerformed(input, { type: 'take-back', order, id, text: `**issue-mesh** ${text}` });
  if (queueState.type !== 'queued') {
    const text =
      'has turned off the auto-merge of its account, because it now checks each merge first. If you had turned it on yourself, do so again, and it stays.';
    return once('auto-merge', 'took back auto-merge', text);
  }
  const decision = decideMerge(input);
  if (!['stopped', 'request', 'step', 'draft'].includes(decision)) return null;
  const cause = decision === 'stopped' ? 'the work was stopped' : 'the work goes on';
  return once(
    'queue',
    `dequeued ${pull.head} ${consentTimeOf(input)} ${input.askedAt}`,
    `has taken this out of the merge queue, because ${cause}.`,
  );
}

/** Returns the login that has told the forge to merge the pull request, or null. */
export const ownerOfOrder = ({ pull, queueState }: Pick<PlanInput, 'pull' | 'queueState'>): string | null =>
  queueState.type === 'queued' ? queueState.by : pull.autoMergeBy;
