import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { isAlive } from '../../../src/base/process-context.ts';
import { isLinux } from '../../../src/base/systems/linux.ts';
import type { CommandExit } from '../../../src/sandbox/processes/exit.ts';
import type { OutputTransport } from '../../../src/sandbox/processes/output/transport.ts';
import { ProcessTree } from '../../../src/sandbox/processes/process-tree.ts';
import { ProcessTagVariable } from '../../../src/sandbox/processes/processes.ts';
import {
  findProcessTree,
  type SupervisedCommand,
  type SupervisedProcess,
  supervise,
} from '../../../src/sandbox/processes/supervised.ts';
import { alive, useFolder } from '../../agents/support.ts';
import { testOnLinux } from '../../support/system/linux.ts';
import { waitFor } from '../../support/wait.ts';

const folder = useFolder();
let mark = '';
let lines: string[] = [];
let ended: CommandExit | null = null;
let exits: Promise<void>[] = [];

beforeEach(() => {
  mark = `supervised.${randomUUID()}`;
  lines = [];
  ended = null;
  exits = [];
});
afterEach(async () => {
  // Leaves no process behind, even if a test fails.
  await new ProcessTree(mark).kill();
  // The supervisor reports the exit a moment later. That report and the last output must not reach the next test.
  await Promise.all(exits);
});

/** Linux tests the way of macOS too. On macOS, named pipes would block. */
const transports: readonly OutputTransport[] = isLinux ? ['pipes', 'sockets'] : ['sockets'];
let outputTransport: OutputTransport = 'sockets';

function useTransport(transport: OutputTransport): void {
  beforeEach(() => {
    outputTransport = transport;
  });
}

const command = (script: string, more: Partial<SupervisedCommand> = {}) => ({
  file: '/bin/sh',
  args: ['-c', script],
  cwd: folder.path,
  env: { PATH: process.env.PATH ?? '' },
  processTag: mark,
  stdin: '/dev/null',
  outputTransport,
  ...more,
});

async function run(script: string, more?: Partial<SupervisedCommand>): Promise<SupervisedProcess> {
  const supervised = await supervise(command(script, more), (line, stream) => lines.push(`${stream}: ${line}`));
  exits.push(
    supervised.done.then((exit) => {
      ended = exit;
    }),
  );
  return supervised;
}

/** @throws if the command has ended, for example because it did not start: then there is nothing to wait for. */
function running(): number {
  if (ended !== null) throw new Error(`the command has ended: ${JSON.stringify(ended)}`);
  return alive(mark);
}

/** Starts a child, one in its own session and an orphan. Then the script continues. */
const spread = `
  sleep 300 &
  setsid sleep 300 &
  (setsid sh -c 'sleep 300 & sleep 300' >/dev/null 2>&1 &)
`;
const spreadOut = (): Promise<unknown> =>
  waitFor(
    'the tree to be up',
    () => running() >= 5,
    () => alive(mark),
  );

describe.each(transports)('with %s, a command', (transport) => {
  useTransport(transport);

  test('gets the given input, environment and folder, and its output arrives line by line', async () => {
    const stdin = join(folder.path, 'in');
    writeFileSync(stdin, 'the prompt\n');
    const { done } = await run('cat; pwd; env | grep -v -e ^_= -e ^SHLVL= | sort; printf "no end"; exit 3', { stdin });
    expect(await done).toMatchObject({ type: 'exited', code: 3, signal: null });
    const project = `COMPOSE_PROJECT_NAME=issue-mesh-${mark.replace('.', '-')}`;
    const env = [project, `ISSUE_MESH_RUN=${mark}`, `PATH=${process.env.PATH}`, `PWD=${folder.path}`];
    expect(lines).toEqual(['the prompt', folder.path, ...env, 'no end'].map((line) => `stdout: ${line}`));
  });

  testOnLinux('can open its input file again', async () => {
    const stdin = join(folder.path, 'in');
    writeFileSync(stdin, 'the prompt\n');
    await (await run('cat; cat /dev/stdin', { stdin })).done;
    expect(lines).toEqual(['stdout: the prompt', 'stdout: the prompt']);
  });

  test('writes to that kind of file', async () => {
    await (await run(`"${process.execPath}" -p "[1, 2].map((fd) => fs.fstatSync(fd).isSocket()).join()"`)).done;
    expect(lines).toEqual([transport === 'sockets' ? 'stdout: true,true' : 'stdout: false,false']);
  });

  test('can print a line of 1 MB with one blocking write, and no character is broken', async () => {
    const line = 'größe😀'.repeat(100_000);
    writeFileSync(join(folder.path, 'line'), `${line}\n`);
    await (await run('sleep 0.1; dd if=line bs=2000000 2> /dev/null')).done;
    expect(lines.map((piece) => piece.replace('stdout: ', '')).join('') === line).toBe(true);
  });

  test('can deliver that line whole', async () => {
    writeFileSync(join(folder.path, 'line'), `${'größe😀'.repeat(100_000)}\n`);
    await (await run('cat line', { maxStdoutLineLength: 700_000 })).done;
    expect(lines.map((line) => line.length)).toEqual(['stdout: '.length + 700_000]);
  });

  test('loses nothing that it prints just before its end, even if the peer is busy meanwhile', async () => {
    const { done } = await run(': > started; seq 1 20000; printf last >&2');
    // Blocks this process, so that the output backs up.
    execFileSync('sh', ['-c', 'until [ -e started ]; do sleep 0.05; done; sleep 1'], { cwd: folder.path });
    await done;
    expect(lines.length).toBe(20_001);
    expect(lines).toEqual(expect.arrayContaining(['stdout: 20000', 'stderr: last']));
  });

  test('ends with all its output although its server stays, and the server is still read', async () => {
    const server = '{ until [ -e go ]; do sleep 0.05; done; seq 1 50000; echo served >&2; sleep 300; } &';
    const supervised = await run(`${server} seq 1 20000`, { mayLeaveServers: true });
    expect(await supervised.done).toMatchObject({ code: 0, hasLeftServers: true });
    expect(lines.length).toBe(20_000);
    writeFileSync(join(folder.path, 'go'), '');
    await waitFor('the output of the server', () => lines.length === 70_001 && lines.includes('stderr: served'));
  });

  testOnLinux('gets the message of its supervisor before its end', async () => {
    // The kernel's limit is twice as high, and counts all new threads of the user, also those of other tests.
    const limits = { tasks: 300, memoryBytes: null };
    await (await run('for i in $(seq 301); do sleep 300 & done; wait', { limits })).done;
    expect(lines).toEqual([expect.stringMatching(/^stderr: \[mesh\] .*processes/)]);
  });

  test('may write to /dev/stdout and /dev/stderr', async ({ skip }) => {
    skip(isLinux && transport === 'sockets', 'Linux cannot open a socket by a path');
    const { done } = await run('echo one > /dev/stdout; echo two > /dev/stderr');
    await done;
    expect(lines.sort()).toEqual(['stderr: two', 'stdout: one']);
  });

  test('can print 200,000 lines, and none is lost', async () => {
    const { done } = await run('seq 1 200000');
    await done;
    expect(lines.length).toBe(200_000);
    expect(lines.at(-1)).toBe('stdout: 200000');
  });

  test('shares its supervisor with the one before it, but nothing else', async () => {
    await (await supervise({ ...command('echo $PPID $TOKEN'), env: { TOKEN: 'first' } }, (line) => lines.push(line)))
      .done;
    await (await run('echo $PPID $TOKEN')).done;
    const [pid] = lines[0]?.split(' ') ?? [];
    expect(lines).toEqual([`${pid} first`, `stdout: ${pid}`]);
  });

  test('is not ended by a late kill of the one before it', async () => {
    const first = await run('true');
    await first.done;
    const next = await run('sleep 0.2');
    await first.kill();
    expect(await next.done).toMatchObject({ type: 'exited', code: 0 });
  });

  test('gets a new supervisor if the one that waited was killed', async () => {
    await (await run('echo $PPID')).done;
    const pid = Number(lines[0]?.split(' ')[1]);
    process.kill(pid, 'SIGKILL');
    await waitFor('the peer has noticed', () => !isAlive(pid));
    await turn();
    expect(await (await run('true')).done).toMatchObject({ type: 'exited', code: 0 });
  });

  test('starts also after the system has removed the folder for temporary files', async () => {
    vi.stubEnv('TMPDIR', join(folder.path, 'removed'));
    try {
      expect(await (await run('echo hello')).done).toMatchObject({ type: 'exited', code: 0 });
    } finally {
      vi.unstubAllEnvs();
    }
  });

  test('that cannot be started is reported with the reason', async () => {
    const { done } = await supervise({ ...command(''), file: 'does-not-exist' }, () => {});
    expect(await done).toMatchObject({ type: 'not-started', reason: expect.stringContaining('ENOENT') });
  });

  test('whose program was removed from this PC does not count as a failed attempt', async () => {
    const why = { code: 'no-executor', fixes: ['install bwrap again, then restart the peer'] };
    const run = supervise({ ...command(''), file: '/does/not/exist/bwrap' }, () => {});
    await expect(run).rejects.toMatchObject({ name: 'HostFaultError', faultCause: why });
  });

  testOnLinux('has a supervisor that does not inherit the peer’s environment', async () => {
    process.env.GITHUB_TOKEN = 'secret-for-the-test';
    try {
      const { done } = await run('tr "\\0" "\\n" < /proc/$PPID/environ; cat /proc/$PPID/cmdline');
      expect(await done).toMatchObject({ type: 'exited', code: 0 });
      expect(lines.join('\n')).toContain('supervisor');
      expect(lines.join('\n')).not.toContain('secret-for-the-test');
    } finally {
      delete process.env.GITHUB_TOKEN;
    }
  });
});

describe.each(transports)('with %s, no process is left', (transport) => {
  useTransport(transport);

  testOnLinux('after the command has ended', async () => {
    const { done } = await run(`${spread} until [ -e go ]; do sleep 0.1; done; exit 0`);
    await spreadOut();
    writeFileSync(join(folder.path, 'go'), '');
    expect(await done).toMatchObject({ type: 'exited', code: 0, signal: null });
    expect(alive(mark)).toBe(0);
  });

  testOnLinux('after the command was killed', async () => {
    const supervised = await run(`${spread} trap '' TERM INT HUP; wait`);
    await spreadOut();
    await supervised.kill();
    expect(alive(mark)).toBe(0);
    expect(await supervised.done).toMatchObject({ type: 'exited', signal: 'SIGKILL' });
  });

  testOnLinux('after killing a command that keeps starting processes', async () => {
    const supervised = await run(
      'f() { while :; do (setsid sh -c "sleep 0.05; sleep 300" &); sleep 0.01; done; }; f & f & wait',
    );
    await waitFor(
      'some processes',
      () => running() > 20,
      () => alive(mark),
    );
    await supervised.kill();
    expect(alive(mark)).toBe(0);
  });

  testOnLinux.each([
    ['its parent', (sleep: string) => `setsid env -i ${sleep} 300 & echo pid $!; wait`],
    ['its process group', (sleep: string) => `(env -i ${sleep} 300 & echo pid $!); sleep 300`],
  ])('that has cleared its environment, but still has %s', async (_, script) => {
    const supervised = await run(script(execFileSync('which', ['sleep'], { encoding: 'utf8' }).trim()));
    const line = await waitFor('the child', () => running() > 0 && lines.find((one) => one.includes('pid')));
    const pid = Number(line.split(' ').at(-1));
    try {
      await waitFor('its environment to be gone', () => readFileSync(`/proc/${pid}/environ`, 'utf8') === '');
      await supervised.kill();
      expect(isGone(pid)).toBe(true);
    } finally {
      if (!isGone(pid)) process.kill(pid, 'SIGKILL');
    }
  });

  testOnLinux('after the supervisor itself was killed', async () => {
    const supervised = await run(`${spread} echo supervisor $PPID; wait`);
    await spreadOut();
    const line = await waitFor('its pid', () => lines.find((one) => one.includes('supervisor')));
    process.kill(Number(line.split(' ').at(-1)), 'SIGKILL');
    expect(await supervised.done).toMatchObject({ type: 'not-started', reason: expect.stringContaining('SIGKILL') });
    expect(alive(mark)).toBe(0);
  });
});

/** On a Mac, `ps` shows no environment for `/bin/sh`, `sleep` or npm. */
describe('with a process list that shows no tags, no process is left', () => {
  useTransport('sockets');
  const family = "sleep 300 & (sleep 300 &); sh -c 'sleep 300 & sleep 300' &";
  let tag = '';

  /** The command replaces the tag that the supervisor and the peer look for with `mark`, which only this test knows. */
  function runUntagged(script: string, more?: Partial<SupervisedCommand>): Promise<SupervisedProcess> {
    tag = randomUUID();
    const args = [`${ProcessTagVariable}=${mark}`, '/bin/sh', '-c', script];
    return run('', { file: '/usr/bin/env', args, processTag: tag, ...more });
  }

  testOnLinux('after the command was killed', async () => {
    const supervised = await runUntagged(`${family} wait`);
    await spreadOut();
    await supervised.kill();
    expect(alive(mark)).toBe(0);
  });

  testOnLinux('after the command has ended', async () => {
    const { done } = await runUntagged(`${family} until [ -e go ]; do sleep 0.1; done`);
    await spreadOut();
    writeFileSync(join(folder.path, 'go'), '');
    expect(await done).toMatchObject({ type: 'exited', code: 0 });
    expect(alive(mark)).toBe(0);
  });

  testOnLinux('after the peer has stopped the servers of a command', async () => {
    const { done } = await runUntagged(family, { mayLeaveServers: true });
    expect(await done).toMatchObject({ code: 0, hasLeftServers: true });
    await findProcessTree(tag).kill();
    expect(alive(mark)).toBe(0);
  });

  testOnLinux.each([0, 1])('after the supervisor itself was killed, with %i earlier commands', async (earlierCount) => {
    // The next command gets the supervisor that has just become free.
    if (earlierCount > 0) await (await supervise(command('true'), () => {})).done;
    const { done } = await runUntagged(`${family} echo $PPID; wait`);
    await spreadOut();
    const line = await waitFor('its pid', () => findProcessTree(tag).scan().length > 0 && lines[0]);
    process.kill(Number(line.split(' ').at(-1)), 'SIGKILL');
    await done;
    expect(alive(mark)).toBe(0);
  });

  testOnLinux('but the processes of another command stay', async () => {
    await runUntagged(`${family} wait`);
    await spreadOut();
    expect(findProcessTree(randomUUID()).scan()).toEqual([]);
  });
});

describe('after kill -9 of the peer', () => {
  let parent: ChildProcess | null = null;
  const parentPath = fileURLToPath(new URL('./supervised-parent.ts', import.meta.url));

  afterEach(() => void parent?.kill('SIGKILL'));

  testOnLinux('its agents end with all their processes', async () => {
    parent = spawn(process.execPath, [parentPath, folder.path, mark, `${spread} echo $PPID; wait`], { stdio: 'pipe' });
    let output = '';
    parent.stdout?.on('data', (chunk) => {
      output += chunk;
    });
    await spreadOut();
    const supervisor = await waitFor('the supervisor', () => /^\d+$/m.exec(output)?.[0]);
    parent.kill('SIGKILL');
    await once(parent, 'exit');
    await waitFor(
      'the tree to end',
      () => alive(mark) === 0,
      () => alive(mark),
    );
    await waitFor('the supervisor to end', () => isGone(Number(supervisor)));
  });
});

function isGone(pid: number): boolean {
  try {
    return /\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return true;
  }
}
