import { randomBytes } from 'node:crypto';
import type { Context } from 'hono';
import { streamSSE } from 'hono/streaming';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import type { PeerEvent } from '../core/step/io.ts';
import type { PeerService } from '../service.ts';
import { foundTaskJson, storyJson } from './json.ts';
import { findTaskById } from './lookup.ts';

/** Enough for a client that was disconnected for a few minutes. */
const maxBufferedEvents = 1_000;
/** Interval of keep-alive comments. After a longer silence, a client may assume that the peer is dead. */
const keepAliveIntervalMs = 10_000;

interface NumberedEvent {
  readonly number: number;
  readonly event: PeerEvent;
}

/**
 * Buffers recent events with sequence numbers, so that a reconnecting client can replay what it missed. Keeps only the
 * last event per task, because a client always receives the task's current state.
 */
export class EventLog {
  /** Ordered by sequence number. */
  readonly #buffer = new Map<string, NumberedEvent>();
  readonly #waiters = new Set<() => void>();
  #latestSequence = 0;
  /** Sequence number of the newest event that was evicted from the full buffer. */
  #lastEvictedSequence = 0;

  get latestSequence(): number {
    return this.#latestSequence;
  }

  append(event: PeerEvent): void {
    const number = ++this.#latestSequence;
    const key = event.type === 'task' ? event.task : `${number}`;
    const evicted = setBounded(this.#buffer, key, { number, event }, maxBufferedEvents);
    if (evicted !== undefined) this.#lastEvictedSequence = evicted[1].number;
    for (const wake of this.#waiters) wake();
  }

  /** Returns the events after this sequence number, or null if some were evicted or the number is unknown. */
  eventsAfter(number: number): readonly NumberedEvent[] | null {
    if (number < this.#lastEvictedSequence || number > this.#latestSequence) return null;
    return number === this.#latestSequence ? [] : [...this.#buffer.values()].filter((entry) => entry.number > number);
  }

  /** Resolves at the next event, or after `timeoutMs`. */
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
export function createEventStreamHandler(service: PeerService): (c: Context) => Response {
  const runId = randomBytes(4).toString('hex');
  const log = new EventLog();
  let isSubscribed = false;

  /** Returns null for a new client, or for an id from before the peer restarted. */
  const parseLastEventId = (id: string | undefined): number | null => {
    const [eventRunId, number = ''] = id?.split('-') ?? [];
    return eventRunId === runId && /^\d{1,15}$/.test(number) ? Number(number) : null;
  };

  return (c) => {
    if (!isSubscribed) service.subscribe((event) => log.append(event));
    isSubscribed = true;
    return streamSSE(c, async (stream) => {
      const write = (number: number, event: string, data: unknown): Promise<void> =>
        stream.writeSSE({ id: `${runId}-${number}`, event, data: JSON.stringify(data) });
      let lastSent = parseLastEventId(c.req.header('last-event-id'));
      // Flush the headers now, because there may be no event for a while.
      if (lastSent !== null) await stream.write(': resumed\n\n');
      while (!stream.aborted) {
        const missed = lastSent === null ? null : log.eventsAfter(lastSent);
        if (missed === null) {
          lastSent = log.latestSequence;
          await write(lastSent, 'hello', { peer: service.self });
          continue;
        }
        for (const { number, event } of missed) {
          const data = toEventJson(service, event);
          if (data !== null) await write(number, event.type, data);
          lastSent = number;
        }
        if (missed.length > 0) continue;
        await log.waitForEvent(keepAliveIntervalMs);
        if (log.latestSequence === lastSent) await stream.write(': quiet\n\n');
      }
    });
  };
}

/** Converts an event to its JSON payload. Returns null for a task that is no longer known. */
export function toEventJson(service: PeerService, event: PeerEvent): unknown {
  switch (event.type) {
    case 'task': {
      const task = findTaskById(service.view(), event.task);
      return task && foundTaskJson(service.view(), task);
    }
    case 'story':
      return { task: event.task, ...storyJson(event.story) };
    case 'peer-up':
    case 'peer-down':
    case 'renamed':
    case 'lease':
    case 'generation':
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
