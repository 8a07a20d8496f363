import type { Stream } from '@libp2p/interface';
import { afterEach, beforeEach, vi } from 'vitest';
import { Link } from '../../../src/peer/network/streams/link.ts';
import {
  Neighbour,
  type NeighbourDeps,
  type PeerProbeResult,
  type Route,
} from '../../../src/peer/network/streams/neighbour.ts';
import type { MembershipStatus } from '../../../src/protocol/mesh/member.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import { Recorder } from '../../contracts/network.ts';
import { streamPair } from './stream-pair.ts';

export const graceMs = 300;
const other = 'm' as PeerId;
export const smaller = 'a' as PeerId;
export const larger = 'z' as PeerId;

/** One neighbour, with access to everything around it. */
export class Bench implements NeighbourDeps {
  readonly self: PeerId;
  readonly graceMs = graceMs;
  readonly handler = new Recorder('here');
  readonly log = (): void => {};
  readonly neighbour: Neighbour;
  /** The far ends of the streams that it opened. */
  readonly opened: Stream[] = [];
  readonly calls: string[] = [];
  /** For how many minutes it must not be dialled. */
  readonly holds: number[] = [];
  connections = 1;
  /** Whether the best connection is direct. */
  direct = true;
  relayedClosed = 0;
  found: PeerProbeResult = 'stopped';

  constructor(self: PeerId) {
    this.self = self;
    this.neighbour = new Neighbour(other, this);
  }

  getMembershipStatus(): MembershipStatus {
    return 'member';
  }

  isConnected(): boolean {
    return this.connections > 0;
  }

  hasDirectConnection(): boolean {
    return this.direct && this.isConnected();
  }

  async openRoute(): Promise<Route> {
    const [stream, far] = streamPair();
    this.opened.push(far);
    return { stream, isDirect: this.direct };
  }

  closeRelayedConnections(): void {
    this.relayedClosed += 1;
  }

  onPeerExited(): void {}

  requestDial(): void {
    this.calls.push('seek');
  }

  suspendDialing(_peer: PeerId, forMs: number): void {
    this.holds.push(forMs / 60_000);
  }

  abortConnections(): void {
    this.calls.push('abandon');
    this.connections = 0;
  }

  getAddresses(): readonly string[] {
    return [];
  }

  async probe(): Promise<PeerProbeResult> {
    this.calls.push('probe');
    // A probe is a connection like any other while it lasts.
    if (this.found === 'answers') this.neighbour.onConnected();
    return this.found;
  }

  /** Makes the neighbour open a stream. Returns its far end. */
  receiveStream(): Stream {
    const [stream, far] = streamPair();
    this.neighbour.onIncomingStream({ stream, isDirect: this.direct });
    return far;
  }
}

const hello = new Uint8Array([1]);

/** Plays the other side of a stream. */
export function answer(stream: Stream, verdict: string | null = null): Link {
  const nothing = (): void => {};
  const link = new Link(stream, {
    createHello: () => hello,
    acceptHello: () => verdict,
    onUp: nothing,
    onFrame: () => undefined,
    onEnd: nothing,
  });
  link.start();
  return link;
}

export const settle = (): Promise<unknown> => vi.advanceTimersByTimeAsync(1);

export const beSilentFor = async (one: Bench, seconds: number): Promise<void> => {
  for (let second = 0; second < seconds; second++) {
    one.neighbour.checkSilence();
    await vi.advanceTimersByTimeAsync(1_000);
  }
};

/** Makes neighbours in virtual time, and stops them after each test. */
export function useBenches(): (self: PeerId) => Bench {
  const benches: Bench[] = [];

  beforeEach(() => {
    vi.useFakeTimers();
  });

  afterEach(async () => {
    for (const bench of benches.splice(0)) {
      const stopped = bench.neighbour.stop();
      await vi.advanceTimersByTimeAsync(1_000);
      await stopped;
    }
    vi.useRealTimers();
  });

  return (self) => {
    const one = new Bench(self);
    benches.push(one);
    return one;
  };
}
