import type { TaskJson } from '../../task-json.ts';

/** Returns `high priority` or `low priority`, and null for the usual priority. */
export const priorityText = ({ priority }: Pick<TaskJson, 'priority'>): string | null =>
  priority === 'high' || priority === 'low' ? `${priority} priority` : null;

/** What decides when and where a waiting task starts, such as `high priority` and `backend`. */
export function queueTexts(task: Pick<TaskJson, 'priority' | 'requires' | 'waiting'>): readonly string[] {
  const { requires, waiting } = task;
  const isInWaitReason = waiting?.type === 'declined' && waiting.declined.some(({ why }) => why.code === 'requires');
  return [priorityText(task), !isInWaitReason && requires.join(', ')].flatMap((text) => text || []);
}
