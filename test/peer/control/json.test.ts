import { describe, expect, it } from 'vitest';
import { groupDeclines } from '../../../src/election/placement/placement.ts';
import { taskJson, tasksJson } from '../../../src/peer/control/json.ts';
import { statusJsonSchema } from '../../../src/peer/control/schemas/peer.ts';
import { peerJson, statusJson } from '../../../src/peer/control/status-json.ts';
import type { Advert } from '../../../src/protocol/mesh/hello.ts';
import { assign, cancel, endAttempt, initialState, recordCheckpoint } from '../../../src/protocol/state.ts';
import { formatRepository } from '../../../src/protocol/task/repository.ts';
import type { BlobId, CommitId, HostId, TaskId } from '../../../src/protocol/values/ids.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { shortPeerId } from '../../../src/protocol/values/short-ids.ts';
import type { WatchKey } from '../../../src/protocol/watching/watch.ts';
import { peerJsonSchema } from '../../../src/view/peer-json.ts';
import { taskJsonSchema } from '../../../src/view/task-json.ts';
import { alpha, beta, endedAs, FakeService, makeView } from './fake-service.ts';

const commit = 'a'.repeat(40) as CommitId;
const assigned = assign(initialState, beta, wallMs(2_000));

describe('a task as JSON', () => {
  it('has the full id of the PC that has run the checks', () => {
    const state = endedAs({
      type: 'done',
      result: { branch: 'b', commit, pullRequest: null, tester: shortPeerId(beta) },
    });
    expect(taskJson(makeView('x', { state })).result?.tester).toBe(beta);
  });

  it('ignores the head and the checks of a poll from before its push', () => {
    const pullRequest = { number: 2, url: 'u', state: 'open' } as const;
    const state = endedAs({ type: 'done', result: { branch: 'b', commit, pullRequest } });
    const head = 'b'.repeat(40) as CommitId;
    const polledAt = (at: number) => {
      const poll = { repository: 'a/b' as WatchKey, checks: 'passed', review: null, isStopped: false, head } as const;
      return taskJson(makeView('x', { state, pull: { ...pullRequest, ...poll, at: wallMs(at) } })).result?.pullRequest;
    };
    expect(polledAt(3_000)).toMatchObject({ head, checks: 'passed' });
    expect(polledAt(1_500)).toMatchObject({ checks: null });
    expect(polledAt(1_500)).not.toHaveProperty('head');
  });

  it('has every documented field when it is new', () => {
    const { id, ...json } = taskJson(makeView('Fix the greeting'));
    expect(id).toMatch(/^[0-9a-f]{64}$/);
    expect(json).toEqual({
      key: 'prompt:Fix-the-greeting',
      round: 1,
      retryOf: null,
      retriedAs: null,
      title: 'Fix the greeting',
      state: 'open',
      status: 'waiting',
      reason: null,
      duplicateOf: null,
      priority: 'normal',
      repository: '/repos/greeting',
      issueUrl: null,
      requires: ['backend'],
      requiresReason: 'label backend',
      requiresExplicit: false,
      submitter: alpha,
      trigger: null,
      createdAt: '1970-01-01T00:00:01.000Z',
      leader: null,
      worker: null,
      attempt: 0,
      generation: { number: 0, forced: false },
      electors: [
        { peer: alpha, name: 'alpha', reachable: true },
        { peer: beta, name: 'beta', reachable: false },
      ],
      bids: [],
      attempts: [],
      costUsd: null,
      budgetUsd: null,
      progress: null,
      result: null,
      stalled: null,
      waiting: null,
      cancelPending: false,
      keptWork: null,
      question: null,
      history: [],
    });
  });

  it('lists the best bid first and declines last, with the reason and when it ends', () => {
    const parts = { specialty: 1, freeSlots: 1, warm: 0 };
    const limited = { code: 'usage-limit', said: '5 hours' } as const;
    const lacks = { code: 'requires', missing: ['frontend'] } as { code: 'requires'; missing: string[] };
    const until = '1970-01-01T00:01:00.000Z';
    const answers = [
      { peer: alpha, answer: { type: 'decline', why: limited, until: wallMs(60_000) } },
      { peer: beta, answer: { type: 'bid', score: 0.25, parts } },
      { peer: alpha, answer: { type: 'bid', score: 0.75, parts } },
      { peer: beta, answer: { type: 'decline', why: lacks, until: null } },
    ] as const;
    expect(taskJson(makeView('t', { answers })).bids).toEqual([
      { peer: alpha, score: 0.75, parts, declined: null, decline: null },
      { peer: beta, score: 0.25, parts, declined: null, decline: null },
      {
        peer: alpha,
        score: 0,
        parts: {},
        declined: `it has reached a usage limit (5 hours; next try at ${until})`,
        decline: { why: limited, until },
      },
      {
        peer: beta,
        score: 0,
        parts: {},
        declined: 'it does not offer frontend',
        decline: { why: lacks, until: null },
      },
    ]);
  });

  it('says why it waits, as text and as data', () => {
    const group = { why: { code: 'draining' as const }, until: null, count: 1, names: ['desktop'] };
    const declined = taskJson(makeView('t', { stalled: { type: 'declined', declined: [group] } }));
    expect(declined).toMatchObject({
      stalled: 'desktop is stopping',
      waiting: { type: 'declined', declined: [group] },
    });
    const unreachable = { type: 'unreachable', unreachable: 2, electors: 3 } as const;
    expect(taskJson(makeView('t', { stalled: unreachable }))).toMatchObject({
      stalled: '2 of the 3 PCs that store it are unreachable',
      waiting: unreachable,
    });
  });

  it('says why it waits now, if a PC has told something else since', () => {
    const busy = { type: 'decline', why: { code: 'busy', running: 1, capacity: 1 }, until: null } as const;
    const noFolder = { type: 'decline', why: { code: 'other-pc' }, until: null } as const;
    const told = groupDeclines([
      { name: 'alpha', decline: busy },
      { name: 'beta', decline: noFolder },
    ]);
    const view = makeView('Fix it', {
      stalled: { type: 'declined', declined: told },
      answers: [
        { peer: alpha, answer: busy },
        { peer: beta, answer: noFolder },
      ],
    });
    const service = new FakeService(view);
    const peers = service.peers();
    const whyIf = (change: Partial<Advert>): unknown => {
      const news = { unavailable: null, specialties: ['backend'], ...change };
      service.peers = () => peers.map((one) => ({ ...one, connected: true, advert: { ...one.advert, ...news } }));
      return tasksJson(service)[0]?.waiting;
    };
    const codes = (...all: readonly string[]) => ({ declined: all.map((code) => ({ why: { code } })) });
    expect(whyIf({ running: 1 })).toMatchObject(codes('busy'));
    expect(whyIf({ unavailable: { until: null, why: { code: 'paused' } } })).toMatchObject(codes('paused'));
    // The other one is free by now.
    expect(whyIf({})).toMatchObject(codes('other-pc'));
  });

  it('names the current worker and attempt, or the last ones', () => {
    expect(taskJson(makeView('t', { state: assigned }))).toMatchObject({ state: 'assigned', worker: beta, attempt: 1 });
    const lapsed = endAttempt(assigned, { type: 'lapsed', reason: 'silence' }, wallMs(3_000), 0.5);
    expect(taskJson(makeView('t', { state: lapsed }))).toMatchObject({
      state: 'open',
      worker: beta,
      attempt: 1,
      attempts: [
        {
          number: 1,
          worker: beta,
          startedAt: '1970-01-01T00:00:02.000Z',
          endedAt: '1970-01-01T00:00:03.000Z',
          outcome: 'lapsed',
          reason: 'silence',
          costUsd: 0.5,
          checkpoints: [],
        },
      ],
    });
  });

  it('shows the cost of each attempt and the total, including the attempt under way', () => {
    const lapsed = endAttempt(assigned, { type: 'lapsed', reason: 'silence' }, wallMs(3_000), 0.1);
    const again = assign(lapsed, beta, wallMs(4_000));
    const progress = { text: 'at work', costUsd: 0.2, at: wallMs(5_000) };
    const costs = (more: Parameters<typeof makeView>[1], budgetUsd: number | null = null) => {
      const json = taskJson(makeView('t', more, { limits: { wallMs: 1, idleMs: 1, budgetUsd } }));
      return [json.attempts.map(({ costUsd }) => costUsd), json.costUsd, json.budgetUsd];
    };
    expect(costs({ state: again, progress }, 2)).toEqual([[0.1, 0.2], 0.3, 2]);
    expect(costs({ state: again })).toEqual([[0.1, null], 0.1, null]);
    const done = endAttempt(again, { type: 'refused', why: { code: 'no-git' } }, wallMs(6_000));
    expect(costs({ state: done, progress })).toEqual([[0.1, null], 0.1, null]);
    expect(costs({ state: assigned })).toEqual([[null], null, null]);
    expect(costs({ state: assigned, progress: { ...progress, costUsd: 0 } })).toEqual([[0], 0, null]);
  });

  it('lists the checkpoints of each attempt', () => {
    const checkpoint = {
      blob: 'b'.repeat(64) as BlobId,
      bytes: 9,
      base: commit,
      commit,
      attempt: 1,
      number: 1,
      finished: false,
      session: 'command',
      at: wallMs(2_500),
    };
    expect(taskJson(makeView('t', { state: recordCheckpoint(assigned, checkpoint) })).attempts[0]?.checkpoints).toEqual(
      [{ commit, at: '1970-01-01T00:00:02.500Z', number: 1, finished: false }],
    );
  });

  it.each([
    [null, null],
    [
      { number: 4, url: 'https://x/4', state: 'open', extra: 1 } as const,
      {
        number: 4,
        url: 'https://x/4',
        state: 'open',
        checks: null,
        review: null,
        unknownSince: '1970-01-01T00:00:03.000Z',
      },
    ],
  ])('shows the result if it is done (%#)', (pullRequest, expected) => {
    const outcome = { type: 'done', result: { branch: 'peer/issue-4', commit, pullRequest } } as const;
    const json = taskJson(makeView('t', { state: endAttempt(assigned, outcome, wallMs(3_000)) }));
    expect(json).toMatchObject({ state: 'done', reason: null });
    expect(json.result).toEqual({ branch: 'peer/issue-4', commit, pullRequest: expected, verified: null, proof: null });
  });

  it('gives the reason of a failure, and the other task if it was a duplicate', () => {
    const failed = endAttempt(assigned, { type: 'failed', reason: 'branch-taken', final: true }, wallMs(3_000));
    expect(taskJson(makeView('t', { state: failed }))).toMatchObject({ state: 'failed', reason: 'branch-taken' });
    const winner = 'f'.repeat(64) as TaskId;
    const cancelled = cancel(assigned, 'duplicate', winner, wallMs(3_000));
    expect(taskJson(makeView('t', { state: cancelled }))).toMatchObject({ state: 'cancelled', duplicateOf: winner });
  });

  it('matches its schema, and so does the status', () => {
    const service = new FakeService(makeView('t', { state: assigned }));
    const status = statusJson(service);
    expect(statusJsonSchema.strict().parse(status)).toEqual(status);
    for (const task of status.tasks) expect(taskJsonSchema.strict().parse(task)).toEqual(task);
    expect(status).toMatchObject({
      peer: alpha,
      name: 'alpha',
      mesh: 'home',
      addresses: service.addresses(),
      refused: [],
      spend: { day: '2024-10-04', hereUsd: 1.5, meshUsd: 2.25, dailyBudgetUsd: 5, meshDailyBudgetUsd: null },
      peers: [{ spentTodayUsd: 1.5 }, { spentTodayUsd: null }],
    });
  });
});

it('a peer as JSON has whole milliseconds and ISO times', () => {
  const [, other] = new FakeService().peers();
  const json = other && peerJson(other);
  expect(peerJsonSchema.strict().parse(json)).toEqual({
    peer: beta,
    name: 'beta',
    self: false,
    specialties: ['general'],
    capacity: 1,
    running: 0,
    executor: null,
    agents: [],
    sandbox: null,
    unavailable: { until: '1970-01-01T00:00:05.000Z', reason: 'it is stopping', why: { code: 'draining' } },
    noGitHub: null,
    lastSeenMs: 1_235,
    connected: false,
    version: '0.1.0',
    spentTodayUsd: null,
  });
});

it.each([
  [{ type: 'github', owner: 'acme', name: 'widgets' } as const, 'acme/widgets'],
  [{ type: 'git', url: 'ssh://host/r.git' } as const, 'ssh://host/r.git'],
  [{ type: 'path', path: '/r', host: 'h' as HostId } as const, '/r'],
])('the repository %j is shown as %s', (repository, text) => {
  expect(formatRepository(repository)).toBe(text);
});
