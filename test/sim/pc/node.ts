import type { Core } from '../../../src/peer/core/core.ts';
import type { MeshState } from '../../../src/peer/core/step/io.ts';
import { SleepDetector } from '../../../src/peer/sleep-detector.ts';
import type { Job } from '../../../src/protocol/agent.ts';
import type { Hello } from '../../../src/protocol/mesh/hello.ts';
import type { Now, PeerId, RunId } from '../../../src/protocol/values/ids.ts';
import type { Cut } from '../network/network.ts';
import type { PeerSpec } from '../observers/records.ts';
import { VirtualFolder } from './checkpoints.ts';
import { Clock } from './clock.ts';
import { DiskImage } from './disk.ts';
import { type Program, today } from './programs.ts';

export const textOfKey = ({ key }: MeshState): string => Buffer.from(key.key).toString('hex');

/** The process is running, or it is stopped, or its PC is asleep. */
export type Standing = 'running' | 'paused' | 'asleep';

/** One virtual PC with its peer: the data that lasts, and the data that lasts only as long as the process. */
export class Node {
  readonly id: PeerId;
  /** A person may change it between two runs. */
  spec: PeerSpec;
  readonly disk = new DiskImage();
  readonly checkpoints = new VirtualFolder();
  /** What is in its mesh.json. */
  mesh: MeshState = { key: { key: new Uint8Array(32), change: null }, members: [] };
  /** All keys of the mesh that it has had. */
  readonly keys = new Set([textOfKey(this.mesh)]);
  /** What a thief has of it: its disk, and its last hello. */
  loot: Hello | null = null;
  readonly clock: Clock;
  incarnation = 0;
  /** Null while the peer is down. */
  core: Core | null = null;
  /** The version that runs, or ran last. */
  program: Program = today;
  standing: Standing = 'running';
  readonly agents = new Map<RunId, Job>();
  /** If set, the process dies in its next step, after this share of the step's effects. */
  doom: number | null = null;
  /** The process exits as soon as it is drained. */
  leaving = false;
  /** The cut that isolates the PC while it sleeps. */
  sleepCut: Cut | null = null;
  #sleepWatch = new SleepDetector();
  /** Inputs that wait until a stopped process continues. */
  #held: (() => void)[] = [];

  constructor(id: PeerId, spec: PeerSpec) {
    this.id = id;
    this.spec = spec;
    this.clock = new Clock(spec.rate ?? 1, spec.wallOffsetMs ?? 0);
  }

  get name(): string {
    return this.spec.name;
  }

  get isRunning(): boolean {
    return this.core !== null && this.standing === 'running';
  }

  boot(core: Core): void {
    this.core = core;
    this.#sleepWatch = new SleepDetector();
  }

  /** Drops the memory and everything that was not synced. */
  die(): void {
    this.core = null;
    this.standing = 'running';
    this.agents.clear();
    this.doom = null;
    this.leaving = false;
    this.#held = [];
    this.disk.crash();
  }

  hold(action: () => void): void {
    this.#held.push(action);
  }

  /** Runs what has waited, in order, unless the process dies while doing so. */
  release(): void {
    const { incarnation } = this;
    for (const action of this.#held.splice(0)) if (this.incarnation === incarnation && this.isRunning) action();
  }

  /** How long this PC has slept since the last call, as its own driver would notice. */
  lostMs(now: Now): number {
    return this.#sleepWatch.takeClockJumpMs(now);
  }
}
