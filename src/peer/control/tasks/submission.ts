import type { Draft } from '../../../protocol/task/draft.ts';
import { hostIdSchema, type PeerId, type TaskId } from '../../../protocol/values/ids.ts';
import type { Reply } from '../../core/step/io.ts';
import type { PeerService } from '../../service.ts';
import { waitUntil } from '../../wait-until.ts';
import { foundTaskJson } from '../json.ts';
import { type FoundTask, findTaskById } from '../lookup.ts';
import type { TaskRequest } from '../schemas/peer.ts';
import { predictStall } from './stall.ts';

/**
 * Turns a user's request into a task draft. `notes` holds notices for the user, not notes for the agent.
 * @throws ControlError
 */
export type CreateDraft = (
  request: TaskRequest,
) => Promise<{ readonly draft: Draft; readonly notes: readonly string[] }>;

const taskArrivalTimeoutMs = 5_000;

export const bindLocalPathToThisPc = (draft: Draft, self: PeerId): Draft =>
  draft.repository.type === 'path'
    ? { ...draft, repository: { ...draft.repository, host: hostIdSchema.parse(self) } }
    : draft;

export interface NoteSentReply {
  readonly type: 'noted' | 'note-pending';
  readonly task: TaskId;
}

/**
 * Builds the response to a submission. The response includes the task that `reply` names. If `reply` names no task, as
 * in a refusal, the response includes `requestedTask`.
 */
export async function submitReplyJson(
  service: PeerService,
  reply: Reply | NoteSentReply,
  requestedTask: FoundTask | null = null,
) {
  const task = 'task' in reply ? await waitForTask(service, reply.task) : requestedTask;
  return { ...reply, ...(task !== null && { view: foundTaskJson(service.view(), withPredictedStall(task, service)) }) };
}

const withPredictedStall = (task: FoundTask, service: PeerService): FoundTask =>
  task.type === 'found'
    ? { ...task, view: { ...task.view, stalled: predictStall(task.view, service.view().peers()) } }
    : task;

/**
 * Waits briefly until this peer knows the task. The task may still be in transit if another peer submitted it on this
 * peer's behalf. Returns null on timeout.
 */
export async function waitForTask(service: PeerService, id: TaskId): Promise<FoundTask | null> {
  await waitUntil(service, () => findTaskById(service.view(), id) !== null, taskArrivalTimeoutMs);
  return findTaskById(service.view(), id);
}
