import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { isLinux } from '../../../src/base/systems/linux.ts';
import { listNewerProcesses, listProcesses, parsePs, parseStat } from '../../../src/sandbox/processes/processes.ts';
import { untilSeen } from '../../support/system/own-processes.ts';

const fields = '0 -1 4194304 140 0 0 0 1 2 3 4 20 0 1 0 98765 2473984';

test('a process whose name contains parentheses is parsed correctly', () => {
  expect(parseStat(`42 (a) R 1 1 1) S 7 42 41 ${fields}`)).toEqual({
    pid: 42,
    ppid: 7,
    groupId: 42,
    sessionId: 41,
    startTime: '98765',
  });
});

test.each(['', '42 (sh) Z 7 42 41 '.concat(fields)])('an ended process is ignored (%s)', (stat) => {
  expect(parseStat(stat)).toBeNull();
});

test('the output of ps is parsed, without its zombies', () => {
  const table = [
    '    1     0     1 Ss   Mon Nov  2 09:00:00 2026',
    '  812   811   810 R+   Mon Nov  2 09:10:11 2026',
    '  813   811   810 Z    Mon Nov  2 09:10:11 2026',
    '',
  ].join('\n');
  expect(parsePs(table)).toEqual([
    { pid: 1, ppid: 0, groupId: 1, sessionId: null, startTime: 'Mon Nov  2 09:00:00 2026' },
    { pid: 812, ppid: 811, groupId: 810, sessionId: null, startTime: 'Mon Nov  2 09:10:11 2026' },
  ]);
});

test('a process is found by the beginning of its mark, but not by a mark inside another variable', async () => {
  const marks = { ISSUE_MESH_RUN: 'list-test.1', OTHER: 'ISSUE_MESH_RUN=list-test.2' };
  const child = spawn('sleep', ['60'], { env: { PATH: process.env.PATH, ...marks }, stdio: 'ignore' });
  await untilSeen(child);
  try {
    const find = (mark: string) => listProcesses(mark).find(({ pid }) => pid === child.pid);
    expect(find('list-test.')).toMatchObject({ ppid: process.pid, isTagged: true });
    expect(find('list-test.1')?.isTagged).toBe(true);
    expect(find('list-test.2')?.isTagged).toBe(false);
    const newer = listNewerProcesses('list-test.');
    expect(newer).toContainEqual(find('list-test.'));
    expect(newer.some(({ pid }) => pid === 1)).toBe(!isLinux);
  } finally {
    child.kill('SIGKILL');
    await once(child, 'exit');
  }
});
