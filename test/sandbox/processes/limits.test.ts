import { availableParallelism } from 'node:os';
import { expect, test } from 'vitest';
import {
  defaultMaxThreads,
  findViolation,
  isCausingShortage,
  isLowOnMemory,
  type ProcessLimits,
} from '../../../src/sandbox/limits/limits.ts';
import type { ProcessUsage, SystemMemory } from '../../../src/sandbox/limits/usage.ts';

const gib = 1024 ** 3;
const limits: ProcessLimits = { tasks: 4_096, memoryBytes: null };
const pc: SystemMemory = { totalBytes: 16 * gib, availableBytes: 8 * gib, swapBytes: 0, freeSwapBytes: 0 };
/** Pids that no process has, so that nothing is asked of the system. */
const none = 2 ** 30;
const program = (pid: number, parent: number, memoryGib: number, tasks = 1): ProcessUsage => ({
  pid: none + pid,
  parentPid: none + parent,
  name: `program-${pid}`,
  uid: 0,
  threadCount: tasks,
  memoryBytes: memoryGib * gib,
});

test('nothing ends while the PC has enough memory, however much the programs use', () => {
  expect(findViolation([program(1, 0, 7), program(2, 1, 1, 4_000)], pc, limits)).toBeNull();
  expect(findViolation([program(1, 0, 7)], null, limits)).toBeNull();
});

test('everything ends if there are too many processes and threads', () => {
  const excess = findViolation([program(1, 0, 0), program(2, 1, 0, 4_096)], pc, limits);
  expect(excess).toEqual({
    pid: null,
    limit: { code: 'process-limit', subject: '4096' },
    explanation: 'everything was stopped here: there were 4097 processes and threads, and at most 4096 are allowed',
  });
});

test('by default, 4,096 processes and threads are allowed, or 512 for each core', () => {
  expect(defaultMaxThreads).toBe(availableParallelism() > 8 ? 512 * availableParallelism() : 4_096);
});

const agent = program(1, 0, 1);
test.each([
  ['the one that needs most', [agent, program(2, 1, 0.1), program(3, 2, 6)], 3],
  ['the agent itself, if it needs most', [program(1, 0, 8), program(2, 1, 1)], 1],
  ['one of many small ones, and not their agent', [agent, program(2, 1, 0.9), ...range(3, 12, 2, 0.8)], 3],
])('if the PC runs out of memory, one program ends: %s', (_, programs, pid) => {
  const short = { ...pc, availableBytes: gib };
  const excess = findViolation(programs, short, limits);
  expect(excess?.pid).toBe(none + pid);
  expect(excess?.explanation).toMatch(
    /^program-\d+ was ended, which used \d\.\d GiB of memory: this PC had only 1\.0 GiB left$/,
  );
});

function range(from: number, to: number, parent: number, memoryGib: number): readonly ProcessUsage[] {
  return Array.from({ length: to - from + 1 }, (_, i) => program(from + i, parent, memoryGib));
}

test.each([
  [64, 2],
  [10, 1],
])('a PC with %i GiB is low on memory below %i GiB', (totalGib, freeGib) => {
  const isLow = (availableBytes: number) => isLowOnMemory({ ...pc, totalBytes: totalGib * gib, availableBytes });
  expect([isLow(freeGib * gib), isLow(freeGib * gib - 1)]).toEqual([false, true]);
});

test('a PC with free swap space is not out of memory', () => {
  const swapping = { ...pc, availableBytes: gib, swapBytes: 8 * gib, freeSwapBytes: 4 * gib };
  expect(findViolation([program(1, 0, 12)], swapping, limits)).toBeNull();
});

test('programs that need little are not to blame, and do not end', () => {
  const short = { ...pc, availableBytes: gib / 2 };
  expect(isCausingShortage([agent], short)).toBe(false);
  expect(findViolation([agent], short, limits)).toBeNull();
});

test('a limit of its own applies even if the PC has enough memory', () => {
  expect(findViolation([agent, program(2, 1, 4)], pc, { ...limits, memoryBytes: 3 * gib })).toEqual({
    pid: none + 2,
    limit: { code: 'memory-limit', subject: '3.0 GiB' },
    explanation: 'program-2 was ended, which used 4.0 GiB of memory: all programs here may use 3.0 GiB together',
  });
});
