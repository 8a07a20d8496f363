import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ControlClient } from '../../../src/peer/control/client.ts';
import { socketPath } from '../../../src/peer/home/socket.ts';
import { makeBareRepository } from '../../../test/support/git/repository.ts';
import { PeerProcess } from '../../../test/support/mesh.ts';
import { waitFor } from '../../../test/support/wait.ts';
import { makeWideRepository } from '../tasks/large-repository.ts';
import { reapedCpuMs, treeCpuMs } from './cpu.ts';
import { installStubClaude } from './stub-claude.ts';

/** A task's CPU includes what its peer does afterwards, such as removing the clone. */
const afterTaskMs = 700;
const maxQuietCpuMs = 50;

/** In this time a peer ends its helper processes, and V8 may collect garbage. */
export const afterWorkMs = 20_000;

export interface SideOptions {
  readonly peerCount?: number;
  readonly executor?: 'command' | 'claude-code';
  /** The number of files in the repository. */
  readonly fileCount?: number;
  readonly capacity?: number;
}

const command = 'case "$(cat)" in *Stay*) echo working; sleep 60 ;; *) echo hello >> greeting.txt ;; esac';

const hasEnded = (task: string, log: string): boolean =>
  log.split('\n').some((line) => line.includes(task.slice(0, 8)) && line.includes('"ended"'));

export interface Cost {
  readonly ms: number;
  readonly cpuMs: number;
}

/** The peers of one version, with a repository of their own. */
export class Side implements AsyncDisposable {
  readonly peers: readonly [PeerProcess, ...PeerProcess[]];
  /** For example, because a lease has lapsed while the peer was computing. */
  lostAttemptCount = 0;
  readonly #folder = mkdtempSync(join(tmpdir(), 'beside-'));
  readonly #repository = join(this.#folder, 'widgets.git');

  constructor(program: string, { peerCount = 1, executor = 'command', fileCount = 1, capacity }: SideOptions) {
    if (fileCount === 1) makeBareRepository(this.#repository, { 'greeting.txt': 'hello\n' });
    else makeWideRepository(this.#repository, fileCount);
    const agentEnv = executor === 'claude-code' ? installStubClaude(join(this.#folder, 'claude')) : {};
    const env = { ...agentEnv, PEER_MESH_KEY: randomBytes(32).toString('hex') };
    const args = ['--no-notify', '--executor', executor, ...(executor === 'command' ? ['--command', command] : [])];
    if (capacity !== undefined) args.push('--capacity', String(capacity));
    const create = (name: string) => new PeerProcess({ name, args, program }, join(this.#folder, name), env);
    this.peers = [create('pc-1'), ...Array.from({ length: peerCount - 1 }, (_, index) => create(`pc-${index + 2}`))];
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
  byApi = (taskCount = 1): Promise<Cost> =>
    this.#measure(async () => {
      const ids = await Promise.all(Array.from({ length: taskCount }, () => this.#submit('Greet')));
      for (const id of ids) await this.#waitForEnd(id);
      return async () => {
        for (const id of ids) this.lostAttemptCount += (await this.peers[0].done(id)).attempt - 1;
      };
    });

  /** The most memory that the first peer has used so far. */
  get peakMb(): number {
    const [, kb] = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${this.peers[0].pid}/status`, 'utf8')) ?? [];
    return Number(kb) / 1024;
  }

  /** Runs a last task. `cost` resolves later, with all that the peers use from its end on. */
  async afterWork(): Promise<{ readonly cost: Promise<Cost> }> {
    await this.#waitForEnd(await this.#submit('Greet'));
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

  async #waitForEnd(task: string): Promise<void> {
    for (let readLength = 0; ; await delay(5)) {
      const { log } = this.peers[0];
      if (hasEnded(task, log.slice(readLength))) return;
      readLength = log.lastIndexOf('\n') + 1;
    }
  }

  /** A peer removes a task's files after its end, which takes seconds in a large repository. */
  async #waitUntilQuiet(): Promise<void> {
    for (let before = -Infinity; this.cpuMs - before > maxQuietCpuMs; await delay(afterTaskMs)) before = this.cpuMs;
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
    await this.#waitUntilQuiet();
    const cpuMs = cpuNow() - cpuBefore;
    await check();
    return { ms, cpuMs };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.peers.map((peer) => peer.end()));
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
