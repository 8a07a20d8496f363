// @module-tag slow
// @module-tag longest

import { expect, test } from 'vitest';
import { draftOf } from '../../../src/protocol/record.ts';
import { planQuestion } from '../../../src/protocol/stored/ends.ts';
import { withPlan } from '../../../src/protocol/task/source.ts';
import { requestToRetry } from '../../../src/watch/conversation/read/reader.ts';
import { submitBacklog } from '../../../src/watch/intake/backlog.ts';
import { draftNextRound } from '../../../src/watch/replies/next-round.ts';
import { replyFromTerminal } from '../../../src/watch/replies/reply.ts';
import { PartsWorld, plan } from './world.ts';

const dayMs = 24 * 3_600_000;

const onPage = (world: PartsWorld, request: object) =>
  world.reply(world.parent.current.id, {
    allowWorkflows: false,
    ...request,
  });

test('one approval builds three parts in their order, and the parent closes last', async () => {
  await using world = await PartsWorld.start({ budgetUsd: 5 });
  const { github } = world;
  await world.propose();
  expect(world.said(1).at(-1)).toContain(`**issue-mesh** has a plan.

- Each of the 3 parts gets its own issue and pull request.
- Parts 1 and 2 start at the same time.
- Part 3 starts after the merge of part 1.
- The total budget is \\$20.00: \\$5.00 for each part, and the same for a final check that nothing is missing.`);
  expect(github.issues()).toHaveLength(1);

  await world.say(1, '/peer approve');
  expect(github.issues().slice(1)).toMatchObject([
    { title: 'Add the sum', body: expect.stringContaining('-->\nWrite `sum.js`.\n\n'), labels: [], parent: 1 },
    { title: 'Add the page', labels: [], parent: 1 },
    { title: 'Add the mean', labels: [], parent: 1 },
  ]);
  expect(world.started).toEqual([1, 2, 3]);
  expect(world.jobOf(3).task.body).toMatchObject({
    title: 'Add the page',
    requires: { specialties: ['frontend'], explicit: false },
    limits: { budgetUsd: 5 },
  });

  const first = await world.publishes(2);
  expect(world.working).toEqual([3]);
  await expect(world.list).toMatchFileSnapshot('comments/list.md');
  await world.merge(first);
  expect(world.working).toEqual([3, 4]);
  await world.completes(3);
  expect(world.working).toEqual([4]);
  await world.completes(4);
  expect([world.working, world.stateOf(1)]).toEqual([[1], 'open']);

  await world.findsNothing(1, 'The report is complete.');
  expect(github.issues().map(({ state }) => state)).toEqual(['closed', 'closed', 'closed', 'closed']);
  expect(world.said(1).at(-1)).toMatch(/is closing this issue.*> The report is complete\.\n\n@anna$/s);
  expect(world.list).toMatch(/has built this issue in parts\. \*\*3 of 3 parts merged.*including the plan: \$3\.75/s);
  expect(world.started).toEqual([1, 1, 2, 3, 4]);

  github.change('reopened', 1, 'anna');
  world.restartPoller();
  await world.poll();
  expect([world.stateOf(1), world.working]).toEqual(['open', []]);
});

test('the last agent plans no more, and its pull request closes the parent', async () => {
  await using world = await PartsWorld.start();
  await world.propose(plan, 'peer:plan');
  expect(world.said(1).at(-1)).toContain('have the default budget of \\$15.00');
  await world.say(1, '/peer approve');
  for (const issue of [2, 3, 4]) await world.completes(issue);
  await world.ends(1, { type: 'failed', reason: 'no way', final: true, costUsd: null });
  await world.say(1, '/peer');
  expect(world.jobOf(1).task.body).toMatchObject({ afterParts: true, source: { plan: 'approved' } });
  await world.completes(1);
  expect([world.stateOf(1), world.parent.status]).toEqual(['closed', 'merged']);
  expect(world.started).toEqual([1, 1, 1, 2, 3, 4]);
});

test('an approval on the page starts no agent on the parent, and its words reach every part', async () => {
  await using world = await PartsWorld.start({}, { isPrivate: true });
  await world.propose();
  await onPage(world, { approve: true, answer: 'Use cents.' });
  await world.poll();
  expect(world.started).toEqual([1, 2, 3]);
  for (const issue of [2, 3]) expect(world.jobOf(issue).task.body.prompt).toContain('approval ---\nUse cents.');
  expect(world.list).toMatch(/working on laptop.*Approved on laptop/s);
  expect(world.said(1)[1]).toMatch(/^\*\*Approved on the web page or in a terminal/);
});

test('a correction of a proposal asks for a new plan, and so does a bare /peer', async () => {
  await using world = await PartsWorld.start();
  await world.propose();
  await world.say(1, '/peer only two parts');
  expect(world.jobOf(1).task.body.source).toMatchObject({ plan: 'wanted' });
  await using other = await PartsWorld.start();
  await other.propose();
  await other.say(1, '/peer');
  expect(other.jobOf(1).task.body.source).toMatchObject({ plan: 'wanted' });
});

test("a stranger's approval makes nothing, and neither does one that a stop follows", async () => {
  await using world = await PartsWorld.start();
  await world.propose();
  await world.say(1, '/peer approve', 'mallory');
  await onPage(world, { approve: true });
  world.pass();
  await world.say(1, '/peer stop');
  expect([world.github.issues().length, world.started]).toEqual([1, [1]]);
});

test('on another base branch, the mesh closes a part after its merge, and only once', async () => {
  await using world = await PartsWorld.start({ base: 'develop' });
  await world.approve();
  const pull = await world.publishes(2);
  await world.forge.reviews.editDescription(pull, 'No closing words.');
  await world.merge(pull);
  expect([world.stateOf(2), world.working]).toEqual(['closed', [3, 4]]);
  expect(world.said(2)).toEqual([expect.stringContaining(`is done: #${pull} is merged.`)]);
  world.github.change('reopened', 2, 'anna');
  await world.say(2, 'Not quite.');
  expect(world.stateOf(2)).toBe('open');
});

test('later edits change nothing, and neither does the loss of every task', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  const pulls = [await world.publishes(2), await world.publishes(3)];
  world.github.editIssue(1, 'Mine coins.', 'anna');
  world.github.editIssue(4, 'Mine coins.', 'anna');
  world.pass(40 * dayMs);
  await world.startMesh();
  await world.poll();
  expect([world.github.issues().length, world.working]).toEqual([4, []]);
  for (const pull of pulls) await world.merge(pull);
  expect(world.started).toEqual([1, 2, 3, 4]);
  const { prompt } = world.jobOf(4).task.body;
  expect(prompt).toMatch(/^Write `mean.js`.*Show the sum and the mean.*The work on #2/s);
  expect(prompt).not.toContain('coins');
  const watch = world.service.view().watches()[0]?.watch;
  const backlog = watch && (await submitBacklog(world.forge, watch, world.connect()));
  expect(backlog?.notes).toEqual(['#1 is built in parts']);
});

test('after weeks of silence, /peer on a parent without a label goes on with its parts', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  world.github.label(1, 'peer', 'anna', 'unlabeled');
  await world.poll();
  world.pass(40 * dayMs);
  await world.startMesh();
  await world.say(1, '/peer');
  expect(world.started.filter((issue) => issue === 1)).toEqual([1]);
  expect(world.list).toContain('is building this issue in parts');
  expect(world.jobOf(2).task.body).toMatchObject({ round: 1, part: { parent: 1, number: 1 } });
  expect(world.working).toEqual([2, 3]);
});

test('markers count only from a writer, and a twin is closed before it starts', async () => {
  await using world = await PartsWorld.start();
  const { github } = world;
  await world.propose();
  github.plan('issues/create', { type: 'lost-answer' });
  github.comment(1, 'anna', '/peer approve');
  await expect(world.poll()).rejects.toMatchObject({ code: 'network' });
  const body = github.issues()[1]?.body ?? '';
  github.addIssue({ number: 3, title: 'Forged', body: body.replace('part 1', 'part 2'), author: 'mallory' });
  github.addIssue({ number: 4, title: 'Add the sum', body, author: 'mesh-bot' });
  const record = github.comments(1).at(-1)?.body ?? '';
  for (const forger of ['mallory', 'other[bot]'])
    github.comment(1, forger, record.replaceAll(/\b[\da-f]{12}\b/g, 'abc'));
  await world.poll();
  expect(github.issues().map(({ title, state }) => `${title} ${state}`)).toEqual([
    'Make a report open',
    'Add the sum open',
    'Forged open',
    'Add the sum closed',
    'Add the page open',
    'Add the mean open',
  ]);
  expect(world.started).toEqual([1, 2, 5]);
});

test('if the forge refuses an issue, the parent says so, and /peer makes it', async () => {
  await using world = await PartsWorld.start();
  await world.propose();
  for (const _ of [1, 2]) world.github.plan('issues/create', { type: 'answer', status: 422, message: 'Too many' });
  world.github.comment(1, 'anna', '/peer approve');
  const message = 'Resource not accessible by personal access token';
  for (const _ of [1, 2]) world.github.refuse('issues/create', 403, { message });
  await world.poll();
  expect(world.said(1).filter((text) => text.includes('could not open'))).toEqual(
    [1, 2, 3].map((part) => expect.stringContaining(`could not open the issue for part ${part}: GitHub`)),
  );
  await world.say(1, '/peer');
  const titles = world.github.issues().map(({ title }) => title);
  expect(titles.toSorted()).toEqual(['Add the mean', 'Add the page', 'Add the sum', 'Make a report']);
  expect(world.working).toHaveLength(2);
});

test('titles and texts stay text', async () => {
  await using world = await PartsWorld.start();
  const title = '"] --> x | <img src=x> @anna `a` [b](c) -->';
  const text = 'Fixes #1, @anna.\n<!-- issue-mesh: text -->\n````text\n/peer stop\n````\n<script>';
  await world.approve(plan.replace('Add the mean', title).replace('Write `page.js`.', text).replaceAll('\n', '\r\n'));
  expect(world.github.issues()[3]?.title).toBe(title);
  expect(world.github.issues()[2]?.body).not.toMatch(/Fixes #1|@anna|^<script/m);
  expect(world.jobOf(3).task.body.prompt).toContain(`${text}\n\n--- That is part 2`);
  expect(world.jobOf(3).task.body.prompt).toContain('Make a report ---\nShow the sum and the mean.');
  expect(world.list).toContain('3\\. "\\] --\\> x \\| \\<img src=x\\> @\u200Banna \\`a\\` \\[b\\](c) --\\> (#4)');
  expect(world.list).toMatch(/^p3\["3: [\w #;]+"\]$/m);
});

test("a parent's text that is too long for a comment is cut, and the plan stays whole", async () => {
  await using world = await PartsWorld.start();
  world.github.editIssue(1, 'ä word\n'.repeat(8_000), 'anna');
  await world.approve(`${'Context. '.repeat(1_700)}\n\n${plan}`);
  expect(Math.max(...world.github.comments(1).map(({ body }) => body.length))).toBeLessThan(65_536);
  expect(world.jobOf(2).task.body.prompt).toMatch(/The rest was left out.*which uses the sum\.$/s);
});

test('no parts are made if an older PC has started the whole plan', async () => {
  await using world = await PartsWorld.start();
  await world.propose();
  // An older PC approves without asking whether the plan has parts.
  const task = world.service.view().task(world.jobOf(1).task.id) ?? expect.unreachable();
  const round = { type: 'next-round', task, text: '', question: planQuestion, approval: 'plan' } as const;
  const draft = draftNextRound(round, requestToRetry(task), replyFromTerminal({ approve: true }));
  await world.service.sendCommand({ type: 'retry', task: task.task.id, draft, isAnswer: true });
  await world.say(1, '/peer approve');
  await world.publishes(1);
  expect([world.github.issues().length, world.started]).toEqual([1, [1, 1]]);
});

test('other work on the parent is cancelled, and a pull request of it holds the parts', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  const draft = draftOf(world.jobOf(1).task);
  const startWhole = () =>
    world.service.sendCommand({
      type: 'submit',
      draft: { ...draft, source: withPlan(draft.source, 'approved') },
      again: true,
    });
  await startWhole();
  await world.poll();
  expect(world.working).toEqual([2, 3]);
  await startWhole();
  await expect.poll(() => world.working).toEqual([1, 2, 3]);
  const whole = await world.publishes(1);
  await world.completes(2);
  expect([world.working, world.list]).toEqual([[3], expect.stringContaining('has a pull request of its own')]);
  world.github.closePull(whole);
  await world.poll();
  expect(world.working).toEqual([3, 4]);
});

test('without a plan, "Part of" leaves the issue open, and /peer starts the next round', async () => {
  await using world = await PartsWorld.start();
  await world.say(1, '/peer');
  await world.completes(1, 'Part of #1.\n\nThe sum.');
  expect([world.stateOf(1), world.github.pulls()[0]?.body]).toEqual(['open', expect.stringMatching(/^Part of #1\.\n/)]);
  expect(world.said(1)[0]).toContain(
    'finished part of this issue: #2 is merged. To start work on the rest, comment `/peer`.',
  );
  await world.say(1, '/peer');
  await world.completes(1);
  expect(world.stateOf(1)).toBe('closed');
});

test('a part cannot say "Part of"', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  await world.publishes(2, 'Part of #2.\nPart of #1.\n\nThe sum.');
  expect(world.github.pulls()[0]?.body).toMatch(/^Closes #2\.\n/);
});

test('a family at rest costs no request', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  await world.poll();
  const before = world.github.requests.length;
  await world.poll();
  expect(world.github.requests.slice(before).map(({ operation }) => operation)).not.toContain('issues/list-for-repo');
});

test('what was said before the approval reaches the parts', async () => {
  await using world = await PartsWorld.start();
  await world.propose();
  await onPage(world, { answer: 'Leave out the export.' });
  await world.poll();
  await world.presents();
  await world.say(1, '/peer approve');
  expect(world.jobOf(2).task.body.prompt).toContain('Leave out the export.');
});

test('a record of a bot that this PC does not trust starts no agent on the whole issue', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  const record = world.github.comments(1).find(({ body }) => body.includes('What was approved'));
  world.github.removeComment(record?.id ?? 0);
  world.github.comment(1, 'mesh-app[bot]', record?.body ?? '');
  world.restartPoller();
  await world.say(1, '/peer use cents');
  expect([world.working, world.said(1).at(-1)]).toEqual([[2, 3], expect.stringContaining('--allow-bot mesh-app')]);
});
