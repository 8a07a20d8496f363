// @module-tag slow

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { counted, useVerify } from '../testing/support.ts';

const { pc, start } = useVerify();

test('an agent is told what keeps its work from being published, and can fix it', async () => {
  const agent = `${counted} cat >&2; if [ $n = 1 ]; then git init -q app; echo b > app/b.txt; else rm -rf app/.git; fi`;
  const { job, published, log } = start({ executor: agent });
  await published();
  expect(pc.filesOf(job.task)).toEqual(['a.txt', 'app/b.txt']);
  expect(await log()).toMatch(/cannot be published yet: the agent left a git repository of its own in `app`/);
});

test('an agent that does not fix what keeps its work from being published fails the task, and the work is kept', async () => {
  const agent = 'git switch -qC fix; echo b > a.txt; git commit -qam b; git switch -q -';
  const { reports } = start({ executor: agent, settings: { maxFixes: 1 } });
  const { reason, final, keptIn } = await reports.wait('failed');
  expect({ reason, final }).toEqual({
    reason: 'the agent left its work outside of the files, in the branch `fix`',
    final: true,
  });
  expect(existsSync(join(keptIn ?? '', 'clone', '.git', 'refs', 'heads', 'fix'))).toBe(true);
});

test('if only the first round can be published, it becomes a draft although its tests fail', async () => {
  const agent = `${counted} echo $n > b.txt; [ $n = 1 ] || git init -q app`;
  const { job, published } = start({ executor: agent, body: { verify: 'false' }, settings: { maxFixes: 1 } });
  expect(await published()).toMatchObject({ verified: false });
  expect(pc.fileOf(job.task, 'b.txt')).toBe('1');
});

test.each([
  ['that the agent wrote', {}, `echo '. build/check.sh' > test.sh`],
  ['that were there before', { 'test.sh': '. build/check.sh\n' }, 'echo b > b.txt'],
])('tests %s go back to the agent if they pass only with an ignored file', async (_, files, change) => {
  pc.personPushes({ '.gitignore': 'build/\n', ...files });
  const agent = `${counted} cat >&2; mkdir -p build; echo true > build/check.sh; ${change}
    [ $n = 1 ] || git add -f build/check.sh`;
  const { job, published, log } = start({ executor: agent, body: { verify: 'sh -e test.sh' } });
  expect(await published()).toMatchObject({ verified: true });
  expect(pc.filesOf(job.task)).toContain('build/check.sh');
  expect(await log()).toContain('no file that git ignores: move such a file, or add it with `git add --force`');
});

test('tests may remove an ignored file that the work mentions', async () => {
  pc.personPushes({ '.gitignore': 'tmp/\n' });
  const agent = "mkdir tmp; echo 1 > tmp/report.json; echo 'rm -f tmp/report.json' > test.sh";
  const { job, published } = start({ executor: agent, body: { verify: 'sh -e test.sh' } });
  expect(await published()).toMatchObject({ verified: true });
  expect(pc.filesOf(job.task)).toEqual(['.gitignore', 'a.txt', 'test.sh']);
});

test('an agent that has written only ignored files is told so', async () => {
  pc.personPushes({ '.gitignore': 'build/\n', 'test.sh': '. build/check.sh\n' });
  const agent = `${counted} mkdir -p build; echo true > build/check.sh; [ $n = 1 ] || git add -f build/check.sh`;
  const { job, published, log } = start({ executor: agent, body: { verify: 'sh -e test.sh' } });
  expect(await published()).toMatchObject({ verified: true });
  expect(pc.filesOf(job.task)).toContain('build/check.sh');
  expect(await log()).toContain('the agent wrote only files that git ignores: `build/check.sh`');
});

test('a project that has a pytest configuration and no tests is published as not tested', async () => {
  pc.personPushes({ 'pytest.ini': '', '.venv/bin/pytest': '#!/bin/sh\n[ "$1" = --version ] || exit 5\n' });
  const { published } = start({ executor: 'echo b > b.txt; chmod +x .venv/bin/pytest' });
  expect(await published()).not.toHaveProperty('verified');
  expect(pc.forge.pulls).toMatchObject([{ isDraft: false, body: expect.stringContaining('`pytest` ran no test') }]);
});
