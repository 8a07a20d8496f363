/** What the control API says about parts, and how a command on their parent becomes an order to the poller. */
import { makesParts, type Order, orderOf, toOrder } from '../../../protocol/parts/orders.ts';
import { parseParts } from '../../../protocol/parts/sections.ts';
import { draftOf } from '../../../protocol/record.ts';
import { isTerminal } from '../../../protocol/state.ts';
import { findPlan } from '../../../protocol/task/plan.ts';
import { type Watch, watchKeyOf } from '../../../protocol/watch.ts';
import type { PartsJson, TaskJson } from '../../../view/task-json.ts';
import type { Reply, TaskView } from '../../core/step/io.ts';
import { isDuplicate } from '../../core/tasks/rounds.ts';
import type { View } from '../../core/view.ts';
import type { PeerService } from '../../service.ts';
import { ControlError } from '../errors.ts';

export type Watches = readonly { readonly watch: Watch }[];

export function partsFieldsOf(
  view: TaskView,
  watches: Watches,
): Pick<TaskJson, 'part' | 'afterParts' | 'order' | 'parts'> {
  const { part, afterParts, order } = view.task.body;
  const parts = partsJson(view, watches);
  return { ...(part && { part }), ...(afterParts && { afterParts }), ...(order && { order }), ...(parts && { parts }) };
}

function partsJson(view: TaskView, watches: Watches): PartsJson | null {
  const { task, state, pull: status } = view;
  const order = orderOf(task.body, state);
  const plan = order?.plan ?? findPlan(view);
  if (plan === null || (order === null && !makesParts(task.body, plan, watches))) return null;
  const isUnrecorded = order === null || (order.order === 'approve' && !isTerminal(state));
  const list = parseParts(plan).parts.map(({ number, title, specialties, after }, index) => {
    const [issue = null, partState = 'unmade'] = (!isUnrecorded && status?.parts?.[index]) || [];
    return { number, title, specialties: [...specialties], after: [...after], issue, state: partState };
  });
  if (order === null) {
    const { repository } = task.body;
    const found = watches.find(
      ({ watch }) => repository.type === 'github' && watchKeyOf(watch) === watchKeyOf(repository),
    );
    return { state: 'proposed', list, budgetUsd: found?.watch.budgetUsd ?? null };
  }
  if (isUnrecorded) return { state: 'approved', list };
  return { state: status?.state === 'closed' ? 'closed' : status?.isStopped ? 'stopped' : 'running', list };
}

/** Once an issue has parts, a command for any of its tasks is for the newest. Repeating the plan would do them twice. */
export function followOrder(view: Pick<View, 'rounds' | 'task'>, found: TaskView): TaskView {
  const { key, round } = found.task.body;
  const rounds = view.rounds(key).filter((other) => other.round >= round && !isDuplicate(other.end));
  if (found.state.phase.name === 'done' || rounds.every(({ task }) => !view.task(task)?.task.body.order)) return found;
  const newest = rounds.toSorted((a, b) => a.round - b.round).at(-1);
  return (newest && view.task(newest.task)) ?? found;
}

/** Returns null unless the task stands for parts that a poller has recorded. @throws ControlError */
export async function sendOrder(
  service: Pick<PeerService, 'sendCommand'>,
  { task, state }: TaskView,
  order: Order,
  words?: string,
): Promise<Reply | null> {
  const earlier = orderOf(task.body, state);
  if (earlier === null || (earlier.order === 'approve' && order === 'stop' && !isTerminal(state))) return null;
  if (!isTerminal(state))
    throw new ControlError('conflict', 'the PC that polls has not read your last command yet: try again in a moment');
  return service.sendCommand({
    type: 'submit',
    draft: toOrder(draftOf(task), order, earlier.plan, words),
    again: true,
  });
}
