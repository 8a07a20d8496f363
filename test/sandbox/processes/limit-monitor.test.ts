import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { chownSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { LimitMonitor } from '../../../src/sandbox/limits/limit-monitor.ts';
import { hardThreadLimit, type ProcessLimits } from '../../../src/sandbox/limits/limits.ts';
import { prepareSystemdScope } from '../../../src/sandbox/limits/scope.ts';
import type { OomCounters } from '../../../src/sandbox/limits/usage.ts';
import { ProcessTree } from '../../../src/sandbox/processes/process-tree.ts';
import { ProcessTagVariable } from '../../../src/sandbox/processes/processes.ts';
import { supervise } from '../../../src/sandbox/processes/supervised.ts';
import { alive, useFolder } from '../../agents/support.ts';
import { useReadableCheckout } from '../../support/system/other-user.ts';
import { untilSeen } from '../../support/system/own-processes.ts';
import { waitFor } from '../../support/wait.ts';

const folder = useFolder();
const parentPath = 'test/sandbox/processes/supervised-parent.ts';
const checkout = useReadableCheckout(['src/base', 'src/sandbox', parentPath]);
const isLinux = process.platform === 'linux';
let mark = '';
let lines: string[] = [];
beforeEach(() => {
  mark = `limits.${randomUUID()}`;
  lines = [];
});
afterEach(() => new ProcessTree(mark).kill());

async function run(script: string, limits: Partial<ProcessLimits>) {
  const command = {
    file: '/bin/sh',
    args: ['-c', script],
    cwd: folder.path,
    env: { PATH: process.env.PATH ?? '' },
    processTag: mark,
    stdin: '/dev/null',
    limits: { tasks: 4_096, memoryBytes: null, ...limits },
  };
  const { done } = await supervise(command, (line) => lines.push(line));
  return done;
}

test('a command that starts too many processes is stopped, and says why', async () => {
  // With 200 more than before, the kernel would refuse the next one before the watch looks.
  const exit = await run('i=0; while [ $i -lt 120 ]; do sleep 300 & i=$((i+1)); done; wait', { tasks: 100 });
  expect(exit).toMatchObject({ type: 'exited', signal: 'SIGKILL' });
  expect(lines.join('\n')).toMatch(/^\[mesh\] everything was stopped here: there were \d+ processes and threads, and/m);
  expect(alive(mark)).toBe(0);
});

test('a program that needs too much memory is ended, and what has started it goes on', async ({ skip }) => {
  skip(!isLinux, 'only Linux tells what a process uses');
  const grow = 'const all = []; setInterval(() => all.push(Buffer.alloc(2e7, 1)), 50)';
  const exit = await run(`"${process.execPath}" -e '${grow}'; echo "it ended with $?"`, { memoryBytes: 4e8 });
  expect(exit).toMatchObject({ type: 'exited', code: 0 });
  expect(lines).toContain('it ended with 137');
  const byWatch = '.* was ended, which used \\d\\.\\d GiB of memory: all programs here may use';
  // In a scope of systemd, the kernel is faster than the watch, unless there is swap space.
  const byKernel = 'a memory limit was reached, and the system has ended a program';
  expect(lines.join('\n')).toMatch(new RegExp(`^\\[mesh\\] (${byWatch}|${byKernel})`, 'm'));
});

test('if the PC runs out of memory, the system chooses a program of the agent, not its supervisor', async ({
  skip,
}) => {
  skip(!isLinux, 'other systems have no such setting');
  const exit = run('cat /proc/self/oom_score_adj; echo $PPID; until [ -e go ]; do sleep 0.1; done', {});
  const [agent, supervisor] = await waitFor('both lines', () => lines.length === 2 && lines);
  expect(agent).toBe('500');
  const score = (): number => Number(readFileSync(`/proc/${supervisor}/oom_score_adj`, 'utf8'));
  // The command inherits its value, so the supervisor has the same one until it has started the command.
  await waitFor('the value of the supervisor', () => score() < 500, score);
  writeFileSync(join(folder.path, 'go'), '');
  await exit;
});

describe.skipIf(!isLinux)('a command that was killed', () => {
  const before: OomCounters = { killCount: 3, limitHitCount: 5 };
  let said: string[] = [];
  beforeEach(() => {
    said = [];
    vi.spyOn(console, 'error').mockImplementation((line) => void said.push(line));
    vi.useFakeTimers({ toFake: ['setInterval'] });
  });
  afterEach(() => {
    vi.restoreAllMocks();
    vi.useRealTimers();
  });

  /** `kills` is what the system has counted at each look after the start. */
  function watchWith(kills: readonly OomCounters[], memoryBytes: number | null = null): LimitMonitor {
    const counts = [before, ...kills].values();
    const read = (): OomCounters => counts.next().value ?? kills.at(-1) ?? before;
    return new LimitMonitor(new ProcessTree(mark), { tasks: 4_096, memoryBytes }, () => {}, read);
  }

  test('is a casualty if the PC was out of memory', () => {
    expect(watchWith([{ killCount: 4, limitHitCount: 5 }]).checkForHostOomKill()).toBe(true);
    expect(said).toEqual(['[mesh] this PC was out of memory, and the system has ended a program']);
    expect(watchWith([]).checkForHostOomKill()).toBe(false);
  });

  test('is to blame if it has reached its own limit, however much memory the PC has', () => {
    expect(watchWith([{ killCount: 4, limitHitCount: 6 }]).checkForHostOomKill()).toBe(false);
    expect(said).toEqual(['[mesh] a memory limit was reached, and the system has ended a program']);
  });

  test.each([
    [
      'if a look fell between the limit and the end',
      { killCount: 3, limitHitCount: 6 },
      { killCount: 4, limitHitCount: 6 },
    ],
    ['even if the PC was out of memory before', { killCount: 4, limitHitCount: 5 }, { killCount: 5, limitHitCount: 6 }],
  ])('is to blame at its own limit, %s', (_, ...kills) => {
    const watch = watchWith(kills);
    watch.enforceLimits();
    expect(watch.checkForHostOomKill()).toBe(false);
  });

  test('is to blame if the watch has ended it, even if the PC was out of memory before', async () => {
    const child = spawn('sleep', ['300'], { env: { ...process.env, [ProcessTagVariable]: mark } });
    await untilSeen(child);
    const watch = watchWith([{ killCount: 4, limitHitCount: 5 }], 1);
    watch.enforceLimits();
    expect(await once(child, 'exit')).toEqual([null, 'SIGKILL']);
    expect(watch.checkForHostOomKill()).toBe(false);
  });
});

test('the system stops an endless fork, and nothing is left of it', async ({ skip }) => {
  skip(!isLinux || !existsSync('/usr/bin/prlimit'), 'there is no prlimit');
  // The kernel refuses root nothing.
  const nobody = 65_534;
  const user = process.getuid?.() === 0 ? { uid: nobody, gid: nobody } : {};
  if ('uid' in user) chownSync(folder.path, nobody, nobody);
  // Without the limit, the bomb must not go off.
  const bomb = `most=$(awk '/^Max processes/ {print $3}' /proc/self/limits); echo "$most"
    [ "$most" -lt 5000 ] || exit 1; bomb() { bomb | bomb & }; bomb; sleep 1`;
  const parent = join(checkout.root, parentPath);
  const child = spawn(checkout.node, [parent, folder.path, mark, bomb, '50'], {
    ...user,
    cwd: folder.path,
    stdio: 'pipe',
  });
  child.stdout.on('data', (data) => lines.push(String(data)));
  await once(child, 'close');
  // The errors of the shell come through another pipe.
  const most = Number(/^\d+$/m.exec(lines.join(''))?.[0]);
  expect(most).toBeGreaterThanOrEqual(hardThreadLimit({ tasks: 50, memoryBytes: null }));
  expect(most).toBeLessThan(5_000);
  expect(alive(mark)).toBe(0);
});

test('systemd enforces the limits, and the command keeps its environment and arguments', async ({ skip }) => {
  const limits = { tasks: 200, memoryBytes: 2 ** 30 };
  skip((await prepareSystemdScope(limits, {})) === null, 'no systemd runs programs for this user');
  const group = '/sys/fs/cgroup$(sed -n s/^0:://p /proc/self/cgroup)';
  await run(`cat ${group}/pids.max ${group}/memory.max; echo "\${XDG_RUNTIME_DIR-unset}"`, limits);
  expect(lines).toEqual(['400', String(2 ** 30), 'unset']);
});
