/** The commits that a pull request has had as its head, and how each came from the one before. */
import type { Push, TimelineEvent } from '../../../../forge/reviews.ts';
import { type CommitId, wallMs } from '../../../../protocol/values/ids.ts';
import { parsePullKey } from '../../../../protocol/values/task-key.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import { findOpeningStep } from '../../../../view/work.ts';
import { endOf } from '../recheck.ts';
import { type PlanInput, type PullQuery, queryIfStale } from '../state.ts';

/** How long a forge may take to list a push. */
const pushLagMs = 2 * 60_000;
export const gitRetryMs = 5 * 60_000;

/** Returns the pushes that the forge lists, or else the latest possible times of those that the mesh knows. */
function listKnownPushes({ pull, work, cache }: PlanInput): readonly Push[] {
  const ofSteps = (work?.steps ?? []).flatMap((step) =>
    step.result?.commit ? { commit: step.result.commit, at: wallMs(endOf(step)) } : [],
  );
  const first = findOpeningStep(work)?.result?.commit;
  const pushes = cache.queryResults.pushes?.value ?? ofSteps.slice(first ? 1 : 0);
  const opening = first && pushes[0]?.commit !== first ? [{ commit: first, at: pull.openedAt }] : [];
  const all = [...opening, ...pushes].sort((a, b) => a.at - b.at);
  return all.filter(({ commit }, index) => commit !== all[index - 1]?.commit);
}

export const isPushListLagging = (input: PlanInput): boolean =>
  listKnownPushes(input).at(-1)?.commit !== input.pull.head && input.now - seenAt(input) < pushLagMs;

const seenAt = ({ cache, now }: PlanInput) => cache.head?.since ?? now;

export const planPushesQuery = (input: PlanInput): PullQuery | null =>
  queryIfStale(input, 'pushes', input.pull.head, isPushListLagging(input) ? 0 : Number.POSITIVE_INFINITY);

/** Oldest first. The last one is the present head. It needs `planPushesQuery`. */
export function listHeads(input: PlanInput): readonly Push[] {
  const [known, commit] = [listKnownPushes(input), input.pull.head];
  return known.at(-1)?.commit === commit ? known : [...known, { commit, at: seenAt(input) }];
}

/** In doubt, an event in the same second is not earlier. */
export const isBefore = (event: TimelineEvent, other: TimelineEvent): boolean =>
  event.at === other.at ? (event.sequence ?? Infinity) < (other.sequence ?? 0) : event.at < other.at;

/** A push in the same second counts as later, unless the timeline lists it first or the pull request began with it. */
export function findHeadAt(input: PlanInput, moment: TimelineEvent): CommitId | undefined {
  const [firstPush] = input.cache.queryResults.pushes?.value ?? [];
  const openedWith = firstPush !== undefined && firstPush.at <= input.pull.openedAt ? firstPush.commit : undefined;
  const first = findOpeningStep(input.work)?.result?.commit ?? openedWith;
  return listHeads(input).findLast((push) => isBefore(push, moment))?.commit ?? first;
}

/**
 * Whether the bot that has opened the pull request has pushed all of it. With `allowsCleanMerges`, anybody may have merged
 * the base branch into it. Returns null if that is not known yet.
 */
export function isPushedByBot(input: PlanInput, allowsCleanMerges: boolean): boolean | null | PullQuery {
  const { bot, pull, cache } = input;
  const query = planPushesQuery(input);
  if (query !== null) return query;
  const listed = cache.queryResults.pushes?.value ?? [];
  if (listed.at(-1)?.commit !== pull.head) return isPushListLagging(input) ? null : false;
  const start = listed.findLastIndex(({ by, replacesBranch }) => by === bot && replacesBranch);
  if (start < 0) return false;
  const pushes = listed.slice(start);
  if (pushes.every(({ by }) => by === bot)) return true;
  if (!allowsCleanMerges) return false;
  const cleanMerges = cache.queryResults.cleanMerges?.value;
  return (
    queryIfStale(input, 'cleanMerges', pull.head, cleanMerges ? Infinity : gitRetryMs) ??
    (cleanMerges
      ? pushes.every(({ by, commit }, index) => by === bot || cleanMerges.get(commit) === pushes[index - 1]?.commit)
      : null)
  );
}

export const hasNote = ({ history }: TaskJson): boolean => history.some(({ event }) => event === 'note');

/** Returns the commit that the step has repaired, unless a person had a say in that step. */
function repairedCommitOf(step: TaskJson): CommitId | null {
  const { kind, id } = parsePullKey(step.key)?.event ?? {};
  const isRepair = (kind === 'checks' || kind === 'conflict') && step.round === 1 && !hasNote(step);
  return isRepair && id !== step.result?.commit ? (id as CommitId) : null;
}

/** A repair builds on whatever was pushed while it waited or ran. Only the forge's list shows that nothing was. */
function followsDirectly({ cache }: PlanInput, commit: CommitId, previous: CommitId | null): boolean {
  const commits = cache.queryResults.pushes?.value?.map((push) => push.commit) ?? [];
  return previous !== null && commits[commits.indexOf(commit) - 1] === previous;
}

/**
 * Returns the mesh's repairs that lead from `start` to the head. Clean merges of the base may lie between them. Returns
 * null if there is any other commit.
 */
export function traceRepairs(input: PlanInput, start: string | undefined): readonly TaskJson[] | PullQuery | null {
  const { pull, work, cache } = input;
  const repairs: TaskJson[] = [];
  const visited = new Set<CommitId>();
  for (let commit = pull.head; commit !== start; ) {
    visited.add(commit);
    const repair = work?.steps.find(
      (step) => step.result?.commit === commit && followsDirectly(input, commit, repairedCommitOf(step)),
    );
    const cleanMerges = cache.queryResults.cleanMerges?.value;
    const query = repair ? null : queryIfStale(input, 'cleanMerges', pull.head, cleanMerges ? Infinity : gitRetryMs);
    if (query !== null) return query;
    const previous = repair ? repairedCommitOf(repair) : cleanMerges?.get(commit);
    if (!previous || visited.has(previous)) return null;
    if (repair) repairs.push(repair);
    commit = previous;
  }
  return repairs;
}
