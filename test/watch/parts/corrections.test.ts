// @module-tag slow

import { expect, test } from 'vitest';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import { tasksJson } from '../../../src/peer/control/json.ts';
import { PartsWorld } from './world.ts';

const promptOf = (world: PartsWorld, issue: number): string => world.jobOf(issue).task.body.prompt;

const describeParent = ({ parent, service }: PartsWorld): string =>
  describeTask(parent.current, () => 'laptop', 200, tasksJson(service.view()));

/** Part 3 waits for both others. Part 1 is merged, and then reopened. */
async function reopenFirstPart(world: PartsWorld): Promise<void> {
  await world.approve('## Part 1: Sum\nA.\n\n## Part 2: Page\nB.\n\n## Part 3: Mean\nAfter: 1, 2\n\nC.');
  await world.completes(2);
  world.github.change('reopened', 2, 'anna');
  await world.poll();
  await world.completes(3);
}

test('a part whose issue is open again holds up the parts that need it, until it is closed', async () => {
  await using world = await PartsWorld.start();
  await reopenFirstPart(world);
  expect(world.working).toEqual([]);
  expect(world.list).toContain('**needs you:** its issue was reopened after the merge');
  expect(world.said(1).at(-1)).toContain('If the part is done after all, close #2.');
  world.github.change('closed', 2, 'anna');
  await world.poll();
  expect(world.working).toEqual([4]);
});

test('a reopened part can be built again, and the next agent hears of the new merge', async () => {
  await using world = await PartsWorld.start();
  await reopenFirstPart(world);
  await world.say(2, '/peer keep the monthly totals this time');
  expect(world.working).toEqual([2]);
  const pull = await world.publishes(2);
  expect(world.working).toEqual([]);
  await world.merge(pull);
  expect([world.working, world.stateOf(2)]).toEqual([[4], 'closed']);
  expect(promptOf(world, 4)).toContain(`Part 1 is merged, as #${pull}`);
});

test('a part that a commit on the base branch closes is done', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  const commit = world.commitToMain();
  world.github.closeByCommit(2, commit, 'anna');
  await world.poll();
  expect([world.working, world.list]).toEqual([
    [3, 4],
    expect.stringContaining(`done manually: ${commit.slice(0, 7)}`),
  ]);
  expect(promptOf(world, 4)).toContain(`Part 1 was done by a person, in commit ${commit.slice(0, 7)}`);
});

test('a commit that has not reached the base branch finishes no part', async () => {
  await using world = await PartsWorld.start({ base: 'develop' });
  await world.approve();
  world.github.closeByCommit(2, world.commitToMain(), 'anna');
  await world.poll();
  expect([world.working, world.list]).toEqual([[3], expect.stringContaining('closed without a merge')]);
});

test('the mesh says once that an edit of a waiting part changes nothing', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  world.github.editIssue(4, 'Use the median.', 'anna');
  world.pass(600_000);
  await world.poll();
  world.restartPoller();
  await world.poll();
  expect(world.said(4)).toEqual([expect.stringContaining('To change what the agent does, comment `/peer`')]);
  expect(world.said(3).join()).not.toContain('was edited');
});

test("the footer of an older version is no edit of a part's issue", async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  const body = world.github.issues().find(({ number }) => number === 4)?.body ?? '';
  world.github.editIssue(4, body.replace('issue-mesh starts this part automatically', 'The mesh starts it'), 'anna');
  world.pass(600_000);
  await world.poll();
  expect([body.includes('automatically'), world.said(4)]).toEqual([true, []]);
});

test('the last agent gets what was said on the parent and on the parts', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  await world.say(1, '/peer please add a chart as another part');
  expect(world.said(1).at(-1)).toContain('peer:plan');
  await world.say(3, 'The page still lacks a title.');
  for (const issue of [2, 3, 4]) await world.completes(issue);
  expect(promptOf(world, 1)).toMatch(/add a chart as another part.*Said on #3 by anna.*lacks a title/s);
});

test('`peer task` is right about a plan that it shows, and about a finished parent', async () => {
  await using world = await PartsWorld.start();
  await world.propose();
  expect(describeParent(world)).toContain('To correct it, run `peer answer');
  expect(describeParent(world)).not.toContain('To read the plan');
  await world.say(1, '/peer approve');
  for (const issue of [2, 3, 4]) await world.completes(issue);
  await world.findsNothing(1, 'The report is complete.');
  expect(describeParent(world)).toContain('its parts are merged, and the last agent found nothing missing');
});

test('the last pull request does not give its own cost as the cost in all', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  for (const issue of [2, 3, 4]) await world.completes(issue);
  const pull = await world.publishes(1);
  await world.poll();
  expect((await world.forge.reviews.fetchPull(pull)).body).not.toContain('in all');
});
