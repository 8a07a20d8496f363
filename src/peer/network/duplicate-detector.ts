import type { Hello, ProcessInstance } from '../../protocol/mesh/hello.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { toSocketAddress } from './address.ts';
import type { ConnectionObstacle } from './obstacles.ts';

/**
 * A detection expires after this time. A duplicate that is still running keeps taking over the neighbour's link, which
 * renews the detection.
 */
const detectionTtlMs = 60_000;
/** Bounds the maps: a command on a PC without a running peer connects with a new identity each time. */
const maxTrackedPeers = 1_000;

/** Accepts or refuses hellos, and stores the accepted ones. */
interface HelloValidator {
  accept(from: PeerId, hello: Uint8Array): string | null;
  /** Returns the peer's last accepted hello. */
  helloOf(peer: PeerId): Hello | null;
}

/**
 * Uses the neighbours' hellos to detect another process that runs with this peer's identity. Multicast reveals a
 * duplicate immediately, but many networks do not carry multicast.
 */
export class DuplicateDetector {
  readonly #startedAt: number;
  readonly #hellos: HelloValidator;
  /** Neighbours that have accepted this process since they last reported a different process. */
  readonly #acceptedBy = new Map<PeerId, true>();
  /**
   * The start time of the process that each neighbour last reported. After a restart of this peer, a neighbour may send
   * hellos on two connections at once and still report the previous process. That happens once per neighbour, so only a
   * second report counts.
   */
  readonly #reportedStartTimes = new Map<PeerId, number>();
  #detected: { readonly run: ProcessInstance; readonly at: number } | null = null;

  /** `startedAt` is the start time of this process. */
  constructor(startedAt: number, hellos: HelloValidator) {
    this.#startedAt = startedAt;
    this.#hellos = hellos;
  }

  /**
   * Adds two fields to an outgoing hello: `run` identifies this process, and `met` identifies the process last seen
   * with the neighbour's identity.
   */
  annotateHello(hello: Hello, to: PeerId): Hello {
    const host = hello.advert.addresses.map(toSocketAddress).find((socket) => socket !== null)?.host ?? 'unknown';
    const met = this.#hellos.helloOf(to)?.run;
    return { ...hello, run: { startedAt: this.#startedAt, host }, ...(met && { met }) };
  }

  /**
   * Checks a hello and looks for evidence of a duplicate. Returns null to accept the neighbour, or the reason to refuse
   * it.
   */
  accept(from: PeerId, hello: Uint8Array, now: number = performance.now()): string | null {
    const refusal = this.#hellos.accept(from, hello);
    const met = refusal === null ? this.#hellos.helloOf(from)?.met : undefined;
    if (met === undefined || met.startedAt === this.#startedAt || !this.#acceptedBy.delete(from)) return refusal;
    if (this.#reportedStartTimes.get(from) === met.startedAt) this.#detected = { run: met, at: now };
    setBounded(this.#reportedStartTimes, from, met.startedAt, maxTrackedPeers);
    return refusal;
  }

  onAcceptedBy(by: PeerId): void {
    setBounded(this.#acceptedBy, by, true, maxTrackedPeers);
  }

  /** Appends a recently detected duplicate to `obstacles`, unless the list already reports one. */
  appendObstacle(
    obstacles: readonly ConnectionObstacle[],
    now: number = performance.now(),
  ): readonly ConnectionObstacle[] {
    const duplicate = this.#detected;
    if (duplicate === null || now - duplicate.at >= detectionTtlMs) return obstacles;
    if (obstacles.some(({ type }) => type === 'copied-identity')) return obstacles;
    const { host, startedAt } = duplicate.run;
    return [...obstacles, { type: 'copied-identity', host, mustStop: startedAt < this.#startedAt }];
  }
}
