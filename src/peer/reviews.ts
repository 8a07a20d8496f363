import { randomUUID } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { limitBytes, toChunks } from '../base/chunks.ts';
import { findMissingSpecialties } from '../election/placement/eligibility.ts';
import type { Task } from '../protocol/record.ts';
import {
  type ReviewRequest,
  type ReviewUpdate,
  reviewRequestSchema,
  reviewUpdateSchema,
} from '../protocol/values/attempt/review.ts';
import { decodeCbor, encodeCbor } from '../protocol/values/cbor.ts';
import type { PeerId, TaskId } from '../protocol/values/ids.ts';
import { addUsd } from '../protocol/values/money.ts';
import type { AskForReview, ReviewRequestHandler } from '../view/review-ports.ts';
import type { PeerView } from './core/step/io.ts';
import type { Network } from './network/network.ts';

type Chunks = AsyncIterable<Uint8Array>;

export interface ReviewsDeps {
  readonly network: Pick<Network, 'put' | 'get'>;
  readonly peers: () => readonly PeerView[];
  readonly taskOf: (id: TaskId) => Task | null;
  readonly requiredSpecialtiesOf?: (task: Task) => readonly string[];
  readonly performReview: ReviewRequestHandler;
  /** Returns this PC's remaining budget for today, or null if it has no daily budget. */
  readonly remainingTodayUsd: () => number | null;
  readonly recordSpend: (usd: number) => Promise<unknown>;
  readonly progressIntervalMs?: number;
}

/** Progress updates also act as a keep-alive: the network aborts a transfer after 20 s without a chunk. */
const defaultProgressIntervalMs = 3_000;
/** An accepted review request expires if the requester does not fetch the answer within this time. */
const pendingRequestTtlMs = 20_000;
const maxRequestBytes = 256 * 1024;
const transferPrefix = 'review/';

export const isReviewTransfer = (name: string): boolean => name.startsWith(transferPrefix);

/**
 * Lets an agent on another PC review finished work. Reviews reuse the file transfer protocol: the requester uploads the
 * request under a unique file name, then downloads the answer under the same name.
 *
 *   put review/ID request ─→ accepted | rejected       get review/ID ─→ progress… result
 */
export class Reviews {
  readonly #deps: ReviewsDeps;
  /** Accepted requests whose answer has not been fetched yet, keyed by requester and transfer name. */
  readonly #pendingRequests = new Map<string, ReviewRequest>();

  constructor(deps: ReviewsDeps) {
    this.#deps = deps;
  }

  /** Tries the available PCs in turn until one completes the review. */
  readonly requestReview: AskForReview = async (request, onUpdate, signal) => {
    const task = this.#deps.taskOf(request.task);
    const required = (task && this.#deps.requiredSpecialtiesOf?.(task)) ?? [];
    const candidates = this.#deps
      .peers()
      .filter((peer) => !peer.self && isAvailable(peer) && hasAgent(peer, request.agent))
      .filter(({ advert }) => findMissingSpecialties(required, advert) === null);
    let spentUsd: number | null = null;
    for (const { advert } of candidates) {
      let latestUpdate: ReviewUpdate = { progress: '', costUsd: null };
      try {
        for await (const update of this.#requestFrom(advert.peer, request)) {
          signal.throwIfAborted();
          latestUpdate = { ...update, by: advert.peer, costUsd: addNullable(spentUsd, update.costUsd) };
          if (update.end !== undefined) return latestUpdate;
          onUpdate(latestUpdate);
        }
      } catch {
        // The peer is busy or has disconnected. Try the next peer.
        signal.throwIfAborted();
      }
      spentUsd = latestUpdate.costUsd ?? spentUsd;
    }
    return null;
  };

  async *#requestFrom(peer: PeerId, request: ReviewRequest): AsyncGenerator<ReviewUpdate> {
    const { network } = this.#deps;
    const name = `${transferPrefix}${randomUUID()}`;
    await network.put(peer, name, toChunks(encodeCbor(request)));
    for await (const chunk of network.get(peer, name)) yield reviewUpdateSchema.parse(decodeCbor(chunk));
  }

  async onPut(from: PeerId, name: string, chunks: Chunks): Promise<void> {
    const request = reviewRequestSchema.parse(decodeCbor(await buffer(limitBytes(chunks, maxRequestBytes))));
    if (
      !this.#deps.peers().some((peer) => peer.self && isAvailable(peer) && hasAgent(peer, request.agent)) ||
      this.#pendingRequests.size > 0
    )
      throw new Error('not free');
    this.#pendingRequests.set(`${from} ${name}`, request);
    // Expire the request in case the requester never fetches the answer.
    setTimeout(() => this.#pendingRequests.delete(`${from} ${name}`), pendingRequestTtlMs).unref();
  }

  async onGet(from: PeerId, name: string): Promise<Chunks | null> {
    const request = this.#pendingRequests.get(`${from} ${name}`);
    this.#pendingRequests.delete(`${from} ${name}`);
    const task = request === undefined ? null : this.#deps.taskOf(request.task);
    return request === undefined || task === null ? null : this.#streamReview(task, request, from);
  }

  async *#streamReview(task: Task, request: ReviewRequest, from: PeerId): AsyncGenerator<Uint8Array> {
    const abortController = new AbortController();
    let latestUpdate: ReviewUpdate = { progress: '', costUsd: null };
    let pendingSpendWrite: Promise<unknown> = Promise.resolve();
    const onUpdate = (update: ReviewUpdate): void => {
      const additionalUsd = addUsd(update.costUsd ?? 0, -(latestUpdate.costUsd ?? 0));
      // Ignore errors: recording fails only while this peer shuts down.
      if (additionalUsd > 0) pendingSpendWrite = this.#deps.recordSpend(additionalUsd).catch(() => {});
      latestUpdate = update;
    };
    const leftTodayUsd = this.#deps.remainingTodayUsd();
    const review = this.#deps.performReview(
      task,
      { ...request, ...(leftTodayUsd !== null && { leftTodayUsd }) },
      from,
      onUpdate,
      abortController.signal,
    );
    if (review === null) throw new Error('not free');
    try {
      for (;;) {
        const result = await Promise.race([
          review,
          delay(this.#deps.progressIntervalMs ?? defaultProgressIntervalMs, null, { signal: abortController.signal }),
        ]);
        await pendingSpendWrite;
        yield encodeCbor(result ?? latestUpdate);
        if (result !== null) return;
      }
    } finally {
      abortController.abort();
      await review.catch(() => {});
    }
  }
}

const isAvailable = ({ advert: { running, capacity, unavailable } }: PeerView): boolean =>
  running < capacity && unavailable === null;

const hasAgent = ({ advert: { executor, agents = [] } }: PeerView, agent: string): boolean =>
  executor === agent || agents.some(({ name, until }) => name === agent && until === null);

const addNullable = (a: number | null, b: number | null): number | null =>
  a === null || b === null ? (a ?? b) : a + b;
