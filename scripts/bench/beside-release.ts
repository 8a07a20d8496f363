/** Compares this build with the latest release. They take turns, so that both meet the same machine. Linux only. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ControlClient } from '../../src/peer/control/client.ts';
import { socketPath } from '../../src/peer/home/socket.ts';
import { cliPath } from '../../test/support/cli.ts';
import { makeBareRepository } from '../../test/support/git/repository.ts';
import { PeerProcess } from '../../test/support/mesh.ts';
import { latestRelease, releasedProgram } from '../../test/support/programs/other-programs.ts';
import { waitFor } from '../../test/support/wait.ts';
import { type Figure, figure, quantile } from './figures.ts';
import { reapedCpuMs, treeCpuMs } from './support/cpu.ts';
import { installStubClaude } from './support/stub-claude.ts';

/** A task's CPU includes what its peer does afterwards, such as removing the clone. */
const afterTaskMs = 700;

/** In this time a peer ends its helper processes, and V8 may collect garbage. */
const afterWorkMs = 20_000;

type Executor = 'command' | 'claude-code';

const command = 'case "$(cat)" in *Stay*) echo working; sleep 60 ;; *) echo hello >> greeting.txt ;; esac';

const isEndOf = (task: string, logLine: string): boolean =>
  logLine.includes(task.slice(0, 8)) && logLine.includes('"ended"');

interface Cost {
  readonly ms: number;
  readonly cpuMs: number;
}

/** The peers of one version, with a repository of one file. */
class Side implements AsyncDisposable {
  readonly peers: readonly [PeerProcess, ...PeerProcess[]];
  readonly #folder = mkdtempSync(join(tmpdir(), 'beside-'));
  readonly #repository = makeBareRepository(join(this.#folder, 'small.git'), { 'greeting.txt': 'hello\n' });

  constructor(program: string, size: number, executor: Executor) {
    const agentEnv = executor === 'claude-code' ? installStubClaude(join(this.#folder, 'claude')) : {};
    const env = { ...agentEnv, PEER_MESH_KEY: randomBytes(32).toString('hex') };
    const args = ['--no-notify', '--executor', executor, ...(executor === 'command' ? ['--command', command] : [])];
    const create = (name: string) => new PeerProcess({ name, args, program }, join(this.#folder, name), env);
    this.peers = [create('pc-1'), ...Array.from({ length: size - 1 }, (_, index) => create(`pc-${index + 2}`))];
  }

  async start(): Promise<void> {
    for (const peer of this.peers) if (!peer.isAlive) await peer.start();
    for (const peer of this.peers) {
      const countLinks = async () => (await peer.status()).peers.filter(({ connected }) => connected).length;
      await waitFor('all are connected', async () => (await countLinks()) === this.peers.length);
    }
  }

  get cpuMs(): number {
    return this.peers.reduce((sum, { pid }) => sum + treeCpuMs(pid), 0);
  }

  /** From the request until the peer logs the end. Asking the peer would cost its CPU. */
  byApi = (): Promise<Cost> =>
    this.#measure(async () => {
      const id = await this.#runTask();
      return () => this.peers[0].done(id);
    });

  /** Runs a last task. `cost` resolves later, with all that the peers use from its end on. */
  async afterWork(): Promise<{ readonly cost: Promise<Cost> }> {
    await this.#runTask();
    const before = this.cpuMs;
    return { cost: delay(afterWorkMs).then(() => ({ ms: afterWorkMs, cpuMs: this.cpuMs - before })) };
  }

  byCommand = (): Promise<Cost> =>
    this.#measure(async () => {
      const { code, stderr } = await this.peers[0].cli([
        'submit',
        '--prompt',
        'Greet',
        '--repo',
        this.#repository,
        '--follow',
      ]);
      if (code !== 0) throw new Error(`peer submit: exit ${code}\n${stderr}`);
      return async () => {};
    });

  /** From `kill -9` of a worker until another PC has the task. */
  failover = async (): Promise<Cost> => {
    await this.start();
    const id = await this.#submit('Stay');
    const { worker: workerId, attempt } = await this.peers[0].taskWhere(
      id,
      'it works',
      ({ progress }) => progress !== null,
    );
    // Real work takes longer than the first heartbeats.
    await delay(1_500);
    const [worker, other] = this.peers.toSorted((a, b) => Number(b.id === workerId) - Number(a.id === workerId));
    const begun = performance.now();
    await worker?.end('SIGKILL');
    while (((await other?.task(id))?.attempt ?? Infinity) <= attempt) await delay(10);
    const ms = performance.now() - begun;
    await other?.cancel(id);
    return { ms, cpuMs: 0 };
  };

  async #runTask(): Promise<string> {
    const id = await this.#submit('Greet');
    const hasEnded = (): boolean => this.peers[0].events().some((line) => isEndOf(id, JSON.stringify(line)));
    while (!hasEnded()) await delay(5);
    return id;
  }

  async #submit(prompt: string): Promise<string> {
    const client = new ControlClient(socketPath({ folder: this.peers[0].home }));
    const reply = await client.call('submit', { body: { prompt, repo: this.#repository } });
    if (reply.type === 'refused') throw new Error(reply.reason);
    return reply.task;
  }

  async #measure(run: () => Promise<() => Promise<unknown>>): Promise<Cost> {
    const cpuNow = (): number => this.cpuMs + reapedCpuMs(process.pid);
    const [cpuBefore, begun] = [cpuNow(), performance.now()];
    const check = await run();
    const ms = performance.now() - begun;
    await delay(afterTaskMs);
    const cpuMs = cpuNow() - cpuBefore;
    await check();
    return { ms, cpuMs };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.peers.map((peer) => peer.end()));
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

type Pair<T> = readonly [now: T, released: T];

async function withSides(size: number, executor: Executor, measure: (sides: Pair<Side>) => Promise<readonly Figure[]>) {
  await using now = new Side(cliPath, size, executor);
  await using released = new Side(releasedProgram(latestRelease), size, executor);
  for (const side of [now, released]) await side.start();
  return await measure([now, released]);
}

/** Returns the medians. */
async function inTurns(sides: Pair<Side>, runs: number, run: (side: Side) => Promise<Cost>): Promise<Pair<Cost>> {
  const [now, released]: Pair<Cost[]> = [[], []];
  for (let count = 0; count < runs; count += 1) {
    now.push(await run(sides[0]));
    released.push(await run(sides[1]));
  }
  const medianOf = (costs: readonly Cost[]): Cost => ({
    ms: quantile(
      costs.map(({ ms }) => ms),
      0.5,
    ),
    cpuMs: quantile(
      costs.map(({ cpuMs }) => cpuMs),
      0.5,
    ),
  });
  return [medianOf(now), medianOf(released)];
}

const compare = (
  name: string,
  [now, released]: Pair<Cost>,
  field: keyof Cost,
  aim: number | null,
): readonly Figure[] => [
  figure(name, now[field], 'ms'),
  figure(`${name}, the release`, released[field], 'ms'),
  figure(`${name}, compared`, now[field] / released[field], '×', aim),
];

export const taskBesideRelease = (runs: number, executor: Executor): Promise<readonly Figure[]> =>
  withSides(1, executor, async (sides) => {
    // The first task clones the repository.
    await inTurns(sides, 1, (side) => side.byApi());
    const byApi = await inTurns(sides, runs, (side) => side.byApi());
    const byCommand = await inTurns(sides, runs, (side) => side.byCommand());
    const prefix = executor === 'claude-code' ? 'Claude Code: ' : '';
    return [
      ...compare(`${prefix}a task`, byApi, 'ms', 1),
      ...compare(`${prefix}its CPU`, byApi, 'cpuMs', 1),
      ...compare(`${prefix}peer submit --follow`, byCommand, 'ms', null),
      ...compare(`${prefix}its CPU with the task`, byCommand, 'cpuMs', null),
    ];
  });

/** Three connected peers, right after their last task, and from a minute after it on. */
export const idleBesideRelease = (tasks: number, seconds: number): Promise<readonly Figure[]> =>
  withSides(3, 'command', async (sides) => {
    const costs = await inTurns(sides, tasks, (side) => side.byApi());
    const pending = [await sides[0].afterWork(), await sides[1].afterWork()] as const;
    const afterWork = await Promise.all([pending[0].cost, pending[1].cost]);
    await delay(60_000 - afterWorkMs);
    const before = sides.map(({ cpuMs }) => cpuMs);
    await delay(seconds * 1_000);
    const [now = 0, released = 0] = sides.map(({ cpuMs }, index) => (cpuMs - (before[index] ?? 0)) / 3 / seconds / 10);
    return [
      ...compare('a task among three', costs, 'ms', null),
      ...compare('its CPU on all three', costs, 'cpuMs', null),
      ...compare('their CPU in the 20 s after the last task', afterWork, 'cpuMs', 1),
      figure('each of them idle', now, '% of a core', 0.2),
      figure('each of them idle, the release', released, '% of a core'),
    ];
  });

export const failoverBesideRelease = (runs: number): Promise<readonly Figure[]> =>
  withSides(3, 'command', async (sides) =>
    compare('kill -9 → next attempt', await inTurns(sides, runs, (side) => side.failover()), 'ms', 1),
  );
