import type { Context } from 'hono';
import { z } from 'zod';
import { type Draft, localDraftSchema } from '../../protocol/record.ts';
import { hostIdSchema, type PeerId, type TaskId } from '../../protocol/values/ids.ts';
import type { Reply } from '../core/step/io.ts';
import type { PeerService } from '../service.ts';
import { waitUntil } from '../wait-until.ts';
import { foundTaskJson } from './json.ts';
import { type FoundTask, findTaskById } from './lookup.ts';
import { predictStall } from './stall.ts';

/**
 * The body of `POST /api/tasks` as the CLI sends it. Kept out of `shapes.ts`, which every command loads, because the
 * task record schemas are slow to build.
 */
export const submissionSchema = z.strictObject({ draft: localDraftSchema, again: z.boolean().default(false) });
export type Submission = { readonly draft: Draft; readonly again?: boolean };

const recordTimeoutMs = 5_000;

/** If the repository is a local path, pins it to the PC whose peer receives the submission. */
export const withLocalHost = (draft: Draft, self: PeerId): Draft =>
  draft.repository.type === 'path'
    ? { ...draft, repository: { ...draft.repository, host: hostIdSchema.parse(self) } }
    : draft;

export interface NoteSentReply {
  readonly type: 'noted' | 'note-pending';
  readonly task: TaskId;
}

/**
 * Builds the response to a submission. `requestedTask` is the task that the user named, if any. A refusal includes that
 * task.
 */
export async function submittedJson(
  service: PeerService,
  reply: Reply | NoteSentReply,
  requestedTask: FoundTask | null = null,
) {
  const task = 'task' in reply ? await waitForTask(service, reply.task) : requestedTask;
  return { ...reply, ...(task !== null && { view: foundTaskJson(service.view(), withPredictedStall(task, service)) }) };
}

export async function submittedResponse(
  c: Context,
  service: PeerService,
  reply: Reply | NoteSentReply,
  notes: readonly string[] = [],
  requestedTask: FoundTask | null = null,
): Promise<Response> {
  const body = { ...(await submittedJson(service, reply, requestedTask)), ...(notes.length > 0 && { notes }) };
  return c.json(body, reply.type === 'submitted' ? 201 : 200);
}

const withPredictedStall = (task: FoundTask, service: PeerService): FoundTask =>
  task.type === 'found'
    ? { ...task, view: { ...task.view, stalled: predictStall(task.view, service.view().peers()) } }
    : task;

/**
 * Waits briefly for a task's record, which may not have arrived yet if another peer submitted the task for this client.
 * Returns null on timeout.
 */
export async function waitForTask(service: PeerService, id: TaskId): Promise<FoundTask | null> {
  await waitUntil(service, () => findTaskById(service.view(), id) !== null, recordTimeoutMs);
  return findTaskById(service.view(), id);
}
