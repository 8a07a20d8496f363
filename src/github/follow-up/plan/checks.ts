import { toConventionalTitle } from '../../text/conventional-commits.ts';
import type { FailedCheck, PullCheck } from '../open-pull.ts';
import { type ChecksNeed, type FollowUpContext, findQueueChecksNeed } from '../pull-to-task.ts';
import { findMissingChecks } from './merge-blockers.ts';
import {
  commentOnce,
  formatCodeSpans,
  type PlanInput,
  type PullAction,
  type PullStep,
  queryIfStale,
  unlessPerformed,
  waitStep,
} from './state.ts';

/** How long GitHub may take to show that a check has restarted. */
const restartGraceMs = 60_000;
/** How long the removal details are cached. More checks of the queue's commit may fail after the removal. */
const removalTtlMs = 5 * 60_000;

export interface FixableChecks {
  readonly type: 'fixable';
  readonly need: ChecksNeed;
  readonly failures: readonly FailedCheck[];
}

/**
 * Narrows the failed checks down to those that a commit can fix. May first return a step to perform. Returns null if no
 * check is fixable and users have been notified.
 */
export function triageFailedChecks(input: PlanInput, need: ChecksNeed): PullStep | FixableChecks | null {
  const { pull, memory } = input;
  const baseChecksQuery = queryIfStale(input, 'baseChecks', pull.base, 0);
  if (baseChecksQuery !== null) return baseChecksQuery;
  const failsOnBase = ({ name }: PullCheck): boolean =>
    memory.answers.baseChecks?.value.some((baseCheck) => baseCheck.name === name && baseCheck.state === 'failed') ===
    true;
  const failed = need.failed.filter((check) => !failsOnBase(check));
  const alsoOnBase = need.failed.filter(failsOnBase).map(({ name }) => name);
  // Keep polling: the overview does not show when the base is fixed.
  if (failed.length === 0)
    return commentOnce(input, 'fails on the base', baseFailureText(input, alsoOnBase)) ?? waitStep;
  // Rerun first, in case the tests are flaky. Skip that for the merge queue, which does not wait for reruns.
  const rerun = need.isFromQueue
    ? null
    : performThenWait(input, { type: 'rerun', id: `rerun ${need.key}`, checks: failed });
  const version = JSON.stringify([need.key, failed]);
  const next = rerun ?? queryIfStale(input, 'failures', version, Number.POSITIVE_INFINITY, failed);
  if (next !== null) return next;
  const allFailures = memory.answers.failures?.value ?? [];
  const failures = allFailures.filter((failure) => findUnfixableCause(failure) === null);
  const unfixableStep = allFailures.map((failure) => planUnfixableCheck(input, failure)).find((step) => step !== null);
  return (
    unfixableStep ??
    (failures.length === 0 ? null : { type: 'fixable', need: { ...need, failed, alsoOnBase }, failures })
  );
}

/**
 * Returns an action that restarts checks, if it has not run yet. Afterwards returns `wait` until GitHub has had time to
 * show the restart.
 */
function performThenWait({ memory, now }: PlanInput, action: PullAction): PullStep | null {
  const performed = memory.done.find(({ id }) => id === action.id);
  if (performed === undefined) return action;
  return performed.outcome === 'changed' && now - performed.at < restartGraceMs ? waitStep : null;
}

/**
 * Matches checks on a pull request's metadata. No API field says what a check examines, so this goes by names and error
 * messages.
 */
const metadataCheckPattern =
  /\b(?:PR|pull[ _-]?request)(?:'s)?[ _-]+(title|description|body|label|checklist|milestone)s?\b|\bsemantic[ _-](?:PR|pull)\b/i;
const metadataCheckNamePattern =
  /^(?:(?:check|lint|validate|required?)[ _-])?(title|label)s?(?:[ _-](?:check|lint))?$/i;

/**
 * Returns why no commit can fix a check: `start` if it never started, or the pull request field that it examines.
 * Returns null if a commit may fix it.
 */
function findUnfixableCause({ name, step, outputText, log, hasNoSteps }: FailedCheck): string | null {
  // A check created through the API also has no steps, but it has output text.
  if (hasNoSteps && outputText === '') return 'start';
  const errors = (log ?? '').split('\n').filter((line) => line.startsWith('##[error]'));
  const match =
    metadataCheckNamePattern.exec(name) ??
    metadataCheckPattern.exec([name, step, outputText.split('\n', 1)[0], ...errors].join('\n'));
  return match && (match[1] ?? 'title').toLowerCase();
}

/** Returns the step for a check that no commit can fix: retitle the pull request, or post a comment. */
function planUnfixableCheck(input: PlanInput, failure: FailedCheck): PullStep | null {
  const cause = findUnfixableCause(failure);
  if (cause === null) return null;
  const { name, outputText, log, annotations } = failure;
  const needsConventionalTitle =
    cause === 'title' && /conventional|semantic|release type|\bfeat\b/i.test([name, outputText, log].join());
  const retitle = { type: 'retitle', id: 'retitle', title: toConventionalTitle(input.pull.title, []) } as const;
  const isRetitleRelevant = retitle.title !== input.pull.title || unlessPerformed(input, retitle) === null;
  const fix =
    needsConventionalTitle && input.own.task !== null && isRetitleRelevant ? performThenWait(input, retitle) : null;
  const explanation =
    cause === 'start'
      ? `never started, so no commit can fix it. ${annotations.length > 0 ? `GitHub says: ${formatCodeSpans(annotations.slice(0, 1))}.` : 'Its page says why.'} Solve that, and run it again`
      : `is about the ${cause} of this pull request, so no commit can fix it. Its page says what to change`;
  // Post one comment per cause: if the account is out of Actions minutes, a hundred jobs may fail alike.
  return fix ?? commentOnce(input, `no commit fixes the ${cause}`, `${formatCodeSpans([name])} ${explanation}.`);
}

function baseFailureText({ pull: { base }, rules }: PlanInput, names: readonly string[]): string {
  const isBlocking = names.some((name) => rules.checks.has(name));
  const requiredNotice = isBlocking
    ? ` GitHub merges nothing until \`${base}\` is fixed, because this check is required.`
    : '';
  const verb = names.length === 1 ? 'fails' : 'fail';
  return `${formatCodeSpans(names)} also ${verb} on \`${base}\`, so this pull request cannot fix it.${requiredNotice}`;
}

/**
 * Returns the next step after the merge queue removed a pull request. Checks that fail only in the queue are fixed like
 * any others, once per head commit.
 */
export function planAfterQueueRemoval(input: PlanInput, context: FollowUpContext): PullStep | ChecksNeed | null {
  const { pull, queue, memory, canReadAllChecks } = input;
  if (queue.type !== 'removed') return null;
  const query = queryIfStale(input, 'removal', `${queue.event} ${pull.head}`, removalTtlMs);
  const removal = memory.answers.removal?.value ?? null;
  if (query !== null || removal === null) return query;
  const { reason, commit, checks } = removal;
  const isConflict = /conflict/i.test(reason);
  // Once GitHub reports the conflict on the pull request itself, the normal conflict handling applies.
  if (isConflict && pull.isMergeable !== true) return null;
  const failed = checks.filter(({ state }) => state === 'failed');
  const need = failed.length === 0 ? null : findQueueChecksNeed(pull, failed, context);
  if (need !== null) return { ...need, isFromQueue: true };
  const missing = canReadAllChecks ? findMissingChecks(checks, input) : [];
  const cause = isConflict
    ? 'it conflicts with one that was ahead of it'
    : failed.length > 0
      ? `${formatCodeSpans(failed.map(({ name }) => name))} failed there`
      : missing.length > 0
        ? `${formatCodeSpans(missing)} must pass, but did not run there. Workflows run in the queue if they have the trigger \`merge_group\``
        : `GitHub’s reason is ${formatCodeSpans([reason])}`;
  const text = `The merge queue has removed this pull request: ${cause}. Once that is solved, add it to the queue again.`;
  return commentOnce(input, `removed from the queue ${commit ?? pull.head}`, text);
}
