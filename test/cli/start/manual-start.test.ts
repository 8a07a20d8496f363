// @module-tag slow
// @module-tag ci

import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { logIn, standIn } from '../../agents/executors/codex/support.ts';
import { useFolder } from '../../agents/support.ts';
import { CliRun, runCli } from '../../support/cli.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { waitFor } from '../../support/wait.ts';

const folder = useFolder();
const local = ['--no-mdns', '--listen', '127.0.0.1:0', '--sandbox', 'off'];
const question = /`--executor codex`.*`--executor anthropic`/;
const payer = 'paid by ANTHROPIC_API_KEY, for each API call, and not by your ChatGPT subscription';
let env: Record<string, string> = {};
const peer = (...args: string[]) => runCli(args, env);

beforeEach(() => {
  env = {
    HOME: folder.path,
    PEER_HOME: join(folder.path, 'state'),
    PEER_MESH_KEY: '5'.repeat(64),
    CLAUDE_CODE_PATH: join(folder.path, 'no-claude'),
    CODEX_PATH: standIn(join(folder.path, 'cli')),
    ANTHROPIC_API_KEY: 'made-up-key-of-another-program',
    ANTHROPIC_BASE_URL: 'http://127.0.0.1:9',
  };
});
afterEach(() => peer('stop'));

const expectKeyAfterRestart = async (): Promise<void> => {
  expect(await peer('restart')).toMatchObject({ code: 0 });
  expect((await peer('doctor')).stdout.replaceAll(/\s+/g, ' ')).toContain(payer);
};

it('a first start asks who pays, also without a terminal, and runs once the owner has chosen', async () => {
  logIn(folder.path);
  expect(await peer('start', ...local)).toMatchObject({ code: 2, stderr: expect.stringMatching(question) });
  expect(await peer('start', '--background', '--executor', 'codex', ...local)).toMatchObject({ code: 0 });
});

it('a peer in the background and a service keep their key, and the next start by hand asks', async () => {
  expect(await peer('start', '--background', ...local)).toMatchObject({ code: 0 });
  logIn(folder.path);
  await expectKeyAfterRestart();
  await peer('stop');
  for (const flag of ['--background', '--check'])
    expect(await peer('start', flag)).toMatchObject({ code: 2, stderr: expect.stringMatching(question) });
  const service = new CliRun(['start', '--log-format', 'json'], env, { isDetached: true });
  await service.ready();
  await expectKeyAfterRestart();
  await service.end('SIGTERM');
});

it.runIf(process.platform === 'linux')(
  'a peer in a terminal keeps its key, and the next start there asks',
  async () => {
    await using first = new TerminalRun(`start ${local.join(' ')}`, env);
    await waitFor('the peer', () => first.output.includes('ready:'));
    logIn(folder.path);
    await expectKeyAfterRestart();
    await peer('stop');
    await using second = new TerminalRun('start', env, 'echo "exit code $?"');
    await waitFor('the refusal', () => second.output.includes('exit code 2'));
    expect(second.output.replaceAll(/\s+/g, ' ')).toMatch(question);
    const log = join(folder.path, 'log');
    await using redirected = new TerminalRun(`start > ${log} 2>&1 < /dev/null`, env, 'echo "exit code $?"');
    await waitFor('the refusal', () => redirected.output.includes('exit code 2'));
  },
);
