/** Is anything red or running? Every check on the head counts, required or not. */
import { isSameCheck, type PullCheck } from '../../../forge/reviews.ts';
import { findMergeComment } from './consent.ts';
import { findHeadAt, listHeads, planPushesQuery } from './heads.ts';
import { type PlanInput, type PullQuery, queryIfStale } from './state.ts';

export type CheckWait =
  | { readonly type: 'red' | 'running' }
  /** `isNamed`: a comment of the mesh has named them all. */
  | { readonly type: 'silent'; readonly names: readonly string[]; readonly isNamed: boolean };

const silenceMs = 3_600_000;
/** A head may have been replaced before any check saw it. */
const maxEarlierHeads = 3;

const isRed = ({ state }: PullCheck): boolean => state === 'failed' || state === 'stopped';
const isUnfinished = ({ state }: PullCheck): boolean => state === 'running' || state === 'waiting';

export const findCheckWait = (input: PlanInput): CheckWait | PullQuery | null =>
  findRedWait(input) ?? planPushesQuery(input) ?? findUnfinishedWait(input);

export const isHeadSilent = (input: PlanInput): boolean =>
  input.now - (listHeads(input).at(-1)?.at ?? input.now) >= silenceMs;

function findRedWait(input: PlanInput): CheckWait | PullQuery | null {
  const red = input.pull.checks.filter(isRed);
  const query = red.length === 0 ? null : queryIfStale(input, 'baseChecks', input.pull.base, 0);
  if (query !== null) return query;
  const onBase = (check: PullCheck) =>
    input.cache.queryResults.baseChecks?.value.filter((one) => isSameCheck(one, check));
  const own = red.filter((check) => !onBase(check)?.some(({ state }) => state === check.state));
  if (own.length === 0) return null;
  return { type: own.every((check) => onBase(check)?.some(({ state }) => state === 'running')) ? 'running' : 'red' };
}

function findUnfinishedWait(input: PlanInput): CheckWait | PullQuery | null {
  const { pull, mergeRules, silenceNotices, cache, now } = input;
  const yesId = findMergeComment(input)?.id ?? 0;
  const passedOverAt = silenceNotices.findLast(({ id }) => id < yesId)?.at ?? 0;
  const heads = listHeads(input);
  // The checks that a person has passed over are not expected again.
  const firstIndex = passedOverAt && heads.findLastIndex(({ commit }) => commit === findHeadAt(input, passedOverAt));
  const commits = heads
    .slice(Math.max(firstIndex, 0), -1)
    .map(({ commit }) => commit)
    .slice(-maxEarlierHeads)
    .reverse();
  const query =
    commits.length === 0 ? null : queryIfStale(input, 'earlierChecks', commits.join(), Infinity, { commits });
  if (query !== null) return query;
  const earlier = commits.length === 0 ? [] : (cache.queryResults.earlierChecks?.value ?? []);
  const missing = earlier.filter(({ name }) => !pull.checks.some((check) => check.name === name));
  const pushedAt = heads.at(-1)?.at ?? now;
  const awaited = [
    ...pull.checks.filter(isUnfinished).map(({ name, heardAt = pushedAt }) => ({ name, heardAt })),
    ...missing.map(({ name }) => ({ name, heardAt: pushedAt })),
  ].filter(({ name, heardAt }) => heardAt >= passedOverAt || mergeRules.requiredChecks.has(name));
  if (awaited.length === 0) return null;
  const lastHeardAt = Math.max(...awaited.map(({ heardAt }) => heardAt));
  if (now - lastHeardAt < silenceMs) return { type: 'running' };
  const isNamed = silenceNotices.some(({ at }) => at > lastHeardAt);
  return { type: 'silent', names: [...new Set(awaited.map(({ name }) => name))], isNamed };
}
