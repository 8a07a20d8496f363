import { conventionalTitle } from '../../text/conventional.ts';
import type { FailedCheck, PullCheck } from '../open-pull.ts';
import { type ChecksNeed, checksNeedOf, type Known } from '../pull-to-task.ts';
import { ask, namesOf, once, type PlanInput, type PullAction, type PullStep, say, wait } from './state.ts';
import { missingIn } from './waits.ts';

/** How long GitHub may take to show that a check runs again. */
const restartMs = 60_000;
/** Other checks of the commit in the queue may fail after the removal. */
const removalMs = 5 * 60_000;

export interface Fixable {
  readonly type: 'fixable';
  readonly need: ChecksNeed;
  readonly failures: readonly FailedCheck[];
}

/** Narrows failed checks down to those that a commit can fix. Null if there are none, and people know that. */
export function triage(view: PlanInput, need: ChecksNeed): PullStep | Fixable | null {
  const { pull, memory } = view;
  const aboutBase = ask(view, 'baseChecks', pull.base, 0);
  if (aboutBase !== null) return aboutBase;
  const isOnBase = ({ name }: PullCheck): boolean =>
    memory.answers.baseChecks?.value.some((one) => one.name === name && one.state === 'failed') === true;
  const failed = need.failed.filter((check) => !isOnBase(check));
  const alsoOnBase = need.failed.filter(isOnBase).map(({ name }) => name);
  // The overview does not show when the base is fixed.
  if (failed.length === 0) return say(view, 'fails on the base', baseText(view, alsoOnBase)) ?? wait;
  // Tests often fail by chance. The queue does not wait for checks that run again.
  const rerun = need.isFromQueue ? null : andWait(view, { type: 'rerun', id: `rerun ${need.key}`, checks: failed });
  const version = JSON.stringify([need.key, failed]);
  const next = rerun ?? ask(view, 'failures', version, Number.POSITIVE_INFINITY, failed);
  if (next !== null) return next;
  const all = memory.answers.failures?.value ?? [];
  const failures = all.filter((failure) => obstacleOf(failure) === null);
  const others = all.map((failure) => withoutCommit(view, failure)).find((step) => step !== null);
  return (
    others ?? (failures.length === 0 ? null : { type: 'fixable', need: { ...need, failed, alsoOnBase }, failures })
  );
}

/** Carries out an action that makes checks run again, and gives GitHub time to show that. */
function andWait({ memory, now }: PlanInput, action: PullAction): PullStep | null {
  const done = memory.done.find(({ id }) => id === action.id);
  if (done === undefined) return action;
  return done.outcome === 'changed' && now - done.at < restartMs ? wait : null;
}

/** Checks have no field that says what they examine, so their names and errors must tell. */
const aboutPull =
  /\b(?:PR|pull[ _-]?request)(?:'s)?[ _-]+(title|description|body|label|checklist|milestone)s?\b|\bsemantic[ _-](?:PR|pull)\b/i;
const plainName = /^(?:(?:check|lint|validate|required?)[ _-])?(title|label)s?(?:[ _-](?:check|lint))?$/i;

/** Why no commit can fix a check: it never started, or it examines a field of the pull request. Null if one may. */
function obstacleOf({ name, step, says, log, hasNoSteps }: FailedCheck): string | null {
  // A check that a workflow has created through the API has no steps either, but it has a result.
  if (hasNoSteps && says === '') return 'start';
  const errors = (log ?? '').split('\n').filter((line) => line.startsWith('##[error]'));
  const found = plainName.exec(name) ?? aboutPull.exec([name, step, says.split('\n', 1)[0], ...errors].join('\n'));
  return found && (found[1] ?? 'title').toLowerCase();
}

/** What to do about a check that no commit can fix. */
function withoutCommit(view: PlanInput, failure: FailedCheck): PullStep | null {
  const obstacle = obstacleOf(failure);
  if (obstacle === null) return null;
  const { name, says, log, annotations } = failure;
  const wantsType =
    obstacle === 'title' && /conventional|semantic|release type|\bfeat\b/i.test([name, says, log].join());
  const retitle = { type: 'retitle', id: 'retitle', title: conventionalTitle(view.pull.title, []) } as const;
  const isDue = retitle.title !== view.pull.title || once(view, retitle) === null;
  const fix = wantsType && view.own.task !== null && isDue ? andWait(view, retitle) : null;
  const why =
    obstacle === 'start'
      ? `never started, so no commit can fix it. ${annotations.length > 0 ? `GitHub says: ${namesOf(annotations.slice(0, 1))}.` : 'Its page says why.'} Solve that, and run it again`
      : `is about the ${obstacle} of this pull request, so no commit can fix it. Its page says what to change`;
  // If the account has no minutes left, a hundred jobs may have the same cause.
  return fix ?? say(view, `no commit fixes the ${obstacle}`, `${namesOf([name])} ${why}.`);
}

function baseText({ pull: { base }, rules }: PlanInput, names: readonly string[]): string {
  const isBlocking = names.some((name) => rules.checks.has(name));
  const more = isBlocking ? ` GitHub merges nothing until \`${base}\` is fixed, because this check is required.` : '';
  const verb = names.length === 1 ? 'fails' : 'fail';
  return `${namesOf(names)} also ${verb} on \`${base}\`, so this pull request cannot fix it.${more}`;
}

/**
 * What to do after the merge queue has removed a pull request. Checks that fail only in the queue are fixed like others,
 * once for each head commit.
 */
export function afterRemoval(view: PlanInput, known: Known): PullStep | ChecksNeed | null {
  const { pull, queue, memory, seesAllChecks } = view;
  if (queue.type !== 'removed') return null;
  const question = ask(view, 'removal', `${queue.event} ${pull.head}`, removalMs);
  const removal = memory.answers.removal?.value ?? null;
  if (question !== null || removal === null) return question;
  const { reason, commit, checks } = removal;
  const isConflict = /conflict/i.test(reason);
  // Once GitHub has found the conflict in the pull request itself, it is resolved like any other.
  if (isConflict && pull.isMergeable !== true) return null;
  const failed = checks.filter(({ state }) => state === 'failed');
  const need = failed.length === 0 ? null : checksNeedOf(pull, failed, known);
  if (need !== null) return { ...need, isFromQueue: true };
  const missing = seesAllChecks ? missingIn(checks, view) : [];
  const cause = isConflict
    ? 'it conflicts with one that was ahead of it'
    : failed.length > 0
      ? `${namesOf(failed.map(({ name }) => name))} failed there`
      : missing.length > 0
        ? `${namesOf(missing)} must pass, but did not run there. Workflows run in the queue if they have the trigger \`merge_group\``
        : `GitHub’s reason is ${namesOf([reason])}`;
  const text = `The merge queue has removed this pull request: ${cause}. Once that is solved, add it to the queue again.`;
  return say(view, `removed from the queue ${commit ?? pull.head}`, text);
}
