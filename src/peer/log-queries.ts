import type { LogPiece, LogQuery, NoLog } from '../protocol/agent.ts';
import type { MessageOf } from '../protocol/messages.ts';
import type { PeerId } from '../protocol/values/ids.ts';
import { Limits } from '../protocol/values/limits.ts';
import type { LiveAgents } from './service.ts';

const answerMs = 5_000;

/** Requests logs from the PCs that have them, and answers such requests. */
export class LogQueries {
  readonly #agents: Pick<LiveAgents, 'readLog'>;
  readonly #send: (to: PeerId, message: MessageOf<'log-query' | 'log-piece'>) => void;
  readonly #waiting = new Map<string, (piece: MessageOf<'log-piece'>['piece']) => void>();
  #asked = 0;

  constructor(
    agents: Pick<LiveAgents, 'readLog'>,
    send: (to: PeerId, message: MessageOf<'log-query' | 'log-piece'>) => void,
  ) {
    this.#agents = agents;
    this.#send = send;
  }

  readHere(query: LogQuery): Promise<LogPiece | NoLog> {
    return this.#agents.readLog({ ...query, limitBytes: Math.min(query.limitBytes, Limits.logPiece) });
  }

  async readThere(worker: PeerId, query: LogQuery): Promise<LogPiece | NoLog> {
    this.#asked += 1;
    const request = `log-${this.#asked}`;
    const { promise, resolve } = Promise.withResolvers<MessageOf<'log-piece'>['piece']>();
    this.#waiting.set(request, resolve);
    const timer = setTimeout(() => resolve(null), answerMs);
    this.#send(worker, { type: 'log-query', request, ...query });
    const piece = await promise;
    clearTimeout(timer);
    this.#waiting.delete(request);
    return piece === null
      ? { unavailable: 'the PC that worked on it did not answer' }
      : { attempt: query.attempt, ...piece };
  }

  async answer(from: PeerId, message: MessageOf<'log-query'>): Promise<void> {
    const { request, ...query } = message;
    // A read error on this PC must not end the peer because another one asked for a log.
    const read = await this.readHere(query).catch(() => ({ unavailable: 'it cannot be read' }));
    const piece =
      'unavailable' in read ? null : { text: read.text, nextOffset: read.nextOffset, end: read.end, times: read.times };
    this.#send(from, { type: 'log-piece', request, piece });
  }

  onPiece({ request, piece }: MessageOf<'log-piece'>): void {
    this.#waiting.get(request)?.(piece);
  }
}
