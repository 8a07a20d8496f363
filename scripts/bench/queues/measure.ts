import { type ChildProcess, fork, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePort } from '../../../test/support/network/free-port.ts';
import { waitFor } from '../../../test/support/wait.ts';
import { type Figure, figure, quantile } from '../figures.ts';
import { programs } from './programs.ts';
import type { Queue } from './queue.ts';

const workers = 5;

/** Why the program is left out, or null. */
export function whyNotMeasured(name: string): string | null {
  const program = programs[name];
  if (program === undefined) return `unknown program ${name}: choose from ${Object.keys(programs).join(', ')}`;
  const { error } = spawnSync(program.command, ['--version'], { stdio: 'ignore' });
  return error === undefined ? null : `${program.command} is not installed, so it is left out`;
}

/** The same tasks as for the mesh, handed out by one server to five workers. */
export async function measureQueue(name: string, single: number, burst: number): Promise<readonly Figure[]> {
  const program = programs[name];
  if (program === undefined) return [];
  const folder = mkdtempSync(join(tmpdir(), `${name}-`));
  const settings = join(folder, 'settings');
  writeFileSync(settings, program.settings?.(folder) ?? '');
  const port = await freePort();
  const server = spawn(program.command, program.args(port, folder, settings), { stdio: ['ignore', 'ignore', 'pipe'] });
  const children: ChildProcess[] = [server];
  let said = '';
  server.stderr.on('data', (text: Buffer) => {
    said = `${said}${text}`.slice(-1_000);
  });
  try {
    const queue = await waitFor(`${name} to answer`, () => {
      if (server.exitCode !== null) throw new Error(`${program.command} has ended: ${said}`);
      return program.connect(port).catch(() => null);
    });
    const times = new Map<string, number>();
    let isComplete = true;
    const started: Started = () => {
      if (!isComplete) throw new Error('one of its workers has ended');
      return times;
    };
    const ready = Array.from({ length: workers }, async () => {
      const worker = fork(fileURLToPath(new URL('worker.ts', import.meta.url)), [name, `${port}`]);
      children.push(worker);
      worker.on('message', (message: { readonly type: string; readonly task: string; readonly atNs: number }) => {
        if (message.type === 'started') times.set(message.task, message.atNs);
      });
      worker.once('exit', () => {
        isComplete = false;
      });
      await once(worker, 'message');
    });
    await Promise.all(ready);
    await delay(1_000);
    return [...(await latencies(name, queue, started, single)), await rate(name, queue, started, burst)];
  } finally {
    for (const child of children.toReversed()) {
      if (child.exitCode !== null) continue;
      child.kill('SIGKILL');
      await once(child, 'exit');
    }
    rmSync(folder, { recursive: true, force: true });
  }
}

/** When each task has started, in nanoseconds. */
type Started = () => ReadonlyMap<string, number>;

async function latencies(name: string, queue: Queue, started: Started, tasks: number): Promise<readonly Figure[]> {
  const times: number[] = [];
  for (let count = 0; count < tasks; count += 1) {
    const begunNs = Number(process.hrtime.bigint());
    await queue.submit(`single-${count}`);
    const startedNs = await waitFor('a worker', () => started().get(`single-${count}`));
    times.push((startedNs - begunNs) / 1e6);
  }
  return [
    figure(`${name}: submit → taken, p50`, quantile(times, 0.5), 'ms'),
    figure(`${name}: submit → taken, p99`, quantile(times, 0.99), 'ms'),
  ];
}

async function rate(name: string, queue: Queue, started: Started, tasks: number): Promise<Figure> {
  const before = started().size;
  const begunNs = Number(process.hrtime.bigint());
  await Promise.all(Array.from({ length: tasks }, (_, count) => queue.submit(`burst-${count}`)));
  await waitFor('all tasks to be taken', () => started().size >= before + tasks);
  return figure(`${name}: no-op tasks per second`, (tasks * 1e9) / (Math.max(...started().values()) - begunNs), '/s');
}
