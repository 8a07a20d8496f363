import { draftOf, type Task } from '../../protocol/record.ts';
import { isTerminal } from '../../protocol/state.ts';
import { buildsOnEarlierWork, withPlan } from '../../protocol/task/source.ts';
import { endOf, storedReasons } from '../../protocol/task-end.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { defaultLabel, findWatchOf } from '../../protocol/watching/watch.ts';
import type { Mesh, MeshView } from '../mesh/mesh.ts';
import { needsPlan } from '../tasks/issue-rounds.ts';
import { findLatestTask } from '../tasks/known-task.ts';

/**
 * An older PC knows no plans, and submits ordinary work instead. This class cancels that work, and submits it again with
 * a plan. If several PCs do so, their tasks are duplicates.
 */
export class SkippedPlans {
  readonly #mesh: Mesh;
  readonly #cancelling = new Set<TaskId>();

  constructor(mesh: Mesh) {
    this.#mesh = mesh;
  }

  async onTaskChange(id: TaskId): Promise<void> {
    const view = this.#mesh.view();
    const { task, state, leader } = view.task(id) ?? {};
    if (task === undefined || state === undefined) return;
    if (!isTerminal(state)) {
      // Without a leader, the state may not have arrived yet, and the task may be long over.
      if (leader === null || this.#cancelling.has(id) || !skipsPlan(view, task)) return;
      this.#cancelling.add(id);
      await this.#mesh.send({ type: 'cancel', task: id, reason: storedReasons['plan-skipped'] });
    } else if (this.#cancelling.delete(id) && endOf(state)?.type === 'plan-skipped') {
      if (view.rounds(task.body.key).some(({ round }) => round > task.body.round)) return;
      const draft = { ...draftOf(task), source: withPlan(task.body.source, 'wanted') };
      await this.#mesh.send({ type: 'submit', draft, again: true });
    }
  }
}

function skipsPlan(view: MeshView, { id, body }: Task): boolean {
  const { source, repository, key } = body;
  if (source.type !== 'issue' || source.plan || repository.type !== 'github' || buildsOnEarlierWork(body)) return false;
  const label = findWatchOf(repository, view.watches())?.label ?? defaultLabel;
  // The first release cannot see tasks with a plan, so its round may have any number.
  const last = findLatestTask(view, key, id);
  return needsPlan(source.labels, label, source.trigger?.event === 'comment', last);
}
