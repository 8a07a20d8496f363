/** CI may leave out tests that fail here. Its own tests then verify a change only if the others show no harm. */
import { expect, test } from 'vitest';
import { judge } from '../../../src/project/judge/judge.ts';
import { findCheckEdits } from '../../../src/project/read/test-edits.ts';
import { type RepositoryCase, readCase } from '../cases.ts';
import { type Ending, toJobResult } from '../endings.ts';

const failing = (name: string, passed: number): Ending => ({
  exit: 1,
  output: `● ${name}\nTests: 1 failed, ${passed} passed, ${passed + 1} total`,
});

async function judgeWith(script: string, onChange = failing('live', 9), files: RepositoryCase['files'] = {}) {
  const { pipeline, start, tree } = await readCase({
    files: { 'package.json': { scripts: { test: script, 'test:unit': 'jest unit' } }, 'a.test.js': '', ...files },
    ci: { unit: { steps: ['npm run test:unit'] } },
    change: { 'a.js': '' },
  });
  const toResults = (own: Ending) =>
    Object.fromEntries(
      pipeline.jobs.map((job) => [
        job.id,
        toJobResult(job, { 'npm test': own, 'npm run test:unit': 'Tests: 5 passed, 5 total' }),
      ]),
    );
  const changedPaths = ['a.js'];
  return judge({
    ...(await findCheckEdits(start, tree, changedPaths)),
    pipeline,
    change: toResults(onChange),
    start: toResults(failing('live', 9)),
    counts: {},
    changedPaths,
    startTools: pipeline.tools,
    failedSuiteIds: [],
  });
}

test('the result names the tests that fail on both commits', async () => {
  expect(await judgeWith('jest')).toMatchObject({ type: 'passed', failingOnBoth: ['live'] });
});

test.each<[string, ...Parameters<typeof judgeWith>]>([
  ['is two runs', 'jest live && jest unit'],
  ['is no known runner', 'node run.js'],
  ['stops at a failure', 'jest --bail'],
  ['stops because of its settings', 'jest', undefined, { 'jest.config.js': 'export default { bail: 1 };' }],
  ['fails another test', 'jest', failing('adds', 9)],
  ['passes fewer tests', 'jest', failing('live', 8)],
])('fewer tests of CI verify nothing if the test command %s', async (_, ...args) => {
  expect((await judgeWith(...args)).type).toBe('failed');
});
