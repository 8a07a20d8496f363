/** What the mesh does and says about the decision of `decideMerge`. */
import { clip } from '../../../base/lines.ts';
import { onceMarker } from '../../../forge/text/marker.ts';
import { sanitizeSummary } from '../../../forge/text/summary.ts';
import type { MergeWait } from '../../../protocol/merging.ts';
import { describeMergeWait } from '../../../view/text/merge-text.ts';
import type { BlockingCheck, CheckWait } from './check-wait.ts';
import { findFlaw, findMergeComment, listMergeCommands } from './consent.ts';
import { type MergeDecision, pendingUpdateAgeMs, yesOf } from './merge.ts';
import { commentOnce, formatCodeSpans, type PlanInput, type PullAction, unlessPerformed } from './state.ts';

export function planMerge(input: PlanInput, { type, consent }: MergeDecision): PullAction | null {
  if (type === 'merge') return { type: 'merge', id: 'merge' };
  const needsUpdate = type === 'update' && consent?.type === 'given' && pendingUpdateAgeMs(input) === null;
  return needsUpdate ? { type: 'update-branch', id: `update ${input.pull.head}` } : null;
}

/** The forge shows the other waits itself. They get a comment only after a `/peer merge`, which asks for an answer. */
const hiddenWaits: readonly MergeWait[] = ['consent', 'expectations', 'refused', 'recheck'];
/** A follow-up may end these, so they need a person only when none is left to try. */
const repairableWaits: readonly MergeWait[] = ['ci', 'conflict', 'fix', 'draft'];

const hints: Readonly<Record<string, string>> = {
  ended: ' To request a change instead, start a comment with `/peer`.',
  refused: ' After you fix the cause, issue-mesh tries again within 10 minutes.',
};

const agentHint = ' No agent is working on this pull request. To start one, comment `/peer`.';

/** Says once for each yes what a person must do. `isAtRest`: the mesh has nothing else to try. */
export function planWaitComment(input: PlanInput, decision: MergeDecision, isAtRest: boolean): PullAction | null {
  const { type, needs, consent, checkWait } = decision;
  const yes = yesOf(consent) ?? findMergeComment(input);
  const command = listMergeCommands(input).at(-1);
  const flaw =
    command &&
    command.at >= (yes?.at ?? 0) &&
    !(yes?.type === 'approval' && yes.id === command.id) &&
    findFlaw(input, command);
  if (flaw) {
    const text = `**issue-mesh** ignored a \`/peer merge\` that ${flaw}. To merge this pull request, post a new comment that contains only \`/peer merge\`.`;
    const action = commentOnce(input, `no yes ${command.id}`, text);
    if (action !== null) return action;
  }
  // A stop has its own record.
  if (yes === undefined || type === 'merge' || type === 'stopped') return null;
  if (checkWait?.type === 'silent') return checkWait.isNamed ? null : planSilenceComment(input, checkWait);
  const [blocking] = checkWait?.causes ?? [];
  if (blocking !== undefined) return planCheckComment(input, yes.id, blocking);
  const { actor, text } = describeMergeWait(type, needs, checkWait?.type === 'red');
  const isDue = (yes.type === 'comment' || hiddenWaits.includes(type)) && (isAtRest || !repairableWaits.includes(type));
  // The forge may refuse once because the base branch has just moved.
  const mayPass =
    type === 'refused' && input.cache.refusal !== undefined && input.cache.refusal.at === input.cache.refusal.since;
  if (actor !== 'you' || !isDue || mayPass) return null;
  const cause = consent?.type === 'ended' ? 'ended' : type;
  const needsAgent = input.isMergeOnly && type !== 'draft' && repairableWaits.includes(type);
  const hint = needsAgent ? agentHint : (hints[cause] ?? '');
  const id = `not merged ${yes.id} ${cause}`;
  return commentOnce(
    input,
    id,
    `**issue-mesh** has not merged this pull request. The merge ${sanitizeSummary(clip(text, 1_000))}.${hint}`,
  );
}

function planSilenceComment(
  input: PlanInput,
  { names, isOnlyMissing }: Extract<CheckWait, { type: 'silent' }>,
): PullAction | null {
  const list = formatCodeSpans(names.slice(0, 20));
  const [it, has] = names.length === 1 ? ['this check', 'has'] : ['these checks', 'have'];
  const problem = isOnlyMissing
    ? `has not merged this pull request. ${list} ran on an earlier commit, but ${has} not started on the latest commit after 5 minutes.`
    : `has waited an hour for a result from ${list}.`;
  const advice = names.some((name) => input.mergeRules.requiredChecks.has(name))
    ? 'The base branch requires that result, so check why CI has not reported it.'
    : `To merge without ${it}, comment \`/peer merge\`.`;
  const id = `${isOnlyMissing ? 'missing-checks' : 'silence'} ${input.pull.head} ${input.silenceNotices.length}`;
  return commentOnce(input, id, `**issue-mesh** ${problem} ${advice}`);
}

function planCheckComment(input: PlanInput, yesId: number, { name, url, cause }: BlockingCheck): PullAction | null {
  const { head, base } = input.pull;
  const [check, branch] = [formatCodeSpans([name]), formatCodeSpans([base])];
  const page = URL.parse(url ?? '')?.href;
  const run = page === undefined ? 'the run' : `[the run](<${page}>)`;
  const explanations = {
    approval: `The workflow ${check} is waiting for approval. Approve ${run}, and issue-mesh merges once the workflow has passed.`,
    startup: `The workflow ${check} failed without a failing job, which usually means that its file has an error. Open ${run} to see the error, then fix the workflow or run it again.`,
    cancelled: `The workflow ${check} was cancelled before its jobs started. Open ${run} and run it again.`,
    'not-excused': `${check} also fails on ${branch}, but it did not fail on the commit that this pull request started from, so the change may be at fault. Fix the check and run it again, or merge the pull request yourself.`,
  };
  const text = `**issue-mesh** has not merged this pull request. ${explanations[cause]}`;
  return commentOnce(input, `not merged ${yesId} ${cause} ${head}`, text);
}

const takeBackCauses: Readonly<Partial<Record<MergeDecision['type'], string>>> = {
  stopped: 'the work was stopped',
  request: 'the pull request needs more work',
  step: 'the pull request needs more work',
  draft: 'the pull request needs more work',
  consent: 'a newer comment, a label or a commit blocks the merge',
};

/** The mesh may share its login with a person. So it takes each order back once, and they can give it again. */
export function planTakeBack(input: PlanInput, { type, consent }: MergeDecision): PullAction | null {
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
      'turned off auto-merge, which its account had turned on, because it now tests each merge first. If you turned on auto-merge yourself, turn it on again, and it will stay on.';
    return once('auto-merge', 'took back auto-merge', text);
  }
  const cause = takeBackCauses[type];
  if (cause === undefined) return null;
  const saidAt = Math.max(
    yesOf(consent)?.at ?? 0,
    ...[...pull.decisions, ...listMergeCommands(input)].map(({ at }) => at),
  );
  return once(
    'queue',
    `dequeued ${pull.head} ${saidAt} ${input.askedAt}`,
    `removed this pull request from the merge queue, because ${cause}.`,
  );
}

/** Returns the login that has told the forge to merge the pull request, or null. */
export const ownerOfOrder = ({ pull, queueState }: Pick<PlanInput, 'pull' | 'queueState'>): string | null =>
  queueState.type === 'queued' ? queueState.by : pull.autoMergeBy;
