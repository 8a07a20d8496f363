// @module-tag slow

import { describe, expect, test } from 'vitest';
import { barePath } from '../../project/support.ts';
import { useVerify, verifyTrailer } from './support.ts';

const { pc, start } = useVerify();

describe('the test command', () => {
  test('is found in the repository, and the agent is told', async () => {
    pc.personPushes({ Makefile: 'test:\n\t@grep good b.txt\n', 'test/cases': '' });
    const { published, log } = start({ executor: 'cat >&2; echo good > b.txt' });
    expect(await published()).toMatchObject({ verified: true });
    expect(pc.forge.pulls[0]?.body).toContain('| `make test` | passes |');
    expect(await log()).toContain('This command checks your commit afterwards: `make test`. Do not break what works.');
  });

  test('is `npm test`, after installing the dependencies', async () => {
    const test = 'test -d node_modules && grep good b.txt';
    pc.personPushes({
      'package.json': JSON.stringify({
        name: 'x',
        version: '1.0.0',
        scripts: { test },
        dependencies: { y: 'file:./y' },
      }),
      'test/cases': '',
      'y/package.json': JSON.stringify({ name: 'y', version: '1.0.0' }),
      '.gitignore': 'node_modules\n',
    });
    const { published } = start({ executor: 'echo good > b.txt' });
    expect(await published()).toMatchObject({ verified: true });
    expect(pc.forge.pulls[0]?.body).toContain('| `npm test` | passes |');
  });

  test('is found although the agent wrote the first tests', async () => {
    const { published } = start({ executor: "printf 'test:\\n\\t@echo ok 1\\n' > Makefile" });
    expect(await published()).toMatchObject({ verified: true });
  });

  test('runs in the task’s folder', async () => {
    pc.personPushes({ 'packages/web/index.js': '1\n' });
    const { published } = start({
      executor: 'echo b > b.txt',
      body: { path: 'packages/web', verify: 'test -e index.js && test -e b.txt' },
    });
    expect(await published()).toMatchObject({ verified: true });
  });

  test('comes from the task, else from the settings, else from the repository', async () => {
    pc.personPushes({ Makefile: 'test:\n\tfalse\n' });
    const settings = { commands: { [pc.origin]: 'echo the set one' }, maxFixes: 0 };
    const { published } = start({ executor: 'echo b > b.txt', settings });
    expect(await published()).toMatchObject({ verified: true });
    expect(pc.forge.pulls[0]?.body).toContain('| `echo the set one` | passes |');
    const told = start({ executor: 'echo c > c.txt', settings, body: { title: 'Another', verify: 'false' } });
    expect(await told.published()).toMatchObject({ verified: false });
  });

  test.each([
    ['nothing is found', {}, {}, /No tests: no test command was given, and none was found/],
    ['it is switched off', { Makefile: 'test:\n\tfalse\n' }, { off: true }, /No tests: .*switched off/],
    [
      'its program is not here',
      { 'pytest.ini': '', 'uv.lock': '' },
      { isBare: true },
      /No test result: `uv run pytest` needs `uv`, which is not on/,
    ],
  ])('is missing if %s, which is reported and is not a failure', async (_, files, set, said) => {
    if (Object.keys(files).length > 0) pc.personPushes(files as Readonly<Record<string, string>>);
    const before = process.env.PATH;
    if ('isBare' in set) process.env.PATH = barePath(pc.folder);
    try {
      const commands = 'off' in set ? { [pc.origin]: false as const } : {};
      const { job, published } = start({ executor: 'echo b > b.txt', settings: { commands } });
      expect(await published()).not.toHaveProperty('verified');
      expect(pc.forge.pulls).toMatchObject([{ isDraft: false }]);
      expect(pc.forge.pulls[0]?.body).toMatch(said);
      expect(pc.trailerOf(job.task, verifyTrailer)).toBe('');
    } finally {
      process.env.PATH = before;
    }
  });

  test('gets no token, and runs as in CI', async () => {
    process.env.GITHUB_TOKEN = 'secret';
    try {
      const { published } = start({
        executor: 'echo b > b.txt',
        body: { verify: 'test -z "$GITHUB_TOKEN" && test "$CI" = true' },
      });
      expect(await published()).toMatchObject({ verified: true });
    } finally {
      delete process.env.GITHUB_TOKEN;
    }
  });
});
