/** What the control API says about parts, and how a stop of their parent becomes an order to the poller. */

import { makesParts, orderOf, toOrder } from '../../../protocol/parts/orders.ts';
import { parseParts } from '../../../protocol/parts/sections.ts';
import { draftOf } from '../../../protocol/record.ts';
import { isTerminal } from '../../../protocol/state.ts';
import { findPlan } from '../../../protocol/stored/texts.ts';
import { findWatchOf, type Watch } from '../../../protocol/watching/watch.ts';
import type { PartsJson, TaskJson } from '../../../view/task-json.ts';
import type { Reply, TaskView } from '../../core/step/io.ts';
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
  const { task, state, parts: status } = view;
  const order = orderOf(task.body, state);
  const plan = order?.plan ?? findPlan(view);
  if (plan === null || (order === null && !makesParts(task.body, plan, watches))) return null;
  const isUnrecorded = order === null || (order.order === 'approve' && !isTerminal(state));
  const list = parseParts(plan).parts.map(({ number, title, specialties, after }, index) => {
    const { issue = null, state: partState = 'unmade' } = (!isUnrecorded && status?.parts[index]) || {};
    return { number, title, specialties: [...specialties], after: [...after], issue, state: partState };
  });
  if (order === null) {
    return { state: 'proposed', list, budgetUsd: findWatchOf(task.body.repository, watches)?.budgetUsd ?? null };
  }
  if (isUnrecorded) return { state: 'approved', list };
  return { state: status?.state ?? 'running', list };
}

/** Returns null unless the task stands for parts that a poller has recorded. @throws ControlError */
export async function stopParts(
  service: Pick<PeerService, 'sendCommand'>,
  { task, state }: TaskView,
): Promise<Reply | null> {
  const earlier = orderOf(task.body, state);
  if (earlier === null || (earlier.order === 'approve' && !isTerminal(state))) return null;
  if (!isTerminal(state))
    throw new ControlError('conflict', 'the PC that polls has not read your last command yet: try again in a moment');
  return service.sendCommand({
    type: 'submit',
    draft: toOrder(draftOf(task), 'stop', earlier.plan),
    again: true,
  });
}
