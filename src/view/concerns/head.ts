/** The newest commit of a piece of work, and the result that has its checks. */

import type { SettingsNotes } from '../../protocol/result-details.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { isRecheck, parsePullKey } from '../../protocol/values/task-key.ts';
import { findHoldCause, type HoldCause } from '../../protocol/watching/merging.ts';
import { shownResultOf } from '../report/shown-result.ts';
import type { TaskJson } from '../task-json.ts';
import { type HeadChecks, maxVainTries, traceChecks } from './objections.ts';

export interface Head extends HeadChecks {
  readonly commit: CommitId | null;
  /**
   * `unverified`: the checks prove nothing, or another PC has an open objection. `unchecked`: the mesh ran none, as after a
   * person's push.
   */
  readonly verdict: 'passed' | 'failed' | 'unverified' | 'unchecked';
  /** Set if the base branch has moved since those checks. */
  readonly isOld?: true;
  /** Set if an objection is what keeps the commit from being verified, and no failure comes first. */
  readonly isContested?: true;
}

export function headOf(steps: readonly TaskJson[], { result }: TaskJson): Head | null {
  const pull = result?.pullRequest;
  if (pull && pull.state !== 'open' && pull.head === undefined) return null;
  const commit = pull?.head ?? result?.commit ?? null;
  const isVainRecheck = (step: TaskJson): boolean => isRecheck(step) && ['failed', 'cancelled'].includes(step.state);
  const checks = traceChecks(
    steps.filter((step) => hasRunChecks(step) || isVainRecheck(step)),
    commit,
  );
  const { checkedBy, wait, objections } = checks;
  if (checkedBy === null) return { commit, verdict: 'unchecked', ...checks };
  const verified = checkedBy.result?.verified;
  const hasFailed = verified === false && wait === undefined;
  const verdict = verified && objections.length === 0 ? 'passed' : hasFailed ? 'failed' : 'unverified';
  const isOld = pull?.base !== undefined && pull.base !== checkedBy.result?.base;
  return { commit, verdict, ...checks, ...(isOld && { isOld }) };
}

/** A follow-up that only replies names the head as its commit too, but says nothing about it. */
export function hasRunChecks(step: TaskJson): boolean {
  if (step.result === null) return false;
  const { verified, checks, testProblem, base } = step.result;
  return !addsToBranch(step) || (verified ?? checks ?? testProblem ?? base) !== undefined;
}

/** Whether the task adds to a branch that existed before it. A peer of an older version sets no `continues`. */
export const addsToBranch = ({ continues, key }: TaskJson): boolean =>
  continues !== undefined || parsePullKey(key) !== null;

export const holdCauseOf = (step: TaskJson | null | undefined): HoldCause | null => findHoldCause(step?.result ?? {});

export const removesTests = ({ checkedBy }: Head): boolean =>
  holdCauseOf(checkedBy) === 'removed' || checkedBy?.result?.removedTests !== undefined;

/** Whether the mesh advises against merging this head. A result that is missing is no failure. */
export const isBad = (head: Head | null): boolean => holdCauseOf(head?.checkedBy) !== null && head?.wait === undefined;

/** Whether the head waits only for authors that have given no result in all their tries. */
export const hasWaitedInVain = ({ wait, objections }: Head): boolean =>
  wait !== undefined &&
  objections.every(
    (one) => one.type !== 'wait' || !wait.commands.includes(one.command) || one.vainTries >= maxVainTries,
  );

/** Returns the settings notes of the head's result, with only those commands that are still awaited. */
export function settingsNotesOf({ checkedBy, wait }: Head): SettingsNotes {
  const notes = shownResultOf(checkedBy)?.settings ?? {};
  return { ...notes, awaited: notes.awaited?.filter(({ id }) => wait?.commands.includes(id)) ?? [] };
}
