import { Socket } from 'node:dgram';
import { mkdirSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { findCaseRenames } from '../../src/git/commit/staging/case-renames.ts';
import { LanSocket } from '../../src/peer/network/discovery/multicast.ts';
import { dropSecondaryObstacles, formatProblem } from '../../src/peer/problems.ts';
import { WriteCountFile } from '../../src/peer/store/write-count.ts';
import { openInputPipe } from '../../src/sandbox/processes/input-pipe.ts';
import { supervise } from '../../src/sandbox/processes/supervised.ts';
import { useFolder } from '../agents/support.ts';
import { waitFor } from '../support/wait.ts';

const folder = useFolder();
afterEach(() => vi.restoreAllMocks());

it('a program gets no named pipe as its input, and sees the end of what the peer writes', async () => {
  const input = await openInputPipe(join(folder.path, 'input'));
  const script =
    "console.log(fs.fstatSync(0).isFIFO()); process.stdin.on('end', () => console.log('end')).pipe(process.stdout)";
  const command = { file: process.execPath, args: ['-e', script], cwd: folder.path, env: {}, stdin: input.path };
  const lines: string[] = [];
  input.write('hello\n');
  const { done } = await supervise({ ...command, processTag: crypto.randomUUID() }, (line) => {
    if (lines.push(line) === 2) input.end();
  });
  expect(await done).toMatchObject({ code: 0 });
  expect(lines).toEqual(['false', 'hello', 'end']);
});

it.each([
  ['a file', ['button.js', 'a.js'], ['Button.js', 'a.js'], { 'button.js': 'Button.js' }],
  ['a folder', ['ui/a', 'ui/b/c', 'ui/gone'], ['UI/a', 'UI/b/C'], { 'ui/a': 'UI/a', 'ui/b/c': 'UI/b/C' }],
  ['nothing, if names of the repository collide', ['Docs/a', 'docs/b', 'X', 'x'], ['Docs/a', 'Docs/b', 'x'], {}],
])('a change of case renames %s', async (_, tracked, onDisk, expected) => {
  for (const path of onDisk.map((name) => join(folder.path, name))) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, '');
  }
  expect(Object.fromEntries(await findCaseRenames(folder.path, tracked))).toEqual(expected);
});

it('a refusal to send to the local network is known while it lasts', async () => {
  let error: Error | null = Object.assign(new Error('refused'), { code: 'EHOSTUNREACH' });
  vi.spyOn(Socket.prototype, 'send').mockImplementation((...args) => (args.at(-1) as (error: unknown) => void)(error));
  const socket = new LanSocket(['127.0.0.1'], () => {});
  try {
    socket.query('_test._udp.local', 'PTR');
    await waitFor('the refusal', () => socket.sendErrorCode() === 'EHOSTUNREACH');
    error = null;
    socket.query('_test._udp.local', 'PTR');
    await waitFor('its end', () => socket.sendErrorCode() === null);
  } finally {
    socket.destroy();
  }
});

it('a PC that refuses to send blames no firewall', () => {
  const unanswered = { type: 'no-answer', address: '192.168.1.2:4001' } as const;
  expect(dropSecondaryObstacles([unanswered])).toEqual([unanswered]);
  const texts = dropSecondaryObstacles([{ type: 'sending-refused', code: 'EHOSTUNREACH' }, unanswered]).map(
    formatProblem,
  );
  expect(texts).toEqual([expect.stringMatching(/^this PC refuses to send to the local network \(EHOSTUNREACH\)/)]);
  expect(texts.join()).not.toContain('firewall');
});

it.each([
  [true, 2],
  [false, 0],
])('with flushesDrive %s, two more batches flush the drive %i times', async (flushesDrive, times) => {
  const count = new WriteCountFile(join(folder.path, 'store'), flushesDrive);
  await count.set(1);
  await using file = await open(join(folder.path, 'store.writes'));
  const sync = vi.spyOn(Object.getPrototypeOf(file), 'sync');
  for (const batch of [2, 3]) await count.set(batch);
  await count.close();
  expect(sync).toHaveBeenCalledTimes(times);
  expect(await count.read()).toBe(3);
});
