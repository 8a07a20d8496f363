import { describe, expect, it } from 'vitest';
import type { AgentReport } from '../../../../src/protocol/agent.ts';
import { checkpointSchema } from '../../../../src/protocol/checkpoint.ts';
import { type TaskId, type WallMs, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { PeerSpec } from '../../../sim/observers/records.ts';
import { violations } from '../../../sim/oracles/oracles.ts';
import { endlessAgent, someCommit } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { firstTask, outcomes, runOf, stateAt, submitted, workerOf } from '../support.ts';

const agents = [{ name: 'plan', isPrepaid: true }, { name: 'key' }] as const;
const quota = (until: WallMs | null): AgentReport => ({
  type: 'quota',
  until,
  why: { code: 'usage-limit', said: 'session limit' },
  costUsd: null,
});
const minute = 60_000;

/** Alpha only submits and votes. Beta has two agents, and works on one task. */
function atWork(changes: Partial<PeerSpec> = {}) {
  const world = new World(
    [
      { name: 'alpha', capacity: 0 },
      { name: 'beta', agents, ...changes },
    ],
    { agent: endlessAgent },
  );
  const task = firstTask(world);
  workerOf(world, task);
  return { world, task };
}

const used = (world: World): readonly unknown[] => world.started.map(({ job }) => job.agent);
const advertOf = (world: World, at: string) => world.adverts(at).find(({ name }) => name === 'beta');
const inMs = (world: World, ms: number): WallMs => wallMs(world.wallMs('beta') + ms);
const limited = (world: World, task: TaskId, attempt: number, ms: number): void =>
  world.report('beta', runOf(task, attempt), quota(inMs(world, ms)));

describe('a PC with two agents', () => {
  it('tells the other PCs who pays for each, unless nobody does', () => {
    const paid = agents.map((agent) => ({ ...agent, hasPayer: true }));
    const { world } = atWork({ agents: [{ name: 'local', isPrepaid: true }, ...paid] });
    expect(advertOf(world, 'alpha')?.payers).toEqual([
      { agent: 'plan', by: 'subscription' },
      { agent: 'key', by: 'api-key' },
    ]);
  });

  it('goes on with the second within seconds when the first reaches its limit, and later returns to the first', () => {
    const { world, task } = atWork({ capacity: 2 });
    limited(world, task, 1, 10 * minute);
    world.until('it goes on', () => world.running('beta').length === 1, 5_000);
    expect(used(world)).toEqual(['plan', 'key']);
    expect(outcomes(stateAt(world, 'alpha', task))).toEqual(['quota', null]);
    world.runFor(11 * minute);
    submitted(world, world.submit('alpha'));
    world.until('the next task', () => world.running('beta').length === 2, 10_000);
    expect(used(world)).toEqual(['plan', 'key', 'plan']);
    expect(violations(world)).toEqual([]);
  });

  it('tells everybody which of them takes new work, and until when the other rests', () => {
    const { world, task } = atWork();
    expect(advertOf(world, 'alpha')).toMatchObject({
      executor: 'plan',
      agents: [
        { name: 'plan', until: null },
        { name: 'key', until: null },
      ],
    });
    const until = inMs(world, 10 * minute);
    limited(world, task, 1, 10 * minute);
    world.runFor(5_000);
    const expected = { executor: 'key', unavailable: null, agents: [{ until }, { until: null }] };
    expect(advertOf(world, 'alpha')).toMatchObject(expected);
    expect(advertOf(world, 'beta')).toMatchObject(expected);
  });

  it('takes no work while both rest, and returns with the one that is free first', () => {
    const { world, task } = atWork();
    limited(world, task, 1, 10 * minute);
    world.until('it goes on', () => world.running('beta').length === 1, 5_000);
    limited(world, task, 2, 3 * minute);
    world.runFor(2 * minute);
    expect(used(world)).toEqual(['plan', 'key']);
    expect(advertOf(world, 'alpha')?.unavailable).toMatchObject({ why: { code: 'usage-limit' } });
    world.until('it goes on', () => world.running('beta').length === 1, 2 * minute);
    expect(used(world)).toEqual(['plan', 'key', 'key']);
  });

  it('hands over the other attempts of the agent that reached its limit, but not those of another agent', () => {
    const { world, task } = atWork({ capacity: 3 });
    const second = submitted(world, world.submit('alpha'));
    world.until('both', () => world.running('beta').length === 2, 10_000);
    limited(world, task, 1, 10 * minute);
    world.until('both go on', () => world.started.length === 4 && world.running('beta').length === 2, 10_000);
    expect(world.stopped).toMatchObject([{ run: runOf(second, 1), reason: 'quota' }]);
    expect(used(world)).toEqual(['plan', 'plan', 'key', 'key']);
  });

  it('remembers over a restart that the first rests, until a person resumes the peer', () => {
    const { world, task } = atWork();
    limited(world, task, 1, 60 * minute);
    world.until('it goes on', () => world.running('beta').length === 1, 5_000);
    world.kill('beta');
    world.start('beta');
    world.until('it starts again', () => world.started.length === 3, minute);
    world.command('beta', { type: 'resume' });
    world.command('alpha', { type: 'cancel', task, reason: 'enough' });
    submitted(world, world.submit('alpha'));
    world.until('the next task', () => world.started.length === 4, minute);
    expect(used(world)).toEqual(['plan', 'key', 'key', 'plan']);
  });

  it('still works for a plan when the daily budget is spent', () => {
    const { world, task } = atWork({ dailyUsd: 2 });
    limited(world, task, 1, 10 * minute);
    world.until('it goes on', () => world.running('beta').length === 1, 5_000);
    world.report('beta', runOf(task, 2), { type: 'progress', text: 'expensive', costUsd: 2 });
    world.runFor(9 * minute);
    expect(world.running('beta')).toEqual([]);
    world.until('the plan is back', () => world.running('beta').length === 1, 2 * minute);
    expect(used(world)).toEqual(['plan', 'key', 'plan']);
    expect(world.started.map(({ job }) => job.spendableUsd)).toEqual([2, 2, 2]);
  });
});

it('a conversation goes on with the agent that holds it, although the PC prefers another', () => {
  const world = new World([{ name: 'alpha', agents }], { agent: endlessAgent });
  world.runFor(100);
  const work = { blob: 'b'.repeat(64), bytes: 1, base: someCommit, commit: someCommit, attempt: 1, number: 1, at: 1 };
  const handover = checkpointSchema.parse({ ...work, finished: false, session: 'key' });
  workerOf(world, submitted(world, world.submit('alpha', { source: { type: 'prompt', handover } })));
  expect(used(world)).toEqual(['key']);
});

describe('a subscription that bills extra usage', () => {
  const [plan] = agents;
  const costs = (costUsd: number): AgentReport => ({ type: 'progress', text: 'working', costUsd });

  it('stops at the daily budget, and goes on when the subscription covers its calls again', () => {
    const { world, task } = atWork({ agents: [plan], dailyUsd: 2 });
    world.report('beta', runOf(task, 1), { type: 'extra-usage', until: inMs(world, 10 * minute) });
    world.report('beta', runOf(task, 1), costs(1));
    expect(world.stopped).toEqual([]);
    world.report('beta', runOf(task, 1), costs(2));
    world.runFor(9 * minute);
    expect(outcomes(stateAt(world, 'alpha', task))).toEqual(['quota']);
    world.until('it goes on', () => world.running('beta').length === 1, 3 * minute);
  });

  it('stops at once if a part of it is reserved', () => {
    const { world, task } = atWork({ agents: [plan] });
    const until = inMs(world, 10 * minute);
    world.report('beta', runOf(task, 1), { type: 'extra-usage', until });
    world.report('beta', runOf(task, 1), { type: 'reserve', until, why: { code: 'usage-limit', said: 'reserved' } });
    world.runFor(9 * minute);
    expect(outcomes(stateAt(world, 'alpha', task))).toEqual(['quota']);
    world.until('it goes on', () => world.running('beta').length === 1, 3 * minute);
  });
});

describe('a reserve that is reached', () => {
  function reached(isBorrowed: boolean) {
    const { world, task } = atWork({ capacity: 2 });
    const why = { code: 'usage-limit', said: 'reserved' } as const;
    const reserve = { type: 'reserve', until: inMs(world, 60 * minute), why } as const;
    world.report('beta', runOf(task, 1), isBorrowed ? { ...reserve, isBorrowed } : reserve);
    world.runFor(1_000);
    submitted(world, world.submit('alpha'));
    world.runFor(minute);
    return world;
  }

  it("starts the billed fallback if it is this PC's own", () => {
    expect(used(reached(false))).toEqual(['plan', 'key']);
  });

  it("makes the task wait if it is another PC's, also after a restart", () => {
    const world = reached(true);
    world.kill('beta');
    world.start('beta');
    world.runFor(10 * minute);
    expect(used(world)).toEqual(['plan']);
  });

  it('ends as soon as the setting is lowered', () => {
    const world = reached(true);
    world.command('beta', { type: 'release-reserve', agent: 'plan' });
    world.runFor(minute);
    expect(used(world)).toEqual(['plan', 'plan']);
  });
});
