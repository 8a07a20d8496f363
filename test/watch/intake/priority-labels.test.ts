import { expect, test } from 'vitest';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import { roundOf } from '../../../src/peer/core/tasks/rounds.ts';
import { setPriority } from '../../../src/protocol/state.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import type { TaskLookup } from '../../../src/watch/tasks/known-task.ts';
import { findChosenPriority, findTaskToPrioritize } from '../../../src/watch/tasks/priority.ts';
import { priorityOfLabels } from '../../../src/watch/tasks/priority-labels.ts';
import { makeView } from '../../peer/control/fake-service.ts';
import { WatchedWorld } from './watched-world.ts';

const spellings = {
  high: [
    ...['priority: high', 'Priority/Critical', 'P0', 'p1', 'urgent', 'High Priority', 'prio:highest', 'P-high'],
    ...['priority/critical-urgent', 'priority:P1-High', '🔥 Urgent', ':fire: urgent', 'HighPriority', 'priority::1'],
    ...['優先度：高', '優先度高', '緊急', '最優先', 'Ｐ０'],
  ],
  normal: ['priority: medium', 'P2', 'P1-medium', 'priority/important-longterm', '優先度:中'],
  low: ['priority-low', 'low_priority', 'P3', 'Priority: 4', 'priority/backlog', '低優先度'],
};

test.each(Object.entries(spellings))('labels for the priority %s', (priority, labels) => {
  expect(labels.filter((label) => priorityOfLabels([label]) !== priority)).toEqual([]);
});

test('other labels name no priority', () => {
  const labels = ['high', 'effort: high', 'severity: low', 'not urgent', 'needs-priority', 'priority', 'p2p', '1080p'];
  expect([...labels, 'security critical', 'P', ''].filter((label) => priorityOfLabels([label]) !== null)).toEqual([]);
});

test('the highest priority wins', () => {
  expect(priorityOfLabels(['priority-low', 'bug', 'P0', 'P2'])).toBe('high');
  expect(priorityOfLabels(['priority-low', 'P2'])).toBe('normal');
});

test('issues get a free slot by priority, and then by the age of their label', async () => {
  await using world = await WatchedWorld.start();
  const minuteMs = 60_000;
  const keyOf = (issue: number) => issueKey({ owner: 'acme', name: 'widgets' }, issue);
  // This label is older than the watch, so no feed shows it.
  world.github.label(4, 'Priority/Critical', 'anna');
  world.clock.jump(24 * 60 * minuteMs);
  world.watches = world.watches.map((watch) => ({ ...watch, since: world.clock.now(), maxOpen: 1 }));
  world.takenSlots.add(keyOf(9));
  world.github.label(1, 'priority-low', 'anna');
  for (const issue of [1, 2, 3, 4, 5]) world.github.label(issue, 'peer', 'anna');
  const watcher = world.watcher('alpha');
  await world.clock.pass(minuteMs);
  const freeSlot = async (): Promise<void> => {
    world.takenSlots.clear();
    for (const key of world.tasks.keys()) world.end(key);
    await world.clock.pass(2 * minuteMs);
  };

  await freeSlot();
  await freeSlot();
  world.github.label(5, 'urgent', 'anna');
  for (let slot = 0; slot < 3; slot += 1) await freeSlot();

  expect(Object.keys(world.started)).toEqual(['#4', '#2', '#5', '#3', '#1']);
  watcher.close();
});

test('a changed priority label is applied to the open task, once, and again if no leader has confirmed it', async () => {
  await using world = await WatchedWorld.start();
  const key = issueKey({ owner: 'acme', name: 'widgets' }, 1);
  world.github.label(1, 'peer', 'anna');
  const watcher = world.watcher('alpha');
  const afterPolls = async (): Promise<readonly string[]> => {
    await world.clock.pass(3 * 60_000);
    return world.prioritized.splice(0);
  };
  world.github.label(1, 'bug', 'anna');
  expect(await afterPolls()).toEqual([]);
  world.github.label(1, 'P0', 'anna');
  expect(await afterPolls()).toEqual([`${key} high`]);
  world.github.label(1, 'priority-low', 'anna');
  expect(await afterPolls()).toEqual([]);

  world.hasMajority = false;
  world.github.label(1, 'P0', 'anna', 'unlabeled');
  expect((await afterPolls()).length).toBeGreaterThan(1);
  world.hasMajority = true;
  expect(await afterPolls()).toEqual([`${key} low`]);
  watcher.close();
});

test('a label changes no priority that was set after it', () => {
  const made = makeView('Fix it');
  const { id, body } = made.task;
  const find = (view: TaskView, labelledAt: number) => {
    const lookup = { tasks: () => [view], task: () => view, rounds: () => [roundOf(view.task, view.state)] };
    return findTaskToPrioritize(lookup, body.key, 'high', wallMs(body.createdAt + labelledAt));
  };
  const story = [{ at: wallMs(body.createdAt + 60_000), by: body.submitter, event: 'priority', detail: '' }];
  const changed = { ...made, story, state: setPriority(made.state, 'low') };
  expect([find(made, -5_000), find(made, 5_000)]).toEqual([null, id]);
  expect([find(changed, 5_000), find(changed, 65_000)]).toEqual([null, id]);
});

test("parts get the priority that a person has chosen for their parent, also after the parent's submission", () => {
  const made = makeView('Fix it');
  const find = (view: TaskView) => {
    const lookup = { tasks: () => [view], task: () => view, rounds: () => [roundOf(view.task, view.state)] };
    return findChosenPriority(lookup, view.task.body.key);
  };
  expect([find(made), find({ ...made, state: setPriority(made.state, 'high') })]).toEqual(['normal', 'high']);
});

test("parts get the priority of their parent's latest submission, and not the step that an answer adds", () => {
  const first = makeView('Fix it', {}, { priority: 'low' });
  const again = makeView('Fix it', {}, { round: 2, priority: 'normal' });
  const answered = makeView(
    'Fix it',
    {},
    { round: 3, priority: 'high', answers: [{ question: 'Which?', answer: 'This.' }] },
  );
  const views = [first, again, answered];
  const lookup: TaskLookup = {
    tasks: () => views,
    task: (id) => views.find(({ task }) => task.id === id) ?? null,
    rounds: () => views.map(({ task, state }) => roundOf(task, state)),
  };
  expect(findChosenPriority(lookup, first.task.body.key)).toBe('normal');
});
