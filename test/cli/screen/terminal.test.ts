import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect } from 'vitest';
import { assign } from '../../../src/protocol/state.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { testOnLinux } from '../../support/system/linux.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { waitFor } from '../../support/wait.ts';
import { CliWorld } from '../world.ts';

const world = new CliWorld();
const open = makeView('Fix 漢字 in the title');
const working = makeView('Draw the map');
const state = assign(working.state, beta, wallMs(Date.now()));
const service = new FakeService(open, { ...working, state });
beforeAll(async () => {
  await world.serve(service);
});
afterAll(() => world[Symbol.asyncDispose]());

const env = { PEER_HOME: world.home };

testOnLinux('redraws only what has changed, without colours if so asked', async () => {
  await using run = new TerminalRun('status', { ...env, NO_COLOR: '1' });
  await run.shows(/Working/);
  await waitFor('the events are listened to', () => service.listeners.size > 0);
  const before = run.output.length;
  for (let at = 1; at <= 1_000; at += 1) {
    const progress = { text: `step ${at}`, costUsd: null, at: wallMs(Date.now()) };
    service.change({ ...working, state, progress });
    if (at % 20 === 0) await delay(10);
  }
  await run.shows(/step 1000/);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: how the cursor is moved to the start of a row.
  const rows = run.output.slice(before).matchAll(/\x1b\[(\d+);1H/g);
  expect(new Set([...rows].map(([, row]) => row)).size).toBeLessThan(10);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: what a colour is.
  expect(run.output).not.toMatch(/\x1b\[[\d;]*3\d/);
  run.press('\x03');
  await run.ended();
});

testOnLinux.each([
  ['with TERM=dumb', 'status', { TERM: 'dumb' }],
  ['into a pipe', 'status | cat', {}],
  ['with --json', 'status --json', {}],
])('%s it prints one picture and ends', async (_, args, more) => {
  await using run = new TerminalRun(args, { ...env, ...more });
  await run.ended();
  expect(run.output).not.toContain('\x1b[?1049h');
  expect(run.output).toMatch(/Draw the map/);
});

testOnLinux('fits a window that has changed while the screen was suspended', async () => {
  await using run = new TerminalRun('status', env, 'echo stopped; read line; fg');
  await run.shows(/\? help/);
  run.press('\x1a');
  await run.shows(/^stopped$/m);
  run.resize(100, 30);
  run.press('\r');
  await waitFor(
    'the keys are in the last row',
    () => run.lines[29]?.includes('? help'),
    () => run.lines,
  );
});
