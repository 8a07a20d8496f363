// @module-tag slow
// @module-tag promise (an update that does not start is rolled back)

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  buildIdOf,
  cliPathOf,
  readVersionChoice,
  type VersionChoice,
  writeVersionChoice,
} from '../../../src/daemon/updater/version-choice.ts';
import { locateHome } from '../../../src/peer/home/home.ts';
import { socketPath } from '../../../src/peer/home/socket.ts';
import { CliRun, cliPath, runCli } from '../../support/cli.ts';
import { waitFor } from '../../support/wait.ts';

const [older, newer] = ['1'.repeat(64), '2'.repeat(64)];

/** A state folder with two small programs that answer like a peer. `whenReady` runs once the watchdog has seen them ready. */
function pcWith(
  programs: Readonly<Record<string, { first?: string; whenReady?: string }>>,
  choice: Partial<VersionChoice>,
) {
  const home = locateHome({ PEER_HOME: mkdtempSync(join(tmpdir(), 'watchdog-')) });
  const starts = join(home.folder, 'starts');
  for (const [program, { first = '', whenReady = '' }] of Object.entries(programs)) {
    const cli = cliPathOf(home, program);
    mkdirSync(dirname(cli), { recursive: true });
    writeFileSync(join(dirname(cli), '..', 'package.json'), '{"type": "module"}');
    writeFileSync(
      cli,
      `import fs from 'node:fs';
      import http from 'node:http';
      fs.appendFileSync(${JSON.stringify(starts)}, '${program[0]} ' + process.pid + '\\n');
      ${first};
      const socket = ${JSON.stringify(socketPath(home))};
      fs.rmSync(socket, { force: true });
      const server = http.createServer((request, response) => {
        request.socket.on('close', () => { ${whenReady} });
        response.end(JSON.stringify({ pid: process.pid }));
      }).listen(socket);`,
    );
  }
  const installed = buildIdOf(cliPath);
  writeVersionChoice(home, { installed, current: older, trial: null, failed: null, ...choice });
  const started = () => (existsSync(starts) ? readFileSync(starts, 'utf8').trim().split('\n') : []);
  return {
    env: { PEER_HOME: home.folder },
    choice: () => readVersionChoice(home, installed),
    /** Such as `21`: first the newer program, then the older one. */
    order: () => started().reduce((all, [program]) => all + program, ''),
    lastPid: () => Number(started().at(-1)?.slice(2)),
    start(env = {}): CliRun {
      const run = new CliRun(['start'], { ...this.env, ...env });
      onTestFinished(async () => {
        await run.end();
        rmSync(home.folder, { recursive: true, force: true });
      });
      return run;
    },
  };
}

const onTrial = { trial: { program: newer, starts: 0 } };

it.each([
  ['exits at its start', { first: 'process.exit(2)' }],
  ['dies by a signal at its start', { first: "process.kill(process.pid, 'SIGKILL')" }],
  ['throws later', { whenReady: "throw new Error('a late bug')" }],
  ['exits later as if all were well', { whenReady: 'process.exit(0)' }],
  ['dies by a signal later', { whenReady: "process.kill(process.pid, 'SIGKILL')" }],
])('goes back if the new version %s', async (_, failure) => {
  const pc = pcWith({ [older]: {}, [newer]: failure }, onTrial);
  const run = pc.start();
  await waitFor('the older version runs', () => pc.order() === '21');
  expect(pc.choice()).toMatchObject({ current: older, trial: null, failed: newer });
  expect(run.isOver).toBe(false);
});

it('keeps a new version that a person stops', async () => {
  const pc = pcWith({ [older]: {}, [newer]: { whenReady: 'server.close()' } }, onTrial);
  expect(await pc.start().ended()).toBe(0);
  expect(pc.choice()).toMatchObject({ current: newer, failed: null, probation: { previous: older } });
});

it('returns to the new version if the older one does not start any more', async () => {
  const pc = pcWith({ [older]: { first: 'process.exit(2)' }, [newer]: {} }, onTrial);
  pc.start();
  await waitFor('the new version is ready', () => pc.choice().current === newer);
  process.kill(pc.lastPid(), 'SIGKILL');
  await waitFor('it runs again', () => pc.order() === '212');
  expect(pc.choice()).toMatchObject({ current: newer, failed: newer });
});

it('starts a peer in the background again after a growing pause, in which `peer stop` works', async () => {
  const isOver = { current: newer, probation: { previous: older, until: Date.now() - 1 } };
  const pc = pcWith({ [older]: {}, [newer]: { whenReady: "throw new Error('bug')" } }, isOver);
  const run = pc.start({ PEER_WATCHDOG: 'background' });
  await waitFor('the third pause', () => run.stderr.includes('starting again in 4 s'));
  expect(run.stderr.match(/again in \d s/g)?.slice(0, 2)).toEqual(['again in 1 s', 'again in 2 s']);
  expect(pc.order()).toMatch(/^2+$/);
  // From here on, commands run the installed program.
  writeVersionChoice(locateHome(pc.env), { ...pc.choice(), current: null });
  await waitFor('`peer stop` works', async () => (await runCli(['stop'], pc.env)).code === 0);
  expect(await run.ended()).toBe(0);
});

it.each(['SIGTERM', 'SIGKILL'] as const)(
  '%s ends the peer together with its watchdog, and is no failure',
  async (signal) => {
    const pc = pcWith({ [older]: {}, [newer]: {} }, onTrial);
    const run = pc.start();
    await waitFor('the new version is ready', () => pc.choice().current === newer);
    run.signal(signal);
    // The peer has inherited the pipes of the output, so this waits for its end too.
    await run.ended();
    expect(pc.order()).toBe('2');
    expect(pc.choice().failed).toBe(null);
  },
);

/** SIGUSR2 crashes the peer. Its network then never stops, and the limit of its shutdown is short. */
const hangsAtItsEnd = `--import=data:text/javascript,${encodeURIComponent(`
  import { Server } from 'node:net';
  process.on('SIGUSR2', () => {
    const { close } = Server.prototype;
    Server.prototype.close = function (done) { return this.address()?.port ? this : close.call(this, done); };
    const { setTimeout } = globalThis;
    globalThis.setTimeout = (run, ms, ...rest) => setTimeout(run, ms === 9500 ? 100 : ms, ...rest);
    throw new Error('a bug');
  });`)}`;

it('a peer that could not stop in time does not keep its store locked as the watchdog', async () => {
  const home = mkdtempSync(join(tmpdir(), 'watchdog-'));
  const args = ['--sandbox', 'off', '--no-notify', '--no-mdns', '--listen', '127.0.0.1:0', '--log-format', 'json'];
  const env = { PEER_HOME: home, PEER_MESH_KEY: '5'.repeat(64), NODE_OPTIONS: hangsAtItsEnd };
  const run = new CliRun(['start', '--command', 'true', ...args], env);
  onTestFinished(async () => {
    await run.end();
    rmSync(home, { recursive: true, force: true });
  });
  await run.ready();
  run.signal('SIGUSR2');
  await waitFor(
    'the second start',
    () => `${run.stdout}${run.stderr}`.match(/"event":"ready"/g)?.length === 2,
    () => run.stderr,
  );
  expect(run.stderr).toContain('could not be handed over in time');
});
