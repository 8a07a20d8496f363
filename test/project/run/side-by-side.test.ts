// @module-tag slow

import { availableParallelism } from 'node:os';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { Rehearsal } from '../../../src/project/run/rehearse.ts';
import { job, workflow } from '../support.ts';
import { useRepository } from './repository.ts';

const { verify } = useRepository();

const testEndings = {
  passes: 'echo ok 1; echo ok 2',
  'passes fewer': 'echo ok 1',
  fails: 'echo ok 1; echo not ok 2; exit 1',
  'fails more': 'echo not ok 1; echo not ok 2; exit 1',
  crashes: 'echo no database; exit 1',
};
const lintEndings = { passes: 'true', fails: 'echo a.c:1: error: old; exit 1' };

/** A script that ends in one way on the change, and in another on the starting commit. */
const scriptOf = (endings: Readonly<Record<string, string>>) => {
  const ending = fc.constantFrom(...Object.values(endings));
  const pair = fc.oneof(
    fc.tuple(ending, ending),
    ending.map((one) => [one, one]),
  );
  // The pause only lets other jobs overtake this one. The right verdict is the same in any order.
  return fc
    .tuple(pair, fc.constantFrom(0, 0.5))
    .map(([[change, start], seconds]) => `sleep ${seconds}; if [ -s a.c ]; then ${change}; else ${start}; fi`);
};

const scripts = fc.record({
  test: scriptOf(testEndings),
  'test-unit': scriptOf(testEndings),
  'test-all': scriptOf(testEndings),
  lint: scriptOf(lintEndings),
});

test('idle cores never change a verdict', async ({ skip }) => {
  skip(availableParallelism() < 2, 'it needs two cores');
  const property = fc.property(scripts, async (byTarget) => {
    const files = {
      'a.c': '',
      Makefile: Object.entries(byTarget)
        .map(([target, script]) => `${target}:\n\t@${script}\n`)
        .join(''),
      ...workflow({ unit: job(['make test-unit']), all: job(['make test-all']), lint: job(['make lint']) }),
    };
    const verifyWith = async (isIdle: boolean) => {
      // Other tools give each verdict an empty memory.
      const options = { idleMeter: () => () => (isIdle ? 1 : 0), tools: crypto.randomUUID() };
      const { type, problem, failures, rows } = await verify(files, { 'a.c': 'int a;' }, options);
      return { type, problem, failed: failures.map(({ command }) => command), rows };
    };
    const [beside, alone] = await Promise.all([verifyWith(true), verifyWith(false)]);
    expect(beside).toEqual(alone);
  });
  await fc.assert(property, { numRuns: 10, endOnFailure: true });
});

test('a core that becomes idle after the baseline run repeats no suite', async ({ skip, onTestFinished }) => {
  skip(availableParallelism() < 2, 'it needs two cores');
  const finishTests = vi.spyOn(Rehearsal.prototype, 'finishTests');
  onTestFinished(() => finishTests.mockRestore());
  const idleMeter = () => () => ((finishTests.mock.contexts[0] as Rehearsal).isRunning ? 0 : 1);
  const signalAndWait = (own: string, other: string) =>
    `touch ~/${own}; until [ -e ~/${other} ]; do sleep 0.05; done; echo ok 1`;
  const manifest = JSON.stringify({ scripts: { test: 'sh cart.test.js' } });
  // The baseline run ends while the change's tests run, and those last until the old tests have started beside them.
  const files = {
    'api/package.json': manifest,
    'api/cart.js': '',
    'api/cart.test.js': 'echo ok 1',
    'web/package.json': manifest,
    'web/cart.js': '',
    'web/cart.test.js': `[ ! -s cart.js ] || touch ~/old; ${signalAndWait('rehearsing', 'new')}`,
  };
  const edits = { 'api/cart.js': 'a', 'web/cart.js': 'a', 'web/cart.test.js': signalAndWait('new', 'old') };
  const { type, ran } = await verify(files, edits, { rehearses: files, idleMeter });
  const runs = ran.filter((line) => line.endsWith('npm test')).map((line) => line.split(':')[0]);
  expect([type, runs.toSorted()]).toEqual([
    'passed',
    ['baseline', 'baseline', 'change', 'change', 'old tests', 'proof'],
  ]);
});
