import type { Hono } from 'hono';
import type { z } from 'zod';
import { messageOf } from '../../base/exit.ts';
import { isoTime, listed } from '../../facts/cause-text.ts';
import type { SavedWork } from '../../protocol/checkpoint.ts';
import { handoverOf, isUnderstood } from '../../protocol/record.ts';
import { takenReason } from '../../protocol/resolution.ts';
import { isTerminal } from '../../protocol/state.ts';
import { type PeerId, shortPeer, shortTask, type TaskId, taskIdSchema, wallMs } from '../../protocol/values/ids.ts';
import { CheckpointError } from '../checkpoints/folder.ts';
import type { TaskView } from '../core/step/io.ts';
import { savedWorkOf } from '../core/tasks/saved-work.ts';
import type { PeerService } from '../service.ts';
import { until } from '../until.ts';
import { bodyOf, ControlError, checked } from './errors.ts';
import { known, ownPath, submittedJson } from './submission.ts';
import { handoverRequestSchema, type TakeReply, takeRequestSchema, type WorkJson } from './work-shapes.ts';

/** An agent needs a few seconds to stop, and a large checkpoint some more to be packed and copied. */
const takeMs = 45_000;
const takeAgainMs = 1_000;
const fetchMs = 10 * 60_000;

/** Adds the routes by which work moves between a person's clone and the mesh. They take whole ids. */
export function workRoutes(app: Hono, service: PeerService): void {
  app.get('/api/tasks/:id/work', async (c) => {
    const view = viewOf(service, c.req.param('id'));
    return c.json({ repository: view.task.body.repository, work: await workOf(service, view) } satisfies WorkJson);
  });
  app.post('/api/tasks/:id/take', async (c) => {
    const request = checked(takeRequestSchema, await bodyOf(c));
    const { task } = viewOf(service, c.req.param('id'));
    return c.json({ type: await take(service, task.id, request) } satisfies TakeReply);
  });
  app.post('/api/handovers', async (c) =>
    c.json(await handOver(service, checked(handoverRequestSchema, await bodyOf(c)))),
  );
}

function viewOf(service: PeerService, id: string): TaskView {
  const view = service.view().task(checked(taskIdSchema, id));
  if (view === null) throw new ControlError('conflict', 'the task ended too long ago: its work is no longer known');
  if (isUnderstood(view.task.body)) return view;
  throw new ControlError('conflict', 'only a newer version of issue-mesh knows this kind of task: run `peer update`');
}

async function workOf(service: PeerService, view: TaskView): Promise<WorkJson['work']> {
  const { task, state } = view;
  const saved = savedWorkOf(view);
  const isKept = saved !== null && service.view().keepsWork(saved.task);
  if (state.phase.name === 'done') {
    const { branch, commit } = state.phase.result;
    // The checkpoint only adds the session.
    const bundle = isKept ? await bundleOf(service, saved).catch(() => null) : null;
    const at = isoTime(state.endedAt ?? task.body.createdAt);
    return commit && { branch, base: saved?.checkpoint.base ?? null, commit, at, bundle };
  }
  if (!isKept) return null;
  const { base, commit, at } = saved.checkpoint;
  return { branch: null, base, commit, at: isoTime(at), bundle: await bundleOf(service, saved) };
}

async function bundleOf(service: PeerService, { task, checkpoint, holders }: SavedWork) {
  try {
    const file = await service.copies.fetch(
      task,
      checkpoint.blob,
      connected(service, holders),
      AbortSignal.timeout(fetchMs),
    );
    return { file, session: checkpoint.session };
  } catch (error) {
    if (!(error instanceof CheckpointError)) throw error;
    const others = namesOf(
      service,
      holders.filter((peer) => peer !== service.self),
    );
    const fix = others.length === 0 ? '' : `: start the peer on ${listed(others, 'or')}`;
    throw new ControlError('conflict', `no PC that is on has the saved work of ${shortTask(task)}${fix}`);
  }
}

/** A transfer from a PC that is off would only wait for its time limit. */
function connected(service: PeerService, peers: readonly PeerId[]): readonly PeerId[] {
  const up = service.view().peers();
  return peers.filter((peer) => up.some((one) => one.connected && one.advert.peer === peer));
}

function namesOf(service: PeerService, peers: readonly PeerId[]): string[] {
  const names = new Map(service.view().names());
  return peers.map((peer) => names.get(peer) ?? shortPeer(peer));
}

async function take(
  service: PeerService,
  task: TaskId,
  { by, cancel }: z.infer<typeof takeRequestSchema>,
): Promise<TakeReply['type']> {
  const phase = () => viewOf(service, task).state.phase.name;
  if (cancel && phase() === 'open') await service.command({ type: 'cancel', task, reason: takenReason(by) });
  if (cancel) await until(service, () => phase() !== 'open', takeAgainMs);
  // The worker may change meanwhile, and the message may be lost.
  for (const end = performance.now() + takeMs; phase() === 'assigned' && performance.now() < end; ) {
    await service.command({ type: 'take', task, by });
    await until(service, () => phase() !== 'assigned', takeAgainMs);
  }
  if (phase() === 'done' || phase() === 'publishing') return 'finished';
  if (!isTerminal(viewOf(service, task).state)) return phase() === 'open' && !cancel ? 'idle' : 'unanswered';
  await service.command({ type: 'resolve', task, resolution: { state: 'taken', at: wallMs(Date.now()), by } });
  return 'taken';
}

/** Submits a task, and copies the work that it starts from to its electors. Its first worker waits for that. */
async function handOver(service: PeerService, { draft, again, file }: z.infer<typeof handoverRequestSchema>) {
  const blob = handoverOf(draft)?.blob;
  if (blob === undefined) throw new ControlError('bad-request', 'draft.source.handover: name the work');
  const reply = await service.command({ type: 'submit', draft: ownPath(draft, service.self), again });
  if (reply.type !== 'submitted' && reply.type !== 'pending')
    return { reply: await submittedJson(service, reply), holders: [] };
  const { task } = reply;
  try {
    const found = await known(service, task);
    if (found?.type !== 'found') throw new Error('its record has not arrived');
    const holders = await service.copies.share(task, blob, file, connected(service, found.view.generation.electorate));
    // A command without a running peer keeps no copy.
    if (holders.length === 0 && found.view.task.body.submitter !== service.self)
      throw new Error('no PC has taken a copy');
    return { reply: await submittedJson(service, reply), holders: namesOf(service, holders) };
  } catch (error) {
    await service.command({ type: 'cancel', task, reason: 'the work that it starts from could not be stored' });
    throw new ControlError('conflict', `the work could not be stored, so the task is cancelled: ${messageOf(error)}`);
  }
}
