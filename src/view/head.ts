/** The newest commit of a piece of work, and the result that has its checks. */
import { findHoldCause, type HoldCause } from '../protocol/merging.ts';
import type { CommitId } from '../protocol/values/ids.ts';
import { parsePullKey } from '../protocol/values/task-key.ts';
import type { TaskJson } from './task-json.ts';

export interface Head {
  readonly commit: CommitId | null;
  /** `unverified`: the checks prove nothing. `unchecked`: the mesh ran none on it, as after a person's push. */
  readonly verdict: 'passed' | 'failed' | 'unverified' | 'unchecked';
  /** The step whose result has the checks of this commit. Null if it is `unchecked`. */
  readonly checkedBy: TaskJson | null;
  /** Set if the base branch has moved since those checks. */
  readonly isOld?: true;
}

export function headOf(steps: readonly TaskJson[], { result }: TaskJson): Head | null {
  const pull = result?.pullRequest;
  if (pull && pull.state !== 'open' && pull.head === undefined) return null;
  const commit = pull?.head ?? result?.commit ?? null;
  const checkedBy = steps.findLast((step) => step.result?.commit === commit && hasRunChecks(step)) ?? null;
  if (checkedBy === null) return { commit, verdict: 'unchecked', checkedBy };
  const verified = checkedBy.result?.verified;
  const verdict = verified ? 'passed' : verified === false ? 'failed' : 'unverified';
  const isOld = pull?.base !== undefined && pull.base !== checkedBy.result?.base;
  return { commit, verdict, checkedBy, ...(isOld && { isOld }) };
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

export const removesTests = ({ checkedBy }: Head): boolean => holdCauseOf(checkedBy) === 'removed';

/** Whether the mesh advises against merging this head. */
export const isBad = (head: Head | null): boolean => holdCauseOf(head?.checkedBy) !== null;
