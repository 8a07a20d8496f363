import { expect, test } from 'vitest';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import { priorityOfLabels } from '../../../src/watch/intake/priority-labels.ts';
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
    await world.clock.pass(2 * minuteMs);
  };
  world.onStart = (key) => world.takenSlots.add(key);

  await freeSlot();
  await freeSlot();
  world.github.label(5, 'urgent', 'anna');
  for (let slot = 0; slot < 3; slot += 1) await freeSlot();

  expect(Object.keys(world.started)).toEqual(['#4', '#2', '#5', '#3', '#1']);
  watcher.close();
});
