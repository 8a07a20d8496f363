import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { createDraftBuilder } from '../../../src/daemon/requests/tasks.ts';
import { createControlApp, stubControlDeps } from '../../../src/peer/control/app.ts';
import { CliWorld } from '../../cli/world.ts';
import { FakeService, makeView } from '../../peer/control/fake-service.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { makeBareRepository } from '../../support/git/repository.ts';

const view = makeView('Fix it');
const world = new CliWorld();
let github: FakeGitHub;
let service: FakeService;

beforeAll(async () => {
  mkdirSync(world.home);
  const gitDir = makeBareRepository(join(world.folder, 'r.git'), { 'web/a.txt': 'a' });
  const issues = [
    { number: 7, title: 'Fix it', labels: ['frontend'] },
    { number: 9, title: 'Fixed long ago', state: 'closed' as const },
  ];
  github = await startFakeGitHub({ repositories: [{ owner: 'acme', name: 'widgets', gitDir, issues }], tokens: ['t'] });
});
beforeEach(() => {
  service = new FakeService(view);
  service.reply = () => ({ type: 'submitted', task: view.task.id });
});
afterAll(async () => {
  await github.close();
  world[Symbol.dispose]();
});

async function post(body: unknown): Promise<{ readonly status: number; readonly answer: unknown }> {
  const context = world.context({
    GITHUB_API_URL: github.apiUrl,
    GITHUB_SERVER_URL: github.serverUrl,
    GITHUB_TOKEN: 't',
  });
  const app = createControlApp(service, () => {}, {
    ...stubControlDeps,
    createDraft: createDraftBuilder(context, service),
  });
  const response = await app.request('/api/tasks', { method: 'POST', body: JSON.stringify(body) });
  return { status: response.status, answer: await response.json() };
}
const drafts = () => service.commands.map((one) => one.type === 'submit' && one.draft);

describe('POST /api/tasks', () => {
  it.each([{ issue: 7, repo: 'acme/widgets' }, { issue: '#7', repo: 'acme/widgets' }, { issue: 'acme/widgets#7' }])(
    'accepts the issue %j',
    async (body) => {
      const { status, answer } = await post({ ...body, requires: ['backend'], priority: 'high', timeoutMs: 60_000 });
      expect([status, answer]).toEqual([201, expect.objectContaining({ type: 'submitted', task: view.task.id })]);
      expect(drafts()).toMatchObject([
        {
          key: 'github:acme/widgets#7',
          title: 'Fix it',
          requires: { specialties: ['backend'], explicit: true },
          priority: 'high',
          limits: { wallMs: 60_000 },
        },
      ]);
    },
  );

  it('accepts a prompt, even "-", which `peer submit` would take for standard input', async () => {
    expect(await post({ prompt: '-', repo: join(world.folder, 'r.git'), path: './web/' })).toMatchObject({
      status: 201,
    });
    expect(drafts()).toMatchObject([{ prompt: '-', path: 'web', repository: { type: 'path', host: service.self } }]);
  });

  it.each([
    [{}, 'the body: give either "issue" or "prompt"'],
    [{ issue: 7, prompt: 'x', repo: 'a/b' }, 'the body: give either "issue" or "prompt"'],
    [{ issue: 7 }, 'repo: name the repository, such as "acme/widgets"'],
    [{ prompt: 'x' }, 'repo: name the repository, such as "acme/widgets"'],
    [{ prompt: 'x', repo: './r.git' }, 'there is no folder /r.git: check "repo"'],
    [{ prompt: ' ', repo: 'acme/widgets' }, 'the prompt is empty: say what to do'],
    [{ prompt: 'x', repo: 'acme/widgets', path: '../x' }, /^path: expected a folder within the repository/],
    [{ prompt: 'x', repo: 'acme/widgets', base: 'next' }, 'acme/widgets has no branch next: check "base"'],
    [{ issue: 9, repo: 'acme/widgets' }, 'acme/widgets#9 is closed: add "again" to work on it anyway'],
    [{ issue: 77, repo: 'acme/widgets' }, /acme\/widgets/],
    [{ issue: 7, repo: 'acme/widgets', priority: 'urgent' }, /^priority: .*"low"\|"normal"\|"high"$/],
    [{ issue: 7, repo: 'acme/widgets', label: 'x' }, /"label"/],
    ['7', /^the body: /],
    [{ prompt: 'a\0b', repo: 'acme/widgets' }, 'prompt: contains a NUL character'],
  ])('rejects %j with one sentence', async (body, message) => {
    const text = typeof message === 'string' ? message : expect.stringMatching(message);
    expect(await post(body)).toEqual({ status: 400, answer: { error: { code: 'bad-request', message: text } } });
    expect(service.commands).toEqual([]);
  });
});

it('a mistake that somebody has made in config.json since the start is named, and is no bug of the peer', async () => {
  const file = join(world.home, 'config.json');
  writeFileSync(file, '{"labels": 5}');
  onTestFinished(() => rmSync(file));
  const message = expect.stringMatching(/^\S+config\.json:1: "labels": 5 is not valid: /);
  expect(await post({ prompt: 'x', repo: join(world.folder, 'r.git') })).toEqual({
    status: 409,
    answer: { error: { code: 'conflict', message } },
  });
});

it('`peer start --http` ends if its port is in use, before the PC makes or joins a mesh', async () => {
  const other = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => other.once('listening', resolve));
  const { port } = other.address() as AddressInfo;
  using starting = new CliWorld();
  const flags = ['--no-mdns', '--sandbox', 'off', '--command', 'true', '--http', `${port}`];
  expect(await starting.run(['start', ...flags])).toBe(2);
  expect(starting.stderr).toEqual([
    `peer: the HTTP API cannot listen on 127.0.0.1:${port}: another program uses that port: choose another one with --http`,
  ]);
  other.close();
});
