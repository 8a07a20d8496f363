import type { LogChunk, LogQuery, LogUnavailable } from '../protocol/agent.ts';
import type { MessageOf } from '../protocol/messages.ts';
import type { PeerId } from '../protocol/values/ids.ts';
import { Limits } from '../protocol/values/limits.ts';
import type { LiveAgents } from './service.ts';

const replyTimeoutMs = 5_000;

/** Fetches the log of an attempt from the peer that ran it, and answers log queries from other peers. */
export class LogQueries {
  readonly #agents: Pick<LiveAgents, 'readLog'>;
  readonly #send: (to: PeerId, message: MessageOf<'log-query' | 'log-piece'>) => void;
  readonly #pendingQueries = new Map<string, (piece: MessageOf<'log-piece'>['piece']) => void>();
  #lastRequestId = 0;

  constructor(
    agents: Pick<LiveAgents, 'readLog'>,
    send: (to: PeerId, message: MessageOf<'log-query' | 'log-piece'>) => void,
  ) {
    this.#agents = agents;
    this.#send = send;
  }

  readLocal(query: LogQuery): Promise<LogChunk | LogUnavailable> {
    return this.#agents.readLog({ ...query, limitBytes: Math.min(query.limitBytes, Limits.logChunk) });
  }

  async readRemote(worker: PeerId, name: string, query: LogQuery): Promise<LogChunk | LogUnavailable> {
    this.#lastRequestId += 1;
    const requestId = `log-${this.#lastRequestId}`;
    const { promise, resolve } = Promise.withResolvers<MessageOf<'log-piece'>['piece']>();
    this.#pendingQueries.set(requestId, resolve);
    const timer = setTimeout(() => resolve(null), replyTimeoutMs);
    this.#send(worker, { type: 'log-query', request: requestId, ...query });
    const piece = await promise;
    clearTimeout(timer);
    this.#pendingQueries.delete(requestId);
    return piece === null
      ? { unavailable: `the log is on ${name}, which did not answer` }
      : { attempt: query.attempt, ...piece };
  }

  async handleQuery(from: PeerId, message: MessageOf<'log-query'>): Promise<void> {
    const { request: requestId, ...query } = message;
    // Catch read errors: a remote request must not crash this peer.
    const result = await this.readLocal(query).catch(() => ({ unavailable: 'it cannot be read' }));
    const piece =
      'unavailable' in result
        ? null
        : { text: result.text, nextOffset: result.nextOffset, end: result.end, times: result.times };
    this.#send(from, { type: 'log-piece', request: requestId, piece });
  }

  /**
   * Handles the reply to a query sent by `readRemote`. `piece` is the requested part of the log, or null if it is
   * unavailable.
   */
  onPiece({ request: requestId, piece }: MessageOf<'log-piece'>): void {
    this.#pendingQueries.get(requestId)?.(piece);
  }
}
