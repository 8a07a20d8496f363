import { statSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openCostLedger } from '../../src/daemon/costs/ledger-file.ts';
import type { TaskView } from '../../src/peer/core/step/io.ts';
import { assign, endAttempt, initialState, type TaskState } from '../../src/protocol/state.ts';
import { tombstoneOf } from '../../src/protocol/tombstone.ts';
import { type CommitId, type PeerId, type TaskId, type TaskKey, wallMs } from '../../src/protocol/values/ids.ts';
import { watchKeyOf } from '../../src/protocol/watching/watch.ts';
import { alpha, beta, FakeService, makeView } from '../peer/control/fake-service.ts';

const dayMs = 24 * 3_600_000;
const start = Date.parse('2026-03-01T12:00:00Z');

let folder = '';
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'costs-'));
});
afterEach(() => rm(folder, { recursive: true, force: true }));

/** A task that has ended on this day after one attempt, which has cost this much. */
function ended(title: string, day: number, usd: number): TaskView {
  const at = wallMs(start + day * dayMs);
  const failed = { type: 'failed', reason: 'no', final: true } as const;
  return makeView(title, { state: endAttempt(assign(initialState, beta, at), failed, at, usd, 'codex') }, {}, at);
}

/** All PCs remove a task 30 days after its end. */
function prune(service: FakeService, view: TaskView): void {
  const { generation } = view;
  const version = { ballot: { number: 1, peer: beta, incarnation: 1 }, seq: 1 };
  const tombstone = tombstoneOf(view.task, view.state, { ended: 1, generation, version }, view.resolution);
  service.views.delete(view.task.id);
  if (tombstone !== null) service.pruned.set(view.task.id, tombstone);
}

const bookOf = (service: FakeService, day: number) =>
  openCostLedger(service, { path: join(folder, 'costs'), log: () => {}, now: () => start + day * dayMs });

/** What `peer cost` adds up on this day. The PC is then switched off. */
async function totalOn(day: number, service: FakeService): Promise<number> {
  await using book = await bookOf(service, day);
  return book.read().costs.reduce((sum, { costUsd }) => sum + (costUsd ?? 0), 0);
}

it('a cost is remembered when its task is removed, and counted once', async () => {
  const view = ended('a', 0, 1.5);
  const service = new FakeService(view);
  for (const day of [0, 1, 20]) expect(await totalOn(day, service)).toBe(1.5);
  prune(service, view);
  for (const day of [31, 60, 300]) expect(await totalOn(day, service)).toBe(1.5);
  expect(await totalOn(367, service)).toBe(0);
});

it('what ended while this PC was off for months, or before it joined, is known by its total', async () => {
  const [early, late] = [ended('early', 0, 1), ended('late', 50, 2)];
  const service = new FakeService();
  prune(service, early);
  expect(await totalOn(40, service)).toBe(1);
  prune(service, late);
  for (const day of [100, 101, 140]) expect(await totalOn(day, service)).toBe(3);
});

it('what this PC saw in its last hours, before it was off for months, is counted once', async () => {
  const view = ended('a', 0.1, 1.5);
  const service = new FakeService(view);
  expect(await totalOn(0.2, service)).toBe(1.5);
  prune(service, view);
  expect(await totalOn(40, service)).toBe(1.5);
});

it('a cost is counted once, even if the clock was months behind at a start', async () => {
  const view = ended('a', 0, 1.5);
  const service = new FakeService(view);
  expect(await totalOn(1, service)).toBe(1.5);
  prune(service, view);
  for (const day of [60, -90, 60, 61]) expect(await totalOn(day, service), `day ${day}`).toBe(1.5);
});

it('a damaged file is replaced by what the tasks say', async () => {
  await writeFile(join(folder, 'costs'), 'nonsense');
  expect(await totalOn(1, new FakeService(ended('a', 0, 1.5)))).toBe(1.5);
});

it('takes a few kilobytes for a year', async () => {
  const service = new FakeService();
  for (let day = 0; day < 360; day += 1) {
    for (const usd of [1.2345, 0.77]) {
      const view = ended(`${day} ${usd}`, day, usd + (day % 7) / 10);
      service.views.set(view.task.id as TaskId, view);
    }
  }
  await totalOn(360, service);
  expect(statSync(join(folder, 'costs')).size).toBeLessThan(8_000);
});

it('the book of a busy year opens whole', async () => {
  const rows = Array.from({ length: 10 * 366 }, (_, index) => ({
    day: new Date(start - Math.floor(index / 10) * dayMs).toISOString().slice(0, 10),
    peer: beta,
    agent: 'codex',
    repository: `acme/${index % 10}`,
    costUsd: ((index * 7_919) % 5_000) / 1_000,
    runs: 1,
    unpriced: 0,
  }));
  const packed = brotliCompressSync(JSON.stringify({ seenAt: start, gaps: [], rows }));
  await writeFile(join(folder, 'costs'), packed.toString('base64'));
  await using book = await bookOf(new FakeService(), 0);
  expect(book.read().costs).toHaveLength(rows.length);
});

it('books a review on the PC and agent that made it', async () => {
  const [service, at, peer] = [new FakeService(), wallMs(start), 'reader' as PeerId];
  const [failed, review] = [
    { type: 'failed', reason: 'no', final: true } as const,
    { agent: 'anthropic', peer, costUsd: 0.25 },
  ];
  service.change(
    makeView('t', { state: endAttempt(assign(initialState, beta, at), failed, at, 1, 'codex', { review }) }, {}, at),
  );
  await using book = await bookOf(service, 0);
  expect(book.read().costs).toMatchObject([{ peer: beta, agent: 'codex', costUsd: 0.75 }, review]);
});

it('a write that has failed is repeated, although nothing has changed since', async () => {
  await rm(folder, { recursive: true });
  const book = await bookOf(new FakeService(ended('a', 0, 1.5)), 0);
  await mkdir(folder);
  await book[Symbol.asyncDispose]();
  expect(await totalOn(1, new FakeService())).toBe(1.5);
});

it('what was pruned early while this PC was off for a day is counted, beside the rest of that day', async () => {
  const [seen, missed] = [ended('seen', 0, 1), ended('missed', 0.1, 2)];
  const service = new FakeService(seen);
  expect(await totalOn(0.05, service)).toBe(1);
  for (const view of [seen, missed]) prune(service, view);
  for (const day of [1.2, 2]) expect(await totalOn(day, service)).toBe(3);
});

it('a task that a crash has lost, and that another PC sends again, is counted once', async () => {
  const view = ended('a', 0, 1.5);
  for (const service of [new FakeService(view), new FakeService(), new FakeService(view)])
    expect(await totalOn(1, service)).toBe(1.5);
});

it('names the first complete day only if tasks were forgotten before this PC saw them', async () => {
  const [first, second, later] = [ended('first', 0, 1), ended('second', 1, 1), ended('later', 20, 1)];
  const knownFromOn = async (day: number, views: readonly TaskView[], isFull: boolean) => {
    const service = new FakeService();
    for (const view of views) prune(service, view);
    service.forgottenUntil = () => (isFull && views[0]?.task.body.createdAt) || 0;
    await using book = await bookOf(service, day);
    return book.read().knownFrom;
  };
  expect(await knownFromOn(2, [first, second], false)).toBeUndefined();
  expect(await knownFromOn(3, [second], true)).toBeUndefined();
  for (const day of [30, 31]) expect(await knownFromOn(day, [later], true)).toBe('2026-03-22');
});

it("an older version's book keeps its rows, and gains what it has missed", async () => {
  const [counted, pruned, missed, later] = [ended('a', 0, 1), ended('b', 1, 2), ended('c', 2, 4), ended('d', 4, 8)];
  const row = { peer: beta, agent: 'codex', repository: 'acme/old', runs: 1, unpriced: 0 };
  const rows = [
    { ...row, day: '2026-03-01', costUsd: 1 },
    { ...row, day: '2026-03-02', costUsd: 2 },
  ];
  const packed = brotliCompressSync(JSON.stringify({ seenAt: start + 3 * dayMs, gaps: [[0, start - dayMs]], rows }));
  await writeFile(join(folder, 'costs'), packed.toString('base64'));
  const service = new FakeService(counted, later);
  for (const view of [ended('before it joined', -9, 16), pruned, missed]) prune(service, view);
  for (const day of [5, 6]) expect(await totalOn(day, service)).toBe(31);
  await using book = await bookOf(service, 7);
  expect(book.read().costs).toEqual(expect.arrayContaining(rows));
});

/** A task that has opened, or added to, pull request `number` on this day. */
function published(title: string, day: number, number: number, end?: 'merged' | 'closed', branch = 'peer/x'): TaskView {
  const at = wallMs(start + day * dayMs);
  const pullRequest = { number, url: 'https://forge.test', state: 'open' } as const;
  const done = { type: 'done', result: { branch, commit: null, pullRequest } } as const;
  const state = endAttempt(assign(initialState, beta, at), done, at, 1, 'codex');
  return makeView(title, { state, resolution: end === undefined ? null : { state: end, at, by: null } }, {}, at);
}

async function outcomesOn(day: number, service: FakeService) {
  await using book = await bookOf(service, day);
  return book.read().outcomes;
}

it('a pull request counts once, for the day on which it was opened, also after its tasks are forgotten', async () => {
  const service = new FakeService(published('a', 0, 1), published('b', 0, 2), published('c', 0, 3));
  const row = { day: '2026-03-01', agent: 'codex' };
  expect(await outcomesOn(0, service)).toMatchObject([{ ...row, merged: 0, closed: 0, open: 3 }]);
  for (const view of [
    published('a', 0, 1, 'merged'),
    published('more', 2, 1, 'merged'),
    published('b', 0, 2, 'closed'),
  ])
    service.change(view);
  expect(await outcomesOn(3, service)).toMatchObject([{ ...row, merged: 1, closed: 1, open: 1, unknown: 0 }]);
  expect(await outcomesOn(90, new FakeService())).toMatchObject([
    { ...row, merged: 1, closed: 1, open: 0, unknown: 1 },
  ]);
});

it.each(['attempt', 'retry'])('a later %s that only tests the work gets neither the merge nor a run', async (later) => {
  const at = wallMs(start);
  const tested = published('a', 0, 1, 'merged');
  const done = tested.state.attempts[0]?.outcome ?? expect.unreachable();
  const failed = { type: 'failed', reason: 'no', final: later === 'retry' } as const;
  const ended = endAttempt(assign(initialState, alpha, at), failed, at, null, 'claude-code');
  const checkpoints = [{ commit: 'a'.repeat(40) as CommitId, at, number: 1, finished: true }];
  const written = { ...ended, attempts: ended.attempts.map((attempt) => ({ ...attempt, checkpoints })) };
  const test = (from: TaskState) => endAttempt(assign(from, beta, at), done, at, null, 'codex', { noTurn: true });
  const first = makeView('first', { state: written }, { key: tested.task.body.key }, at);
  const retry = { ...tested.task, body: { ...tested.task.body, round: 2 } };
  const views =
    later === 'retry'
      ? [{ ...tested, task: retry, state: test(initialState) }, first]
      : [{ ...tested, state: test(written) }];
  await using book = await bookOf(new FakeService(...views), 1);
  expect(book.read()).toMatchObject({
    costs: [{ peer: alpha, agent: 'claude-code', runs: 1 }],
    outcomes: [{ agent: 'claude-code', merged: 1 }],
  });
});

it('a follow-up after a rename is on the mesh’s own pull request', async () => {
  const [own, repair] = [published('own', 0, 1), published('repair', 0, 1)];
  const repository = { type: 'github', owner: 'acme', name: 'app' } as const;
  const key = 'github:acme/shop!1:checks:a' as TaskKey;
  const service = new FakeService(
    { ...own, task: { ...own.task, body: { ...own.task.body, repository } } },
    { ...repair, task: { ...repair.task, body: { ...repair.task.body, key } } },
  );
  const names = { owner: 'acme', name: 'shop', formerly: watchKeyOf(repository) };
  const watch = { ...names, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
  service.watched = [{ key: watchKeyOf(watch), watch, poller: null, isOurs: true }];
  await using book = await bookOf(service, 1);
  expect(book.read().othersOutcomes).toBeUndefined();
});

it('a PC that knows only the tombstones has the same outcomes', async () => {
  const views = [published('a', 0, 1, 'merged'), published('b', 1, 2, 'closed')];
  const expected = await outcomesOn(2, new FakeService(...views));
  await rm(join(folder, 'costs'));
  const service = new FakeService();
  for (const view of views) prune(service, view);
  expect(expected).toHaveLength(2);
  expect(await outcomesOn(40, service)).toEqual(expected);
});

it('a closed pull request that is reopened counts as open', async () => {
  await outcomesOn(0, new FakeService(published('a', 0, 1, 'closed')));
  expect(await outcomesOn(1, new FakeService(published('a', 0, 1)))).toMatchObject([{ closed: 0, open: 1 }]);
});

it("other people's pull requests are no outcomes of the mesh", async () => {
  const recheck = published('recheck', 0, 2, 'merged');
  const body = { ...recheck.task.body, key: 'github:acme/widgets!2:recheck:a' as TaskKey };
  const service = new FakeService(published('more', 0, 1, 'merged', 'anna/fix'), {
    ...recheck,
    task: { ...recheck.task, body },
  });
  expect(await outcomesOn(1, service)).toEqual([]);
});

it("other people's pull requests are counted apart, with the cost of their repairs", async () => {
  const onPull = (number: number, kind: string): TaskView => {
    const view = published(`${kind} ${number}`, 0, number, 'merged');
    return {
      ...view,
      task: { ...view.task, body: { ...view.task.body, key: `github:acme/widgets!${number}:${kind}:a` as TaskKey } },
    };
  };
  const views = [
    published('own', 0, 1, 'merged'),
    onPull(1, 'checks'),
    onPull(2, 'recheck'),
    onPull(3, 'recheck'),
    onPull(3, 'checks'),
  ];
  const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
  const service = new FakeService(
    ...views.map((view) => ({ ...view, task: { ...view.task, body: { ...view.task.body, repository } } })),
  );
  const expected = {
    costs: [{ costUsd: 3, othersUsd: 1 }],
    outcomes: [{ merged: 1 }],
    othersOutcomes: [{ merged: 2 }],
  };
  for (const [day, source] of [
    [1, service],
    [90, new FakeService()],
  ] as const) {
    await using book = await bookOf(source, day);
    expect(book.read()).toMatchObject(expected);
  }
});

it("an older version's book knows the outcomes only as far back as the tombstones go", async () => {
  const packed = brotliCompressSync(JSON.stringify({ seenAt: start, gaps: [], rows: [], added: {} }));
  await writeFile(join(folder, 'costs'), packed.toString('base64'));
  for (const day of [1, 20]) {
    const service = new FakeService();
    service.forgottenUntil = () => start + (day - 10) * dayMs;
    await using book = await bookOf(service, day);
    expect(book.read()).toEqual({ costs: [], outcomes: [], outcomesFrom: '2026-02-21' });
  }
});

it('two PCs list the same rows in the same order, whichever task each has heard of first', async () => {
  const at = wallMs(start);
  const state = endAttempt(assign(initialState, beta, at), { type: 'failed', reason: 'no', final: true }, at, 2, 'acp');
  const views = [ended('a', 0, 1), makeView('b', { state }, {}, at)];
  for (const first of views) {
    await rm(join(folder, 'costs'), { force: true });
    await totalOn(0, new FakeService(first));
    await using book = await bookOf(new FakeService(...views), 0);
    expect(book.read().costs.map(({ agent }) => agent)).toEqual(['acp', 'codex']);
  }
});
