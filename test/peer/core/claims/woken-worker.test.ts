import { describe, expect, it, vi } from 'vitest';
import { runIdOf, type TaskId } from '../../../../src/protocol/values/ids.ts';
import { phaseAt, stateAt } from '../support.ts';
import { Household, repository } from './household.ts';
import { Mornings } from './mornings.ts';

/** The laptop is closed while its agent runs. */
function closeLaptop() {
  const home = new Mornings(30, ['desktop', 'server', 'attic']);
  home.shutDown('attic');
  const task = home.queueOne();
  home.resume('laptop');
  home.wait(3);
  const hasUnsavedWork = () => home.world.observed.findLast((one) => one.type === 'told')?.report.type === 'progress';
  while (!hasUnsavedWork()) home.world.runFor(1_000);
  home.world.sleep('laptop');
  return { home, task };
}

const wakes: Record<string, (home: Mornings) => void> = {
  'finds its claim released': ({ world }) => world.wake('laptop'),
  'cannot read its claim': ({ world, server }) => {
    server.mode = 'down';
    world.wake('laptop');
  },
  'takes the released claim before it meets the others': (home) => {
    home.leaveHome();
    home.world.wake('laptop');
    home.wait(0.2);
    expect(home.server.claims).toMatchObject([{ holder: { name: 'laptop' } }]);
    home.world.heal();
  },
};

describe.each(Object.entries(wakes))('C7: a laptop that wakes and %s', (_, wake) => {
  it("does not replace the desktop's newer work", () => {
    const { home, task } = closeLaptop();
    home.resume('desktop');
    home.wait(4);
    home.shutDown('desktop');
    const newest = stateAt(home.world, 'server', task)?.checkpoint;
    expect(newest?.attempt).toBe(2);
    wake(home);
    home.wait(2);
    expect(home.agents).toBe('laptop desktop laptop');
    expect(home.world.started.at(-1)?.job.saved?.checkpoint.blob).toBe(newest?.blob);
  });

  it('keeps its last work if no other PC has saved any', () => {
    const { home, task } = closeLaptop();
    home.wait(4);
    home.server.damageAll({ holder: null, ends: [] });
    wake(home);
    home.wait(2);
    const salvaged = home.world.task('server', task)?.salvaged?.saved ?? expect.unreachable();
    expect(home.world.started.at(-1)?.job.saved).toEqual(salvaged);
  });
});

describe('C9: work that a PC has offered at a reconnect, and that its side cannot start', () => {
  /** The server is free, and reaches only the git server. */
  function offerWhilePaused() {
    const { home, task } = closeLaptop();
    const { world } = home;
    home.wait(3);
    const cut = world.cut(['server'], ['laptop', 'desktop', 'attic']);
    home.wait(1);
    world.wake('laptop');
    world.command('laptop', { type: 'pause' });
    home.wait(1);
    const offered = world.task('laptop', task)?.salvaged?.saved ?? expect.unreachable();
    home.resume('server');
    home.wait(10);
    return { home, cut, offered };
  }

  it('keeps a PC out of reach waiting, but only for 30 minutes', () => {
    const { home } = offerWhilePaused();
    expect(home.agents).toBe('laptop');
    home.wait(25);
    expect(home.agents).toBe('laptop server');
  });

  it('does not bind a PC on its own side', () => {
    const { home, offered } = offerWhilePaused();
    home.resume('desktop');
    home.wait(1);
    expect(home.world.started.at(-1)).toMatchObject({ peer: 'desktop', job: { saved: offered } });
  });

  it('is continued by a PC that comes back', () => {
    const { home, cut, offered } = offerWhilePaused();
    home.world.heal(cut);
    home.wait(1);
    expect(home.world.started.at(-1)).toMatchObject({ peer: 'server', job: { saved: offered } });
  });
});

it('C7: the next attempt gets the last work, although the request that it has waited for times out', () => {
  const { home } = closeLaptop();
  const { world } = home;
  home.resume('desktop');
  world.until('a second attempt', () => world.started.length === 2);
  world.kill('desktop');
  vi.spyOn(home.server, 'request').mockImplementation(() => {});
  world.wake('laptop');
  home.wait(0.25);
  const reports = world.observed.flatMap((one) => (one.type === 'told' && one.peer === 'laptop' ? one.report : []));
  const last = reports.findLast((report) => report.type === 'checkpoint') ?? expect.unreachable();
  expect(home.agents).toBe('laptop desktop');
  world.input('laptop', { type: 'claim-response', repository, response: { type: 'unreachable' } });
  home.wait(0.1);
  expect(home.agents).toBe('laptop desktop laptop');
  expect(world.started.at(-1)?.job.saved?.checkpoint).toEqual(last.checkpoint);
});

it('C7: a displaced attempt that has saved nothing does not bring back the checkpoint that it started from', () => {
  const home = new Mornings(30);
  const { world } = home;
  const task = home.queueOne();
  home.resume('desktop');
  home.wait(2);
  world.kill('laptop');
  home.wait(3);
  home.shutDown('desktop');
  const newest = stateAt(world, 'server', task)?.checkpoint;
  world.sleep('server');
  world.start('laptop');
  world.until('the takeover', () => world.running('laptop').length > 0, 120_000);
  expect(world.running('laptop')[0]?.saved?.checkpoint.number).toBeLessThan(newest?.number ?? 0);
  world.wake('server');
  home.wait(1);
  expect(world.started.at(-1)?.job.saved?.checkpoint).toEqual(newest);
});

describe.each([
  ['one of two electors', () => {}],
  [
    'the only elector',
    (home: Household) => {
      home.world.kill('desktop');
      home.wait(1);
    },
  ],
])('C5: a laptop that is %s, wakes without internet, and whose agent then asks a question', (_, prepare) => {
  const question = { type: 'failed', reason: 'the agent asks', final: true, question: 'Why?', costUsd: 1 } as const;

  function sleepAtWork() {
    const home = new Household();
    const task = home.submit('laptop');
    home.wait(1);
    prepare(home);
    home.world.sleep('laptop');
    home.leaveHome();
    return { home, task };
  }

  function wakeAndAsk(home: Household, task: TaskId): void {
    home.server.mode = 'down';
    home.world.wake('laptop');
    home.world.input('laptop', { type: 'agent', run: runIdOf(task, 1), report: question });
    home.wait(3);
    expect(phaseAt(home.world, 'laptop', task)).toBe('assigned');
    home.server.mode = 'works';
    home.wait(1);
  }

  it('never shows the question if the desktop has finished the task', () => {
    const { home, task } = sleepAtWork();
    if (!home.world.isUp('desktop')) home.world.start('desktop');
    home.wait(20);
    expect(phaseAt(home.world, 'desktop', task)).toBe('done');
    wakeAndAsk(home, task);
    const ends = home.world.observed.flatMap((one) => (one.type === 'told-end' ? one.state.phase.name : []));
    expect([phaseAt(home.world, 'laptop', task), new Set(ends)]).toEqual(['done', new Set(['done'])]);
  });

  it("never shows the question if the desktop's agent holds the claim", () => {
    const { home, task } = sleepAtWork();
    if (!home.world.isUp('desktop')) home.world.start('desktop');
    home.world.until("the desktop's agent", () => home.world.running('desktop').length > 0, 600_000);
    home.server.mode = 'down';
    home.world.wake('laptop');
    home.world.input('laptop', { type: 'agent', run: runIdOf(task, 1), report: question });
    home.wait(0.1);
    home.server.mode = 'works';
    home.wait(20);
    const ends = home.world.observed.flatMap((one) => (one.type === 'told-end' ? one.state.phase.name : []));
    expect([phaseAt(home.world, 'laptop', task), new Set(ends)]).toEqual(['done', new Set(['done'])]);
  });

  it('shows the question once the claim has no other end', () => {
    const { home, task } = sleepAtWork();
    if (home.world.isUp('desktop')) home.world.kill('desktop');
    home.wait(20);
    wakeAndAsk(home, task);
    expect(stateAt(home.world, 'laptop', task)?.phase).toMatchObject({ name: 'failed', question: 'Why?' });
  });
});
