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

describe.each(['alpha', 'away'])('a side that has yet to cancel its duplicate, if %s has submitted last,', (late) => {
  /** Both sides submit what Anna asks for, and the laptop ends it. She replies while only the desktop polls. */
  async function replyMeanwhile(world: WeekWorld, ask: () => number, reply: (place: number) => unknown): Promise<void> {
    const { mesh, awayMesh, forge } = world;
    const countOpen = () => [...mesh.archive.values()].filter(({ state }) => !isTerminal(state)).length;
    for (const side of [mesh, awayMesh]) await side?.sendCommand({ type: 'pause' });
    world.switchOff(late);
    const place = ask();
    await world.pass(2 * minuteMs);
    await world.handPollingTo('alpha');
    await world.pass(2 * minuteMs);
    const knownCount = mesh.archive.size;
    await mesh.withoutCommits(async () => {
      await awayMesh?.sendCommand({ type: 'resume' });
      await until(world, () => mesh.archive.size > knownCount);
      await world.pass(minuteMs);
      expect(forge.writes.join()).not.toContain('No action is needed');
      world.switchOff('away');
      await Promise.all([reply(place), world.pass(2 * plainSettings.pollMs)]);
      expect(countOpen()).toBe(1);
    });
    await mesh.sendCommand({ type: 'resume' });
    await world.settle();
  }

  /** The rules expect that the laptop knows the desktop's tasks. */
  const play = (script: Script) =>
    playScript(async (world) => {
      await script(world);
      await world.handPollingTo('alpha');
    }, settings);

  test.each([
    { reply: '/peer approve', label: 'peer:plan', fate: 'passed' },
    { reply: '/peer retry', label: 'peer', fate: 'quits' },
    { reply: '/peer', label: 'peer', fate: 'quits' },
  ] as const)('keeps $reply on an issue for the next round', async ({ reply, label, fate }) => {
    await play(async (world) => {
      const { forge, person } = world;
      world.fates.push(fate);
      await replyMeanwhile(
        world,
        () => person.file(label),
        (issue) => person.say(issue, reply),
      );
      expect(forge.writes.join()).not.toContain('already has a task');
      expect(forge.openPulls()).toHaveLength(1);
    });
  });

  test.each(['/peer retry', '/peer retry --model opus'])('keeps %s on a pull request', async (reply) => {
    await play(async (world) => {
      const { forge, person } = world;
      await workAway(world);
      const pull = forge.openPulls()[0] ?? expect.unreachable();
      const { head, number } = pull;
      const ask = (): number => {
        person.request(number);
        return number;
      };
      world.fates.push('quits');
      await replyMeanwhile(world, ask, () => person.say(number, reply));
      expect(pull.head).not.toBe(head);
    });
  });

  test('refuses an answer on the page, and takes it a moment later', async () => {
    const { story } = await play(async (world) => {
      const { forge, person } = world;
      world.fates.push('asks');
      await replyMeanwhile(
        world,
        () => person.file(),
        (issue) => person.answerOnPage(issue),
      );
      await Promise.all([person.answerOnPage(1), world.pass(minuteMs)]);
      await world.settle();
      expect(forge.openPulls()).toHaveLength(1);
    });
    expect(story.filter((line) => line.endsWith('is refused'))).toHaveLength(1);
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
