import { describe, expect, it } from 'vitest';
import { tombstoneJson } from '../../../../src/peer/control/json.ts';
import { waitingIssuesJson } from '../../../../src/peer/control/waiting-issues.ts';
import type { PartsStatus } from '../../../../src/protocol/parts/status.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import { type HostId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { Limits } from '../../../../src/protocol/values/limits.ts';
import { toExcerpts } from '../../../../src/protocol/watching/waiting-issues.ts';
import { type PullRequestStatus, type WatchKey, watchKeyOf } from '../../../../src/protocol/watching/watch.ts';
import { type PublishScript, someCommit } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { five, names, others, submitted, untilPhase } from '../support.ts';

const facts = (number: number, changes: Partial<PullRequestStatus> = {}): PullRequestStatus => ({
  repository: 'acme/tools' as WatchKey,
  number,
  state: 'open',
  checks: null,
  review: null,
  at: wallMs(1_000),
  isStopped: false,
  ...changes,
});

const pullRequest = { number: 12, url: 'https://github.com/acme/tools/pull/12', state: 'open' } as const;
const opensPull: PublishScript = () => [
  5,
  { type: 'done', result: { branch: 'peer/issue-7', commit: someCommit, pullRequest }, costUsd: null },
];

describe('the state of a pull request', () => {
  it('is the same on every peer, and older news never replaces newer', () => {
    const world = new World(five, { publish: opensPull });
    world.runFor(100);
    const repository = { type: 'github', owner: 'Acme', name: 'tools' } as const;
    const task = submitted(world, world.submit('alpha', { repository }));
    untilPhase(world, task, 'done');
    const tell = (pull: PullRequestStatus): void => void world.command('beta', { type: 'pulls', pulls: [pull] });
    tell(facts(12, { checks: 'passed', at: wallMs(3_000) }));
    tell(facts(12, { state: 'closed', at: wallMs(2_000) }));
    world.runFor(200);
    for (const name of names) expect(world.task(name, task)?.pull).toMatchObject({ state: 'open', checks: 'passed' });
  });

  it('is a resolution for a branch in a folder', () => {
    const result = { branch: 'peer/task-1', commit: someCommit, pullRequest: null };
    const world = new World(five, { publish: () => [5, { type: 'done', result, costUsd: null }] });
    world.runFor(100);
    const repository = { type: 'path', path: '/home/anna/tools', host: 'here' as HostId } as const;
    const task = submitted(world, world.submit('alpha', { repository }));
    untilPhase(world, task, 'done');
    world.command('beta', { type: 'resolve', task, resolution: { state: 'merged', at: wallMs(1_000), by: null } });
    world.runFor(200);
    for (const name of names) expect(world.task(name, task)?.resolution).toMatchObject({ state: 'merged' });
  });

  it('is known to a client that has just joined', () => {
    const world = new World([...five, { name: 'client', role: 'client', later: true }], { publish: opensPull });
    world.runFor(100);
    const repository = { type: 'github', owner: 'acme', name: 'tools' } as const;
    const task = submitted(world, world.submit('alpha', { repository }));
    untilPhase(world, task, 'done');
    world.command('alpha', { type: 'pulls', pulls: [facts(12, { state: 'merged' })] });
    world.runFor(200);
    world.start('client');
    world.runFor(200);
    expect(world.task('client', task)?.pull).toMatchObject({ state: 'merged' });
  });

  /** Five peers that know the task of pull request 12. */
  function opened() {
    const world = new World(five, { publish: opensPull });
    world.runFor(100);
    const repository = { type: 'github', owner: 'acme', name: 'tools' } as const;
    const task = submitted(world, world.submit('alpha', { repository }));
    untilPhase(world, task, 'done');
    const tell = (changes: Partial<PullRequestStatus>): void => {
      world.command('alpha', { type: 'pulls', pulls: [facts(12, changes)] });
      world.runFor(10_000);
    };
    return { world, task, tell };
  }

  it('stays merged when its task is pruned', () => {
    const { world, task, tell } = opened();
    tell({ state: 'merged' });
    world.leap(31 * 24 * 3_600_000);
    world.runFor(10_000);
    for (const name of names) {
      const tombstone = world.tombstone(name, task);
      expect(tombstone && tombstoneJson(tombstone)).toMatchObject({ status: 'merged' });
    }
  });

  it.each([
    ['merged', 'before'],
    ['closed', 'before'],
    ['merged', 'after'],
  ] as const)(
    'reaches a peer that was off, although the others have pruned the task (%s, %s it does)',
    (state, when) => {
      const { world, task, tell } = opened();
      world.kill('gamma');
      tell({ state });
      world.leap(31 * 24 * 3_600_000);
      world.runFor(10_000);
      for (const name of others(world, 'gamma')) world.exit(name);
      for (const name of when === 'before' ? ['alpha', 'gamma'] : ['gamma', 'alpha']) {
        world.start(name);
        world.runFor(10_000);
      }
      expect(world.tombstone('gamma', task)?.resolution).toBe(state);
    },
  );

  it('is merged for a peer that comes back with its saved status, although the others have pruned the task', () => {
    const { world, task, tell } = opened();
    world.kill('gamma');
    tell({ state: 'merged' });
    world.leap(31 * 24 * 3_600_000);
    world.runFor(10_000);
    for (const name of others(world, 'gamma')) world.exit(name);
    world.start('gamma');
    world.command('gamma', { type: 'pulls', pulls: [facts(12)] });
    world.start('alpha');
    world.runFor(10_000);
    expect(world.tombstone('gamma', task)?.resolution).toBe('merged');
  });

  it.each([
    ['kill', 'start'],
    ['sleep', 'wake'],
  ] as const)('is known to a peer as soon as it is back (%s)', (leave, comeBack) => {
    const { world, task, tell } = opened();
    tell({ checks: 'failed' });
    world[leave]('gamma');
    const news = { head: someCommit, checks: 'passed', at: wallMs(2_000) } as const;
    tell(news);
    world[comeBack]('gamma');
    world.runFor(1_000);
    for (const name of names) expect(world.task(name, task)?.pull).toMatchObject(news);
  });

  it('stays merged when a peer comes back that saw it open by a clock that is ahead', () => {
    const { world, task, tell } = opened();
    tell({ at: wallMs(5_000) });
    world.sleep('gamma');
    tell({ state: 'merged', at: wallMs(6_000), endedAt: wallMs(4_000) });
    for (const name of others(world, 'gamma')) world.exit(name);
    world.start('alpha');
    world.wake('gamma');
    world.runFor(1_000);
    for (const name of ['alpha', 'gamma']) expect(world.task(name, task)?.pull).toMatchObject({ state: 'merged' });
  });

  it('travels like a dismissal, which a peer that was off learns and then stores', () => {
    const fails = { type: 'failed', reason: 'no way', final: true, costUsd: null } as const;
    const world = new World(five, { agent: () => [[5, fails]] });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha'));
    untilPhase(world, task, 'failed');
    world.kill('gamma');
    const resolution = { state: 'dismissed', at: wallMs(5_000), by: 'beta' } as const;
    world.command('beta', { type: 'resolve', task, resolution });
    world.runFor(1_000);
    world.start('gamma');
    world.until('gamma knows it', () => world.task('gamma', task)?.resolution != null, 5_000);
    world.runFor(10_000);
    for (const name of names) world.kill(name);
    world.start('gamma');
    expect(world.task('gamma', task)?.resolution).toEqual(resolution);
  });

  it('is passed on, as a dismissal that a PC has made alone, to the PCs that are not its neighbours', () => {
    const fails = { type: 'failed', reason: 'no way', final: true, costUsd: null } as const;
    const world = new World(five, { agent: () => [[5, fails]] });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha'));
    untilPhase(world, task, 'failed');
    world.cut(['gamma'], others(world, 'gamma', 'alpha'));
    const fromAlpha = world.cut(['gamma'], ['alpha']);
    world.runFor(120_000);
    const resolution = { state: 'dismissed', at: wallMs(5_000), by: 'gamma' } as const;
    world.command('gamma', { type: 'resolve', task, resolution });
    world.runFor(120_000);
    world.heal(fromAlpha);
    world.runFor(120_000);
    for (const name of names) expect(world.task(name, task)?.resolution, name).toEqual(resolution);
  });

  it('survives, as a dismissal, a crash right after the command', () => {
    const fails = { type: 'failed', reason: 'no way', final: true, costUsd: null } as const;
    const world = new World([{ name: 'alpha' }], { agent: () => [[5, fails]] });
    const task = submitted(world, world.submit('alpha'));
    untilPhase(world, task, 'failed');
    const resolution = { state: 'dismissed', at: wallMs(5_000), by: 'alpha' } as const;
    world.reply(world.command('alpha', { type: 'resolve', task, resolution }));
    world.kill('alpha');
    world.start('alpha');
    expect(world.task('alpha', task)?.resolution).toEqual(resolution);
  });

  it('keeps the time of a merge over a restart, and forgets a close when the pull request is opened again', () => {
    const world = new World(five, { publish: opensPull });
    world.runFor(100);
    const task = submitted(
      world,
      world.submit('alpha', { repository: { type: 'github', owner: 'acme', name: 'tools' } }),
    );
    untilPhase(world, task, 'done');
    const told = (changes: Partial<PullRequestStatus>) => {
      world.command('beta', { type: 'pulls', pulls: [facts(12, changes)] });
      world.runFor(200);
      return world.task('alpha', task)?.resolution;
    };
    expect(told({ state: 'closed', at: wallMs(2_000) })).toEqual({ state: 'closed', at: 2_000, by: null });
    expect(told({ state: 'open', at: wallMs(3_000) })).toBeNull();
    told({ state: 'merged', at: wallMs(9_000), endedAt: wallMs(4_000), endedBy: 'anna' });
    for (const name of names) world.kill(name);
    world.start('alpha');
    const resolution = { state: 'merged', at: 4_000, by: 'anna' };
    expect(world.task('alpha', task)).toMatchObject({ resolution, pull: { state: 'merged' } });
  });

  it('is kept for a limited number of pull requests', () => {
    const world = new World(five);
    for (let number = 1; number <= Limits.pulls + 50; number += 1) {
      world.command('alpha', { type: 'pulls', pulls: [facts(number)] });
    }
    expect(world.held('alpha')['PullRequestCache.#byId']).toBe(Limits.pulls);
  });
});

it('every peer knows which issues wait, and how many wait for a slot while the watch has a limit', () => {
  const world = new World(five);
  world.runFor(100);
  const watch = { owner: 'acme', name: 'tools', label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
  const lists = { blocked: [2], blockers: [1], circular: [], queued: [3, 4, 5], deferred: [] };
  const waitsWith = (maxOpen: number) => {
    world.command('alpha', { type: 'watch', watch: { ...watch, maxOpen } });
    world.command('alpha', { type: 'polls', keys: [watchKeyOf(watch)] });
    const report = { repository: watchKeyOf(watch), waiting: toExcerpts(lists), at: wallMs(1_000) };
    world.command('alpha', { type: 'report', report: { type: 'waiting-issues', ...report } });
    world.runFor(10_000);
    return names.map((name) => {
      const { queues, waitingIssues } = waitingIssuesJson(world.view(name) ?? expect.unreachable(), 2_000);
      return [queues?.[0]?.waiting, waitingIssues?.[0]?.blocked?.first];
    });
  };
  expect(waitsWith(2)).toEqual(names.map(() => [3, [2]]));
  expect(waitsWith(0)).toEqual(names.map(() => [undefined, [2]]));
});

it('every peer knows how far the parts of an issue have got, and remembers their end over a restart', () => {
  const fails = { type: 'failed', reason: 'no way', final: true, costUsd: null } as const;
  const world = new World(five, { agent: () => [[5, fails]] });
  world.runFor(100);
  const repository = { type: 'github', owner: 'acme', name: 'tools' } as const;
  const source = {
    type: 'issue',
    number: 7,
    url: 'https://github.com/acme/tools/issues/7',
    author: 'anna',
    labels: [],
  } satisfies TaskSource;
  const task = submitted(world, world.submit('alpha', { repository, source, order: 'approve' }));
  world.reply(world.command('alpha', { type: 'cancel', task, reason: 'recorded' }));
  const parts = [{ issue: 8, state: 'started' } as const];
  const tell = (state: PartsStatus['state'], at: number): void => {
    const status = { repository: watchKeyOf(repository), parent: 7, state, parts, at: wallMs(at) };
    world.command('beta', { type: 'report', report: { type: 'parts', ...status } });
    world.runFor(10_000);
  };
  world.kill('gamma');
  tell('stopped', 2_000);
  tell('running', 1_000);
  world.start('gamma');
  world.runFor(10_000);
  for (const name of names)
    expect(world.task(name, task)).toMatchObject({ parts: { state: 'stopped', parts }, pull: null, resolution: null });

  tell('closed', 3_000);
  for (const name of names) world.kill(name);
  world.start('gamma');
  expect(world.task('gamma', task)).toMatchObject({
    parts: { state: 'closed' },
    resolution: { state: 'closed', at: 3_000 },
  });
});
