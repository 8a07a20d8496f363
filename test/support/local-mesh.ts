import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CheckpointFolder } from '../../src/peer/checkpoints/folder.ts';
import { createSignatureVerifier, createTemporaryIdentity, type Identity } from '../../src/peer/home/identity.ts';
import type { MemberLimit } from '../../src/peer/rate-limiter.ts';
import { restoreState } from '../../src/peer/restore.ts';
import type { PeerService } from '../../src/peer/service.ts';
import { type PeerOptions, startPeer } from '../../src/peer/start.ts';
import type { AgentRunner } from '../../src/protocol/agent.ts';
import type { Timing } from '../../src/protocol/timing.ts';
import type { HostId } from '../../src/protocol/values/ids.ts';
import { MemoryHub } from './network/memory-network.ts';
import { MemoryDisk, MemoryStore, type Sync } from './store/memory-store.ts';

export interface Line {
  readonly level: string;
  readonly event: string;
  readonly task: unknown;
  /** Part of a story. */
  readonly story: unknown;
}

/** One PC: the data that lasts from one start of its peer to the next. */
export interface Pc {
  readonly name: string;
  readonly identity: Identity;
  readonly disk: MemoryDisk;
  /** Its fsync, which takes no time by default. */
  readonly sync?: Sync;
  readonly capacity?: number;
}

export interface LocalPeer {
  readonly service: PeerService;
  readonly lines: readonly Line[];
}

/** Fails every job with a final outcome, but not before `until`. */
const agentsThatFail = (until: Promise<void>): ReturnType<PeerOptions['createAgentRunner']> => ({
  start: (_job, report) =>
    void until.then(() => setImmediate(() => report({ type: 'failed', reason: 'no way', final: true, costUsd: null }))),
  publish: () => {},
  deliverNote: () => {},
  stop: () => {},
  onTaskEnded: () => {},
  fitness: () => ({ noAccess: null, warm: false }),
  readLog: async () => ({ unavailable: 'there is none' }),
  close: async () => {},
});

/** Complete peers in this process, with a network and disks in memory. Their agents fail every task. */
export class LocalMesh implements AsyncDisposable {
  readonly hub = new MemoryHub();
  readonly #agents: ReturnType<PeerOptions['createAgentRunner']>;
  readonly #firstDeath = Promise.withResolvers<never>();
  readonly #folder = mkdtempSync(join(tmpdir(), 'local-mesh-'));
  /** The running peers, each with a promise that rejects if it dies. */
  readonly #running = new Map<PeerService, Promise<void>>();

  /** Its agents work until `workEnds`, or do what `agents` says. */
  constructor(workEnds: Promise<void> = Promise.resolve(), agents: Partial<AgentRunner> = {}) {
    this.#agents = { ...agentsThatFail(workEnds), ...agents };
    this.#firstDeath.promise.catch(() => {});
  }

  /** Waits, but only while all peers are alive. @throws the error that ended one. */
  alive<T>(wait: Promise<T>): Promise<T> {
    return Promise.race([this.#firstDeath.promise, wait]);
  }

  async pc(name: string): Promise<Pc> {
    return { name, identity: await createTemporaryIdentity(), disk: new MemoryDisk() };
  }

  async start(
    { name, identity, disk, sync, capacity = 1 }: Pc,
    timing: Partial<Timing> = {},
    rateLimit?: MemberLimit,
  ): Promise<LocalPeer> {
    const lines: Line[] = [];
    const network = this.hub.network(identity.peer);
    const death = Promise.withResolvers<void>();
    const [verify, store] = [createSignatureVerifier(), new MemoryStore(disk, sync)];
    const service = await startPeer({
      identity: { ...identity, verify },
      mesh: { name: 'home' },
      role: 'peer',
      name,
      specialties: ['general'],
      capacity,
      version: '0.0.0',
      host: 'here' as HostId,
      executor: { name: 'script' },
      network,
      timing,
      ...(rateLimit && { rateLimit }),
      store,
      restoredState: await restoreState(store, verify),
      createAgentRunner: () => this.#agents,
      checkpointFolder: new CheckpointFolder(join(this.#folder, name)),
      log: (level, event, { task, story }) => void lines.push({ level, event, task, story }),
      onFatal: (error) => {
        this.#firstDeath.reject(new Error(`${name} died`, { cause: error }));
        death.resolve();
        void network.stop();
      },
    });
    this.#running.set(service, death.promise);
    return { service, lines };
  }

  async stop({ service }: Pick<LocalPeer, 'service'>): Promise<void> {
    const death = this.#running.get(service);
    this.#running.delete(service);
    await Promise.race([service.stop(), death]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((service) => this.stop({ service })));
    rmSync(this.#folder, { recursive: true });
  }
}
