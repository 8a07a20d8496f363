// @module-tag slow

import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { Tree } from '../../../src/ecosystems/tree.ts';
import { judgeStep } from '../../../src/project/judge/step.ts';
import { listSteps } from '../../../src/project/results.ts';
import { job, pipelineOf, treeOf, workflow } from '../support.ts';
import { suite, useRepository } from './repository.ts';

const { verify, folder } = useRepository({ hasGit: true });
const withSteps = (...steps: readonly (string | object)[]) => ({
  ...suite,
  ...workflow({ test: job(['make test']), lint: job(steps) }),
});
const change = { 'a.c': 'bad' };
const many = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));
const oldErrors = (count: number): string => `seq -f 'old.c:%.0f: error: no' ${count}`;

test('a new error after 6,000 old ones counts', async () => {
  const files = withSteps(`${oldErrors(6_000)}; grep -q bad a.c && echo 'a.c:1: error: bad'; exit 1`);
  expect((await verify(files, change)).type).toBe('failed');
});

test('judging a failure again does not read its lines again', async () => {
  const { start } = await verify(withSteps(`${oldErrors(100)}; exit 1`), change);
  const [old] = listSteps(start.results).filter((step) => step.type === 'failed');
  if (old === undefined) throw new Error('the linter has not failed on the base commit');
  const failureLines = new Map([...old.failure.summary.failureLines, ['new', ['a.c:1: error: bad']]]);
  const summary = { ...old.failure.summary, digest: 'other', failureLines };
  const step = { ...old, failure: { ...old.failure, summary } };
  const comparison = { pipeline: await pipelineOf(treeOf(suite)), change: {}, start: start.results };
  const passes = [vi.spyOn(failureLines, 'values'), vi.spyOn(failureLines, Symbol.iterator)];
  expect(many(3, () => judgeStep(step, comparison).result)).toEqual(['failed', 'failed', 'failed']);
  expect(passes.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
});

test('errors that differ only after 500 characters are different, unless only a duration differs', async () => {
  const files = withSteps(`echo "a.c:1: error: ${'word '.repeat(150)} $(cat a.c) in $$ms"; exit 1`);
  expect((await verify(files, change)).type).toBe('failed');
  expect((await verify(files, { 'b.c': 'good' })).type).toBe('passed');
});

test('more errors than the limit prevent the verdict', async () => {
  expect(await verify(withSteps(`${oldErrors(200_001)}; exit 1`), change)).toMatchObject({
    type: 'not-run',
    text: expect.stringContaining('limit of 200,000 for lines with errors in the output of a failed command'),
  });
});

const longOutput = { id: 'files', run: `printf 'any=true\\nall=%0200000d\\n' 0 >> $GITHUB_OUTPUT` };

test('a condition sees the outputs of a step that has written a long one', async () => {
  const check = { if: "steps.files.outputs.any == 'true'", run: '! grep bad a.c' };
  expect((await verify(withSteps(longOutput, check), change)).type).toBe('failed');
});

test.each([
  ['all', longOutput, `! grep \${{ steps.files.outputs.all }} a.c`],
  ['>> $GITHUB_ENV', `printf 'ALL=%0200000d\\n' 0 >> $GITHUB_ENV`, '! grep good a.c'],
])('the verdict names %s, which is too large for the next step', async (subject, first, second) => {
  expect(await verify(withSteps(first, second), change)).toMatchObject({
    type: 'not-run',
    problem: {
      code: 'over-limit',
      subject: expect.stringContaining(
        `${subject} exceeds the limit of 100 KiB for the variables or one output that a step of CI gets from another`,
      ),
    },
  });
});

test('a failed test behind the prefix of a monorepo tool has its name', async () => {
  const lines = [' FAIL  sum.test.ts > sum > adds', 'Tests  1 failed | 1 passed (2)'].map(
    (line) => `@shop/core:test: ${line}`,
  );
  const { failures } = await verify(suite, { 'run.sh': 'cat output; exit 1', output: lines.join('\n') });
  expect(failures[0]?.failedTests).toEqual({ count: 1, name: 'sum > adds' });
});

test('the last of many test files decides on a build, and the last of many manifests is a project', async () => {
  const scripts = { build: 'tsc', test: 'node --test' };
  const tree = treeOf({
    ...Object.fromEntries(many(300, (index) => [`libs/p${index}/package.json`, '{"name":"p"}'])),
    ...Object.fromEntries(many(600, (index) => [`services/billing/test/a${index}.test.js`, ''])),
    'services/billing/package.json': JSON.stringify({ name: 'billing', scripts }),
    'services/billing/test/z.test.js': "require('../dist/total.js');",
  });
  const { jobs } = await pipelineOf(tree, { changedPaths: ['services/billing/total.js'] });
  expect(jobs.flatMap(({ steps }) => steps)).toMatchObject([{ folder: 'services/billing', builds: { length: 1 } }]);
});

test('a lock file of 10 MB is read, and a manifest above the limit is a problem with its name', async () => {
  writeFileSync(join(folder.path, 'yarn.lock'), `${'# comment\n'.repeat(1_000_000)}__metadata:\n`);
  writeFileSync(join(folder.path, 'package.json'), '');
  truncateSync(join(folder.path, 'package.json'), 101 * 1024 ** 2);
  const tree = Tree.of(
    folder.path,
    ['package.json', 'yarn.lock'].map((path) => ({ path, modeAndId: '100644 a' })),
  );
  expect(await tree.anyContentMatches(['yarn.lock'], /^__metadata:/m)).toBe(true);
  expect((await pipelineOf(tree)).problem).toEqual({
    code: 'over-limit',
    subject: 'package.json exceeds the limit of 100 MiB for a file that the peer reads whole',
  });
});
