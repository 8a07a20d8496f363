import { describe, expect, it } from 'vitest';
import { taskJson } from '../../../../src/peer/control/json.ts';
import { initialState } from '../../../../src/protocol/state.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import { Limits } from '../../../../src/protocol/values/limits.ts';
import { lastChangeTimeOf } from '../../../../src/view/work.ts';
import { peerIdOf } from '../../../sim/world.ts';
import { Mornings } from '../claims/mornings.ts';
import { electorsOf, others, phaseAt } from '../support.ts';

const overruledAt = ({ world }: Mornings, name: string, task: TaskId) =>
  taskJson(world.task(name, task) ?? expect.unreachable()).result?.overruled;

const notesOfAgents = ({ world }: Mornings) => world.started.map(({ job }) => (job.notes ?? []).map(({ key }) => key));

/** One task waits, and only the laptop is on after a power cut. */
function morning() {
  const home = new Mornings();
  const task = home.queueOne();
  for (const name of home.world.names) home.world.kill(name);
  home.world.start('laptop');
  return { home, task };
}

function restart({ world }: Mornings, ...others: readonly string[]): void {
  world.kill('laptop');
  for (const name of ['laptop', ...others]) world.start(name);
}

/** The laptop is away and cannot reach the git server, while the desktop does the task. */
function finishAtHome(steer: (home: Mornings, task: TaskId) => void) {
  const home = new Mornings();
  const task = home.queueOne();
  home.leaveHome();
  home.wait(0.5);
  home.server.mode = 'down';
  steer(home, task);
  home.resume('desktop');
  home.wait(2);
  home.world.heal();
  home.wait(1);
  expect(phaseAt(home.world, 'laptop', task)).toBe('done');
  return { home, task };
}

describe('O3: a pending cancel', () => {
  it('outlives a crash, and applies before a majority that has just started assigns the task', () => {
    const { home, task } = morning();
    expect(home.cancel('laptop', task)).toBe('cancel-pending');
    restart(home, 'desktop');
    expect(home.world.task('laptop', task)?.cancelPending).toBe(true);
    home.wait(0.5);
    expect([home.agents, phaseAt(home.world, 'desktop', task)]).toEqual(['', 'cancelled']);
    expect(home.world.stored('laptop').knowledge[0]?.knowledge.pendingRequests).toBeUndefined();
  });

  it('is stored for a task that has never had a leader', () => {
    const home = new Mornings();
    home.world.submit('desktop');
    home.world.until('the record', () => home.world.tasks('laptop').length > 0);
    for (const name of ['desktop', 'server']) home.world.kill(name);
    const task = home.world.tasks('laptop')[0]?.task.id as TaskId;
    expect(home.cancel('laptop', task)).toBe('cancel-pending');
    restart(home, 'desktop');
    home.wait(0.5);
    expect([home.agents, phaseAt(home.world, 'desktop', task)]).toEqual(['', 'cancelled']);
  });

  it('makes even a paused PC take over an old task of a repository that nobody has polled', () => {
    const home = new Mornings();
    home.watch();
    const task = home.queueOne();
    home.leaveHome();
    home.world.leap(15 * 24 * 3_600_000);
    home.cancel('laptop', task);
    home.wait(2);
    expect([home.takeovers, phaseAt(home.world, 'laptop', task)]).toEqual([[task], 'cancelled']);
  });

  it('stops the holder of the claim on the other side', () => {
    const home = new Mornings(10);
    const task = home.queueOne();
    home.resume('desktop');
    home.leaveHome();
    home.wait(1);
    home.cancel('laptop', task);
    home.wait(2);
    expect([home.world.running('desktop'), phaseAt(home.world, 'desktop', task)]).toEqual([[], 'cancelled']);
  });

  it('stays withdrawn after `peer adopt` and a restart', () => {
    const { home, task } = morning();
    home.cancel('laptop', task);
    home.world.reply(home.world.command('laptop', { type: 'adopt', task }));
    restart(home);
    home.wait(3);
    expect([phaseAt(home.world, 'laptop', task), overruledAt(home, 'laptop', task)]).toEqual(['done', undefined]);
  });
});

it('a task that was cancelled after a night in the queue shows the time of the cancel', () => {
  const home = new Mornings();
  const task = home.queueOne();
  home.world.leap(8 * 3_600_000);
  const morningMs = home.world.wallMs('desktop');
  home.cancel('desktop', task);
  home.wait(0.1);
  const shown = lastChangeTimeOf(taskJson(home.world.task('desktop', task) ?? expect.unreachable()));
  expect(Date.parse(shown)).toBeGreaterThanOrEqual(morningMs);
});

describe('O3: a pending note', () => {
  it('outlives a crash and a takeover, and the first agent gets it', () => {
    const { home, task } = morning();
    expect(home.note('laptop', task)).toBe('note-pending');
    restart(home);
    home.wait(3);
    expect(notesOfAgents(home)).toEqual([['one']]);
    expect([phaseAt(home.world, 'laptop', task), overruledAt(home, 'laptop', task)]).toEqual(['done', undefined]);
  });

  it('is not refused for the version of an elector that has been off since the restart', () => {
    const { home, task } = morning();
    home.note('laptop', task);
    restart(home, 'desktop');
    home.wait(0.3);
    expect(notesOfAgents(home)).toEqual([['one']]);
  });

  it('is stored once, and no more often than a task has room for', () => {
    const { home, task } = morning();
    home.world.command('laptop', { type: 'pause' });
    const keys = Array.from({ length: Limits.notes }, (_, index) => `note-${index}`);
    for (const key of [...keys, 'note-0']) expect(home.note('laptop', task, key)).toBe('note-pending');
    expect(home.note('laptop', task, 'one-more')).toBe('full');
    expect(home.world.stored('laptop').knowledge[0]?.knowledge.pendingRequests).toHaveLength(Limits.notes);
  });

  it('goes to the task that has replaced its own as a duplicate', () => {
    const home = new Mornings();
    home.shutDown('laptop');
    const task = home.queueOne();
    home.shutDown('desktop', 'server');
    home.world.start('laptop', { capacity: 0 });
    const twin = home.submit('laptop', 1);
    home.shutDown('laptop');
    home.world.start('desktop', { capacity: 0 });
    expect(home.note('desktop', task)).toBe('note-pending');
    home.world.start('laptop', { capacity: 1 });
    home.wait(0.2);
    home.world.start('server');
    home.wait(2);
    expect(home.world.task('desktop', twin)?.state).toMatchObject({ phase: { name: 'done' }, notes: [{ key: 'one' }] });
  });
});

describe('O3: a committed note', () => {
  it('outlives a crash of a PC that is no elector, and reaches the agent after its takeover', () => {
    const home = new Mornings(1, ['desktop', 'server', 'attic']);
    const task = home.queueOne();
    const [name = ''] = others(home.world, ...electorsOf(home.world, task));
    expect(home.note(name, task)).toBe('noted');
    home.wait(0.1);
    for (const pc of home.world.names) home.world.kill(pc);
    home.world.start(name);
    home.wait(3);
    expect(notesOfAgents(home)).toEqual([['one']]);
  });
});

it.each(['noted', 'note-pending'])("O3: a duplicate's note waits for the survivor's record: %s", (reply) => {
  const home = new Mornings();
  const { world } = home;
  home.server.mode = 'down';
  home.shutDown('desktop', 'server');
  const survivor = home.submit('laptop', 1);
  world.kill('laptop');
  for (const name of ['desktop', 'server']) world.start(name, { capacity: 0 });
  const duplicate = home.queueOne();
  if (reply === 'note-pending') world.sleep('server');
  expect(home.note('desktop', duplicate)).toBe(reply);
  world.kill('server');
  // The server's history of the task has ended without the note.
  const phase = { name: 'cancelled', reason: 'a duplicate', duplicateOf: survivor } as const;
  const version = { ballot: { number: 99, peer: peerIdOf('server'), incarnation: 1 }, seq: 1 };
  const state = { ...initialState, phase, endedAt: world.wallMs('desktop') };
  const summary = { task: duplicate, version, state, leader: null, stalled: null, answers: [], story: [] };
  world.input('desktop', { type: 'message', from: peerIdOf('server'), message: { type: 'summary', summary } });
  home.wait(1);
  expect([phaseAt(world, 'desktop', duplicate), phaseAt(world, 'desktop', survivor)]).toEqual(['cancelled', null]);
  world.kill('desktop');
  for (const name of ['desktop', 'laptop']) world.start(name);
  home.wait(3);
  expect(world.task('laptop', survivor)?.state).toMatchObject({ phase: { name: 'done' }, notes: [{ key: 'one' }] });
});

describe('O3: a result from another side', () => {
  it.each([
    ['a pending', false],
    ['a committed', true],
  ])('says on every PC that it has replaced %s cancel', (_, isCommitted) => {
    const { home, task } = finishAtHome((one, id) => {
      if (isCommitted) one.world.reply(one.world.command('laptop', { type: 'adopt', task: id }));
      expect(one.cancel('laptop', id)).toBe(isCommitted ? 'cancelled' : 'cancel-pending');
    });
    for (const name of home.world.names) expect(overruledAt(home, name, task)).toEqual({ cancel: true, notes: [] });
  });

  it.each([
    ['a pending', false],
    ['a committed', true],
  ])('says on every PC that it lacks %s note, unless the note is a comment', (_, isCommitted) => {
    const { home, task } = finishAtHome((one, id) => {
      if (isCommitted) one.world.reply(one.world.command('laptop', { type: 'adopt', task: id }));
      expect(one.note('laptop', id)).toBe(isCommitted ? 'noted' : 'note-pending');
      one.note('laptop', id, 'comment-7', 'ann');
    });
    home.world.kill('server');
    home.world.start('server');
    for (const name of home.world.names)
      expect(overruledAt(home, name, task)).toEqual({ cancel: false, notes: ['Mind one.'] });
  });

  it('has no warning if nobody has asked for anything', () => {
    const { home, task } = finishAtHome((one, id) => void one.world.command('laptop', { type: 'adopt', task: id }));
    for (const name of home.world.names) expect(overruledAt(home, name, task)).toBeUndefined();
  });
});
