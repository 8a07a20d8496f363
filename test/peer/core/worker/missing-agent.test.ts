import { expect, test } from 'vitest';
import type { AgentReport } from '../../../../src/protocol/agent.ts';
import { endlessAgent } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { submitted } from '../support.ts';

const minute = 60_000;
const missing: AgentReport = {
  type: 'quota',
  until: null,
  why: { code: 'no-executor', fixes: ['install Claude Code'] },
  costUsd: null,
};

function start(...names: readonly string[]): World {
  const agents = [{ name: 'claude', account: 'a', isPrepaid: true }] as const;
  const world = new World(
    names.map((name) => ({ name, agents })),
    { agent: endlessAgent },
  );
  world.runFor(100);
  submitted(world, world.submit('alpha'));
  world.until('the task runs', () => world.started.length > 0);
  return world;
}

/** Lets the running attempt find no agent, and returns the whole half minutes until the next attempt. */
function measurePause(world: World): number {
  const { peer } = world.started.at(-1) ?? { peer: '' };
  const [count, since] = [world.started.length, world.wallMs(peer)];
  for (const { run } of world.running(peer)) world.report(peer, run, missing);
  world.until('the next attempt', () => world.started.length > count, 16 * minute);
  return Math.floor((world.wallMs(peer) - since) / 30_000);
}

test('a PC whose agent is missing tries again within a minute, and then less often', () => {
  const world = start('alpha');
  expect(Array.from({ length: 7 }, () => measurePause(world))).toEqual([1, 2, 4, 8, 16, 30, 30]);
  world.runFor(20 * minute);
  expect(measurePause(world)).toBe(1);
});

test('another PC with the same account takes the task at once', () => {
  expect(measurePause(start('alpha', 'beta'))).toBe(0);
});
