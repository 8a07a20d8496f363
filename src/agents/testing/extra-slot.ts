/** Checks in the extra slot run beside other tasks, although the user has not raised the capacity for that (I7). */
import { isChangeAtFault, type Verdict } from '../../project/judge/verdict.ts';
import { leftUnfunded } from '../../protocol/task/findings.ts';
import type { RepositoryNames } from '../../protocol/watching/repository-names.ts';
import { HostFaultError } from '../../sandbox/host-fault-error.ts';
import type { RunnerDeps } from '../context/deps.ts';
import { settingFor } from '../settings/lookup.ts';
import { needsTurns } from './device-turns.ts';
import type { WorkingCopyContext } from './working-copies.ts';

/** Tests could take the memory of a GPU from an agent, and the user's own setup may reset a database that an agent uses. */
export const allowsExtraSlot = (
  names: RepositoryNames,
  { sandboxes, setup }: Pick<RunnerDeps, 'sandboxes' | 'setup'>,
): boolean => !needsTurns(sandboxes) && typeof settingFor(names, setup.commands) !== 'string';

/**
 * The load of the other tasks may have caused a failure, so it must start no repair. Without a network of their own, the
 * checks may also have failed on both commits because another task has their port.
 * @throws HostFaultError, which leaves the task to an attempt in a normal slot.
 */
export function doubtFailureInExtraSlot(
  { isInExtraSlot, sandboxes }: Pick<WorkingCopyContext, 'isInExtraSlot' | 'sandboxes'>,
  verdict: Verdict,
): void {
  const isDoubtful = sandboxes.isInPlace ? verdict.type === 'failed' : isChangeAtFault(verdict);
  if (isInExtraSlot && isDoubtful)
    throw new HostFaultError(leftUnfunded, 'the checks have failed beside another task, so they will run again');
}
