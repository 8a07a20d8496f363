import { randomBytes } from 'node:crypto';
import { type Context, Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { peerPid } from '../../base/process-context.ts';
import { isoTime } from '../../facts/cause-text.ts';
import { type CostRow, type CostsJson, costsQuerySchema, knownCosts } from '../../facts/costs.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { type Draft, handoverOf, ownDraftSchema } from '../../protocol/record.ts';
import { isTerminal } from '../../protocol/state.ts';
import { type TaskId, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { pullIn } from '../../protocol/values/task-key.ts';
import type { TaskView } from '../core/step/io.ts';
import type { Log } from '../driver.ts';
import type { PeerService } from '../service.ts';
import { bodyOf, ControlError, type ControlErrorCode, firstProblem } from './errors.ts';
import { eventStream } from './events.ts';
import { knownJson, nodeJson, peersJson, statusJson, tasksJson } from './json.ts';
import {
  describeCandidates,
  describeMissing,
  type FoundTask,
  findTask,
  findTaskToCancel,
  findTaskToRetry,
} from './lookup.ts';
import { metricsText, metricsType } from './metrics.ts';
import {
  type ErrorJson,
  logQuerySchema,
  pauseSchema,
  retrySchema,
  type TaskRequest,
  taskRequestSchema,
} from './shapes.ts';
import { type Noted, ownPath, submissionSchema, submitted } from './submission.ts';
import { notWatching, type Watching, watchRoutes } from './watches.ts';
import { workRoutes } from './work.ts';

/** A prompt of 64 KiB can be several times longer once it is escaped. */
const maxBodyBytes = 1024 * 1024;
const logPieceBytes = 256 * 1024;

export const Status = {
  'bad-request': 400,
  unauthorized: 401,
  forbidden: 403,
  'too-large': 413,
  'rate-limited': 429,
  'not-found': 404,
  ambiguous: 409,
  conflict: 409,
  stopping: 503,
  forge: 502,
  internal: 500,
} as const satisfies Partial<Record<ControlErrorCode, number>>;

/** What the API needs besides the peer. */
export interface Extras {
  readonly log: Log;
  /** Adds routes. */
  readonly extend: (app: Hono) => void;
  /**
   * Turns a person's request into a draft, with notes for that person.
   * @throws ControlError
   */
  readonly draft: (request: TaskRequest) => Promise<{ readonly draft: Draft; readonly notes: readonly string[] }>;
  readonly watching: Watching;
  /** What agents have cost, as far as this PC remembers it. Null: only what the known tasks say. */
  readonly costs: (() => readonly CostRow[]) | null;
  /** Lets the next start know that a person has paused this PC, and until when. */
  readonly keepPause: (isPaused: boolean, until?: WallMs) => Promise<void>;
}

/** For the temporary client that a command starts if no peer runs on this PC. */
export const noExtras: Extras = {
  log: () => {},
  extend: () => {},
  draft: async () => {
    throw new ControlError('bad-request', 'only a running peer accepts issues and prompts: run `peer start`');
  },
  watching: notWatching,
  costs: null,
  keepPause: async () => {},
};

/** Called for each request, and must return at once. `again`: the peer starts again when it has stopped. */
export type OnStop = (again: boolean) => void;

/** The control API: shapes.ts describes its answers. */
export function controlApp(
  service: PeerService,
  onStop: OnStop,
  { log, extend, draft, watching, costs, keepPause }: Extras = noExtras,
): Hono {
  const app = new Hono();
  let isStopping = false;

  app.use(
    bodyLimit({ maxSize: maxBodyBytes, onError: (c) => failure(c, 'too-large', 'the body is larger than 1 MiB') }),
  );
  app.use('/api/tasks/*', async (c, next) =>
    isStopping && c.req.method === 'POST' ? failure(c, 'stopping', 'the peer on this PC is stopping') : next(),
  );
  app.notFound((c) => failure(c, 'not-found', `there is no ${c.req.method} ${c.req.path}`));

  app.get('/health', (c) => c.json({ status: isStopping ? 'stopping' : 'ok', peer: service.self }));
  app.get('/api/cluster/status', (c) => c.json(statusJson(service, watching)));
  app.get('/api/peers', (c) => c.json(peersJson(service, watching)));
  app.get('/api/node/info', (c) => c.json(nodeJson(service)));
  app.get('/api/tasks', (c) => c.json(tasksJson(service.view())));
  app.get('/api/tasks/:id', (c) => withTask(c, service, (task) => c.json(knownJson(service.view(), task))));
  app.get('/api/tasks/:id/log', (c) => withTask(c, service, (task) => logPiece(c, service, idOf(task))));
  app.get('/api/costs', (c) => {
    const query = costsQuerySchema.safeParse(c.req.query());
    if (!query.success) return failure(c, 'bad-request', firstProblem(query.error));
    const { from = '', to = '9' } = query.data;
    const rows = costs?.() ?? knownCosts(tasksJson(service.view()), Date.now());
    const { names } = peersJson(service);
    return c.json({ costs: rows.filter(({ day }) => day >= from && day <= to), names } satisfies CostsJson);
  });
  app.get('/api/events', eventStream(service));
  app.get('/metrics', (c) => c.text(metricsText(service, new Date()), 200, { 'content-type': metricsType }));
  app.get('/api/openapi.json', async (c) => {
    const { openApi } = await import('./http/openapi.ts');
    return c.json(openApi(nodeJson(service).advert?.version ?? ''));
  });

  app.post('/api/tasks', async (c) => {
    const body = await bodyOf(c);
    if (typeof body === 'object' && body !== null && 'draft' in body) {
      const given = submissionSchema.safeParse(body);
      if (!given.success) return failure(c, 'bad-request', firstProblem(given.error));
      if (handoverOf(given.data.draft) !== null)
        return failure(c, 'bad-request', 'use `peer submit --here` for a handover');
      return submit(c, service, given.data);
    }
    const request = taskRequestSchema.safeParse(body);
    if (!request.success) return failure(c, 'bad-request', firstProblem(request.error));
    const { notes, ...made } = await draft(request.data);
    // Only here is a person's input checked against the limits of a task.
    const sound = ownDraftSchema.safeParse(made.draft);
    if (!sound.success) return failure(c, 'bad-request', firstProblem(sound.error));
    return submit(c, service, { draft: sound.data, again: request.data.again, notes });
  });
  app.post('/api/tasks/:id/cancel', (c) => {
    const cancel = async (found: FoundTask): Promise<Response> => {
      const task = idOf(found);
      const reply = await service.command({ type: 'cancel', task, reason: 'cancelled by a person' });
      return c.json({ ...reply, task, title: titleOf(found) });
    };
    return withTask(c, service, cancel, findTaskToCancel);
  });
  app.post('/api/tasks/:id/adopt', (c) =>
    withTask(c, service, async (found) => {
      const task = idOf(found);
      const reply = await service.command({ type: 'adopt', task });
      return c.json({ ...reply, task, title: titleOf(found) });
    }),
  );
  app.post('/api/tasks/:id/dismiss', (c) => {
    const dismiss = async (found: FoundTask): Promise<Response> => {
      const why = whyNotDismissed(knownJson(service.view(), found));
      if (why !== null) return failure(c, 'conflict', why);
      const task = idOf(found);
      const resolution = { state: 'dismissed', at: wallMs(Date.now()), by: service.name } as const;
      await service.command({ type: 'resolve', task, resolution });
      return c.json({ type: 'dismissed', task, title: titleOf(found) });
    };
    return withTask(c, service, dismiss, findTaskToRetry);
  });
  /** The next round of an ended task, possibly with more permissions. Words also reach an agent that works now. */
  app.post('/api/tasks/:id/retry', async (c) => {
    const body = retrySchema.safeParse((await bodyOf(c)) ?? {});
    if (!body.success) return failure(c, 'bad-request', firstProblem(body.error));
    const retry = async (task: FoundTask): Promise<Response> => {
      if (task.type === 'pruned')
        return failure(
          c,
          'conflict',
          'it ended too long ago, and its prompt is no longer stored: submit it with --again',
        );
      const { id } = task.view.task;
      const { answer, words = answer, allowWorkflows, model, budgetUsd, timeoutMs } = body.data;
      const next = body.data.words === undefined ? null : nextAtWork(service, task);
      const atWork = isTerminal(task.view.state) ? next : id;
      if (atWork !== null) {
        if (words === undefined || allowWorkflows || (model ?? budgetUsd ?? timeoutMs) !== undefined)
          return failure(c, 'conflict', 'the task has not ended: there is nothing to retry');
        const reply = await say(service, atWork, words);
        if (reply !== null) return submitted(c, service, reply);
      }
      const reply = await service.command({ type: 'retry', task: id, ...body.data });
      return submitted(c, service, reply, reply.type === 'submitted' ? earlierNote(task.view) : [], task);
    };
    return withTask(c, service, retry, findTaskToRetry);
  });
  app.post('/api/pause', async (c) => {
    const body = pauseSchema.safeParse((await bodyOf(c)) ?? {});
    if (!body.success) return failure(c, 'bad-request', firstProblem(body.error));
    const until = body.data.forMs === undefined ? undefined : wallMs(Date.now() + body.data.forMs);
    const reply = await service.command({ type: 'pause', ...(until && { until }) });
    await keepPause(true, until);
    return c.json({ ...reply, ...(until && { until: isoTime(until) }) });
  });
  app.post('/api/resume', async (c) => {
    await keepPause(false);
    return c.json(await service.command({ type: 'resume' }));
  });
  const stop = (c: Context, again: boolean): Response => {
    isStopping = true;
    setImmediate(onStop, again);
    return c.json({ type: 'stopping', pid: peerPid() }, 202);
  };
  app.post('/api/stop', (c) => stop(c, false));
  app.post('/api/restart', (c) => stop(c, true));
  app.onError((error, c) => {
    if (error instanceof ControlError && isAnswer(error.code)) return failure(c, error.code, error.message);
    const request = `${c.req.method} ${c.req.path}`;
    log('error', 'request-failed', { request, reason: error.message });
    log('debug', 'request-failed', { request, stack: error.stack });
    return failure(c, 'internal', "internal error: see the peer's log");
  });
  watchRoutes(app, service, watching);
  workRoutes(app, service);
  extend(app);
  return app;
}

/** The later round of the task, if that has not ended: what a person says about the work is for its agent. */
function nextAtWork(service: PeerService, task: FoundTask): TaskId | null {
  const view = service.view();
  const next = knownJson(view, task).retriedAs;
  const state = next === null ? undefined : view.task(next)?.state;
  return state === undefined || isTerminal(state) ? null : next;
}

/** A retry of published work may be a mistake. */
function earlierNote({ task, state: { phase }, pull, resolution }: TaskView): readonly string[] {
  if (resolution?.state === 'merged')
    return [`${pull === null ? 'its branch' : `pull request #${pull.number}`} was merged before, so this is new work`];
  const made = phase.name === 'done' ? phase.result.pullRequest : null;
  // A follow-up works on the same pull request again.
  if (made === null || resolution !== null || pullIn(task.body.key) !== null) return [];
  return [`pull request #${made.number} stays as it is, and this work opens another one`];
}

const isAnswer = (code: ControlErrorCode): code is keyof typeof Status => code in Status;

/** Null if a person may say that nothing more is to be done about the task. */
function whyNotDismissed({ status, pruned, retriedAs, result, repository }: TaskJson): string | null {
  if (pruned) return 'it ended too long ago to need anybody';
  const next = retriedAs?.slice(0, 8);
  switch (status) {
    case 'failed':
    case 'needs-answer':
    case 'dismissed':
      return null;
    case 'waiting':
    case 'working':
    case 'newer':
      return 'it has not ended: `peer cancel` ends it';
    case 'cancelled':
      return 'it was cancelled, and needs nobody';
    case 'merged':
      return 'its work was merged, and needs nobody';
    case 'closed':
      return 'its work was turned down, and needs nobody';
    case 'continued':
      return next === undefined ? 'a person has taken it over' : `it was retried as ${next}: \`peer dismiss ${next}\``;
    case 'in-review':
      if (result?.pullRequest) return 'merge or close its pull request on GitHub';
      return repository.startsWith('/') ? `merge or delete its branch, ${result?.branch}` : null;
  }
}

interface Submit {
  readonly draft: Draft;
  readonly again: boolean;
  readonly notes?: readonly string[];
}

async function submit(c: Context, service: PeerService, { draft, again, notes = [] }: Submit): Promise<Response> {
  const reply = await service.command({ type: 'submit', draft: ownPath(draft, service.self), again });
  return submitted(c, service, reply, notes);
}

export function failure(
  c: Context,
  code: keyof typeof Status,
  message: string,
  candidates?: readonly string[],
): Response {
  const body: ErrorJson = { error: { code, message, ...(candidates && { candidates: [...candidates] }) } };
  return c.json(body, Status[code]);
}

type Answer = Response | Promise<Response>;

const idOf = (task: FoundTask): TaskId => (task.type === 'found' ? task.view.task.id : task.tombstone.task);

const titleOf = (task: FoundTask): string => (task.type === 'found' ? task.view.task.body.title : task.tombstone.title);

function withTask(
  c: Context,
  service: PeerService,
  then: (task: FoundTask) => Answer,
  find: typeof findTask = findTask,
): Answer {
  const text = c.req.param('id') ?? '';
  const found = find(service.view(), text);
  switch (found.type) {
    case 'found':
    case 'pruned':
      return then(found);
    case 'none':
      return failure(c, 'not-found', describeMissing(service.view(), text));
    case 'several': {
      const which = describeCandidates(service.view(), found.candidates, text);
      return failure(
        c,
        'ambiguous',
        `${text} matches several tasks: ${which}: give one of these ids`,
        found.candidates,
      );
    }
  }
}

/** Passes a person's words on to the agent that works on the task. Null if the task has ended. */
async function say(service: PeerService, task: TaskId, text: string): Promise<Noted | null> {
  const note = { key: randomBytes(8).toString('hex'), by: null, at: wallMs(Date.now()), text };
  const { type } = await service.command({ type: 'note', task, note });
  switch (type) {
    case 'noted':
    case 'note-pending':
      return { type, task };
    case 'publishing':
    case 'full':
    case 'outdated':
      throw new ControlError('conflict', unheard[type]);
    default:
      return null;
  }
}

const unheard = {
  publishing: 'the agent has finished, and its result is being published: say it on the pull request',
  full: `the task has ${Limits.notes} notes, the limit: wait until it ends, then retry it with your words`,
  outdated: 'one of the PCs that store the task runs an older version: update it, or retry the task when it has ended',
} as const;

async function logPiece(c: Context, service: PeerService, task: TaskId): Promise<Response> {
  const query = logQuerySchema.safeParse(c.req.query());
  if (!query.success) return failure(c, 'bad-request', firstProblem(query.error));
  const { attempt = null, offset } = query.data;
  const piece = await service.log({ task, attempt, offset, limitBytes: logPieceBytes });
  const times = 'times' in piece ? piece.times?.map(({ line, at }) => ({ line, at: isoTime(at) })) : undefined;
  return c.json({ ...piece, times });
}
