// @module-tag slow

import { copyFileSync, linkSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type CliResult, CliRun, cliPath, runCli } from '../../support/cli.ts';
import { makeBareRepository } from '../../support/git/repository.ts';

let folder = '';
let running: CliRun | null = null;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'removed-'));
});
afterEach(async () => {
  await running?.end();
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

const env = () => ({ PEER_HOME: join(folder, 'home'), PEER_MESH_KEY: '5'.repeat(64) });
const peer = (...args: readonly string[]): Promise<CliResult> => runCli(args, env());

/** A Node that an update can remove. */
function ownNode(): string {
  const node = join(folder, 'node-22', 'node');
  mkdirSync(dirname(node));
  try {
    linkSync(process.execPath, node);
  } catch {
    copyFileSync(process.execPath, node);
  }
  const program = join(folder, 'peer');
  writeFileSync(program, `#!/bin/sh\nexec '${node}' '${cliPath}' "$@"\n`, { mode: 0o755 });
  return program;
}

it.each([
  ['the folder in which it was started', 'project'],
  ['its Node', 'node-22'],
  ['its temporary files', 'home/tmp'],
])('a peer works and starts again after somebody has removed %s', async (_, removed) => {
  const cwd = join(folder, 'project');
  mkdirSync(cwd);
  const repo = makeBareRepository(join(folder, 'r.git'), { a: '1\n' });
  const agent = ['--sandbox', 'off', '--no-notify', '--command', 'echo 2 > a'];
  const local = ['--no-mdns', '--listen', '127.0.0.1:0', '--log-format', 'json'];
  running = new CliRun(['start', ...agent, ...local], env(), { cwd, bin: ownNode() });
  await running.ready();
  rmSync(join(folder, removed), { recursive: true });

  const done = await peer('submit', '--prompt', 'write 2', '--repo', repo, '--follow');
  expect(done, done.stdout + done.stderr).toMatchObject({ code: 0 });
  const restarted = await peer('restart');
  expect(restarted, running.stderr).toMatchObject({ code: 0 });
  expect(running.isOver).toBe(false);
});

it('commands work in a folder that was removed', async () => {
  const gone = join(folder, 'gone');
  mkdirSync(gone);
  const program = join(folder, 'peer');
  const line = `rmdir '${gone}' && exec '${process.execPath}' '${cliPath}' "$@"`;
  writeFileSync(program, `#!/bin/sh\n${line}\n`, { mode: 0o755 });
  const said = await runCli(['status', '--check'], env(), { cwd: gone, bin: program });
  expect(said).toMatchObject({ code: 4, stderr: expect.stringMatching(/^peer: no peer is running here/) });
});
