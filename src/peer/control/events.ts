import { randomBytes } from 'node:crypto';
import type { Context } from 'hono';
import { type SSEStreamingApi, streamSSE } from 'hono/streaming';
import { isTerminal } from '../../protocol/state.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import type { PeerEvent } from '../core/step/io.ts';
import type { PeerService } from '../service.ts';
import { foundTaskJson, historyEntryJson } from './json.ts';
import { findTaskById } from './lookup.ts';

/** Enough to replay the events that a client missed while it was disconnected for a few minutes. */
const maxBufferedEvents = 1_000;
/** Interval between SSE keep-alive comments. After a longer silence, a client may assume that the peer is dead. */
const keepAliveIntervalMs = 10_000;

interface NumberedEvent {
  readonly sequence: number;
  readonly event: PeerEvent;
}

/**
 * Buffers recent events with sequence numbers, so that a reconnecting client can replay what it missed. Keeps only the
 * last event per task, because a client always receives the task's current state.
 */
export class EventLog {
  /** Keyed by task id for task events, and by sequence number for all other events. Ordered by sequence number. */
  readonly #buffer = new Map<string, NumberedEvent>();
  readonly #waiters = new Set<() => void>();
  #latestSequence = 0;
  /** Sequence number of the newest event that was evicted from the full buffer. */
  #lastEvictedSequence = 0;

  get latestSequence(): number {
    return this.#latestSequence;
  }

  append(event: PeerEvent): void {
    const sequence = ++this.#latestSequence;
    const key = event.type === 'task' ? event.task : `${sequence}`;
    const evicted = setBounded(this.#buffer, key, { sequence, event }, maxBufferedEvents);
    if (evicted !== undefined) this.#lastEvictedSequence = evicted[1].sequence;
    for (const wake of this.#waiters) wake();
  }

  /** Returns the events after this sequence number, or null if some were evicted or the number is unknown. */
  eventsAfter(sequence: number): readonly NumberedEvent[] | null {
    if (sequence < this.#lastEvictedSequence || sequence > this.#latestSequence) return null;
    return sequence === this.#latestSequence
      ? []
      : [...this.#buffer.values()].filter((entry) => entry.sequence > sequence);
  }

  async waitForEvent(timeoutMs: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, timeoutMs).unref();
    this.#waiters.add(resolve);
    await promise;
    this.#waiters.delete(resolve);
    clearTimeout(timer);
  }
}

/** Creates the handler of `GET /api/events`. Buffering starts when the first client connects. */
export function createEventStreamHandler(service: PeerService): (request: unknown, c: Context) => Response {
  const runId = randomBytes(4).toString('hex');
  const eventLog = new EventLog();
  const announceWaits = createWaitAnnouncer(service, eventLog);
  let isSubscribed = false;

  /**
   * Returns the sequence number in a `Last-Event-ID` header. Returns null if the header is absent or dates from before
   * the peer restarted.
   */
  const parseLastEventId = (id: string | undefined): number | null => {
    const [eventRunId, sequence = ''] = id?.split('-') ?? [];
    return eventRunId === runId && /^\d{1,15}$/.test(sequence) ? Number(sequence) : null;
  };

  return (_, c) => {
    if (!isSubscribed) service.subscribe((event) => eventLog.append(event));
    isSubscribed = true;
    const lastSeenSequence = parseLastEventId(c.req.header('last-event-id'));
    return streamSSE(c, (stream) => sendEvents(stream, { service, eventLog, runId, announceWaits }, lastSeenSequence));
  };
}

/**
 * Why a task waits also depends on the PCs, but the core announces a task only when the task itself changes. The
 * returned function announces the unended tasks if a PC has come, gone, paused or resumed since its last call.
 */
function createWaitAnnouncer(service: PeerService, eventLog: EventLog): () => void {
  let lastPcs: string | undefined;
  return () => {
    const view = service.view();
    const pcs = view
      .peers()
      .map(({ connected, advert }) => `${advert.peer} ${connected} ${advert.unavailable?.why.code}`)
      .join();
    if (pcs !== (lastPcs ?? pcs))
      for (const { task, state } of view.tasks())
        if (!isTerminal(state)) eventLog.append({ type: 'task', task: task.id });
    lastPcs = pcs;
  };
}

interface PeerEvents {
  readonly service: PeerService;
  readonly eventLog: EventLog;
  /** Differs after each restart of the peer. */
  readonly runId: string;
  readonly announceWaits: () => void;
}

/** Sends events until the client leaves. A client whose missed events cannot be replayed gets `hello` first. */
async function sendEvents(
  stream: SSEStreamingApi,
  { service, eventLog, runId, announceWaits }: PeerEvents,
  lastSeenSequence: number | null,
): Promise<void> {
  const write = (sequence: number, event: string, data: unknown): Promise<void> =>
    stream.writeSSE({ id: `${runId}-${sequence}`, event, data: JSON.stringify(data) });
  let lastSentSequence = lastSeenSequence;
  // Flush the headers now, because there may be no event for a while.
  if (lastSentSequence !== null) await stream.write(': resumed\n\n');
  while (!stream.aborted) {
    announceWaits();
    const unsentEvents = lastSentSequence === null ? null : eventLog.eventsAfter(lastSentSequence);
    if (unsentEvents === null) {
      lastSentSequence = eventLog.latestSequence;
      await write(lastSentSequence, 'hello', { peer: service.self });
      continue;
    }
    for (const { sequence, event } of unsentEvents) {
      const data = toEventJson(service, event);
      if (data !== null) await write(sequence, event.type, data);
      lastSentSequence = sequence;
    }
    if (unsentEvents.length > 0) continue;
    await eventLog.waitForEvent(keepAliveIntervalMs);
    if (eventLog.latestSequence === lastSentSequence) await stream.write(': quiet\n\n');
  }
}

/** Converts an event to its JSON payload. Returns null for a task that is no longer known. */
export function toEventJson(service: PeerService, event: PeerEvent): unknown {
  switch (event.type) {
    case 'task': {
      const task = findTaskById(service.view(), event.task);
      return task && foundTaskJson(service.view(), task);
    }
    case 'story':
      return { task: event.task, ...historyEntryJson(event.story) };
    case 'peer-up':
    case 'peer-down':
    case 'renamed':
    case 'lease':
    case 'generation':
    case 'taken-over':
    case 'fork-met':
    case 'never-begun':
    case 'watches':
    case 'member-added':
    case 'member-removed':
    case 'attempt-started':
    case 'attempt-ended':
      return event;
  }
}
