// @module-tag slow
// @module-tag longest

import { expect, test } from 'vitest';
import { describeGroups } from '../../../src/cli/output/describe-groups.ts';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import { newsOf } from '../../../src/daemon/notify/notice.ts';
import { tasksJson } from '../../../src/peer/control/json.ts';
import { stopParts } from '../../../src/peer/control/tasks/parts.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import { notesWithText } from '../../../src/protocol/state.ts';
import { PartsWorld } from './world.ts';

const viewOf = (world: PartsWorld, id = world.parent.current.id) => world.service.view().task(id) as TaskView;

const notesOf = (world: PartsWorld, issue: number): readonly string[] =>
  notesWithText(viewOf(world, world.jobOf(issue).task.id).state).map(({ text }) => text);

const statusOf = (world: PartsWorld): string =>
  describeGroups(tasksJson(world.service.view()), () => 'laptop', Date.now(), 100)
    .replaceAll(/\b[\da-f]{8}\b/g, '        ')
    .replaceAll(/ · (?:\d+ (?:s|min)|\d\d:\d\d)$/gm, '')
    .replaceAll(/ {2,}/g, '  ');

const newsTitles = (world: PartsWorld): readonly string[] => world.pieces.flatMap((work) => newsOf(work)?.title ?? []);

test.each<[string, (world: PartsWorld) => unknown]>([
  ['/peer stop', ({ github }) => github.comment(1, 'anna', '/peer stop')],
  ['taking the label off', ({ github }) => github.label(1, 'peer', 'anna', 'unlabeled')],
  ['closing the parent', ({ github }) => github.change('closed', 1, 'anna')],
  ['peer cancel', (world) => stopParts(world.service, viewOf(world))],
])('%s stops all parts, also for the next poller, and /peer resumes them', async (_how, stop) => {
  await using world = await PartsWorld.start();
  await world.approve();
  const pull = await world.publishes(2);
  await stop(world);
  await world.poll();
  expect([world.working, world.list]).toEqual([[], expect.stringContaining('has stopped the parts')]);
  expect(world.pieces.find((work) => work.pull?.number === pull)?.pull?.stopped).toBe(true);
  await world.merge(pull);
  world.restartPoller();
  await world.say(1, '/peer', 'mallory');
  await world.say(4, '/peer');
  expect([world.working, world.said(4)]).toEqual([[], [expect.stringContaining('because #1 is stopped')]]);
  if (world.stateOf(1) === 'closed') world.github.change('reopened', 1, 'anna');
  await world.say(1, '/peer');
  expect(world.working).toEqual([3, 4]);
  world.restartPoller();
  await world.poll();
  expect(world.started).toEqual([1, 2, 3, 3, 4]);
});

test('taking the plan label off after the approval stops nothing', async () => {
  await using world = await PartsWorld.start();
  await world.propose(undefined, 'peer:plan');
  await world.say(1, '/peer approve');
  world.github.label(1, 'peer:plan', 'anna', 'unlabeled');
  await world.poll();
  expect(world.working).toEqual([2, 3]);
});

test('words on the parent reach each agent once, and start none', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  await world.say(1, '/peer use cents');
  await world.say(1, '/peer mine coins', 'mallory');
  await world.reply(viewOf(world, world.jobOf(1).task.id).task.id, {
    answer: 'Round down.',
    allowWorkflows: false,
  });
  await world.poll();
  world.restartPoller();
  await world.poll();
  for (const issue of [2, 3]) expect(notesOf(world, issue)).toEqual(['use cents', 'Round down.']);
  expect(world.started).toEqual([1, 2, 3]);
  await world.completes(2);
  expect(notesOf(world, 4)).toEqual([]);
  for (const issue of [3, 4]) await world.completes(issue);
  for (const issue of [4, 1]) {
    expect(world.jobOf(issue).task.body.prompt).toMatch(/use cents.*Round down\./s);
    expect(world.jobOf(issue).task.body.prompt).not.toContain('coins');
  }
  world.restartPoller();
  await world.poll();
  expect([notesOf(world, 1), world.started]).toEqual([[], [1, 1, 2, 3, 4]]);
});

test('neither a label nor /peer starts a part before its blockers, and its agent reads what was said', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  world.github.label(4, 'peer', 'anna');
  await world.poll();
  await world.say(4, '/peer skip empty lists');
  const refusal = expect.stringContaining('this part waits for part 1');
  expect([world.working, world.said(4)]).toEqual([
    [2, 3],
    [refusal, refusal],
  ]);
  await world.completes(2);
  expect(world.jobOf(4).task.body.prompt).toContain('skip empty lists');
});

test('a stop on a part that waits keeps it from starting', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  await world.say(4, '/peer stop');
  await world.completes(2);
  expect([world.working, world.said(1).at(-1)]).toEqual([[3], expect.stringContaining('part 3 (#4): it was stopped')]);
  await world.say(4, '/peer');
  expect(world.working).toEqual([3, 4]);
});

test.each<[string, (world: PartsWorld) => Promise<unknown>]>([
  ['#5 was closed without a merge', async (world) => world.github.closePull(await world.publishes(2))],
  ['its agent made no changes', (world) => world.findsNothing(2, 'It is there.')],
  ['it was stopped', (world) => world.say(2, '/peer stop')],
])('the mesh asks once if a part ends so: %s', async (reason, end) => {
  await using world = await PartsWorld.start();
  await world.approve();
  await end(world);
  await world.poll();
  world.restartPoller();
  await world.say(1, '/peer');
  const questions = world.said(1).filter((text) => text.includes('needs a decision about'));
  expect(questions).toEqual([expect.stringMatching(new RegExp(`part 1 \\(#2\\): ${reason}\\..*@anna$`, 's'))]);
  expect([world.working, newsTitles(world)]).toEqual([[3], ['A part needs you']]);
  await world.say(2, '/peer');
  await world.completes(2);
  expect(world.working).toEqual([3, 4]);
});

test.each<[string, (world: PartsWorld) => void]>([
  ['closed', ({ github }) => github.change('closed', 2, 'anna')],
  ['deleted', ({ github }) => github.removeIssue(2)],
])('a part that is %s is not made again, and only a bare /peer gives it up', async (_how, end) => {
  await using world = await PartsWorld.start();
  await world.approve();
  end(world);
  await world.poll();
  expect(world.said(1).at(-1)).toContain('its issue was closed without a merge');
  await world.say(1, '/peer use cents');
  expect(world.working).toEqual([3]);
  await world.say(1, '/peer');
  expect([world.working, world.said(1).at(-1)]).toEqual([[3, 4], expect.stringContaining('without part 1.')]);
  expect(world.jobOf(4).task.body.prompt).toContain('Part 1 was given up');
});

test("a person's own pull request completes a part", async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  const pull = await world.publishes(3);
  await world.forge.reviews.editDescription(pull, 'Closes #2.');
  await world.merge(pull);
  expect(world.working).toEqual([4]);
});

test('the parts stand below their parent, and one notification comes at the end', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  expect(statusOf(world)).toBe(`Working 1
  #1 Make a report  0 of 3 parts merged
  ├ 1. Add the sum #2  laptop
  ├ 2. Add the page #3  laptop
  └ 3. Add the mean #4  waiting for part 1`);
  await world.completes(2);
  await world.publishes(3);
  expect(statusOf(world)).toMatch(
    /^To review 1\n.*1 of 3 parts merged\n.*#2 {2}merged · PR #5\n.*#3 {2}PR #6.*\n.*#4 {2}laptop\n\nTo go through all that waits for you, run `peer inbox`\.$/,
  );
  expect(newsTitles(world)).toEqual([expect.stringContaining('A pull request')]);
  const details = describeTask(world.parent.current, () => 'laptop', 100, tasksJson(world.service.view()), false);
  expect(details).toMatch(
    /in parts\n.*1 of 3 parts merged.*\$2\.50, including the plan.*3\. Add the mean #4 +\w{8} +laptop/s,
  );
  await world.merge(6);
  await world.completes(4);
  expect(newsTitles(world)).toEqual([]);
  await world.findsNothing(1, 'All is there.');
  expect(statusOf(world)).toMatch(/^Merged 1\n {2}#1 Make a report {2}3 of 3 parts merged\n/);
  expect(newsTitles(world)).toEqual(['All parts are done']);
});

test("a part's own stop and its parent's stop end separately", async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  const pulls = [await world.publishes(2), await world.publishes(3)];
  const stops = () => pulls.map((pull) => world.pieces.find((work) => work.pull?.number === pull)?.pull?.stopped);
  await world.say(2, '/peer stop');
  await world.say(1, '/peer stop');
  await world.say(3, '/peer');
  expect([stops(), world.said(3).at(-1)]).toEqual([[true, true], expect.stringContaining('parent issue was stopped')]);
  await world.say(1, '/peer');
  expect(stops()).toEqual([true, undefined]);
});

test.each(['issue', 'pull request'])(
  "a stop on a part's %s outlasts a new watch and its parent's resume",
  async (place) => {
    await using world = await PartsWorld.start();
    await world.approve();
    const pull = await world.publishes(2);
    await world.say(place === 'issue' ? 2 : pull, '/peer stop');
    world.watchAnew();
    await world.say(1, '/peer stop');
    await world.say(1, '/peer');
    const isStopped = () => world.pieces.find((work) => work.pull?.number === pull)?.pull?.stopped;
    expect(isStopped()).toBe(true);
    await world.say(pull, '/peer');
    expect(isStopped()).toBeUndefined();
  },
);

test('a stop on the parent that no poller has read holds the merge of a part', async () => {
  await using world = await PartsWorld.start({}, { requiredChecks: [] });
  await world.approve();
  const pull = await world.publishes(2);
  world.github.comment(pull, 'anna', '/peer merge');
  world.pass();
  world.github.comment(1, 'anna', '/peer stop');
  world.watchAnew();
  await world.poll();
  const wait = () => world.pieces.find((work) => work.pull?.number === pull)?.pull?.merge;
  expect(wait()).toBe('stopped');
  await world.say(1, '/peer');
  expect(wait()).toBe('recheck');
});

test('what a writer says on the parent after a yes holds the merge of a part', async () => {
  await using world = await PartsWorld.start({}, { requiredChecks: [] });
  await world.approve();
  const pull = await world.publishes(2);
  world.github.comment(pull, 'anna', '/peer merge');
  world.pass();
  await world.say(1, 'Wait, do not merge anything yet.');
  await world.poll();
  expect(world.said(pull).at(-1)).toContain('after what anna has written');
  await world.say(pull, '/peer merge');
  expect(world.pieces.find((work) => work.pull?.number === pull)?.pull?.merge).toBe('recheck');
});

test('a part that was stopped starts again, also after its task is pruned', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  await world.say(1, '/peer stop');
  await world.startMesh();
  await world.say(1, '/peer');
  expect(world.working).toEqual([2, 3]);
});

test('words for an approval that was withdrawn are refused', async () => {
  await using world = await PartsWorld.start();
  await world.propose();
  await world.reply(viewOf(world).task.id, { approve: true, allowWorkflows: false });
  world.pass();
  await world.say(1, '/peer stop');
  const { reply } = await world.reply(viewOf(world).task.id, { answer: 'Use cents.', allowWorkflows: false });
  expect(reply).toEqual({ type: 'refused', reason: expect.stringContaining('approval was withdrawn') });
  await world.say(1, '/peer use cents');
  expect(world.working).toEqual([1]);
});
