import { readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { AttemptLogs } from '../../../src/agents/context/attempt-log.ts';
import type { LogChunk } from '../../../src/protocol/agent.ts';
import type { TaskId } from '../../../src/protocol/values/ids.ts';
import { useFolder } from '../support.ts';

const folder = useFolder();
const task = 'ab'.repeat(32) as TaskId;
let logs: AttemptLogs;

beforeEach(() => {
  logs = new AttemptLogs(folder.path);
});

const read = async (offset: number, limitBytes = 1_000, attempt = 1): Promise<LogChunk> => {
  const piece = await logs.read({ task, attempt, offset, limitBytes });
  if ('unavailable' in piece) throw new Error(piece.unavailable);
  return piece;
};

test('each piece of a log says when its lines were written', async () => {
  const log = logs.open(task, 1);
  vi.useFakeTimers({ toFake: ['Date'], now: 5_000 });
  for (const line of ['one', 'two']) log.write(line);
  vi.setSystemTime(9_000);
  log.write('three');
  vi.useRealTimers();
  log.close();
  const times = [
    { line: 0, at: 5_000 },
    { line: 1, at: 9_000 },
  ];
  expect(await logs.read({ task, attempt: 1, offset: 4, limitBytes: 100 })).toMatchObject({
    text: 'two\nthree\n',
    times,
  });
});

test('a log is read while it grows, and says when it has ended', async () => {
  const log = logs.open(task, 1);
  log.write('one');
  const first = await read(0);
  expect(first).toMatchObject({ attempt: 1, text: 'one\n', nextOffset: 4, end: false });
  expect(await read(first.nextOffset)).toMatchObject({ text: '', nextOffset: 4, end: false });
  expect(await read(2 ** 30)).toMatchObject({ text: '', nextOffset: 4, end: false });
  log.write('two');
  log.close();
  expect(await read(first.nextOffset)).toMatchObject({ attempt: 1, text: 'two\n', nextOffset: 8, end: true });
});

test('a log that is read in pieces is cut only between characters', async () => {
  const text = 'aä€😀'.repeat(50);
  const log = logs.open(task, 1);
  log.write(text);
  log.close();
  for (const limitBytes of [4, 5, 6, 7]) {
    let seen = '';
    for (let offset = 0; ;) {
      const piece = await read(offset, limitBytes);
      seen += piece.text;
      offset = piece.nextOffset;
      if (piece.end) break;
    }
    expect(seen).toBe(`${text}\n`);
  }
});

test('a log is limited in size, and says where it was cut', async () => {
  logs = new AttemptLogs(folder.path, 100);
  const log = logs.open(task, 1);
  for (let i = 0; i < 100; i++) log.write('0123456789');
  log.close();
  const { text, nextOffset } = await read(0);
  expect(nextOffset).toBeLessThan(200);
  expect(text.split('\n').slice(-2)).toEqual(['(the log is full; the rest is left out)', '']);
});

test('after a restart of the peer, the log of an earlier attempt is readable and has ended', async () => {
  logs.open(task, 1).write('cut off');
  logs = new AttemptLogs(folder.path);
  expect(await read(0)).toMatchObject({ text: 'cut off\n', end: true });
});

describe('reading the log of an attempt', () => {
  test('that did not run on this PC is not possible', async () => {
    expect(await logs.read({ task, attempt: 7, offset: 0, limitBytes: 10 })).toHaveProperty('unavailable');
  });
});

test('if all logs take too much space, the oldest are removed, except for tasks that still run', async () => {
  const ids = ['1', '2', '3', '4'].map((digit) => digit.repeat(64) as TaskId);
  for (const [i, id] of ids.entries()) {
    const log = logs.open(id, 1);
    log.write('x'.repeat(99));
    log.close();
    const at = Date.now() / 1000 - 1_000 + i;
    utimesSync(join(folder.path, 'logs', id, '1.log'), at, at);
  }
  await logs.prune((id) => id === ids[0], 200);
  expect(readdirSync(join(folder.path, 'logs')).toSorted()).toEqual([ids[0], ids[2], ids[3]]);
});
