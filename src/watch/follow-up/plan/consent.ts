/** Has somebody said yes, and has nobody spoken since? This is read from the forge anew, so every PC sees the same. */
import type { Review, RuleState } from '../../../forge/reviews.ts';
import type { WallMs } from '../../../protocol/values/ids.ts';
import { isRecheck, parsePullKey } from '../../../protocol/values/task-key.ts';
import type { TaskJson } from '../../../view/task-json.ts';
import { hasRunChecks, isRequested } from '../../../view/work.ts';
import { hasMergeLine, isMergeCommand } from '../../commands/grammar.ts';
import { isComment, type Post } from '../open-pull.ts';
import { listExhaustedThreads, listOpenRequests } from '../pull-to-task.ts';
import { buildFollowUpContext, withoutHandledComments } from './context.ts';
import { findHeadAt, isPushListLagging, planPushesQuery, traceRepairs } from './heads.ts';
import { hasReceived, listWords, wasWithdrawn } from './posts.ts';
import { endOf } from './recheck.ts';
import type { PlanInput, PullQuery } from './state.ts';

/** `comment` is `/peer merge`. The `opening` stands in for a yes where the branch requires only checks. */
export interface Yes {
  readonly type: 'comment' | 'approval' | 'opening';
  readonly id: number;
  readonly at: WallMs;
  readonly by?: string;
  /** The head that was approved. */
  readonly commit?: string | undefined;
}

export type Consent =
  /** `repairs` are the mesh's steps that have pushed since the yes. */
  | { readonly type: 'given'; readonly yes: Yes; readonly repairs: readonly TaskJson[] }
  /** `since` names what has come after the yes. */
  | { readonly type: 'ended'; readonly yes: Yes; readonly since: string }
  | { readonly type: 'missing' }
  /** Ask again at the next poll. */
  | { readonly type: 'unknown' };

export const listDecisions = ({ pull, writers }: PlanInput, verdict: Review['verdict']): readonly Review[] =>
  pull.decisions.filter((review) => review.verdict === verdict && writers.has(review.by));

/** Leaves out those that the mesh, in any version, has refused. */
export const listMergeCommands = ({ pull, writers, mayMerge, answeredIds }: PlanInput): readonly Post[] =>
  pull.posts.filter(
    ({ id, by, body, place }) =>
      mayMerge && place !== 'issue' && writers.has(by) && hasMergeLine(body) && !answeredIds.includes(id),
  );

/** Says why a `/peer merge` is no yes. An older version took it for a request, and gave it to an agent. */
export function findFlaw(
  { tasks, trackedPull, expiredIds }: PlanInput,
  { id, place, body, at, editedAt }: Post,
): string | null {
  if (place !== 'conversation') return 'is part of a review';
  if (!isMergeCommand(body)) return 'is in a comment with other text';
  if (editedAt !== at) return 'was edited';
  if (expiredIds.includes(id)) return 'is more than two weeks old, or was posted before this repository was watched';
  const wasReceived = trackedPull.acknowledgedCommentIds?.includes(id) || tasks.some((task) => hasReceived(task, id));
  return wasReceived ? 'was already passed to an agent as an instruction' : null;
}

export function findMergeComment(input: PlanInput): Yes | undefined {
  const post = listMergeCommands(input).findLast((one) => findFlaw(input, one) === null);
  return post && { type: 'comment', id: post.id, at: post.at };
}

/** `demand` is null without `--auto-merge`. */
export function judgeConsent(input: PlanInput, demand: RuleState['demand'] | null): Consent | PullQuery {
  const takesApprovals = demand !== null && (demand !== 'nothing' || input.autoMerge === 'any-branch');
  const approvals = takesApprovals ? listDecisions(input, 'approved') : [];
  const yes = [...approvals.map((review): Yes => ({ ...review, type: 'approval' })), findMergeComment(input) ?? []]
    .flat()
    .sort((a, b) => a.at - b.at)
    .at(-1);
  const consent = yes && judgeYes(input, yes);
  if (demand !== 'checks' || (consent !== undefined && consent.type !== 'ended')) return consent ?? { type: 'missing' };
  const unspoken = judgeYes(input, { type: 'opening', id: 0, at: input.pull.openedAt });
  return unspoken.type === 'given' ? unspoken : (consent ?? unspoken);
}

function judgeYes(input: PlanInput, yes: Yes): Consent | PullQuery {
  const words = listWords(input).findLast((post) => isAfter(post, yes));
  if (words !== undefined) return { type: 'ended', yes, since: `what ${words.by} has written` };
  if (isBeforeStop(yes, input)) return { type: 'ended', yes, since: 'the last stop' };
  if (yes.at < lastRequestTimeOf(input)) return { type: 'ended', yes, since: 'the last request or question' };
  if (yes.type === 'opening') return { type: 'given', yes, repairs: [] };
  const repairs = planPushesQuery(input) ?? traceRepairs(input, yes.commit || findHeadAt(input, yes.at));
  if (repairs !== null) return 'type' in repairs ? repairs : { type: 'given', yes, repairs };
  const mayStand = isPushListLagging(input) || input.cache.queryResults.cleanMerges?.value === null;
  return mayStand ? { type: 'unknown' } : { type: 'ended', yes, since: `the commit ${input.pull.head.slice(0, 7)}` };
}

/** GitHub dates some line comments up to 3 s after the review that they belong to. A later time is an edit. */
const reviewCommentLagMs = 10_000;

/** A resume lets `--auto-merge` go on where no person has to approve. */
function isBeforeStop({ type, id, at }: Yes, { lastStop }: PlanInput): boolean {
  if (lastStop === null || type === 'opening' || at > lastStop.at) return false;
  return at < lastStop.at || type !== 'comment' || lastStop.source !== 'comment' || id < (lastStop.comment ?? Infinity);
}

/** Times have whole seconds. In doubt, the words are later. */
function isAfter(post: Post, yes: Yes): boolean {
  if (yes.type === 'approval' && post.reviewId === yes.id) return post.editedAt > yes.at + reviewCommentLagMs;
  if (post.editedAt !== yes.at) return post.editedAt > yes.at;
  if (yes.type === 'approval') return isComment(post) || post.by !== yes.by;
  return !isComment(post) || post.editedAt !== post.at || post.id > yes.id;
}

/** Whether a person's words came too late for the step's agent. */
const hasLateNote = ({ history }: TaskJson): boolean => history.some(({ event }) => event === 'note-late');

/**
 * Returns the time before which no yes counts, or 0. That is when a person last asked for something on the page or in a
 * terminal, or since when a request is left without a commit, or an agent's question without an answer.
 */
function lastRequestTimeOf(input: PlanInput): number {
  const [pull, context] = [withoutHandledComments(input), buildFollowUpContext(input)];
  const { threadRequests, reviews } = listOpenRequests(pull, context);
  const requests = [
    ...reviews,
    ...threadRequests.map(({ request }) => request),
    ...listExhaustedThreads(pull, context),
  ];
  const withdrawnKeys: string[] = input.tasks.flatMap((task) => (wasWithdrawn(task, input) ? task.key : []));
  const steps = input.work?.steps.filter((one) => !isRecheck(one) && !withdrawnKeys.includes(one.key)) ?? [];
  const stillAsks = (one: TaskJson): boolean => one === steps.at(-1) && one.status === 'needs-answer';
  const step = steps.findLast((one) => isRequested(one) || stillAsks(one) || hasLateNote(one));
  const isOpen = step !== undefined && (!hasRunChecks(step) || hasLateNote(step));
  const askedTimes = steps
    .filter(({ continues }) => continues !== undefined)
    .flatMap(({ key, round, createdAt, history }) => [
      ...(parsePullKey(key) === null || round > 1 ? [createdAt] : []),
      ...history.flatMap(({ event, at }) => (event === 'note' ? at : [])),
    ]);
  return Math.max(isOpen ? endOf(step) : 0, ...requests.map(({ at }) => at + 1), ...askedTimes.map(Date.parse));
}

const holdLabelPattern = /\b(?:(?:do not|don ?t|no) merge|donotmerge|dnm|hold|wip|work in progress|blocked)\b/i;

/** Finds a label such as `do-not-merge/hold` or `status: on hold`. */
export const findHoldLabel = ({ pull }: PlanInput): string | undefined =>
  pull.labels.find((label) => holdLabelPattern.test(label.replaceAll(/[\W_]+/g, ' ')));
