import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, inject, it, onTestFinished } from 'vitest';
import { openRuntime } from '../../src/sandbox/open-sandboxes.ts';
import { makeRepository, person, useFolder } from '../agents/support.ts';
import { sandboxContract } from '../contracts/sandbox.ts';
import { placesIn } from '../sandbox/support.ts';
import { runCli } from '../support/cli.ts';
import { standIn } from '../support/stand-in.ts';

const runtime = inject('runtimePath');
const folder = useFolder();

async function open(peerHome: string) {
  const opened = await openRuntime({ mode: 'auto', peerHome, allowHosts: [], runtimeExecutable: runtime });
  if (opened.type === 'none') throw new Error(opened.reason);
  return opened.sandboxes;
}

describe('sandbox-runtime', () => sandboxContract(open));

it('refuses a login that lies in a folder of the person', async () => {
  const sandbox = (await open(folder.path)).open(() => {});
  onTestFinished(() => sandbox.close());
  const login = {
    folder: folder.path,
    credentialsFileName: 'a',
    variables: [],
    mountOverrides: {},
    names: { program: 'A', key: 'A_KEY' },
  };
  const command = { file: 'true', args: [], cwd: folder.path, env: {}, processTag: '', stdin: '/dev/null' };
  const confined = sandbox.confine(
    command,
    { readablePaths: [], writablePaths: [], hosts: [], login },
    placesIn(folder.path),
  );
  await expect(confined).rejects.toMatchObject({
    why: { code: 'no-executor' },
    message: expect.stringContaining('A_KEY'),
  });
});

it('confines the setup, the agent and the tests of a task where our own sandbox does not start', async () => {
  const [home, bin] = [join(folder.path, 'home'), join(folder.path, 'bin')];
  const state = join(home, '.issue-mesh');
  mkdirSync(state, { recursive: true });
  writeFileSync(join(home, 'private'), 'private');
  standIn(bin, 'nsenter', 'exit 1');
  symlinkSync(runtime, join(bin, 'srt'));
  const origin = makeRepository(folder.path);
  const isHidden = `test -n "$SANDBOX_RUNTIME" && ! ls ${home} | grep -x private`;
  writeFileSync(
    join(state, 'config.json'),
    JSON.stringify({ setup: { [origin]: `${isHidden} && echo yes > ~/set-up` } }),
  );
  const env = { HOME: home, PEER_HOME: state, PATH: `${bin}:${dirname(process.execPath)}:/usr/bin:/bin` };
  const agent = `${isHidden} && cp ~/set-up b.txt`;
  const task = ['--prompt', 'Add b.txt', '--repo', origin, '--verify', `${isHidden} && test -f b.txt`];
  const result = await runCli(['run', ...task, '--sandbox', 'require', '--command', agent], env);
  expect(result, result.stdout + result.stderr).toMatchObject({ code: 0 });
  const branches = person(origin, 'for-each-ref', '--format=%(refname:short)', 'refs/heads').split('\n');
  expect(person(origin, 'show', `${branches.find((name) => name !== 'main')}:b.txt`)).toBe('yes');
});
