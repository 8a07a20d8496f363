/**
 * A PC whose slots are all in use has one extra slot, for work that needs no agent (I7). Without it, each of ten approved
 * pull requests would wait for a whole run of an agent, only to merge two entries of a change log.
 */
import { onlyResolvesConflict } from '../../../protocol/task/conflict.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { CatalogueEntry } from '../tasks/catalogue.ts';
import { savedWorkOf } from '../tasks/saved-work.ts';

/** Whether the task is a recheck, or a conflict that may be routine, and no attempt has found that it needs more. */
export function fitsExtraSlot(entry: CatalogueEntry): boolean {
  const { body } = entry.task;
  if (body.source.type !== 'pull') return false;
  if (entry.state.attempts.some(({ outcome }) => outcome?.type === 'quota')) return false;
  return isRecheck(body) || (onlyResolvesConflict(body) && savedWorkOf(entry) === null);
}
