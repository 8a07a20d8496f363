import type { IncomingMessage } from 'node:http';
import { dirname } from 'node:path';
import { Readable } from 'node:stream';
import type { EventSourceMessage } from 'eventsource-parser/stream';
import type { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { spawn } from '../../base/supervisor.ts';
import type { CostsJson } from '../../facts/costs.ts';
import { withStatuses } from '../../facts/status.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import type { HomeError } from '../home/errors.ts';
import { notAFolder } from '../home/home.ts';
import { ControlError } from './errors.ts';
import type {
  AdoptReply,
  CancelReply,
  DismissReply,
  LogReply,
  NodeJson,
  PageLink,
  PeersJson,
  Retry,
  StatusJson,
  Submitted,
} from './shapes.ts';
import type { Submission } from './submission.ts';
import type { UnwatchReply, WatchesJson, WatchReply, WatchRequest } from './watch-shapes.ts';

export { ControlError } from './errors.ts';
export type { Submitted } from './shapes.ts';

/**
 * An `import` would read every export of node:http, and one of them loads Node's `fetch`. That took a quarter of the
 * run time of `peer status`.
 */
const { request } = process.getBuiltinModule('node:http');

/** Loading the schemas takes longer than most answers, and shell completion needs none of them. */
const shapes = () => import('./shapes.ts');
const taskShape = () => import('../../facts/task-json.ts');
const costsShape = () => import('../../facts/costs.ts');
const watchShapes = () => import('./watch-shapes.ts');

/** Longer than the peer's own time limit for a submission or a cancel. */
const answerMs = 30_000;
const backlogMs = 15 * 60_000;
/** Longer than the interval at which a silent peer sends a sign of life. */
const silenceMs = 25_000;

interface RequestOptions {
  readonly method?: 'GET' | 'POST';
  readonly body?: unknown;
  readonly waitMs?: number;
  readonly onSent?: () => void;
}

/** A `task` event contains the whole task. Any other event contains what the peer sent. */
export type ControlEvent =
  | { readonly event: 'task'; readonly data: TaskJson }
  | { readonly event: 'other'; readonly name: string; readonly data: unknown };

/**
 * Sends commands to the peer of this home. Every method throws ControlError, with the code `no-peer` if none is
 * running, or HomeError if the home is not a folder.
 */
export class ControlClient {
  readonly #socketPath: string;

  constructor(socketPath: string) {
    this.#socketPath = socketPath;
  }

  async isThere(waitMs: number = answerMs): Promise<boolean> {
    try {
      await this.read('/health', { waitMs });
      return true;
    } catch (error) {
      if (error instanceof ControlError && (error.code === 'no-peer' || error.code === 'broken')) return false;
      throw error;
    }
  }

  async status(): Promise<StatusJson> {
    return this.ask('/api/cluster/status', (await shapes()).statusJsonSchema);
  }

  async peers(): Promise<PeersJson> {
    return this.ask('/api/peers', (await shapes()).peersJsonSchema);
  }

  async node(): Promise<NodeJson> {
    return this.ask('/api/node/info', (await shapes()).nodeJsonSchema);
  }

  async tasks(): Promise<readonly TaskJson[]> {
    return this.ask('/api/tasks', (await taskShape()).taskJsonSchema.array());
  }

  /** `id` may be a unique prefix. */
  async task(id: string): Promise<TaskJson> {
    return this.ask(taskPath(id), (await taskShape()).taskJsonSchema);
  }

  async submit(body: Submission): Promise<Submitted> {
    return this.ask('/api/tasks', (await shapes()).submittedSchema, { method: 'POST', body });
  }

  /** Starts the next round of an ended task. */
  async retry(id: string, allowed: Retry = {}): Promise<Submitted> {
    return this.ask(`${taskPath(id)}/retry`, (await shapes()).submittedSchema, { method: 'POST', body: allowed });
  }

  async cancel(id: string): Promise<CancelReply> {
    return this.ask(`${taskPath(id)}/cancel`, (await shapes()).cancelReplySchema, { method: 'POST' });
  }

  async dismiss(id: string): Promise<DismissReply> {
    return this.ask(`${taskPath(id)}/dismiss`, (await shapes()).dismissReplySchema, { method: 'POST' });
  }

  /** Starts a new generation without the electors that are gone. */
  async adopt(id: string): Promise<AdoptReply> {
    return this.ask(`${taskPath(id)}/adopt`, (await shapes()).adoptReplySchema, { method: 'POST' });
  }

  /** A piece of an attempt's log from `offset`, in bytes. If `attempt` is null, the latest. */
  async log(id: string, attempt: number | null, offset: number): Promise<LogReply> {
    const query = new URLSearchParams({ offset: `${offset}`, ...(attempt !== null && { attempt: `${attempt}` }) });
    return this.ask(`${taskPath(id)}/log?${query}`, (await shapes()).logReplySchema);
  }

  /** Of these days and all between them. */
  async costs(from: string, to: string): Promise<CostsJson> {
    return this.ask(`/api/costs?${new URLSearchParams({ from, to })}`, (await costsShape()).costsJsonSchema);
  }

  /** A link that opens the page with the state of the mesh on one device. */
  async pageLink(): Promise<PageLink> {
    return this.ask('/api/page-link', (await shapes()).pageLinkSchema, { method: 'POST' });
  }

  async watches(): Promise<WatchesJson> {
    return this.ask('/api/watches', (await watchShapes()).watchesJsonSchema);
  }

  async watch(body: WatchRequest): Promise<WatchReply> {
    // Reading and submitting each issue of a backlog takes about a second.
    const waitMs = body.backlog ? backlogMs : answerMs;
    return this.ask('/api/watches', (await watchShapes()).watchReplySchema, { method: 'POST', body, waitMs });
  }

  async unwatch(repo: string): Promise<UnwatchReply> {
    return this.ask('/api/unwatch', (await watchShapes()).unwatchReplySchema, { method: 'POST', body: { repo } });
  }

  /** `pause`: the peer takes no more work until `resume`, which also forgets its usage limits. */
  async takeWork(whether: 'pause' | 'resume', forMs?: number): Promise<{ readonly until?: string | undefined }> {
    const body = forMs === undefined ? undefined : { forMs };
    return this.ask(`/api/${whether}`, (await shapes()).workReplySchema, { method: 'POST', body });
  }

  /** Asks the peer to hand over its work and stop. This resolves before the peer has done so. */
  async stop(): Promise<{ readonly pid: number }> {
    return this.ask('/api/stop', (await shapes()).stoppingSchema, { method: 'POST' });
  }

  /** The same, and the peer then starts again in the same process. */
  async restart(): Promise<{ readonly pid: number }> {
    return this.ask('/api/restart', (await shapes()).stoppingSchema, { method: 'POST' });
  }

  /** Once the first event, `hello`, has arrived, no later event is missed. Ends when the peer stops. */
  async *events(): AsyncGenerator<ControlEvent, void> {
    const response = await this.#open('/api/events', {}, undefined);
    response.setTimeout(silenceMs, () => response.destroy());
    try {
      for await (const { event: name = 'message', data: text } of await eventsIn(response)) {
        const data = parseJson(text);
        yield name === 'task' ? { event: 'task', data: await taskOf(data) } : { event: 'other', name, data };
      }
    } catch (error) {
      // A killed peer cuts off its last line. That is the end of the events, not an error.
      if (error instanceof ControlError) throw error;
    } finally {
      response.destroy();
    }
  }

  /** Returns the answer unchecked. It may be an error. */
  async read(path: string, asked: RequestOptions = {}): Promise<unknown> {
    return parseJson(await textOf(await this.#open(path, asked, AbortSignal.timeout(asked.waitMs ?? answerMs))));
  }

  /** Also used for routes that `Extras` has added. */
  async ask<T>(path: string, schema: z.ZodType<T>, asked: RequestOptions = {}): Promise<T> {
    // The schemas load while the peer works on its answer.
    const onSent = (): void => spawn('loading schemas', shapes);
    const answer = await this.read(path, { ...asked, onSent });
    const failed = (await shapes()).errorJsonSchema.safeParse(answer);
    if (failed.success) throw new ControlError(failed.data.error.code, failed.data.error.message);
    const parsed = schema.safeParse(withStatuses(answer));
    if (!parsed.success) throw malformed(parsed.error);
    return parsed.data;
  }

  #open(
    path: string,
    { method = 'GET', body, onSent }: RequestOptions,
    signal: AbortSignal | undefined,
  ): Promise<IncomingMessage> {
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const text = body === undefined ? '' : JSON.stringify(body);
    const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) };
    const options = { socketPath: this.#socketPath, path, method, agent: false, ...(signal && { signal }) };
    const outgoing = request(text === '' ? options : { ...options, headers }, resolve);
    outgoing.on('error', (error) => reject(connectError(error, this.#socketPath)));
    outgoing.end(text, onSent);
    return promise;
  }
}

async function eventsIn(response: IncomingMessage): Promise<AsyncIterable<EventSourceMessage>> {
  const { EventSourceParserStream } = await import('eventsource-parser/stream');
  return Readable.toWeb(response).pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream());
}

const taskPath = (id: string): string => `/api/tasks/${encodeURIComponent(id)}`;

async function taskOf(data: unknown): Promise<TaskJson> {
  const task = (await taskShape()).taskJsonSchema.safeParse(withStatuses(data));
  if (!task.success) throw malformed(task.error);
  return task.data;
}

async function textOf(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) chunks.push(chunk);
  } catch (error) {
    throw broken(error);
  }
  return Buffer.concat(chunks).toString('utf8');
}

const Absent = new Set(['ENOENT', 'ECONNREFUSED']);

function connectError(error: Error, socketPath: string): ControlError | HomeError {
  const code = 'code' in error ? String(error.code) : '';
  if (Absent.has(code)) {
    return new ControlError('no-peer', 'no peer is running here: start one with `peer start`', { cause: error });
  }
  if (code === 'ENOTDIR') return notAFolder(dirname(socketPath), error);
  if (code === 'EACCES') {
    const message = 'the peer of this home belongs to another user: set PEER_HOME to a folder of your own';
    return new ControlError('no-socket', message, { cause: error });
  }
  return broken(error);
}

const broken = (cause: unknown): ControlError =>
  new ControlError('broken', 'the peer on this PC stopped or did not answer in time: see its log', { cause });

const malformed = (cause: z.ZodError): ControlError =>
  new ControlError('malformed', 'the peer on this PC runs another version of this program: run `peer restart`', {
    cause,
  });
