/** The commits that have been the head of a pull request, and how each came from the one before. */

import type { Push, TimelineEvent } from '../../../../forge/reviews.ts';
import { type CommitId, wallMs } from '../../../../protocol/values/ids.ts';
import { parsePullKey } from '../../../../protocol/values/task-key.ts';
import { listNoteTimes } from '../../../../view/concerns/unsettled-steps.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import { findOpeningStep, isRequested } from '../../../../view/work.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import type { FollowUpTask } from '../../tracked-pull.ts';
import type { PlanInput } from '../input.ts';
import { endOf } from '../recheck.ts';

type HeadInput = Pick<PlanInput, 'work' | 'headSeenAt'> & {
  readonly pull: Pick<PlanInput['pull'], 'head' | 'openedAt'>;
};

/** Returns the pushes that the forge lists. If the forge has no list, returns the pushes of the mesh's own tasks. */
function listKnownPushes({ pull, work }: HeadInput, listed: readonly Push[] | null): readonly Push[] {
  const ofSteps = (work?.steps ?? []).flatMap((step) =>
    step.result?.commit ? { commit: step.result.commit, at: wallMs(endOf(step)) } : [],
  );
  const first = findOpeningStep(work)?.result?.commit;
  const pushes = listed ?? ofSteps.slice(first ? 1 : 0);
  const opening = first && pushes[0]?.commit !== first ? [{ commit: first, at: pull.openedAt }] : [];
  const all = [...opening, ...pushes].sort((a, b) => a.at - b.at);
  return all.filter(({ commit }, index) => commit !== all[index - 1]?.commit);
}

export function* isPushListLagging(input: PlanInput): Rule<boolean> {
  const { listed, mayLag } = yield* facts.pushes();
  return mayLag && listKnownPushes(input, listed).at(-1)?.commit !== input.pull.head;
}

/** Lists the head commits, oldest first. The last entry is always the current head. */
export function toHeads(input: HeadInput, listed: readonly Push[] | null): readonly Push[] {
  const known = listKnownPushes(input, listed);
  const commit = input.pull.head;
  return known.at(-1)?.commit === commit ? known : [...known, { commit, at: input.headSeenAt }];
}

export function* listHeads(input: PlanInput): Rule<readonly Push[]> {
  return toHeads(input, (yield* facts.pushes()).listed);
}

export function* findLastPushTime(input: PlanInput): Rule<number> {
  return (yield* listHeads(input)).at(-1)?.at ?? input.now;
}

/** Whether `event` is certainly before `other`. If both have the same second, their sequence numbers decide. */
export const isBefore = (event: TimelineEvent, other: TimelineEvent): boolean =>
  event.at === other.at ? (event.sequence ?? Infinity) < (other.sequence ?? 0) : event.at < other.at;

/** Returns the commit that was the head at `moment`. Before any push, that is the head when the pull request opened. */
export function* findHeadAt(input: PlanInput, moment: TimelineEvent): Rule<CommitId | undefined> {
  const [firstPush] = (yield* facts.pushes()).listed ?? [];
  const openedWith = firstPush !== undefined && firstPush.at <= input.pull.openedAt ? firstPush.commit : undefined;
  const first = findOpeningStep(input.work)?.result?.commit ?? openedWith;
  return (yield* listHeads(input)).findLast((push) => isBefore(push, moment))?.commit ?? first;
}

/**
 * Says whether all commits were pushed by the bot that opened the pull request. With `allowsCleanMerges`, anybody may
 * have merged the base branch into the pull request. `unknown` means that a later poll must ask again.
 */
export function* findPusher(input: PlanInput, allowsCleanMerges: boolean): Rule<'bot' | 'others' | 'unknown'> {
  const { bot } = input;
  const { listed, hasHead } = yield* facts.pushes();
  if (listed === null || !hasHead) return (yield* isPushListLagging(input)) ? 'unknown' : 'others';
  const start = listed.findLastIndex(({ by, replacesBranch }) => by === bot && replacesBranch);
  if (start < 0) return 'others';
  const pushes = listed.slice(start);
  if (pushes.every(({ by }) => by === bot)) return 'bot';
  if (!allowsCleanMerges) return 'others';
  const cleanMerges = yield* facts.cleanMerges();
  if (cleanMerges === 'retry') return 'unknown';
  const isAllowed = ({ by, commit }: Push, index: number): boolean =>
    by === bot || cleanMerges.get(commit) === pushes[index - 1]?.commit;
  return pushes.every(isAllowed) ? 'bot' : 'others';
}

/**
 * Returns the commit whose failing checks or conflict the task fixed. Returns null if the task is not a repair, ended
 * on that same commit, or got instructions from a person, since it may then have changed more than the repair needed.
 */
function repairedCommitOf(input: PlanInput, step: TaskJson): CommitId | null {
  const { key, round, result } = step;
  const { kind, id } = parsePullKey(key)?.event ?? {};
  const hasNote = listNoteTimes(step).length > 0;
  const isRepair =
    (kind === 'checks' || kind === 'conflict') && (round === 1 || isBareRetryOfRepair(input, step)) && !hasNote;
  return isRepair && id !== result?.commit ? (id as CommitId) : null;
}

/**
 * Returns the mesh's repair tasks that lead from the commit `start` to the head. Returns `other-commit` if any commit
 * on the way is neither a repair nor a clean merge of the base branch.
 */
export function* traceRepairs(
  input: PlanInput,
  start: string | undefined,
): Rule<readonly TaskJson[] | 'other-commit' | 'unknown'> {
  const { pull, work } = input;
  const pushed = (yield* facts.pushes()).listed?.map(({ commit }) => commit) ?? [];
  const repairs: TaskJson[] = [];
  const visited = new Set<CommitId>();
  for (let commit = pull.head; commit !== start;) {
    visited.add(commit);
    // A repair counts only if nobody else has pushed between the failing commit and the repair's commit.
    let previous = pushed[pushed.indexOf(commit) - 1];
    const repair = work?.steps.find(
      (step) => step.result?.commit === commit && repairedCommitOf(input, step) === previous,
    );
    if (repair !== undefined) repairs.push(repair);
    else {
      const cleanMerges = yield* facts.cleanMerges();
      if (cleanMerges === 'retry') return 'unknown';
      previous = cleanMerges.get(commit);
    }
    if (previous === undefined || visited.has(previous)) return 'other-commit';
    commit = previous;
  }
  return repairs;
}

/** Whether the step only runs a failed repair again. No round of it has got words from a person, so an approval covers it. */
export function isBareRetryOfRepair({ tasks, replyRulesSince = 0 }: PlanInput, { key, createdAt }: TaskJson): boolean {
  const hasWords = ({ hasReplies, heard = [], messages = [] }: FollowUpTask): boolean =>
    hasReplies || messages.length > 0 || heard.some(({ role }) => role === 'note');
  return (
    !isRequested({ key }) &&
    Date.parse(createdAt) >= replyRulesSince &&
    !tasks.some((task) => task.key === key && hasWords(task))
  );
}
