// @module-tag slow

/** Stories about `--max-open`. All rules are checked at the end of each. */
import { expect, test } from 'vitest';
import type { TaskView } from '../../../../src/peer/core/step/io.ts';
import { anna, type StoredPull } from '../forge.ts';
import { isQueued } from '../rules/limit.ts';
import type { Tampering, WeekWorld } from '../world.ts';
import { changeAnswers } from './faults.ts';
import { playScript, runScript, type Script } from './script.ts';

const listStarted = ({ decisions }: WeekWorld): readonly number[] =>
  decisions.flatMap(({ kind, number }) => (kind === 'task' ? number : []));

const pullOf = ({ forge }: WeekWorld, issue: number) =>
  forge.openPulls().find((pull) => pull.issue === issue) as StoredPull;

async function label(world: WeekWorld, ...issues: readonly number[]): Promise<void> {
  for (const issue of issues) {
    world.person.toggleLabel(issue, 'peer');
    await world.pass(1_000);
  }
  await world.settle();
}

async function merge(world: WeekWorld, issue: number): Promise<void> {
  world.person.end(pullOf(world, issue), 'merges');
  await world.settle();
}

const openIssues = ({ forge }: WeekWorld, count: number): readonly number[] =>
  Array.from({ length: count }, () => forge.openIssue(anna));

test.each([null, 2])('the oldest label starts first, with the limit %s', async (maxOpen) => {
  const script: Script = async (world) => {
    openIssues(world, 4);
    await label(world, 3, 1, 4, 2);
    if (maxOpen !== null) {
      expect(listStarted(world)).toEqual([3, 1]);
      await world.handPollingTo('beta');
      await merge(world, 1);
      expect(listStarted(world)).toEqual([3, 1, 4]);
      await merge(world, 3);
    }
    expect(listStarted(world)).toEqual([3, 1, 4, 2]);
  };
  await playScript(script, { maxOpen });
});

test('a new label does not take the slot that an older one has waited for', async () => {
  const script: Script = async (world) => {
    openIssues(world, 3);
    world.fates.push('quits');
    for (const issue of [1, 2]) world.person.toggleLabel(issue, 'peer');
    await world.pass(15_000);
    world.switchOffPoller();
    await label(world, 3);
    await world.handPollingTo('beta');
    await world.settle();
    expect([listStarted(world), isQueued(world.forge, 3)]).toEqual([[1, 2], true]);
  };
  await playScript(script, { maxOpen: 1 });
});

test('a blocked issue is skipped, `/peer` starts at once, and a stop frees a slot', async () => {
  const script: Script = async (world) => {
    const [, , , , blocker = 0] = openIssues(world, 5);
    world.forge.issues.get(2)?.blockedBy.push(blocker);
    await label(world, 1, 2, 3, 4);
    world.person.say(4, '/peer');
    await world.settle();
    await merge(world, 1);
    expect(listStarted(world)).toEqual([1, 4]);
    world.person.stop(4);
    await world.settle();
    expect(listStarted(world)).toEqual([1, 4, 3]);
  };
  await playScript(script, { maxOpen: 1 });
});

test('waiting issues cost no request while all slots are taken', async () => {
  async function countIdleRequests(issueCount: number): Promise<number> {
    let [count, idleCount] = [0, 0];
    const script: Script = async (world) => {
      await label(world, ...openIssues(world, issueCount));
      count = 0;
      await world.pass(10 * 60_000);
      idleCount = count;
    };
    const counting = changeAnswers((answer) => {
      count += 1;
      return answer;
    });
    await playScript(script, { maxOpen: 1 }, counting);
    return idleCount;
  }
  expect(await countIdleRequests(6)).toBe(await countIdleRequests(1));
});

/** Changes the list of tasks that a poller sees. */
const seeing = (change: (tasks: readonly TaskView[]) => readonly TaskView[]): Tampering => ({
  service: ({ view }) => ({
    view: () => {
      const real = view();
      const tasks = change(real.tasks());
      return Object.assign(real, { tasks: () => tasks });
    },
  }),
});

test.each<readonly [rule: number, fault: string, tampering: Tampering]>([
  [22, 'a pull request takes no slot', seeing((tasks) => tasks.filter(({ state }) => state.phase.name !== 'done'))],
  [23, 'a merge frees no slot', seeing((tasks) => tasks.map((task) => ({ ...task, pull: null })))],
])('a planted fault breaks rule %i: %s', async (rule, _fault, tampering) => {
  const script: Script = async (world) => {
    await label(world, ...openIssues(world, 2));
    await merge(world, 1);
  };
  await playScript(script, { maxOpen: 1 });
  const { violations } = await runScript(script, { maxOpen: 1 }, tampering);
  expect(violations).toContainEqual(expect.stringMatching(`^rule ${rule}:`));
});
