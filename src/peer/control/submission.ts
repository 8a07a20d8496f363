import type { Context } from 'hono';
import { z } from 'zod';
import { type Draft, ownDraftSchema } from '../../protocol/record.ts';
import { hostIdSchema, type PeerId, type TaskId } from '../../protocol/values/ids.ts';
import type { Reply } from '../core/step/io.ts';
import type { PeerService } from '../service.ts';
import { until } from '../until.ts';
import { foreseenStall } from './foreseen.ts';
import { knownJson } from './json.ts';
import { type FoundTask, taskOf } from './lookup.ts';

/**
 * The body of `POST /api/tasks` as the commands send it. Not in `shapes.ts`, which every command loads: the schemas of
 * a task's record take a long time to build.
 */
export const submissionSchema = z.strictObject({ draft: ownDraftSchema, again: z.boolean().default(false) });
export type Submission = { readonly draft: Draft; readonly again?: boolean };

const knownMs = 5_000;

/** A path refers to the PC whose peer receives the submission. */
export const ownPath = (draft: Draft, self: PeerId): Draft =>
  draft.repository.type === 'path'
    ? { ...draft, repository: { ...draft.repository, host: hostIdSchema.parse(self) } }
    : draft;

export interface Noted {
  readonly type: 'noted' | 'note-pending';
  readonly task: TaskId;
}

/** The answer to a submission. `meant`: the task that the person named, if there is one. A refusal shows it. */
export async function submittedJson(service: PeerService, reply: Reply | Noted, meant: FoundTask | null = null) {
  const task = 'task' in reply ? await known(service, reply.task) : meant;
  return { ...reply, ...(task !== null && { view: knownJson(service.view(), foreseen(task, service)) }) };
}

export async function submitted(
  c: Context,
  service: PeerService,
  reply: Reply | Noted,
  notes: readonly string[] = [],
  meant: FoundTask | null = null,
): Promise<Response> {
  const body = { ...(await submittedJson(service, reply, meant)), ...(notes.length > 0 && { notes }) };
  return c.json(body, reply.type === 'submitted' ? 201 : 200);
}

const foreseen = (task: FoundTask, service: PeerService): FoundTask =>
  task.type === 'found'
    ? { ...task, view: { ...task.view, stalled: foreseenStall(task.view, service.view().peers()) } }
    : task;

/** If another peer submitted the task for this client, its record may not have arrived yet. */
export async function known(service: PeerService, id: TaskId): Promise<FoundTask | null> {
  await until(service, () => taskOf(service.view(), id) !== null, knownMs);
  return taskOf(service.view(), id);
}
