import { execFileSync } from 'node:child_process';
import { Socket } from 'node:dgram';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { localNetworkPermissionHint } from '../../src/base/systems/macos.ts';
import { findCaseRenames } from '../../src/git/commit/staging/case-renames.ts';
import { LanSocket } from '../../src/peer/network/discovery/multicast.ts';
import { dropSecondaryObstacles, formatProblem } from '../../src/peer/problems.ts';
import { WriteCountFile } from '../../src/peer/store/write-count.ts';
import { findTools } from '../../src/sandbox/files/tools.ts';
import { openInputPipe } from '../../src/sandbox/processes/input-pipe.ts';
import { supervise } from '../../src/sandbox/processes/supervised.ts';
import type { toRuntimeSettings } from '../../src/sandbox/runtime/policy.ts';
import { RuntimeSandbox } from '../../src/sandbox/runtime/runtime.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { useFolder } from '../agents/support.ts';
import { placesIn } from '../sandbox/support.ts';
import { standIn } from '../support/system/stand-in.ts';
import { waitFor } from '../support/wait.ts';

const folder = useFolder();
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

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

describe('in the sandbox', () => {
  const home = () => join(folder.path, 'home');

  /** Returns the settings for sandbox-runtime, and a function that runs the command as the runtime would. */
  async function confine(script: string, PATH = '/usr/bin:/bin', isAgent = false) {
    const homes = { userHome: home(), peerHome: join(folder.path, 'peer') };
    const deps = { ...homes, runtimePath: process.execPath, allowHosts: [], lookup: async () => [] };
    const sandbox = new RuntimeSandbox({ ...deps, allowsServers: true, isMac: true }, () => {});
    onTestFinished(() => sandbox.close());
    const places = placesIn(homes.peerHome);
    const command = { file: '/bin/sh', args: ['-c', script], cwd: places.clone, processTag: '', stdin: '/dev/null' };
    const needs = { readablePaths: [], writablePaths: [], hosts: [], isAgent };
    const { args, env } = await sandbox.confine({ ...command, env: { PATH } }, needs, places);
    return {
      settings: JSON.parse(readFileSync(args[2] ?? '', 'utf8')) as ReturnType<typeof toRuntimeSettings>,
      clone: places.clone,
      run: () =>
        execFileSync('/bin/sh', ['-c', args.at(-1) ?? ''], { cwd: places.clone, env, encoding: 'utf8' })
          .trim()
          .split('\n'),
    };
  }

  it("zsh's here-documents and `mktemp` without a template follow TMPDIR", async () => {
    const calls = ['mktemp -d', 'mktemp -dq -t build', 'mktemp own.XXXXXX', 'command -v mktemp'];
    const [tmpDir, ...paths] = (await confine(`echo $TMPDIR; echo $TMPPREFIX; ${calls.join(';')}`)).run();
    expect(paths.map((path) => path.replace(`${tmpDir}/`, 'TMPDIR/').replace(/\.\w+$/, '.X'))).toEqual([
      'TMPDIR/zsh',
      'TMPDIR/tmp.X',
      'TMPDIR/build.X',
      'own.X',
      expect.stringMatching(/srt\/bin\/mktemp$/),
    ]);
  });

  it('folders can be watched', async () => {
    expect((await confine('true')).settings.network.allowMachLookup).toEqual(['com.apple.FSEvents']);
  });

  it.for([
    ['21.2.4', 'unset'],
    ['24.0', 'unset'],
    ['24.2', 'legacy-certs'],
    ['25.1.1', 'legacy-certs'],
  ])('pip %s finds PIP_USE_DEPRECATED %s', async ([version, expected], { skip }) => {
    skip(!existsSync('/usr/bin/python3'), 'it needs Python');
    const fakeModule = `import sys, types; sys.modules["ensurepip"] = types.SimpleNamespace(version=lambda: "${version}")`;
    standIn(join(folder.path, 'bin'), 'python3', `exec /usr/bin/python3 -c '${fakeModule}'"$3"`);
    const { run } = await confine(
      'printenv PIP_USE_DEPRECATED || echo unset',
      `${join(folder.path, 'bin')}:/usr/bin:/bin`,
    );
    expect(run()).toEqual([expected]);
  });

  it.each([
    ['a check', 'runs', false],
    ['an agent, whose login is in the environment', 'does not run', true],
  ])('before %s, the Python of the clone %s', async (_, __, isAgent) => {
    const marker = join(folder.path, 'has-run');
    const { clone, run } = await confine('true', undefined, isAgent);
    standIn(join(clone, '.venv', 'bin'), 'python3', `: > '${marker}'`);
    run();
    expect(existsSync(marker)).toBe(!isAgent);
  });

  it('the cache of xcrun is readable, and not writable', async () => {
    const cache = join(folder.path, 'T', 'xcrun_db');
    writeFiles(folder.path, { 'T/xcrun_db': '' });
    standIn(join(folder.path, 'bin'), 'getconf', `echo ${dirname(cache)}/`);
    vi.stubEnv('PATH', `${join(folder.path, 'bin')}:${process.env.PATH}`);
    const { allowRead, allowWrite } = (await confine('true')).settings.filesystem;
    expect(allowRead).toContain(cache);
    expect(allowWrite.filter((path) => cache.startsWith(path))).toEqual([]);
  });

  it('pnpm and Go find the private registries, without their tokens', async () => {
    for (const name of ['XDG_CONFIG_HOME', 'GOENV']) vi.stubEnv(name, undefined);
    writeFiles(home(), {
      'Library/Preferences/pnpm/rc': 'registry=https://npm.example.org/\n//npm.example.org/:_authToken=made-up\n',
      'Library/Application Support/go/env': 'GOPROXY=https://go.example.org\n',
    });
    const lines = (await confine('cd; cat Library/Preferences/pnpm/rc "Library/Application Support/go/env"')).run();
    expect(lines).toEqual([
      'registry=https://npm.example.org/',
      expect.stringMatching(/^store-dir=/),
      'GOPROXY=https://go.example.org',
    ]);
  });

  it('a standalone pnpm has its other versions and its global packages', async () => {
    writeFiles(home(), { 'Library/pnpm/.tools/pnpm/10.1.0/bin/pnpm': '', 'Library/pnpm/global/5/package.json': '' });
    const { roots } = await findTools({ PATH: '' }, home());
    expect(roots.map((root) => relative(home(), root)).toSorted()).toEqual([
      'Library/pnpm/.tools/pnpm/10.1.0',
      'Library/pnpm/global',
    ]);
  });
});

it('the hint about the Local Network names the app of a terminal, and a way out for the service', () => {
  expect(localNetworkPermissionHint).toMatch(
    /allow the app .* iTerm or VS Code.* service .* start the peer in Terminal/,
  );
});
