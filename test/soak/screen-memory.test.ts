import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { socketPath } from '../../src/peer/home/socket.ts';
import { changeAt, largeStatus, taskAt } from '../cli/screen/feed.ts';
import { TerminalRun } from '../support/system/terminal.ts';
import { waitFor } from '../support/wait.ts';

const [peers, tasks] = [200, 2_000];
const home = mkdtempSync(join(tmpdir(), 'screen-'));
const heapFile = join(home, 'heap');

function numberTold(): number | null {
  const text = existsSync(heapFile) ? readFileSync(heapFile, 'utf8') : '';
  return text.endsWith('\n') ? Number(text) : null;
}

/** Its progress says how many events came before it. */
const lastAfter = (events: number) => ({
  ...taskAt(1, 0, peers),
  id: 'f'.repeat(64),
  title: 'Out of reach',
  waiting: { type: 'unreachable', unreachable: 2, electors: 3 },
  progress: { at: new Date().toISOString(), text: `after ${events} events`, costUsd: null },
});

/** What the API of a peer in a large mesh answers. */
const { tasks: begun, ...mesh } = largeStatus(peers, tasks);
const answers: Readonly<Record<string, unknown>> = {
  '/health': {},
  '/api/cluster/status': { ...mesh, tasks: [...begun, lastAfter(0)] },
  '/api/peers': mesh,
};
const feed = Promise.withResolvers<ServerResponse>();
const server = createServer(({ url = '' }, response) => {
  if (url !== '/api/events') return void response.end(JSON.stringify(answers[url] ?? { unavailable: 'none here' }));
  response.write('event: hello\ndata: {}\n\n');
  feed.resolve(response);
});

beforeAll(() => once(server.listen(socketPath({ folder: home })), 'listening'));
afterAll(() => {
  server.close();
  rmSync(home, { recursive: true });
});

it('the screen of 200 peers and 2,000 tasks holds no more after 100,000 events than after 50,000', async () => {
  const probe = new URL('../support/system/heap-probe.mjs', import.meta.url);
  const options = { NODE_OPTIONS: `--expose-gc --import=${probe}`, HEAP_FILE: heapFile };
  await using run = new TerminalRun('status', { PEER_HOME: home, ...options });
  const events = await feed.promise;
  const pid = numberTold() ?? 0;
  // The screen follows other work until somebody looks for this task.
  await run.shows(/\? help/);
  run.press('/Out of reach\r');
  const tell = async (task: unknown): Promise<void> => {
    if (!events.write(`event: task\ndata: ${JSON.stringify(task)}\n\n`)) await once(events, 'drain');
  };
  const heapAfter = async (from: number, to: number): Promise<number> => {
    for (let index = from; index < to; index += 1) await tell(changeAt(index, peers, tasks));
    await tell(lastAfter(to));
    await run.shows(new RegExp(`^── .*Out of reach ─[\\s\\S]* after ${to} events`, 'm'));
    rmSync(heapFile);
    process.kill(pid, 'SIGUSR2');
    return await waitFor('its memory', numberTold);
  };
  const before = await heapAfter(0, 50_000);
  const after = await heapAfter(50_000, 100_000);
  // 20 bytes for each event, less than the smallest object. The code that V8 compiles meanwhile takes a part of it.
  expect(after - before).toBeLessThan(1_000_000);
});
