import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { Task } from '../protocol/record.ts';
import { fromBytes, toBytes } from '../protocol/values/cbor.ts';
import type { PeerId, TaskId } from '../protocol/values/ids.ts';
import { addUsd } from '../protocol/values/money.ts';
import {
  type ReviewNews,
  type ReviewRequest,
  reviewNewsSchema,
  reviewRequestSchema,
} from '../protocol/values/review.ts';
import type { PeerView } from './core/step/io.ts';
import type { Network } from './network/network.ts';

type Chunks = AsyncIterable<Uint8Array>;

/** Asks the free PCs that have the agent. Null if none of them has reviewed the work. */
export type AskForReview = (
  request: ReviewRequest,
  onNews: (news: ReviewNews) => void,
  signal: AbortSignal,
) => Promise<ReviewNews | null>;

/** Reviews the work of another PC. Null if this one has no such agent, or is not free. */
export type GiveReview = (
  task: Task,
  request: ReviewRequest,
  from: PeerId,
  onNews: (news: ReviewNews) => void,
  signal: AbortSignal,
) => Promise<ReviewNews> | null;

export interface ReviewsParts {
  readonly network: Pick<Network, 'put' | 'get'>;
  readonly peers: () => readonly PeerView[];
  readonly taskOf: (id: TaskId) => Task | null;
  readonly give: GiveReview;
  /** What is left of this PC's budget for today. Null: there is none. */
  readonly leftTodayUsd: () => number | null;
  /** Counts a part of a review's cost for this PC. */
  readonly spend: (usd: number) => Promise<unknown>;
  /** How often the PC that reviews says how far it is. */
  readonly newsEveryMs?: number;
}

/** The network aborts a transfer after 20 s without a chunk. */
const usualNewsMs = 3_000;
/** The PC that asked fetches the answer at once, or not at all. */
const fetchedMs = 20_000;
const maxRequest = 256 * 1024;
const prefix = 'review/';

/** Whether a transfer of this name is about a review. */
export const isReview = (name: string): boolean => name.startsWith(prefix);

/**
 * Lets an agent of another PC review finished work. The PCs talk as if they copied files: the request is a copy under a
 * new name, and the answer is what the other PC has under that name. Older versions refuse such a name.
 *
 *   put review/ID request ─→ taken | refused          get review/ID ─→ news… end
 */
export class Reviews {
  readonly #parts: ReviewsParts;
  /** What was taken and not fetched yet, by the name and the peer that asked. */
  readonly #taken = new Map<string, ReviewRequest>();

  constructor(parts: ReviewsParts) {
    this.#parts = parts;
  }

  /** Asks one free PC after another, until one of them has reviewed the work. */
  readonly ask: AskForReview = async (request, onNews, signal) => {
    const free = this.#parts.peers().filter((one) => !one.self && isFree(one) && hasAgent(one, request.agent));
    let spentUsd: number | null = null;
    for (const { advert } of free) {
      let latest: ReviewNews = { progress: '', costUsd: null };
      try {
        for await (const news of this.#newsFrom(advert.peer, request)) {
          signal.throwIfAborted();
          latest = { ...news, by: advert.peer, costUsd: sum(spentUsd, news.costUsd) };
          if (news.end !== undefined) return latest;
          onNews(latest);
        }
      } catch {
        // It is an older version, is busy, or has gone.
        signal.throwIfAborted();
      }
      spentUsd = latest.costUsd ?? spentUsd;
    }
    return null;
  };

  async *#newsFrom(peer: PeerId, request: ReviewRequest): AsyncGenerator<ReviewNews> {
    const { network } = this.#parts;
    const name = `${prefix}${randomUUID()}`;
    await network.put(peer, name, only(toBytes(request)));
    for await (const chunk of network.get(peer, name)) yield reviewNewsSchema.parse(fromBytes(chunk));
  }

  async onPut(from: PeerId, name: string, chunks: Chunks): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) {
      parts.push(chunk);
      if (parts.reduce((sum, { length }) => sum + length, 0) > maxRequest) throw new Error('too large');
    }
    const request = reviewRequestSchema.parse(fromBytes(Buffer.concat(parts)));
    if (
      !this.#parts.peers().some((one) => one.self && isFree(one) && hasAgent(one, request.agent)) ||
      this.#taken.size > 0
    )
      throw new Error('not free');
    this.#taken.set(`${from} ${name}`, request);
    // The other PC may be gone.
    setTimeout(() => this.#taken.delete(`${from} ${name}`), fetchedMs).unref();
  }

  async onGet(from: PeerId, name: string): Promise<Chunks | null> {
    const request = this.#taken.get(`${from} ${name}`);
    this.#taken.delete(`${from} ${name}`);
    const task = request === undefined ? null : this.#parts.taskOf(request.task);
    return request === undefined || task === null ? null : this.#answer(task, request, from);
  }

  async *#answer(task: Task, request: ReviewRequest, from: PeerId): AsyncGenerator<Uint8Array> {
    const gone = new AbortController();
    let latest: ReviewNews = { progress: '', costUsd: null };
    let counted: Promise<unknown> = Promise.resolve();
    const onNews = (news: ReviewNews): void => {
      const usd = addUsd(news.costUsd ?? 0, -(latest.costUsd ?? 0));
      // It fails only while this peer stops.
      if (usd > 0) counted = this.#parts.spend(usd).catch(() => {});
      latest = news;
    };
    const leftTodayUsd = this.#parts.leftTodayUsd();
    const review = this.#parts.give(
      task,
      { ...request, ...(leftTodayUsd !== null && { leftTodayUsd }) },
      from,
      onNews,
      gone.signal,
    );
    if (review === null) throw new Error('not free');
    try {
      for (;;) {
        const end = await Promise.race([
          review,
          delay(this.#parts.newsEveryMs ?? usualNewsMs, null, { signal: gone.signal }),
        ]);
        await counted;
        yield toBytes(end ?? latest);
        if (end !== null) return;
      }
    } finally {
      gone.abort();
      await review.catch(() => {});
    }
  }
}

const isFree = ({ advert: { running, capacity, unavailable } }: PeerView): boolean =>
  running < capacity && unavailable === null;

const hasAgent = ({ advert: { executor, agents = [] } }: PeerView, agent: string): boolean =>
  executor === agent || agents.some(({ name, until }) => name === agent && until === null);

const sum = (one: number | null, other: number | null): number | null =>
  one === null || other === null ? (one ?? other) : one + other;

async function* only(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
