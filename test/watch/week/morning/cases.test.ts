// @module-tag slow
// @module-tag promise (a label becomes a merged pull request)

import { expect, test, vi } from 'vitest';
import { tasksJson } from '../../../../src/peer/control/json.ts';
import { groupWork } from '../../../../src/view/groups.ts';
import { piecesOfWork } from '../../../../src/view/work.ts';
import type { StoredPull } from '../forge.ts';
import { Steady } from '../scripts/script.ts';
import type { Settings } from '../settings.ts';
import { hourMs, minuteMs } from '../world.ts';
import { type Morning, simulateMorning } from './morning.ts';

type Script = (morning: Morning, first: StoredPull, second: StoredPull, third: StoredPull) => Promise<void>;

/** Plays a morning with three pull requests. A repair takes about a minute. */
async function play(script: Script, settings: Partial<Settings> = {}): Promise<void> {
  const habit = (morning: Morning) => script(morning, ...(morning.pulls as [StoredPull, StoredPull, StoredPull]));
  const { violations, story } = await simulateMorning(3, habit, new Steady(0), settings);
  expect(violations, `\n${story.join('\n')}\n`).toEqual([]);
}

async function moveMain(morning: Morning, thenMinutes: number): Promise<void> {
  morning.world.person.pushToMain(false);
  await morning.pass(thenMinutes * minuteMs);
}

const conflictsOf = ({ pulls }: Morning): readonly boolean[] => pulls.map(({ hasConflict }) => hasConflict);

test('a push to main starts one agent, and the others wait ten minutes, even if the poller restarts', () =>
  play(async (morning, _, second) => {
    await moveMain(morning, 5);
    void morning.world.restartBeforeNextPoll();
    await morning.pass(5 * minuteMs);
    expect(conflictsOf(morning)).toEqual([false, true, true]);
    expect(morning.statusOf(second)).toMatchObject({ merge: 'conflict', mergeReason: 'repair-waits' });
    expect(second.body).toMatch(/10 minutes.*comment `\/peer`/);
    await morning.pass(4 * minuteMs);
    expect(morning.cost).toMatchObject({ agents: 3, pushes: 3, comments: 0 });
    expect(second.body).toContain(`resolved a conflict with the base branch in ${second.head.id.slice(0, 7)}`);
    expect(second.body).not.toContain('has a conflict');
  }));

test('a pull request that waits is not read, however often main moves, and waits an hour at most', () =>
  play(async (morning) => {
    await morning.pass(5 * minuteMs);
    const idleRequests = morning.cost.requests;
    for (let count = 0; count < 2; count += 1) await moveMain(morning, 5);
    const before = morning.cost.requests;
    for (let count = 0; count < 10; count += 1) await moveMain(morning, 5);
    // Each move costs one request, which tells whether it was a force push.
    expect(morning.cost.requests - before).toBeLessThanOrEqual(10 * (idleRequests + 1));
    await moveMain(morning, 4);
    expect(conflictsOf(morning)).toEqual([true, false, false]);
  }));

test('after two repairs, the next one needs a comment or a push by a person', () =>
  play(async (morning, first, second, third) => {
    for (let count = 0; count < 3; count += 1) await moveMain(morning, 20);
    expect(morning.cost.agents).toBe(6);
    expect(morning.statusOf(first)?.mergeReason).toBe('conflict-returns');
    expect(first.body).toMatch(/resolved conflicts with the base branch in \w+, \w+\..*comment `\/peer`/s);
    morning.world.person.remark(second.number);
    morning.world.person.push(third, 'passed');
    await morning.pass(4 * minuteMs);
    expect(conflictsOf(morning)).toEqual([true, false, false]);
  }));

test('repairs without an agent count towards no limit', () =>
  play(
    async (morning) => {
      for (let count = 0; count < 21; count += 1) await moveMain(morning, 2);
      // The oldest pull request follows each move, and the other two only the first.
      expect(morning.cost).toMatchObject({ agents: 0, pushes: 21 + 2, comments: 0 });
    },
    { overlap: 'change-log' },
  ));

test('conflicts that need no agent wait for no quiet base branch, and get no warning', () =>
  play(
    async (morning, ...pulls) => {
      morning.world.person.pushToMain(false);
      await morning.pass(9 * minuteMs, () => pulls.some(({ body }) => body.includes('has a conflict')));
      expect(conflictsOf(morning)).toEqual([false, false, false]);
    },
    { overlap: 'change-log' },
  ));

test('`/peer` and a request wait for no other repair', () =>
  play(async (morning, _, second, third) => {
    await moveMain(morning, 0.5);
    morning.world.person.say(second.number, '/peer');
    morning.world.person.request(third.number);
    await morning.pass(30_000);
    expect(morning.followUps.filter(({ state }) => state !== 'done')).toHaveLength(3);
    expect([...morning.world.mesh.archive.values()].at(-1)?.task.body.source).toMatchObject({ hasConflict: true });
  }));

test('a conflict right after a repair is seen at the next poll', () =>
  play(async (morning, first) => {
    morning.world.person.pushToMain(false);
    await morning.pass(hourMs, () => !first.hasConflict);
    await moveMain(morning, 0.5);
    expect(morning.statusOf(first)?.merge).toBe('conflict');
  }));

test('the poll that merges also starts the next step in the line', () =>
  play(async (morning, first, second) => {
    for (const pull of [first, second]) morning.world.person.sayMerge(pull);
    for (let seconds = 0; seconds < 600 && first.state !== 'merged'; seconds += 1) await morning.pass(1_000);
    await morning.pass(3_000);
    expect([first.state, morning.followUps.length]).toEqual(['merged', 1]);
  }));

test('the places follow the approvals, and move up with each merge', () =>
  play(async (morning, first, second, third) => {
    const places = () => morning.pulls.map((pull) => morning.statusOf(pull)?.placeInLine);
    morning.world.person.pushToMain(false);
    for (const pull of [third, first, second]) {
      morning.world.person.sayMerge(pull);
      await morning.pass(2_000);
    }
    await morning.pass(minuteMs);
    expect(places()).toEqual([2, 3, 1]);
    await morning.pass(hourMs, () => third.state === 'merged');
    await morning.pass(minuteMs);
    expect(places()).toEqual([1, 2, undefined]);
  }));

test('approved work stays under "Merging" through its repairs', () =>
  play(async (morning) => {
    for (const pull of morning.pulls) morning.world.person.sayMerge(pull);
    await morning.pass(minuteMs);
    const groups = new Set<string>();
    for (let second = 0; second < 3_600 && morning.world.forge.openPulls().length > 0; second += 2) {
      const pieces = piecesOfWork(tasksJson(morning.world.mesh.view()));
      for (const { name } of groupWork(pieces, Date.now())) groups.add(name);
      await morning.pass(2_000);
    }
    expect([morning.cost.agents, [...groups].toSorted()]).toEqual([2, ['merged', 'merging']]);
  }));

async function hangCheck(morning: Morning, pull: StoredPull, ci: 'passed' | 'failed' = 'passed'): Promise<void> {
  await morning.pass(hourMs, () => !pull.hasConflict);
  pull.head.lint = { state: 'running', heardAt: morning.world.forge.now() };
  await morning.pass(hourMs, () => pull.head.ci !== 'running');
  pull.head.ci = ci;
}

test('a pull request that branch protection refuses is not repaired after each merge', () =>
  play(async (morning, first, ...others) => {
    const { forge, person } = morning.world;
    const rules = vi.spyOn(forge, 'ruleStateOf');
    rules.mockImplementation((pull) => ({ demand: 'nothing', wait: pull === first ? 'rules' : null }));
    person.pushToMain(false);
    person.sayMerge(first);
    await morning.approve(others);
    expect(morning.cost.pushes).toBe(3);
    rules.mockRestore();
    await morning.pass(10 * minuteMs);
    expect(first.state).toBe('merged');
  }));

test('a second try goes before the approvals that follow its new conflict', async () => {
  const habit = async (morning: Morning): Promise<void> => {
    const { forge, person } = morning.world;
    const [first, second, third, late] = morning.pulls as [StoredPull, StoredPull, StoredPull, StoredPull];
    const rules = vi.spyOn(forge, 'ruleStateOf');
    rules.mockImplementation((pull) => ({ demand: 'nothing', wait: pull === first ? 'rules' : null }));
    person.pushToMain(false);
    for (const pull of [first, second, third]) person.sayMerge(pull);
    await morning.pass(hourMs, () => second.state === 'merged');
    rules.mockRestore();
    await morning.pass(minuteMs);
    person.sayMerge(late);
    await morning.pass(hourMs, () => first.state === 'merged');
    expect([third.state, late.state]).toEqual(['merged', 'open']);
  };
  expect((await simulateMorning(4, habit, new Steady(0))).violations).toEqual([]);
});

test.each<readonly [string, minutes: number, (morning: Morning, pull: StoredPull) => unknown]>([
  ['is stopped', 8, ({ world }, pull) => world.person.stop(pull.number)],
  ['loses its approval', 8, ({ world }, pull) => world.person.remark(pull.number)],
  ['has an agent that gives up', 8, ({ world }) => world.fates.push('quits')],
  ['has an agent that asks', 8, ({ world }) => world.fates.push('asks')],
  ['fails its tests', 8, ({ world }) => world.fates.push('failed')],
  ['has a check that never ends', 66, (morning, pull) => hangCheck(morning, pull)],
  ['has that beside a failed check', 66, (morning, pull) => hangCheck(morning, pull, 'failed')],
])('if the first in line %s, the others are merged within %i minutes', (_, minutes, disturb) =>
  play(async (morning, first, ...others) => {
    for (const pull of morning.pulls) morning.world.person.sayMerge(pull);
    await moveMain(morning, 0.6);
    await disturb(morning, first);
    await morning.pass(minutes * minuteMs);
    expect(others.map(({ state }) => state)).toEqual(['merged', 'merged']);
    // The week's rules need the first one to have come to rest.
    await morning.pass(20 * minuteMs);
  }),
);
