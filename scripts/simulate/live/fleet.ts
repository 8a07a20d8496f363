import { randomBytes } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CheckpointFolder } from '../../../src/peer/checkpoints/folder.ts';
import type { PeerEvent } from '../../../src/peer/core/step/io.ts';
import type { DurableRecord } from '../../../src/peer/core/step/stored.ts';
import { createSignatureVerifier, createTemporaryIdentity, type Identity } from '../../../src/peer/home/identity.ts';
import { createLibp2pNetwork } from '../../../src/peer/network/libp2p.ts';
import { restoreState } from '../../../src/peer/restore.ts';
import type { PeerService } from '../../../src/peer/service.ts';
import { startPeer } from '../../../src/peer/start.ts';
import type { HostId } from '../../../src/protocol/values/ids.ts';
import type { Workers } from '../../../test/sim/forge/workers.ts';
import { MemoryDisk, MemoryStore } from '../../../test/support/store/memory-store.ts';
import { type AgentObserver, LiveAgents } from './agent.ts';
import { Cables } from './cables.ts';
import { WatchedStore } from './watched-store.ts';

export interface LivePeer {
  readonly name: string;
  readonly identity: Identity;
  readonly disk: MemoryDisk;
  readonly specialties: readonly string[];
  /** Null while the peer is stopped. */
  service: PeerService | null;
}

export interface FleetOptions {
  readonly names: readonly string[];
  readonly specialtiesOf: (index: number) => readonly string[];
  readonly workers: Workers;
  readonly observerOf: (peer: string) => AgentObserver;
  readonly onDurable: (peer: string, record: DurableRecord) => void;
  readonly onEvent: (peer: string, event: PeerEvent) => void;
}

/** Real peers in one process: real core, driver and libp2p over TCP, but a disk in memory and simulated agents. */
export class Fleet {
  readonly cables = new Cables();
  readonly peers: readonly LivePeer[];
  readonly #options: FleetOptions;
  readonly #meshKey = randomBytes(32);
  /** Bytes sent by service instances that have stopped. */
  #pastBytes = 0;

  private constructor(options: FleetOptions, peers: readonly LivePeer[]) {
    this.#options = options;
    this.peers = peers;
  }

  /** Each peer has an identity, but none is running yet. */
  static async create(options: FleetOptions): Promise<Fleet> {
    const peers = await Promise.all(
      options.names.map(async (name, index) => ({
        name,
        identity: await createTemporaryIdentity(),
        disk: new MemoryDisk(),
        specialties: options.specialtiesOf(index),
        service: null,
      })),
    );
    return new Fleet(options, peers);
  }

  at(name: string): LivePeer {
    const peer = this.peers.find((one) => one.name === name);
    if (peer === undefined) throw new Error(`no peer ${name}`);
    return peer;
  }

  up(): readonly (LivePeer & { readonly service: PeerService })[] {
    return this.peers.filter((peer): peer is LivePeer & { service: PeerService } => peer.service !== null);
  }

  /** Starts the peer with its old disk and a new address, and tells it where the others are. */
  async startPeer(peer: LivePeer): Promise<void> {
    const { name, identity, disk, specialties } = peer;
    const { workers, observerOf, onDurable, onEvent } = this.#options;
    const network = createLibp2pNetwork({
      privateKey: identity.privateKey,
      meshKey: this.#meshKey,
      listen: ['/ip4/127.0.0.1/tcp/0'],
      dial: this.up().flatMap(({ service }) => service.addresses().slice(0, 1)),
      mdns: false,
    });
    const verify = createSignatureVerifier();
    const store = new WatchedStore(new MemoryStore(disk), (record) => onDurable(name, record));
    const service = await startPeer({
      identity: { ...identity, verify },
      mesh: { name: 'simulated' },
      role: 'peer',
      name,
      specialties,
      capacity: 1,
      version: '0.0.0',
      host: `host-${name}` as HostId,
      executor: { name: 'script' },
      network: this.cables.through(network),
      store,
      restoredState: await restoreState(store, verify),
      createAgentRunner: () => new LiveAgents(name, workers, observerOf(name)),
      checkpointFolder: new CheckpointFolder(join(tmpdir(), `peer-simulated-${process.pid}-${name}`)),
      log: () => {},
      onFatal: (error) => {
        throw error;
      },
    });
    service.subscribe((event) => onEvent(name, event));
    peer.service = service;
  }

  /** Like `peer stop`: hands over its work and ends. */
  async stopPeer(peer: LivePeer): Promise<void> {
    const { service } = peer;
    if (service === null) return;
    peer.service = null;
    await service.stop();
    this.#pastBytes += service.traffic().sentBytes;
  }

  /** All bytes sent over the network. */
  sentBytes(): number {
    return this.up().reduce((sum, { service }) => sum + service.traffic().sentBytes, this.#pastBytes);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.peers.map((peer) => this.stopPeer(peer)));
  }
}
