// @module-tag slow
// @module-tag promise (each request gets one agent)

import { describe, expect, test } from 'vitest';
import { tasksJson } from '../../../../src/peer/control/json.ts';
import { isTerminal } from '../../../../src/protocol/state.ts';
import { piecesOfWork } from '../../../../src/view/work.ts';
import { playScript, runScript, type Script, until } from '../scripts/script.ts';
import { plainSettings } from '../settings.ts';
import { simulateWeek } from '../week.ts';
import { minuteMs, type WeekWorld } from '../world.ts';

const [first = 1, last = first] = (process.env.WEEK_SEEDS ?? '1-40').split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

/** Two sides may take the last slot at the same moment, and each prunes its own tasks. */
test.each(seeds)('week %i with two sides breaks no rule', async (seed) => {
  const { violations, story } = await simulateWeek(seed, { hasTwoSides: true, endedKept: null, maxOpen: null });
  expect(violations, `\n${story.join('\n')}\n`).toEqual([]);
});

const settings = { hasTwoSides: true, demand: 'nothing', autoMerge: false } as const;

/** The laptop does the work, and the desktop only polls. */
const workAway: Script = async (world) => {
  await world.mesh.sendCommand({ type: 'pause' });
  world.person.file();
  await world.settle();
};

test('the idle side shows the result, and writes nothing over the comment of the side that works', async () => {
  const { story } = await playScript(async (world) => {
    await workAway(world);
    expect(piecesOfWork(tasksJson(world.mesh.view()))).toMatchObject([
      { status: 'in-review', head: { verdict: 'passed' } },
    ]);
  }, settings);
  const edits = story.filter((line) => /the mesh (posts|edits)/.test(line));
  expect(edits.slice(edits.findLastIndex((line) => line.includes('is working'))).join()).not.toMatch(
    /paused|claimed|reached/,
  );
});

describe('a side that has yet to cancel its duplicate of an ended task', () => {
  /** Both sides submit what Anna asks for, and the laptop ends it. She replies, and only the desktop polls. */
  async function replyMeanwhile(world: WeekWorld, ask: () => number, reply: string): Promise<void> {
    const { mesh, awayMesh, forge, person } = world;
    const hasDuplicate = () => {
      const [first, second] = [...mesh.archive.values()].slice(-2).map(({ state }) => isTerminal(state));
      return first === false && second === true;
    };
    for (const side of [mesh, awayMesh]) await side?.sendCommand({ type: 'pause' });
    const place = ask();
    await world.pass(2 * minuteMs);
    await mesh.withoutCommits(async () => {
      await awayMesh?.sendCommand({ type: 'resume' });
      await until(world, hasDuplicate);
      await world.pass(minuteMs);
      expect(forge.writes.join()).not.toContain('No action is needed');
      world.switchOff('away');
      person.say(place, reply);
      await world.pass(2 * plainSettings.pollMs);
      expect(hasDuplicate()).toBe(true);
    });
    await world.handPollingTo('alpha');
    await world.settle();
  }

  test.each([
    { reply: '/peer approve', label: 'peer:plan', fate: 'passed' },
    { reply: '/peer retry', label: 'peer', fate: 'quits' },
    { reply: '/peer', label: 'peer', fate: 'quits' },
  ] as const)('keeps $reply on an issue for the next round', async ({ reply, label, fate }) => {
    await playScript(async (world) => {
      world.fates.push(fate);
      await replyMeanwhile(world, () => world.person.file(label), reply);
      expect(world.forge.writes.join()).not.toContain('already has a task');
      expect(world.forge.openPulls()).toHaveLength(1);
    }, settings);
  });

  test.each(['/peer retry', '/peer retry --model opus'])('keeps %s on a pull request', async (reply) => {
    await playScript(async (world) => {
      await workAway(world);
      const pull = world.forge.openPulls()[0] ?? expect.unreachable();
      const { head } = pull;
      const ask = (): number => {
        world.person.request(pull.number);
        return pull.number;
      };
      world.fates.push('quits');
      await replyMeanwhile(world, ask, reply);
      expect(pull.head).not.toBe(head);
    }, settings);
  });
});

test('without claims, both sides do the work', async () => {
  const { violations } = await runScript(async (world) => {
    Object.assign(world.claimRefs ?? {}, { mode: 'refuses' });
    world.person.file();
    await world.settle();
  }, settings);
  expect(violations).toContainEqual(expect.stringContaining('rule 30'));
});

test('a side that lacks the task of a commit leaves the merge to a person, and says why', async () => {
  await runScript(async (world) => {
    Object.assign(world.claimRefs ?? {}, { mode: 'refuses' });
    await workAway(world);
    world.switchOff('away');
    for (const task of world.mesh.archive.keys()) void world.mesh.sendCommand({ type: 'cancel', task, reason: '' });
    await world.settle();
    await world.mesh.sendCommand({ type: 'resume' });
    const pull = world.forge.openPulls()[0] ?? expect.unreachable();
    world.person.sayMerge(pull);
    await world.settle();
    expect(pull.state).toBe('open');
    expect(
      world.forge
        .commentsOn(pull.number)
        .map(({ body }) => body)
        .join(),
    ).toContain('only a PC that is out of reach');
  }, settings);
});
