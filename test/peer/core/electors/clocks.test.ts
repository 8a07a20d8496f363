import { describe, expect, it } from 'vitest';
import { World } from '../../../sim/world.ts';
import { phaseAt, submitted, untilPhase } from '../support.ts';

const dayMs = 24 * 3_600_000;
/** Longer than it takes to give up a record that no peer accepts any more. */
const longMs = 120_000;
const requires = { specialties: ['rocketry'], explicit: true, reason: 'a person said so' };

describe.each([40, -60])('if the clock of one of two PCs is %i days off', (days) => {
  const rocketeer = { name: 'rocketeer', specialties: ['rocketry'], later: true };
  const specs = [{ name: 'right' }, { name: 'wrong', wallOffsetMs: days * dayMs }, rocketeer];
  const setClock = (world: World): void => world.leap(-days * dayMs, ['wrong']);

  it.each(['right', 'wrong'])('a task can be submitted on the PC with the %s clock, and is done', (name) => {
    const world = new World(specs);
    world.runFor(100);
    untilPhase(world, submitted(world, world.submit(name)), 'done');
  });

  it.each(['right', 'wrong'])('a task from the %s PC keeps waiting after the clock is corrected', (name) => {
    const world = new World(specs);
    world.runFor(100);
    const task = submitted(world, world.submit(name, { requires }));
    world.runFor(10_000);
    setClock(world);
    world.runFor(longMs);
    for (const one of ['right', 'wrong']) expect(phaseAt(world, one, task)).toBe('open');
    submitted(world, world.submit('right', { requires }));
    world.start('rocketeer');
    untilPhase(world, task, 'done');
  });

  it.each(['right', 'wrong'])('a task from the %s PC is kept until a majority of its electors is back', (name) => {
    const world = new World([...specs, { name: 'third' }]);
    world.runFor(100);
    const task = submitted(world, world.submit(name));
    for (const one of ['right', 'third']) world.kill(one);
    world.runFor(longMs);
    setClock(world);
    world.runFor(longMs);
    expect(world.task('wrong', task)).toMatchObject({ leader: null, state: { phase: { name: 'open' } } });
    world.start('right');
    untilPhase(world, task, 'done');
  });
});

it('the clock of a peer is known from its adverts, and unknown after this PC has slept until the next one', () => {
  const world = new World([{ name: 'right' }, { name: 'wrong', wallOffsetMs: 40 * dayMs }]);
  world.runFor(100);
  const clocks = () => world.clocks('right').map(({ name, aheadMs }) => [name, Math.round(aheadMs / dayMs)]);
  expect(clocks()).toEqual([
    ['right', 0],
    ['wrong', 40],
  ]);
  world.input('right', { type: 'woke', lostMs: 60_000 });
  expect(clocks()).toEqual([['right', 0]]);
  world.runFor(60_000);
  expect(clocks()).toHaveLength(2);
});
