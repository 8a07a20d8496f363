// @module-tag slow
// @module-tag ci

import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createIssueRequest, createPromptRequest } from '../../../src/daemon/requests/draft.ts';
import type { Advert } from '../../../src/protocol/mesh/hello.ts';
import { cancel, initialState } from '../../../src/protocol/state.ts';
import type { Draft } from '../../../src/protocol/task/draft.ts';
import { type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { recheckHint } from '../../../src/view/task/follow-ups.ts';
import { endedAs, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { GitCalls } from '../../support/git/git-calls.ts';
import { startGitServer } from '../../support/git/git-server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { CliWorld } from '../world.ts';

const view = makeView('Fix it');
let world: CliWorld;
let service: FakeService;
let github: FakeGitHub;

beforeEach(async () => {
  world = new CliWorld();
  service = new FakeService(view);
  service.reply = () => ({ type: 'submitted', task: view.task.id });
  await world.serve(service);
  const gitDir = makeBareRepository(join(world.folder, 'r.git'), { 'web/a.txt': 'a' });
  const issues = [
    { number: 7, title: 'Fix it' },
    { number: 8, title: 'Fix that' },
    { number: 9, title: 'Fixed long ago', state: 'closed' as const },
    { number: 10, title: 'Build on it', blockedBy: [7, 9] },
  ];
  github = await startFakeGitHub({
    repositories: [
      { owner: 'acme', name: 'widgets', gitDir, issues },
      { owner: 'ann', name: 'widgets', gitDir, forkOf: 'acme/widgets' },
    ],
    tokens: ['t', { token: 'of-a-contributor', login: 'ann', rights: 'read' }],
  });
});
afterEach(async () => {
  await github.close();
  await world[Symbol.asyncDispose]();
});

const submit = (line: string, env = {}) =>
  world.run(['submit', ...line.split(' ')], { GITHUB_API_URL: github.apiUrl, GITHUB_TOKEN: 't', ...env });

it('many issues need one look at the clone and at the repository, and show their progress', async () => {
  git(world.folder, 'init', '--quiet');
  git(world.folder, 'remote', 'add', 'origin', 'https://github.com/acme/widgets.git');
  const numbers = Array.from({ length: 21 }, (_, index) => index + 100);
  for (const number of numbers) github.addIssue({ number, title: 'Fix more' });
  using calls = new GitCalls();
  const measure = async (line: string) => {
    const requestCount = github.requests.length;
    expect(await submit(line, { PATH: process.env.PATH })).toBe(0);
    const lookups = github.requests.slice(requestCount).filter(({ operation }) => operation === 'repos/get-branch');
    return [calls.take().length, lookups.length];
  };
  await measure('7');
  const forOne = await measure('8');
  expect(Math.min(...forOne)).toBeGreaterThan(0);
  expect(await measure(numbers.join(' '))).toEqual(forOne);
  expect(world.stderr).toContain('read 20 of 21 issues …');
});

it('the specialty is named on standard error', async () => {
  service.change(
    makeView('Fix it', {}, { requires: { specialties: ['backend'], explicit: false, reason: 'label api' } }),
  );
  const [task = view.task.id] = [...service.views.keys()].slice(-1);
  service.reply = () => ({ type: 'submitted', task });
  await submit('7 --repo acme/widgets');
  expect([world.stdout, world.stderr.join()]).toEqual([
    [task.slice(0, 8)],
    expect.stringContaining('\nspecialty: backend (label api)\n'),
  ]);
});

describe('a missing branch or folder is reported before anything is submitted', () => {
  it.each([
    ['--prompt x --repo ./r.git --base next', /r\.git has no branch next: check --base$/],
    ['--prompt x --repo ./r.git --path app', /r\.git has no folder app: check --path$/],
    ['--prompt x --repo acme/widgets --base next', /acme\/widgets has no branch next: check --base$/],
    ['--issue 7 --repo acme/widgets --base next', /acme\/widgets has no branch next: check --base$/],
    ['--issue 7 --repo acme/widgets --path app', /acme\/widgets has no folder app: check --path$/],
  ])('peer submit %s', async (line, message) => {
    expect(await submit(line)).toBe(2);
    expect(world.stderr).toEqual([expect.stringMatching(message)]);
    expect([world.stdout, service.commands]).toEqual([[], []]);
  });
});

describe('a contributor with a fork learns what works', () => {
  it("the number of the project's issue leads to the project", async () => {
    expect(await submit('7 --repo ann/widgets')).toBe(2);
    expect(world.stderr).toEqual([
      expect.stringMatching(/no issue 7: it is a fork of acme\/widgets\..*acme\/widgets#7/),
    ]);
  });

  it('a prompt is submitted, with a note that its pull request stays in the fork', async () => {
    expect(await submit('--prompt x --repo ann/widgets')).toBe(0);
    expect(world.stderr[0]).toMatch(/^note: ann\/widgets is a fork, so the pull request opens there\..*acme\/widgets$/);
  });

  it("the project's issue is submitted, with a note that a fork is not enough", async () => {
    expect(await submit('acme/widgets#7', { GITHUB_TOKEN: 'of-a-contributor' })).toBe(0);
    expect(world.stderr[0]).toMatch(
      /^note: this account cannot push to acme\/widgets, .* cannot publish through a fork/,
    );
  });
});

it('an empty argument, as an unset variable in a script gives, is an error', async () => {
  expect(await world.run(['submit', ''])).toBe(2);
  expect(world.stderr).toHaveLength(1);
});

it('outside of a repository, the error says where to go', async () => {
  const wanted = createPromptRequest(world.context(), 'x', { priority: 'normal' });
  await expect(wanted).rejects.toThrow(/^a prompt needs a repository: go to your clone, or add --repo OWNER\/NAME$/);
});

it('for a repository without a remote, the error suggests `--repo .`', async () => {
  git(world.folder, 'init', '--quiet');
  const wanted = createPromptRequest(world.context(), 'x', { priority: 'normal' });
  await expect(wanted).rejects.toThrow(/^this repository has no remote named origin: add --repo \. to use/);
});

const submitted = () => service.commands.flatMap((one) => (one.type === 'submit' ? [one.draft] : []));

describe('the page of a folder', () => {
  const page = 'https://github.com/acme/widgets/tree/fix/x/web';

  it('names the branch, whose name may contain slashes, and the folder', async () => {
    git(join(world.folder, 'r.git'), 'branch', 'fix/x');
    expect(await submit(`--prompt x --repo ${page}`), world.stderr.join()).toBe(0);
    expect(submitted()).toMatchObject([{ base: 'fix/x', path: 'web' }]);
    expect(await submit(`--prompt x --repo ${page} --base main`)).toBe(0);
    expect(submitted()).toMatchObject([{}, { base: 'main', path: null }]);
  });

  it('that does not exist is reported', async () => {
    expect(await submit(`--prompt x --repo ${page}`)).toBe(2);
    expect(world.stderr).toEqual(['peer: acme/widgets has no branch fix: check --base']);
  });
});

describe('several tasks at once', () => {
  it.each([
    '--issue 7 --issue 8 --repo acme/widgets',
    '--issue 7,8 --repo acme/widgets',
    '7 #8 --repo acme/widgets',
    'acme/widgets#7 acme/widgets#8 acme/widgets#7',
  ])('are submitted by: peer submit %s', async (line) => {
    expect(await submit(line), world.stderr.join('\n')).toBe(0);
    expect(submitted().map(({ key }) => key)).toEqual(['github:acme/widgets#7', 'github:acme/widgets#8']);
    expect(world.stdout).toHaveLength(2);
  });

  it('say how many are left if the mesh takes no more', async () => {
    const known = makeView('Fix the greeting');
    service.views.set(known.task.id, known);
    const full = { type: 'refused', reason: '500 tasks are open', full: true } as const;
    service.reply = () => (service.commands.length === 1 ? { type: 'submitted', task: known.task.id } : full);
    expect(await submit('7 8 10 --repo acme/widgets')).toBe(1);
    expect(world.stdout).toEqual([known.task.id.slice(0, 8)]);
    expect(world.stderr.at(-1)).toMatch(
      /^peer: 2 of 3 tasks were not submitted, starting with ".+": 500 tasks are open$/,
    );
  });

  it('are not submitted at all if one of them is invalid', async () => {
    expect(await submit('7 8 77 --repo acme/widgets')).toBe(2);
    expect(world.stderr).toEqual([expect.stringMatching(/^peer: acme\/widgets has no issue 77: /)]);
    expect(service.commands).toEqual([]);
  });
});

it.each([
  ['no remote', null],
  ['a remote on another server', 'https://git.example.test/acme/widgets.git'],
])('for an issue in a repository with %s, the error suggests a prompt', async (_, remote) => {
  git(world.folder, 'init', '--quiet');
  if (remote !== null) git(world.folder, 'remote', 'add', 'origin', remote);
  const wanted = createIssueRequest(world.context(), '7', { priority: 'normal' });
  await expect(wanted).rejects.toThrow('To work without GitHub, run `peer run --prompt "…" --repo .`');
});

it.each(['run', 'submit', 'retry', 'answer'])('the help of `peer %s` says what exit code 0 means', async (command) => {
  await world.run([command, '--help']);
  const help = world.stdout.join(' ').replaceAll(/\s+/g, ' ');
  expect(help).toContain('exit code 0 means that the task has a result, even if its checks fail');
  expect(help).toContain('--json | tail -n 1 | jq -e .result.verified');
});

it('an issue needs a repository on the GitHub server in use, which the error names', async () => {
  const env = { GITHUB_SERVER_URL: 'https://git.company.test' };
  expect(await submit('7 --repo https://github.com/acme/widgets', env)).toBe(2);
  expect(world.stderr).toEqual([
    'peer: issue 7 needs a repository on https://git.company.test, and https://github.com/acme/widgets is not there: give --repo OWNER/NAME, or --prompt instead of the issue',
  ]);
  expect(await submit('7 --repo https://gitea.test/acme/widgets', { GITHUB_SERVER_URL: 'https://github.com' })).toBe(2);
  expect(world.stderr.at(-1)).toContain('set GITEA_SERVER_URL');
  git(world.folder, 'init', '--quiet', 'app');
  expect(await submit(`7 --repo ${world.folder}/app`)).toBe(2);
  expect(world.stderr.at(-1)).toContain('/app is a local folder: give --repo OWNER/NAME');
});

it.each(['t', ''])('an issue that others block is submitted with a note, also without a login (%j)', async (token) => {
  expect(await submit('10 --repo acme/widgets', { GITHUB_TOKEN: token })).toBe(0);
  expect(world.stderr).toContain('note: issue #10 is blocked by #7, but the work starts anyway');
  expect(service.commands).toMatchObject([{ type: 'submit' }]);
});

it('an issue with an open pull request of somebody else is submitted with a note', async () => {
  git(join(world.folder, 'r.git'), 'branch', 'fix', 'main');
  const number = github.openPull({ title: 'Fix it', body: 'Closes #7', head: 'fix', base: 'main' });
  expect(await submit('7 --repo acme/widgets')).toBe(0);
  expect(world.stderr).toContain(`note: #${number} would close issue #7 already, but the work starts anyway`);
});

it.each([true, false])('--again warns that it opens a second pull request, if verified is %s', async (verified) => {
  const pullRequest = { number: 12, url: 'https://github.com/acme/widgets/pull/12', state: 'open' } as const;
  const state = endedAs({ type: 'done', result: { branch: 'peer/issue-7', commit: null, pullRequest, verified } });
  const done = makeView('Fix it', { state }, { key: 'github:acme/widgets#7' as TaskKey });
  service.views.set(done.task.id, done);
  expect(await submit('7 --repo acme/widgets --again')).toBe(0);
  expect(world.stderr).toContain(
    `note: pull request #12 stays as it is, and this work opens another one, without its follow-ups: \`peer answer ${done.task.id.slice(0, 8)} TEXT\` continues it instead. ${recheckHint}`,
  );
  expect(service.commands).toMatchObject([{ type: 'submit', again: true }]);
});

describe('a closed issue', () => {
  it('is submitted only with --again', async () => {
    expect(await submit('9 --repo acme/widgets')).toBe(2);
    expect(world.stderr).toEqual(['peer: acme/widgets#9 is closed: add --again to work on it anyway']);
    expect(service.commands).toEqual([]);
    expect(await submit('9 --repo acme/widgets --again')).toBe(0);
    expect(service.commands).toMatchObject([{ type: 'submit', again: true }]);
  });

  it('that has a task already prints the id of that task', async () => {
    const known = makeView('Fixed long ago', {}, { key: 'github:acme/widgets#9' as TaskKey });
    service.views.set(known.task.id, known);
    service.reply = () => ({ type: 'existing', task: known.task.id, ended: false });
    expect(await submit('9 --repo acme/widgets')).toBe(0);
    expect(world.stdout).toEqual([known.task.id.slice(0, 8)]);
  });
});

describe('standard input', () => {
  it.each(['--prompt - --repo ./r.git', '--file - --repo ./r.git', '- --repo ./r.git'])(
    'is the prompt for: peer submit %s',
    async (line) => {
      world.input = '\ufeffFix the greeting\r\nIt says "helo".\r\n';
      expect(await submit(line), world.stderr.join('\n')).toBe(0);
      expect(submitted()).toMatchObject([{ title: 'Fix the greeting', prompt: 'Fix the greeting\nIt says "helo".\n' }]);
    },
  );

  it('is the prompt for: peer run --prompt -', async () => {
    const state = cancel(initialState, 'enough', null, wallMs(1));
    const ended = makeView('Fix it', { state });
    service.views.set(ended.task.id, ended);
    service.reply = () => ({ type: 'submitted', task: ended.task.id });
    world.input = 'Fix the greeting';
    const line = ['run', '--prompt', '-', '--repo', './r.git', '--command', './agent.sh'];
    expect(await world.run(line), world.stderr.join('\n')).toBe(3);
    expect(submitted()).toMatchObject([{ prompt: 'Fix the greeting' }]);
    expect(world.stderr[0]).toMatch(/^note: --command has no effect, because the running peer uses its own settings/);
  });

  it('that is empty is rejected', async () => {
    expect(await submit('--prompt - --repo ./r.git')).toBe(2);
    expect(world.stderr).toEqual([expect.stringMatching(/the prompt is empty/)]);
  });
});

describe('a task is submitted', () => {
  it('with a note if its budget has no effect', async () => {
    expect(await submit('--prompt x --repo ./r.git --budget-usd 2')).toBe(0);
    expect(world.stderr).toEqual([
      expect.stringMatching(/^note: --budget-usd has no effect: /),
      expect.stringMatching(/^submitted: /),
    ]);
  });

  it.each(['--prompt x --repo ./r.git --base main --path web', '--issue 7 --repo acme/widgets --base main --path web'])(
    'if its branch and folder exist: %s',
    async (line) => {
      expect(await submit(line)).toBe(0);
      expect(world.stderr).toEqual([expect.stringMatching(/^submitted: /)]);
      expect(service.commands).toHaveLength(1);
    },
  );

  it('with a note if GitHub cannot be reached for a check', async () => {
    expect(await submit('--prompt x --repo acme/widgets', { GITHUB_API_URL: 'http://127.0.0.1:1' })).toBe(0);
    expect(world.stderr).toEqual([
      expect.stringMatching(/^note: could not check the repository: GitHub cannot be reached/),
      expect.stringMatching(/^submitted: /),
    ]);
    expect(service.commands).toHaveLength(1);
  });

  it.each([
    [
      'acme/gadgets',
      /^(?:note|peer): GitHub cannot find acme\/gadgets \(404\): check the name, and that the token has read access/,
    ],
    ['GIT/s.git', /^(?:note|peer): there is no repository at http.*s\.git: check the URL/],
  ])('with a note if this PC has no access to %s, unless there is no other peer', async (repo, reason) => {
    await using git = await startGitServer({ root: world.folder });
    const line = `--prompt x --repo ${repo.replace('GIT', git.origin)}`;
    expect(await submit(line)).toBe(0);
    expect(world.stderr).toEqual([expect.stringMatching(reason), expect.stringMatching(/^submitted: /)]);
    expect(world.stderr[0]).toMatch(/; submitting it anyway, because another peer may have access$/);
    const [self] = service.peers();
    service.peers = () => (self === undefined ? [] : [self]);
    expect(await submit(line)).toBe(2);
    expect(world.stderr.slice(2)).toEqual([expect.stringMatching(reason)]);
    expect(service.commands).toHaveLength(1);
  });

  it('without asking GitHub anything twice', async () => {
    expect(await submit('--issue 7 --repo acme/widgets')).toBe(0);
    const asked = github.requests.map(({ operation }) => operation);
    expect(asked).toEqual([...new Set(asked)]);
  });

  describe('with a note if no PC can take it', () => {
    const advertise = (changes: Partial<Advert>) => {
      const peers = service.peers().map((one) => ({ ...one, connected: true, advert: { ...one.advert, ...changes } }));
      service.peers = () => peers;
    };
    const replyWith = (changes: Partial<Draft>) => {
      const task = makeView('Fix it', { electors: view.electors.map((one) => ({ ...one, reachable: true })) }, changes);
      service.views.set(task.task.id, task);
      service.reply = () => ({ type: 'submitted', task: task.task.id });
    };
    const noLogin = { unavailable: null, noGitHub: { code: 'no-token' } } as const;

    it('because all lack a GitHub login', async () => {
      advertise(noLogin);
      replyWith({ repository: { type: 'github', owner: 'acme', name: 'widgets' } });
      expect(await submit('7 --repo acme/widgets')).toBe(0);
      expect(world.stderr).toEqual([
        expect.stringMatching(/^submitted: /),
        'note: the task is waiting: alpha and beta have no GitHub token (start the peer there with a GITHUB_TOKEN)',
      ]);
      expect(await submit('7 --repo acme/widgets --json')).toBe(0);
      expect(JSON.parse(world.stdout.at(-1) ?? '')).toMatchObject({
        stalled: expect.stringMatching(/^alpha and beta/),
      });
      expect(world.stderr).toHaveLength(2);
    });

    it('because none has its specialties', async () => {
      advertise({});
      replyWith({ requires: { specialties: ['rust'], explicit: true, reason: '' } });
      expect(await submit('--prompt x --repo ./r.git --requires rust')).toBe(0);
      expect(world.stderr[1]).toMatch(
        /^note: the task is waiting: alpha and beta do not offer rust\. Start a peer with `peer start --spec/,
      );
    });

    it('but not if one can', async () => {
      advertise(noLogin);
      expect(await submit('--prompt x --repo ./r.git')).toBe(0);
      expect(world.stderr).toEqual([expect.stringMatching(/^submitted: /)]);
    });
  });
});
