// @module-tag slow

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { locateHome } from '../../../src/peer/home/home.ts';
import { CliRun, runCli } from '../../support/cli.ts';

it('a peer starts although a power cut has filled its small files with NUL bytes, and says if it is locked out', async () => {
  const env = { PEER_HOME: mkdtempSync(join(tmpdir(), 'damaged-')), PEER_MESH_KEY: '6'.repeat(64) };
  const home = locateHome(env);
  const runs: CliRun[] = [];
  onTestFinished(async () => {
    for (const run of runs) await run.end();
    rmSync(home.folder, { recursive: true, force: true });
  });
  const start = async (): Promise<CliRun> => {
    const local = ['--no-mdns', '--listen', '127.0.0.1:0', '--http', '127.0.0.1:0'];
    const run = new CliRun(['start', ...local, '--log-format', 'json', '--command', 'true'], env);
    runs.push(run);
    await run.ready();
    return run;
  };
  const first = await start();
  expect(await runCli(['remove', '--codes'], env)).toMatchObject({ code: 0 });
  await first.end('SIGTERM');
  const files = [
    home.costs,
    home.sentNotifications,
    home.legacyPulls,
    home.name,
    home.lastOptions,
    home.apiToken,
    `${home.store}.writes`,
  ];
  for (const file of files) writeFileSync(file, Buffer.alloc(101));
  await start();
  expect(readFileSync(home.apiToken, 'utf8')).toMatch(/^[\w-]{43}\n$/);
  // Without the count of its writes, the peer has a new identity, which nobody has invited.
  expect(await runCli(['status', '--check'], env)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('`peer invite`'),
  });
});
