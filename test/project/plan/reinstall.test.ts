import { expect, test } from 'vitest';
import type { Job } from '../../../src/project/pipeline.ts';
import { extendBackoff, type ReinstallBackoff, shouldReinstall } from '../../../src/project/plan/reinstall.ts';
import { type Ending, toJobResult } from '../endings.ts';

const hourMs = 3_600_000;
const job = { services: [], steps: [{ id: 't', name: 'npm test', folder: '', role: 'test' }] } as unknown as Job;
const fails = (output: string, exit = 1): Ending => ({ exit, output });
const lacksVitest = fails('sh: 1: vitest: not found', 127);

function toRuns(onChange: Ending, onBase = onChange, hasEarlierInstall = true) {
  const toResults = (ending: Ending) => ({ test: { ...toJobResult(job, { 'npm test': ending }), hasEarlierInstall } });
  return { change: toResults(onChange), start: toResults(onBase) };
}

test.each([
  [true, 'sh: 1: vitest: not found'],
  [true, "Error: Cannot find module 'left-pad'"],
  [true, "Error: Cannot find module '/code/shop/node_modules/jest/bin/jest.js'"],
  [true, "E   ModuleNotFoundError: No module named 'requests'"],
  [false, "Error: Cannot find module './cart.js'"],
  [false, 'Cannot connect to the Docker daemon at unix:///var/run/docker.sock'],
  [false, 'not ok 1 - total'],
])('it is %s that the peer installs again if both commits print %j', (expected, output) => {
  expect(shouldReinstall(toRuns(fails(output)), undefined, 0)).toBe(expected);
});

test("neither a lack of the change alone nor this attempt's own install is a reason to install again", () => {
  expect(shouldReinstall(toRuns(lacksVitest, 'ok 1'), undefined, 0)).toBe(false);
  expect(shouldReinstall(toRuns(lacksVitest, lacksVitest, false), undefined, 0)).toBe(false);
});

test('after each install that has not helped, the pause doubles from an hour up to a day', () => {
  const hours: number[] = [];
  let backoff: ReinstallBackoff | undefined;
  for (let hour = 0; hour < 80; hour += 1) {
    if (!shouldReinstall(toRuns(lacksVitest), backoff, hour * hourMs)) continue;
    hours.push(hour);
    backoff = extendBackoff(backoff, hour * hourMs);
  }
  expect(hours).toEqual([0, 1, 3, 7, 15, 31, 55, 79]);
});
