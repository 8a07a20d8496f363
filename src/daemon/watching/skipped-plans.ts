import { spawnJob } from '../../base/supervisor.ts';
import type { View } from '../../peer/core/view.ts';
import type { PeerService } from '../../peer/service.ts';
import { draftOf, type Task } from '../../protocol/record.ts';
import { isTerminal } from '../../protocol/state.ts';
import { buildsOnEarlierWork, withPlan } from '../../protocol/task/source.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { defaultLabel, watchKeyOf } from '../../protocol/watch.ts';
import { needsPlan } from '../../watch/tasks/issue-rounds.ts';
import { findLatestTask } from '../../watch/tasks/known-task.ts';

const reason = 'an older PC started it without a plan';

/**
 * An older PC knows no plans, and submits ordinary work instead. Cancels that work, and submits it again with a plan.
 * If several PCs do so, their tasks are duplicates. Returns a function that stops this.
 */
export function replaceSkippedPlans(service: PeerService): () => void {
  const cancelling = new Set<TaskId>();
  const check = async (id: TaskId): Promise<void> => {
    const view = service.view();
    const { task, state, leader } = view.task(id) ?? {};
    if (task === undefined || state === undefined) return;
    if (!isTerminal(state)) {
      // Without a leader, the state may not have arrived yet, and the task may be long over.
      if (leader === null || cancelling.has(id) || !skipsPlan(view, task)) return;
      cancelling.add(id);
      await service.sendCommand({ type: 'cancel', task: id, reason });
    } else if (cancelling.delete(id) && state.phase.name === 'cancelled' && state.phase.reason === reason) {
      if (view.rounds(task.body.key).some(({ round }) => round > task.body.round)) return;
      const draft = { ...draftOf(task), source: withPlan(task.body.source, 'wanted') };
      await service.sendCommand({ type: 'submit', draft, again: true });
    }
  };
  return service.subscribe((event) => {
    if (event.type === 'task') spawnJob('checking that work has its plan', () => check(event.task));
  });
}

function skipsPlan(view: View, { id, body }: Task): boolean {
  const { source, repository, key } = body;
  if (source.type !== 'issue' || source.plan || repository.type !== 'github' || buildsOnEarlierWork(body)) return false;
  const label = view.watches().find((entry) => entry.key === watchKeyOf(repository))?.watch.label ?? defaultLabel;
  // The first release cannot see tasks with a plan, so its round may have any number.
  const last = findLatestTask(view, key, id);
  return needsPlan(source.labels, label, source.trigger?.event === 'comment', last);
}
