import { beforeEach, expect, test } from 'vitest';
import type { PeerView } from '../../src/peer/core/step/io.ts';
import { Reviews } from '../../src/peer/reviews.ts';
import type { ReviewRequest, ReviewUpdate } from '../../src/protocol/values/attempt/review.ts';
import { type BlobId, type CommitId, type PeerId, wallMs } from '../../src/protocol/values/ids.ts';
import type { ReviewRequestHandler } from '../../src/view/review-ports.ts';
import { taskFor } from '../agents/support.ts';

const task = taskFor('/repository');
const commit = 'c'.repeat(40) as CommitId;
const request: ReviewRequest = {
  task: task.id,
  agent: 'codex',
  work: { blob: 'b'.repeat(64) as BlobId, base: commit, commit },
  prompt: 'Review it.',
  limits: { wallMs: 1_000, idleMs: 1_000, costUsd: 1 },
};
const neverAborted = new AbortController().signal;
const done: ReviewUpdate = { progress: '', costUsd: 0.5, end: { said: 'NO REMARKS', trouble: null } };

let leftTodayUsd: number | null = null;
let spent: number[] = [];
beforeEach(() => {
  leftTodayUsd = null;
  spent = [];
});

interface Pc {
  readonly name: string;
  readonly running?: number;
  readonly executor?: string;
  /** What its agent does. Null: an older version, which refuses the request. */
  readonly give: ReviewRequestHandler | null;
}

const viewOf = ({ name, running = 0, executor = 'codex' }: Omit<Pc, 'give'>): PeerView => ({
  self: false,
  connected: true,
  lastSeenMs: 0,
  spentTodayUsd: null,
  advert: {
    peer: name as PeerId,
    name,
    incarnation: 1,
    seq: 1,
    specialties: [],
    capacity: 1,
    running,
    executor,
    unavailable: null,
    version: '1.0.0',
    sentAt: wallMs(1),
    addresses: [],
  },
});

/** Lets `alpha` ask these PCs. */
async function ask(pcs: readonly Pc[], onNews: (news: ReviewUpdate) => void = () => {}, signal = neverAborted) {
  const views = [{ name: 'alpha' }, ...pcs].map(viewOf);
  const there = (to: PeerId): Reviews => {
    const found = others.get(to);
    if (!found) throw new Error('not wanted here');
    return found;
  };
  const network = {
    put: async (to: PeerId, name: string, chunks: AsyncIterable<Uint8Array>) =>
      there(to).onPut('alpha' as PeerId, name, chunks),
    async *get(from: PeerId, name: string) {
      yield* (await there(from).onGet('alpha' as PeerId, name)) ?? [];
    },
  };
  const of = (self: string, give: ReviewRequestHandler): Reviews => {
    const peers = () => views.map((one) => ({ ...one, self: one.advert.peer === self }));
    return new Reviews({
      network,
      peers,
      taskOf: (id) => (id === task.id ? task : null),
      performReview: give,
      remainingTodayUsd: () => leftTodayUsd,
      recordSpend: async (usd) => spent.push(usd),
      progressIntervalMs: 5,
    });
  };
  const others = new Map(pcs.map(({ name, give }) => [name, give && of(name, give)]));
  return of('alpha', () => null).requestReview(request, onNews, signal);
}

test('a free PC with the agent reviews the work', async () => {
  const given: unknown[] = [];
  const give: ReviewRequestHandler = async (...[about, asked, from]) => {
    given.push(about.id, asked, from);
    return done;
  };
  const busy = { name: 'busy', running: 1, give };
  const other = { name: 'other', executor: 'anthropic', give };
  expect(await ask([busy, other, { name: 'beta', give }])).toEqual({ ...done, by: 'beta' });
  expect(given).toEqual([task.id, request, 'alpha']);
});

test('the next PC reviews it if one refuses, or goes in the middle, and the cost of both counts', async () => {
  const heard = Promise.withResolvers<void>();
  const goes: ReviewRequestHandler = async (_, __, ___, onNews) => {
    onNews({ progress: 'reading', costUsd: 0.25 });
    await heard.promise;
    throw new Error('gone');
  };
  const pcs = [
    { name: 'older', give: null },
    { name: 'goes', give: goes },
    { name: 'beta', give: async () => done },
  ];
  const answer = await ask(pcs, ({ progress }) => {
    if (progress === 'reading') heard.resolve();
  });
  expect(answer).toEqual({ ...done, by: 'beta', costUsd: 0.75 });
});

test('there is no review if no free PC has the agent', async () => {
  expect(
    await ask([
      { name: 'older', give: null },
      { name: 'full', give: () => null },
    ]),
  ).toBeNull();
});

test('the other PC stops as soon as nobody waits for its review', async () => {
  const stop = new AbortController();
  const stopped = Promise.withResolvers<void>();
  const give: ReviewRequestHandler = (_, __, ___, ____, signal) => {
    signal.addEventListener('abort', () => stopped.resolve());
    stop.abort(new Error('the attempt was stopped'));
    return stopped.promise.then(() => done);
  };
  await expect(ask([{ name: 'beta', give }], () => {}, stop.signal)).rejects.toThrow('the attempt was stopped');
  await stopped.promise;
});

test('the PC that reviews counts the cost, and keeps to its own daily budget', async () => {
  leftTodayUsd = 0.4;
  const give: ReviewRequestHandler = async (_task, asked, _from, onNews) => {
    expect(asked.leftTodayUsd).toBe(0.4);
    for (const costUsd of [0.2, 0.2, 0.5]) onNews({ progress: '', costUsd });
    return done;
  };
  expect(await ask([{ name: 'beta', give }])).toEqual({ ...done, by: 'beta' });
  expect(spent).toEqual([0.2, 0.3]);
});
