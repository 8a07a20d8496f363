// @module-tag slow

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { secrets } from '../../../../src/base/secrets/secrets.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import type { PeerId } from '../../../../src/protocol/values/ids.ts';
import { noSandbox } from '../../../../src/sandbox/sandbox.ts';
import { validMs } from '../../../agents/pc.ts';
import { person, savedWork } from '../../../agents/support.ts';
import { barePath } from '../../support.ts';
import { useSetup } from './support.ts';

const { pc, start, work, has } = useSetup();
const manifest = JSON.stringify({ name: 'x', version: '1.0.0', dependencies: { y: 'file:./y' } });
const locked = { 'package.json': manifest, 'package-lock.json': '{}\n', '.gitignore': 'node_modules\n' };

describe('the setup', () => {
  test('runs before the agent, which is told, and the log says how long it took', async () => {
    pc.personPushes(locked);
    // A later line replaces a progress report that is still throttled, so the install waits until its own is out.
    const seen = join(pc.folder, 'seen');
    has('npm', `until [ -e '${seen}' ]; do sleep 0.02; done; echo "npm $*"; mkdir node_modules`);
    const attempt = start({ executor: 'cat >&2; ls > b.txt; ls -d node_modules >> b.txt' });
    await attempt.said('setting up: npm ci');
    writeFileSync(seen, '');
    await attempt.published();
    const said = await attempt.log();
    expect(said).toMatch(/setting up: npm ci\nnpm ci\n.*set up in [\d.]+ s: npm ci\n.*the agent has started/);
    expect(said).toContain('- `npm ci` has already run here.');
    expect(pc.fileOf(pc.task(), 'b.txt')).toContain('node_modules');
  });

  test('that fails does not stop the agent, which is told what failed', async () => {
    pc.personPushes(locked);
    has('npm', 'echo "the lock file is @wrong" >&2; exit 3');
    const { published, log } = start({ executor: 'cat >&2; echo b > b.txt' });
    await published();
    const said = await log();
    expect(said).toMatch(/the setup failed after [\d.]+ s: `npm ci` ended with exit code 3/);
    expect(said).toMatch(
      /`npm ci` was run here before you started, and ended with exit code 3[\s\S]*```text\nthe lock file is @wrong\n```/,
    );
  });

  test('that takes too long is stopped, and the agent starts', async () => {
    const { published, log } = start({
      setup: { commands: { [pc.origin]: 'sleep 1000' } },
      body: { limits: { wallMs: 600_000, idleMs: 1_000, budgetUsd: null } },
    });
    await published();
    expect(await log()).toContain('`sleep 1000` was stopped after 1 s without output');
  });

  test('is skipped without its program', async () => {
    pc.personPushes({ Gemfile: '' });
    process.env.PATH = barePath(pc.folder);
    const { published, log } = start({});
    await published();
    expect(await log()).toContain('`bundle install` is skipped: it needs `bundle`, which is not on this PC');
  });

  test('comes from the settings, else from the repository’s own file, else from its lock files', async () => {
    has('npm', 'echo "npm $*"; mkdir -p node_modules');
    const own = {
      '.cursor/environment.json': '{ "name": "x", "install": "echo from the file; pwd", "terminals": [] }',
    };
    pc.personPushes({ ...locked, ...own, 'web/index.js': '' });
    let tasks = 0;
    const said = async (command?: string | false, isConfined = true): Promise<string> => {
      tasks += 1;
      const setup = command === undefined ? {} : { commands: { [pc.origin]: command } };
      const { published, log } = start({
        setup,
        options: isConfined ? { sandboxes: { name: 'test', open: () => ({ ...noSandbox, name: 'test' }) } } : {},
        body: { title: `Task ${tasks}`, path: 'web' },
        executor: 'echo b > b.txt',
      });
      await published();
      return log();
    };
    expect(await said('echo from the settings')).toMatch(/\nfrom the settings\n/);
    expect(await said()).toMatch(/\nfrom the file\n.*\/clone\n/);
    expect(await said(false)).not.toMatch(/set(ting)? up|npm ci/);
    // The file's command is written for a machine that is thrown away.
    expect(await said(undefined, false)).toMatch(/\nnpm ci\n/);
    pc.personPushes({ '.cursor/environment.json': '{ "snapshot": "x" }' });
    expect(await said()).toMatch(/\nnpm ci\n/);
  });

  test('runs once for the checks, while the agent works, and not again in the next task', async () => {
    pc.personPushes({ ...locked, 'package.json': JSON.stringify({ ...JSON.parse(manifest), scripts: { test: 'x' } }) });
    has('npm', `echo "npm $*"; mkdir -p node_modules; echo >> ${pc.folder}/calls; [ $1 = ci ] || echo ok 1`);
    const agent = `until [ $(wc -l < ${pc.folder}/calls) -gt 1 ]; do sleep 0.1; done`;
    const [first, second] = [await work(agent), await work(agent)];
    // The first task also counts the tests of the starting commit.
    expect([first.said('npm'), second.said('npm'), second.verified]).toEqual([
      ['ci', 'ci', 'test', 'test'],
      ['test'],
      true,
    ]);
  });

  test('does not run on a PC that leaves the task to one that can test it', async () => {
    const { reports, log } = start({
      setup: { commands: { [pc.origin]: 'echo prepared' } },
      job: { mustTest: true },
      body: { verify: 'nosuchtool' },
    });
    await reports.wait('refused');
    expect(await log()).not.toContain('prepared');
  });
});

describe('what the setup changes', () => {
  const setup = (): { readonly commands: Readonly<Record<string, string>> } => ({
    commands: {
      [pc.origin]: 'echo new > lock; echo x > made.txt; rm gone.txt; mkdir -p vendor/y; echo y > vendor/y/z',
    },
  });
  const files = { lock: 'old\n', 'gone.txt': 'here\n' };

  test.each([
    ['left as it is', ''],
    ['committed by the agent', '; git add --all; git commit -qm all'],
  ])('is not published, %s', async (_, commit) => {
    pc.personPushes(files);
    const { job, published } = start({ setup: setup(), executor: `cat lock > b.txt${commit}` });
    await published();
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'b.txt', 'gone.txt', 'lock']);
    expect([pc.fileOf(job.task, 'b.txt'), pc.fileOf(job.task, 'lock')]).toEqual(['new', 'old']);
  });

  test('is published where the agent has changed it again', async () => {
    pc.personPushes(files);
    const executor = 'echo mine >> lock; echo mine > made.txt';
    const { job, published } = start({ setup: setup(), executor });
    await published();
    expect(pc.filesOf(job.task)).toEqual(['a.txt', 'gone.txt', 'lock', 'made.txt']);
    expect(pc.fileOf(job.task, 'lock')).toBe('new\nmine');
  });

  test('is no work if the agent changes nothing', async () => {
    pc.personPushes(files);
    const { reports } = start({ setup: setup(), executor: 'true' });
    expect(await reports.wait('failed')).not.toHaveProperty('keptIn');
    expect(pc.clones()).toEqual([]);
  });

  test('is in no checkpoint, and the attempt that continues runs its own setup', async () => {
    pc.personPushes(files);
    const first = start({ setup: setup(), executor: 'echo b > b.txt; echo ready; sleep 60' });
    await first.said('ready');
    const checkpoint = await first.handedOver();
    if (checkpoint === null) throw new Error('no checkpoint');
    expect(pc.filesSaved(checkpoint)).toEqual(['a.txt', 'b.txt', 'gone.txt', 'lock']);
    const job = { attempt: 2, saved: savedWork(first.job.task, checkpoint) };
    const next = start({ setup: setup(), job, executor: 'cat lock > c.txt' });
    await next.published();
    expect(pc.filesOf(first.job.task)).toEqual(['a.txt', 'b.txt', 'c.txt', 'gone.txt', 'lock']);
    expect(pc.fileOf(first.job.task, 'lock')).toBe('old');
    expect(pc.fileOf(first.job.task, 'c.txt')).toBe('new');
  });

  test('is not published either by a task that continues what was kept on this PC', async () => {
    pc.personPushes(files);
    const token = `ghp_${'a1B2'.repeat(9)}`;
    secrets.register('a token', token);
    const first = start({ setup: setup(), executor: `echo ${token} > b.txt; echo ready; sleep 60` });
    await first.said('ready');
    expect(await first.handedOver()).toBeNull();
    const body = { round: 2, unsavedWork: { task: first.job.task.id, peer: 'peer' as PeerId } };
    const next = start({ setup: setup(), body, executor: 'echo fixed > b.txt' });
    await next.published();
    expect(pc.filesOf(next.job.task)).toEqual(['a.txt', 'b.txt', 'gone.txt', 'lock']);
    expect(pc.fileOf(next.job.task, 'lock')).toBe('old');
  });

  test('is not published where the agent resolves a conflict', async () => {
    const branch = 'peer/issue-7';
    pc.personPushes({ ...files, 'a.txt': 'theirs\n' }, branch);
    person(join(pc.folder, 'checkout'), 'reset', '--quiet', '--hard', 'HEAD~1');
    pc.personPushes({ ...files, 'a.txt': 'ours\n' });
    const source: TaskSource = {
      type: 'pull',
      number: 12,
      url: 'https://forge.example/12',
      branch,
      why: 'conflict',
      threads: [],
    };
    const executor = 'printf "both\\n" > a.txt; git add a.txt';
    const { agents, job, reports } = start({ setup: setup(), executor, body: { base: 'main', source } });
    await reports.wait('ready');
    agents.publish(job.run, 'push', validMs);
    await reports.wait('done');
    const show = (path: string): string => person(pc.origin, 'show', `${branch}:${path}`);
    expect([show('a.txt'), show('lock')]).toEqual(['both', 'old']);
    expect(person(pc.origin, 'ls-tree', '--name-only', branch).split('\n')).toEqual(['a.txt', 'gone.txt', 'lock']);
  });

  test('is not missing when the tests run, although git ignores it', async () => {
    pc.personPushes({ '.gitignore': 'generated/\n' });
    const { published } = start({
      setup: { commands: { [pc.origin]: 'mkdir generated; echo 1 > generated/client.js' } },
      executor: 'echo "import generated/client.js" > b.js',
      body: { verify: 'test -e generated/client.js' },
      options: { verify: { commands: {}, maxFixes: 0 } },
    });
    expect(await published()).toMatchObject({ verified: true });
  });
});

test('real npm installs a local package, whose files are not published', async () => {
  pc.personPushes({
    '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n',
    'package.json': manifest,
    'y/package.json': JSON.stringify({ name: 'y', version: '1.0.0', main: 'index.js' }),
    'y/index.js': 'module.exports = "it works";\n',
    'package-lock.json': JSON.stringify({
      name: 'x',
      version: '1.0.0',
      lockfileVersion: 3,
      requires: true,
      packages: {
        '': { name: 'x', version: '1.0.0', dependencies: { y: 'file:./y' } },
        'node_modules/y': { resolved: 'y', link: true },
        y: { version: '1.0.0' },
      },
    }),
  });
  const executor = `${JSON.stringify(process.execPath)} -p 'require("y")' > b.txt`;
  const { job, published, log } = start({ executor });
  await published();
  expect(await log()).toMatch(/set up in [\d.]+ s: npm ci/);
  expect(pc.fileOf(job.task, 'b.txt')).toBe('it works');
  expect(pc.filesOf(job.task).filter((path) => path.startsWith('node_modules'))).toEqual([]);
});
