// @module-tag slow

import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { useFolder } from '../../agents/support.ts';
import { whyNoSandbox } from '../../sandbox/support.ts';
import { type Env, runCli } from '../../support/cli.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { testOnLinux } from '../../support/system/linux.ts';
import { standIn } from '../../support/system/stand-in.ts';

const folder = useFolder();
const peer = (args: readonly string[], env: Env = {}) =>
  runCli(args, { HOME: folder.path, PEER_HOME: join(folder.path, 'one'), ...env }, { needsSandbox: 'PATH' in env });
const start = ['start', '--background', '--no-mdns', '--listen', '127.0.0.1:0', '--command', 'true'];
const status = async () => JSON.parse((await peer(['status', '--json'])).stdout);

afterEach(() => peer(['stop']));

it.skipIf((await whyNoSandbox()) !== null)(
  'a PC whose sandbox is gone takes no work until a person decides',
  async () => {
    await peer(['init']);
    expect(await peer(start)).toMatchObject({ code: 0 });
    await peer(['stop']);
    standIn(join(folder.path, 'bin'), 'bwrap', 'echo "bwrap: not permitted" >&2; exit 1');
    const broken = { PATH: `${join(folder.path, 'bin')}:/usr/bin:/bin` };
    expect(await peer([...start, '--sandbox', 'auto'], broken)).toMatchObject({ code: 0 });
    expect((await peer(['status'])).stdout).toMatch(/^Needs you 1\n +this PC has no sandbox/m);
    expect(await status()).toMatchObject({ peers: [{ executor: null }] });
    await peer(['stop']);
    expect(await peer([...start, '--sandbox', 'off'], broken)).toMatchObject({ code: 0 });
    expect(await status()).toMatchObject({ problems: [], peers: [{ executor: 'command' }] });
  },
);

testOnLinux('a PC that has never had a sandbox starts no agent until its owner says so', async () => {
  for (const name of ['bwrap', 'srt']) standIn(join(folder.path, 'bin'), name, 'echo "not permitted" >&2; exit 1');
  const broken = { PATH: `${join(folder.path, 'bin')}:${dirname(process.execPath)}:/usr/bin:/bin` };
  const fix = expect.stringContaining('`peer config set sandbox off`');
  const repo = makeBareRepository(join(folder.path, 'origin.git'), { 'a.txt': 'a\n' });
  const run = ['run', '--repo', repo, '--prompt', 'Add b', '--command', 'echo b > b.txt'];
  expect(await peer(run, broken)).toMatchObject({ code: 2, stderr: fix });
  await peer(['init']);
  expect(await peer(start, broken)).toMatchObject({ code: 0 });
  expect(await status()).toMatchObject({ problems: [{ type: 'sandbox-gone' }], peers: [{ executor: null }] });
  expect((await peer(['doctor'], broken)).stdout).toMatch(/^! +sandbox +this PC has no sandbox/m);
  expect((await peer(['status'])).stdout.replaceAll(/\s+/g, ' ')).toEqual(fix);
  await peer(['stop']);
  for (const mode of ['auto', 'off']) {
    await peer(['config', 'set', 'sandbox', mode]);
    expect(await peer(start, broken)).toMatchObject({ code: 0 });
    expect(await status()).toMatchObject({ problems: [], peers: [{ executor: 'command' }] });
    await peer(['stop']);
  }
});

it('`peer join --address` joins through a forwarded port, and keeps it', async () => {
  await peer(['init']);
  await peer([...start, '--sandbox', 'off']);
  const port = Number(/\/tcp\/(\d+)/.exec((await status()).addresses[0])?.[1]);
  await using forwarder = createServer((client) => {
    const server = connect(port, '127.0.0.1').on('error', () => client.destroy());
    client
      .on('error', () => server.destroy())
      .pipe(server)
      .pipe(client);
  });
  await new Promise<void>((resolve) => forwarder.listen(0, '127.0.0.1', resolve));
  const forwarded = (forwarder.address() as AddressInfo).port;
  const code = (await peer(['invite'])).stdout.trim();
  const two = { PEER_HOME: join(folder.path, 'two') };
  const refusal = { code: 2, stderr: expect.stringContaining("--address 'a b' is not valid") };
  expect(await peer(['join', code, '--address', 'a b'], two)).toMatchObject(refusal);
  expect(await peer(['join', code, '--address', `127.0.0.1:${forwarded}`], two)).toMatchObject({ code: 0 });
  expect(readFileSync(join(two.PEER_HOME, 'mesh.json'), 'utf8')).toContain(`/ip4/127.0.0.1/tcp/${forwarded}/p2p/`);
});
