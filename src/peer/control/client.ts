import type { IncomingMessage } from 'node:http';
import { dirname } from 'node:path';
import { Readable } from 'node:stream';
import type { EventSourceMessage } from 'eventsource-parser/stream';
import type { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { spawnJob } from '../../base/supervisor.ts';
import type { CostsJson } from '../../view/costs.ts';
import { backfillStatuses } from '../../view/status.ts';
import type { TaskJson } from '../../view/task-json.ts';
import type { HomeError } from '../home/errors.ts';
import { notAFolderError } from '../home/home.ts';
import { ControlError } from './errors.ts';
import type {
  AdoptReply,
  CancelReply,
  DismissReply,
  LogReply,
  NodeJson,
  PageLink,
  PeersJson,
  RetryRequest,
  StatusJson,
  SubmitReplyJson,
} from './schemas.ts';
import type { Submission } from './submission.ts';
import type { UnwatchReply, WatchesJson, WatchReply, WatchRequest } from './watch-schemas.ts';

export { ControlError } from './errors.ts';
export type { SubmitReplyJson } from './schemas.ts';

/**
 * Load node:http without `import`, which would evaluate every export. One export loads Node's `fetch`, which would take
 * a quarter of the run time of `peer status`.
 */
const { request } = process.getBuiltinModule('node:http');

/** The schemas are loaded lazily: loading takes longer than most requests, and shell completion does not need them. */
const loadSchemas = () => import('./schemas.ts');
const loadTaskSchema = () => import('../../view/task-json.ts');
const loadCostsSchema = () => import('../../view/costs.ts');
const loadWatchSchemas = () => import('./watch-schemas.ts');

/** Must exceed the time that the peer itself waits for a submit or cancel to complete. */
const requestTimeoutMs = 30_000;
/** Timeout of a watch request that also submits the issues that already have the label. */
const backlogTimeoutMs = 15 * 60_000;
/** Must exceed the keep-alive interval of the peer's event stream. */
const streamIdleTimeoutMs = 25_000;

interface RequestOptions {
  readonly method?: 'GET' | 'POST';
  readonly body?: unknown;
  readonly timeoutMs?: number;
  /** Called once the request has been sent. */
  readonly onSent?: () => void;
}

/** A `task` event contains the full, validated task. Any other event contains the raw data from the peer. */
export type ControlEvent =
  | { readonly event: 'task'; readonly data: TaskJson }
  | { readonly event: 'other'; readonly name: string; readonly data: unknown };

/**
 * Client for the control API of the local peer. Methods throw ControlError, with code `no-peer` if no peer is running,
 * or HomeError if the state folder is not a directory.
 */
export class ControlClient {
  readonly #socketPath: string;

  constructor(socketPath: string) {
    this.#socketPath = socketPath;
  }

  async isPeerRunning(timeoutMs: number = requestTimeoutMs): Promise<boolean> {
    try {
      await this.requestRaw('/health', { timeoutMs });
      return true;
    } catch (error) {
      if (error instanceof ControlError && (error.code === 'no-peer' || error.code === 'broken')) return false;
      throw error;
    }
  }

  async status(): Promise<StatusJson> {
    return this.requestJson('/api/cluster/status', (await loadSchemas()).statusJsonSchema);
  }

  async peers(): Promise<PeersJson> {
    return this.requestJson('/api/peers', (await loadSchemas()).peersJsonSchema);
  }

  async nodeInfo(): Promise<NodeJson> {
    return this.requestJson('/api/node/info', (await loadSchemas()).nodeJsonSchema);
  }

  async tasks(): Promise<readonly TaskJson[]> {
    return this.requestJson('/api/tasks', (await loadTaskSchema()).taskJsonSchema.array());
  }

  /** `id` may be a unique prefix. */
  async task(id: string): Promise<TaskJson> {
    return this.requestJson(taskPath(id), (await loadTaskSchema()).taskJsonSchema);
  }

  async submit(body: Submission): Promise<SubmitReplyJson> {
    return this.requestJson('/api/tasks', (await loadSchemas()).submitReplySchema, { method: 'POST', body });
  }

  /** Starts the next round of an ended task. */
  async retry(id: string, overrides: RetryRequest = {}): Promise<SubmitReplyJson> {
    return this.requestJson(`${taskPath(id)}/retry`, (await loadSchemas()).submitReplySchema, {
      method: 'POST',
      body: overrides,
    });
  }

  async cancel(id: string): Promise<CancelReply> {
    return this.requestJson(`${taskPath(id)}/cancel`, (await loadSchemas()).cancelReplySchema, { method: 'POST' });
  }

  async dismiss(id: string): Promise<DismissReply> {
    return this.requestJson(`${taskPath(id)}/dismiss`, (await loadSchemas()).dismissReplySchema, { method: 'POST' });
  }

  /** Continues a task after most of its electors (the peers that store it) are permanently lost. */
  async adopt(id: string): Promise<AdoptReply> {
    return this.requestJson(`${taskPath(id)}/adopt`, (await loadSchemas()).adoptReplySchema, { method: 'POST' });
  }

  /** Fetches a chunk of an attempt's log, starting at byte `offset`. If `attempt` is null, reads the latest attempt. */
  async log(id: string, attempt: number | null, offset: number): Promise<LogReply> {
    const query = new URLSearchParams({ offset: `${offset}`, ...(attempt !== null && { attempt: `${attempt}` }) });
    return this.requestJson(`${taskPath(id)}/log?${query}`, (await loadSchemas()).logReplySchema);
  }

  /** Fetches the costs of the days `from` to `to`, inclusive. */
  async costs(from: string, to: string): Promise<CostsJson> {
    return this.requestJson(
      `/api/costs?${new URLSearchParams({ from, to })}`,
      (await loadCostsSchema()).costsJsonSchema,
    );
  }

  /** Creates a one-time link that signs a device in to the status page. */
  async createPageLink(): Promise<PageLink> {
    return this.requestJson('/api/page-link', (await loadSchemas()).pageLinkSchema, { method: 'POST' });
  }

  async watches(): Promise<WatchesJson> {
    return this.requestJson('/api/watches', (await loadWatchSchemas()).watchesJsonSchema);
  }

  async watch(body: WatchRequest): Promise<WatchReply> {
    // A backlog needs a longer timeout: reading and submitting each issue takes about a second.
    const timeoutMs = body.backlog ? backlogTimeoutMs : requestTimeoutMs;
    return this.requestJson('/api/watches', (await loadWatchSchemas()).watchReplySchema, {
      method: 'POST',
      body,
      timeoutMs,
    });
  }

  async unwatch(repo: string): Promise<UnwatchReply> {
    return this.requestJson('/api/unwatch', (await loadWatchSchemas()).unwatchReplySchema, {
      method: 'POST',
      body: { repo },
    });
  }

  /**
   * Pauses or resumes the peer. A paused peer takes no new work. Resuming also clears the agents' recorded usage
   * limits.
   */
  async pauseOrResume(action: 'pause' | 'resume', forMs?: number): Promise<{ readonly until?: string | undefined }> {
    const body = forMs === undefined ? undefined : { forMs };
    return this.requestJson(`/api/${action}`, (await loadSchemas()).pauseReplySchema, { method: 'POST', body });
  }

  /** Asks the peer to hand over its work and stop. Resolves before the peer has stopped. */
  async stop(): Promise<{ readonly pid: number }> {
    return this.requestJson('/api/stop', (await loadSchemas()).stopReplySchema, { method: 'POST' });
  }

  /** Like `stop`, but the peer then restarts in the same process. */
  async restart(): Promise<{ readonly pid: number }> {
    return this.requestJson('/api/restart', (await loadSchemas()).stopReplySchema, { method: 'POST' });
  }

  /**
   * Streams the peer's events until the peer stops. The stream starts with a `hello` event and contains every later
   * event.
   */
  async *events(): AsyncGenerator<ControlEvent, void> {
    const response = await this.#send('/api/events', {}, undefined);
    response.setTimeout(streamIdleTimeoutMs, () => response.destroy());
    try {
      for await (const { event: name = 'message', data: text } of await parseEventStream(response)) {
        const data = parseJson(text);
        yield name === 'task' ? { event: 'task', data: await parseTask(data) } : { event: 'other', name, data };
      }
    } catch (error) {
      // Ignore all errors except ControlError: a killed peer leaves a truncated stream, which just ends the events.
      if (error instanceof ControlError) throw error;
    } finally {
      response.destroy();
    }
  }

  /** Sends a request and returns the JSON body without validation. The body may be an error response. */
  async requestRaw(path: string, options: RequestOptions = {}): Promise<unknown> {
    return parseJson(
      await readBody(await this.#send(path, options, AbortSignal.timeout(options.timeoutMs ?? requestTimeoutMs))),
    );
  }

  /**
   * Sends a request and validates the response. Public, so that callers can use routes that have no method in this
   * class.
   */
  async requestJson<T>(path: string, schema: z.ZodType<T>, options: RequestOptions = {}): Promise<T> {
    // Load the schemas while the peer processes the request.
    const onSent = (): void => spawnJob('loading schemas', loadSchemas);
    const body = await this.requestRaw(path, { ...options, onSent });
    const errorBody = (await loadSchemas()).errorJsonSchema.safeParse(body);
    if (errorBody.success) throw new ControlError(errorBody.data.error.code, errorBody.data.error.message);
    const parsed = schema.safeParse(backfillStatuses(body));
    if (!parsed.success) throw malformedResponseError(parsed.error);
    return parsed.data;
  }

  #send(
    path: string,
    { method = 'GET', body, onSent }: RequestOptions,
    signal: AbortSignal | undefined,
  ): Promise<IncomingMessage> {
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const text = body === undefined ? '' : JSON.stringify(body);
    const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) };
    const options = { socketPath: this.#socketPath, path, method, agent: false, ...(signal && { signal }) };
    const outgoing = request(text === '' ? options : { ...options, headers }, resolve);
    outgoing.on('error', (error) => reject(toConnectError(error, this.#socketPath)));
    outgoing.end(text, onSent);
    return promise;
  }
}

async function parseEventStream(response: IncomingMessage): Promise<AsyncIterable<EventSourceMessage>> {
  const { EventSourceParserStream } = await import('eventsource-parser/stream');
  return Readable.toWeb(response).pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream());
}

const taskPath = (id: string): string => `/api/tasks/${encodeURIComponent(id)}`;

async function parseTask(data: unknown): Promise<TaskJson> {
  const task = (await loadTaskSchema()).taskJsonSchema.safeParse(backfillStatuses(data));
  if (!task.success) throw malformedResponseError(task.error);
  return task.data;
}

async function readBody(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) chunks.push(chunk);
  } catch (error) {
    throw brokenConnectionError(error);
  }
  return Buffer.concat(chunks).toString('utf8');
}

const noPeerErrorCodes = new Set(['ENOENT', 'ECONNREFUSED']);

function toConnectError(error: Error, socketPath: string): ControlError | HomeError {
  const code = 'code' in error ? String(error.code) : '';
  if (noPeerErrorCodes.has(code)) {
    return new ControlError('no-peer', 'no peer is running here: start one with `peer start`', { cause: error });
  }
  if (code === 'ENOTDIR') return notAFolderError(dirname(socketPath), error);
  if (code === 'EACCES') {
    const message = 'the peer of this home belongs to another user: set PEER_HOME to a folder of your own';
    return new ControlError('no-socket', message, { cause: error });
  }
  return brokenConnectionError(error);
}

const brokenConnectionError = (cause: unknown): ControlError =>
  new ControlError('broken', 'the peer on this PC stopped or did not answer in time: see its log', { cause });

const malformedResponseError = (cause: z.ZodError): ControlError =>
  new ControlError('malformed', 'the peer on this PC runs another version of this program: run `peer restart`', {
    cause,
  });
