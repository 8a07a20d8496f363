/** What `decideMerge` would say if a person commented `/peer merge` now. `peer merge` shows it above its question. */
import { wallMs } from '../../../../protocol/values/ids.ts';
import type { MergePreview, NamedReason } from '../../../../view/merge-preview.ts';
import type { MergeReason } from '../../../../view/merge-reason.ts';
import type { Rule } from '../../facts/fact.ts';
import type { PlanInput } from '../input.ts';
import { planReady } from '../verdict.ts';
import { type ApprovalState, judgeApprovals } from './approval.ts';
import { isFailing, judgeCi, listMissingChecks, listOwnFailures } from './ci.ts';
import { explain } from './comments.ts';
import { decideMerge, listBlockers, listChangeWarnings, type MergeDecision, rulesBeforeApproval } from './decide.ts';
import { describeNeeds } from './status.ts';
import { groupWarnings, type KeyedWarning } from './warnings/acceptance.ts';

export function* previewMerge(read: PlanInput, login: string): Rule<MergePreview> {
  const input = asIfFollowed(read);
  const approved = yield* withApproval(input, login);
  const [state, newState] = [yield* judgeApprovals(input), yield* judgeApprovals(approved)];
  const [before, after] = [yield* decideMerge(input), yield* decideMerge(approved)];
  const [open, remaining] = [yield* listWarnings(input, state), yield* listWarnings(approved, newState)];
  const all = [...(yield* listWarnings(input, { type: 'missing' })), ...open, ...remaining];
  const isGiven = state.type === 'given' && state.approval.type === 'command';
  return {
    head: input.pull.head,
    isApproved: isGiven && open.length === remaining.length && before.reason?.type === after.reason?.type,
    // An earlier rule, such as that for conflicts, must not hide why the approval has ended.
    before: nameReason(state.type === 'cancelled' ? { ...before, reason: state.reason } : before),
    after: nameReason(after),
    blockers: (yield* listBlockers(approved)).map(nameBlocker),
    obstacle: (yield* decideMerge(approved, rulesBeforeApproval)).reason?.type ?? null,
    warnings: groupWarnings(all).map((warning) => ({
      type: warning.type,
      text: explain(warning),
      needsSecondApproval: remaining.some((one) => one.warning.type === warning.type),
    })),
    ...(yield* describeChecks(approved, newState)),
  };
}

/** The line and the claims change by themselves. A pull request that nobody has stopped is followed after an approval. */
function asIfFollowed(input: PlanInput): PlanInput {
  const isResumed = input.isStopped && (input.lastStop?.at ?? 0) <= (input.resumedAt ?? 0);
  const followed = { ...input, clearance: { hasTurn: true }, hasUnreadClaims: false };
  return isResumed ? { ...followed, isStopped: false, isMergeOnly: true } : followed;
}

function* withApproval(input: PlanInput, login: string): Rule<PlanInput> {
  // Within one second, a comment or a push would count as the later one.
  const at = wallMs(input.now + 1_000);
  const post = { id: Number.MAX_SAFE_INTEGER, by: login, body: '/peer merge', at, editedAt: at };
  const pull = { ...input.pull, posts: [...input.pull.posts, { ...post, place: 'conversation' as const }] };
  const approved = { ...input, pull, writers: new Set([...input.writers, login]) };
  const endsDraft = (yield* planReady(approved)) !== null && (yield* isDraftOfResult(input));
  return endsDraft ? { ...approved, pull: { ...pull, isDraft: false } } : approved;
}

/** If the mesh would end the draft without any approval, a person has made it. */
function* isDraftOfResult(input: PlanInput): Rule<boolean> {
  const unapproved = { ...input, pull: { ...input.pull, posts: [] } };
  return input.trackedPull.task !== null && (yield* planReady(unapproved)) === null;
}

function* listWarnings(input: PlanInput, state: ApprovalState): Rule<readonly KeyedWarning[]> {
  const ofChange = yield* listChangeWarnings(input, state);
  const ofCi = (yield* judgeCi(input, state)).warnings;
  return [
    ...(ofChange === 'unknown' ? [] : ofChange),
    ...ofCi.filter(({ warning }) => warning.type !== 'check-missing' || expectsCi(input)),
  ];
}

/** CI may not start on a commit with a conflict, and the repair replaces that commit. */
const expectsCi = ({ pull }: PlanInput): boolean => pull.isMergeable !== false;

function* describeChecks(input: PlanInput, state: ApprovalState) {
  const own = (yield* listOwnFailures(input)).map(({ check }) => check);
  const missing = expectsCi(input) ? yield* listMissingChecks(input, state) : [];
  return {
    inheritedChecks: input.pull.checks.flatMap((check) => (isFailing(check) && !own.includes(check) ? check.name : [])),
    missingChecks: missing.map(({ check: { name }, isOverdue }) => ({
      name,
      isAwaited: !isOverdue || input.mergeRules.requiredChecks.has(name),
    })),
  };
}

export const nameBlocker = (reason: MergeReason): NamedReason => ({
  type: reason.type,
  needs: describeNeeds(reason, []),
});

function nameReason({ reason, requirements }: MergeDecision): NamedReason | null {
  return reason && { type: reason.type, needs: describeNeeds(reason, requirements) };
}
