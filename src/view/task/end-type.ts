import { decodeEnd, type TaskEnd } from '../../protocol/stored/ends.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import type { TaskJson } from '../task-json.ts';

/** Returns null while the task has not ended. The JSON drops the question of a task that is dismissed or pruned. */
export function endTypeOf({ state, reason, duplicateOf, question, answered, plan }: TaskJson): TaskEnd['type'] | null {
  if (state === 'done') return 'result';
  if (reason === null) return null;
  const phase =
    state === 'cancelled'
      ? { name: state, reason, duplicateOf: duplicateOf as TaskId | null }
      : ({ name: 'failed', reason, question: question ?? answered } as const);
  return decodeEnd(phase, plan !== undefined).type;
}
