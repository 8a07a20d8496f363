import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createDraftBuilder } from '../../../src/daemon/requests/tasks.ts';
import { stubControlDeps } from '../../../src/peer/control/app.ts';
import { ControlClient } from '../../../src/peer/control/client.ts';
import type { Reply, TaskView } from '../../../src/peer/core/step/io.ts';
import { socketPath } from '../../../src/peer/home/socket.ts';
import { cancel, setPriority } from '../../../src/protocol/state.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import { alpha, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { CliWorld } from '../world.ts';

const made = makeView('Fix it');
const key = issueKey({ owner: 'acme', name: 'widgets' }, 7);
const view: TaskView = { ...made, task: { ...made.task, body: { ...made.task.body, key, model: 'opus' } } };
const task = view.task.id;
let world: CliWorld;
let service: FakeService;
let github: FakeGitHub;
let leaderReply: Reply;

const env = () => ({ GITHUB_API_URL: github.apiUrl, GITHUB_TOKEN: 't' });

beforeEach(async () => {
  world = new CliWorld();
  service = new FakeService(view);
  leaderReply = { type: 'prioritized' };
  service.reply = (command) => {
    if (command.type !== 'prioritize') return { type: 'existing', task, ended: false };
    if (leaderReply.type === 'prioritized')
      service.views.set(task, { ...view, state: setPriority(view.state, command.priority) });
    return leaderReply;
  };
  const gitDir = makeBareRepository(join(world.folder, 'r.git'), { 'a.txt': 'a' });
  const issues = [
    { number: 7, title: 'Fix it' },
    { number: 8, title: 'Customers are charged twice', labels: ['priority-low', 'P0'] },
  ];
  github = await startFakeGitHub({ repositories: [{ owner: 'acme', name: 'widgets', gitDir, issues }], tokens: ['t'] });
  await world.serve(service, { ...stubControlDeps, createDraft: createDraftBuilder(world.context(env()), service) });
});
afterEach(async () => {
  await github.close();
  await world[Symbol.asyncDispose]();
});

const submit = (line: string) => world.run(['submit', '--repo', 'acme/widgets', ...line.split(' ')], env());
const post = (fields: object) =>
  new ControlClient(socketPath({ folder: world.home })).call('submit', {
    body: { issue: 7, repo: 'acme/widgets', ...fields },
  });
const changes = () => service.commands.filter(({ type }) => type === 'prioritize');
const submittedPriorities = () =>
  service.commands.flatMap((command) => (command.type === 'submit' ? command.draft.priority : []));

it("a new task has the priority of the issue's labels, unless one is given", async () => {
  service.reply = () => ({ type: 'submitted', task });
  for (const line of ['7', '8', '8 --priority normal']) expect(await submit(line)).toBe(0);
  for (const fields of [{}, { issue: 8 }, { issue: 8, priority: 'normal' }]) await post(fields);
  expect(submittedPriorities()).toEqual(['normal', 'high', 'normal', 'normal', 'high', 'normal']);
});

it('`--priority` changes the waiting task', async () => {
  expect(await submit('7 --priority high')).toBe(0);
  expect(changes()).toEqual([{ type: 'prioritize', task, priority: 'high' }]);
  expect([world.stdout, world.stderr[0]]).toEqual([
    [task.slice(0, 8)],
    expect.stringMatching(/ now has high priority$/),
  ]);
});

it('`priority` in the API changes the waiting task, and the response shows it', async () => {
  expect(await post({ priority: 'low' })).toMatchObject({ type: 'existing', view: { priority: 'low' } });
});

it('only a priority that is given changes the task, also back to normal', async () => {
  service.views.set(task, { ...view, state: setPriority(view.state, 'high') });
  await submit('7');
  await post({});
  await submit('7 --priority high');
  expect(changes()).toEqual([]);
  await submit('7 --priority normal');
  expect(changes()).toMatchObject([{ priority: 'normal' }]);
});

it('a change that no leader confirms fails, and says why', async () => {
  const message = /not changed: too few of the PCs/;
  leaderReply = { type: 'priority-unchanged' };
  expect(await submit('7 --priority high')).toBe(1);
  expect(world.stderr[0]).toMatch(message);
  await expect(post({ priority: 'high' })).rejects.toMatchObject({
    code: 'conflict',
    message: expect.stringMatching(message),
  });
});

it('the other options that are given, and that the task does not have, are named', async () => {
  expect(await submit('7 --model opus --timeout 5m --label docs --plan')).toBe(0);
  expect(world.stderr[0]).toMatch(/^note: .*: --plan, --label and --timeout are ignored, because the task exists/);
  expect((await post({ model: 'haiku' })).notes).toEqual([expect.stringMatching(/^"model" is ignored/)]);
});

it('a plain repetition names nothing', async () => {
  await submit('7');
  expect([world.stderr.join('\n'), (await post({})).notes]).toEqual([
    expect.not.stringContaining('ignored'),
    undefined,
  ]);
});

it('the next round inherits a changed priority', async () => {
  const story = [{ at: wallMs(1), by: alpha, event: 'priority', detail: '' }];
  service.views.set(task, { ...view, story, state: cancel(setPriority(view.state, 'high'), 'no', null, wallMs(2)) });
  service.reply = () => ({ type: 'submitted', task });
  await submit('7 --again');
  await post({ again: true });
  await submit('7 --again --priority low');
  expect(submittedPriorities()).toEqual(['high', 'high', 'low']);
});
