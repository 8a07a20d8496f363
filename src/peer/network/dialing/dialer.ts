import type { Connection } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { spawn } from '../../../base/supervisor.ts';
import { byText, type PeerId } from '../../../protocol/values/ids.ts';
import { isDialable, isPeerId, peerIn } from '../address.ts';
import type { NetworkLog } from '../events.ts';
import { dialFailure, isOtherKey } from '../failures.ts';
import type { Node } from '../node.ts';
import { patienceMs } from '../obstacles.ts';
import type { Probe } from '../streams/neighbour.ts';
import { closeRelayed, connectionsTo, discard, hasDirect } from './connections.ts';
import { type ResolveName, withoutName } from './names.ts';
import { inOrder } from './order.ts';
import { takesConnection } from './probe.ts';
import { firstOf } from './race.ts';
import { Redial } from './redial.ts';
import { Relays } from './relay.ts';
import type { DialOptions } from './transports.ts';

/** If two peers hear of each other at once, the one with the larger id waits this long for the other to dial. */
const politeMs = 500;
/** If a direct dial takes longer, a relay is tried as well. */
const relayAfterMs = 1_000;
const vouchedForKept = 500;

export interface DialerHost {
  readonly self: PeerId;
  readonly log: NetworkLog;
  readonly lookup: ResolveName;
  /** Neighbours that are up and answer. */
  answering(): readonly PeerId[];
  /** Something with another key answers at one of these addresses. */
  locked(addresses: readonly string[]): void;
}

/**
 * Connects to peers. Dials directly and retries forever with back-off. Until that succeeds, connects through a
 * neighbour.
 */
export class Dialer {
  private readonly host: DialerHost;
  private readonly redial = new Redial((target, addresses) => this.dial(target, addresses));
  /**
   * Peers that members of the mesh have mentioned. mDNS alone may announce anything, so neighbours are not asked to
   * relay to those peers.
   */
  private readonly vouchedFor = new Set<PeerId>();
  /** The peer that answered at each address given without a peer id. It can be this one. */
  private readonly metAt = new Map<string, PeerId>();
  /** The addresses given by a person at which nobody has been found yet, and since when they are dialled. */
  private readonly givenAt = new Map<string, number>();
  /** The failure reasons logged for each target since it was last reached. */
  private readonly loggedReasons = new Map<string, Set<string>>();
  /** This PC's addresses when it last looked. */
  private ownAddresses = '';
  private running: { readonly node: Node; readonly relays: Relays } | null = null;

  constructor(host: DialerHost) {
    this.host = host;
  }

  /** Must be called before the node starts, so that no connection is missed. */
  attach(node: Node): void {
    const { relay, transports } = node.services;
    const candidates = (target: PeerId): readonly PeerId[] =>
      this.host.answering().filter((peer) => peer !== target && hasDirect(node, peer));
    const relays = new Relays({ reservations: relay.reservations, dialer: transports, candidates });
    this.running = { node, relays };
  }

  /** Called when the node has started. Nothing is dialled before. */
  start(): void {
    this.redial.start();
  }

  stop(): void {
    this.running = null;
    this.redial.stop();
  }

  /** Tries the missing peers again if this PC is on another network. Must be called about once per second. */
  lookAround(addresses: ReadonlySet<string>): void {
    const current = [...addresses].sort().join();
    if (current !== this.ownAddresses) this.redial.wantMissing();
    this.ownAddresses = current;
  }

  /** A member of the mesh has mentioned a peer. */
  told(peer: PeerId, addresses: readonly string[]): void {
    if (peer === this.host.self || !isPeerId(peer)) return;
    if (this.vouchedFor.size < vouchedForKept) this.vouchedFor.add(peer);
    const isNew = this.learn(peer, addresses);
    if (isNew && !this.isReached(peer)) this.redial.want(peer);
  }

  /** Reacts to every mDNS answer, since the first one may have come while the peers could not reach each other. */
  announced(peer: PeerId, addresses: readonly string[]): void {
    if (peer === this.host.self || this.running === null) return;
    this.learn(peer, addresses);
    if (!this.isReached(peer)) this.redial.want(peer, byText(this.host.self, peer) < 0 ? 0 : politeMs);
  }

  /** A person gave an address, with or without a peer id. */
  given(address: string): void {
    this.givenAt.set(address, performance.now());
    const peer = peerIn(address);
    if (peer !== null) return this.told(peer, [address]);
    this.redial.learn(address, [address]);
    this.redial.want(address);
  }

  /** The addresses given by a person at which no peer of the mesh was found. */
  unanswered(): readonly string[] {
    const node = this.running?.node;
    if (node === undefined) return [];
    // If the same list of PCs is used on each of them, it also contains this PC's own address.
    return this.ordered(node, [...this.givenAt.keys()]).filter((address) => {
      if (performance.now() - (this.givenAt.get(address) ?? 0) < patienceMs) return false;
      return peerIn(address) !== this.host.self;
    });
  }

  connected({ remotePeer, direct }: Connection): void {
    const peer = remotePeer.toString() as PeerId;
    this.serve(peer);
    if (!direct) return;
    this.redial.satisfied(peer);
    // A peer that stops later does not make its address wrong.
    for (const address of this.givenAt.keys()) if (peerIn(address) === peer) this.givenAt.delete(address);
    // The network of this PC may be back, so other missing peers may be reachable too.
    this.redial.wantMissing();
  }

  /** The key has changed, so those that could not be reached may be reachable now. */
  again(): void {
    this.redial.wantMissing();
  }

  disconnected({ remotePeer }: Connection): void {
    const peer = remotePeer.toString() as PeerId;
    this.serve(peer);
    if (this.isReached(peer)) return;
    for (const [address, met] of this.metAt) if (met === peer) this.redial.want(address);
  }

  want(peer: PeerId): void {
    this.redial.want(peer);
  }

  /** The process of the peer has ended. */
  ended(peer: PeerId): void {
    this.redial.ended(peer);
    for (const [address, met] of this.metAt) if (met === peer) this.redial.ended(address);
  }

  /** Does not dial the peer for this long, neither by its id nor at an address where it answered. */
  hold(peer: PeerId, forMs: number): void {
    this.redial.hold(peer, forMs);
    for (const [address, met] of this.metAt) if (met === peer) this.redial.hold(address, forMs);
  }

  forget(peer: PeerId): void {
    this.redial.forget(peer);
    this.vouchedFor.delete(peer);
    this.loggedReasons.delete(peer);
  }

  addresses(peer: PeerId): readonly string[] {
    return this.redial.addresses(peer);
  }

  /** Whether there is a direct connection. */
  isReached(peer: PeerId): boolean {
    return this.running !== null && hasDirect(this.running.node, peer);
  }

  private serve(peer: PeerId): void {
    if (this.running !== null) this.running.relays.serve(peer, connectionsTo(this.running.node, peer));
  }

  /** Returns true if an address was new. */
  private learn(peer: PeerId, addresses: readonly string[]): boolean {
    const dialable = addresses.filter(isDialable).map((one) => (peerIn(one) === null ? `${one}/p2p/${peer}` : one));
    return this.redial.learn(
      peer,
      dialable.filter((one) => peerIn(one) === peer),
    );
  }

  /** One try for Redial. `target` is a peer id, or an address given without one. */
  private async dial(target: string, addresses: readonly string[]): Promise<void> {
    const node = this.running?.node;
    if (node === undefined) return;
    try {
      if (isPeerId(target)) await this.dialPeer(node, target as PeerId, addresses);
      else {
        this.metAt.set(target, await this.dialAddress(node, target));
        this.givenAt.delete(target);
      }
      this.loggedReasons.delete(target);
    } catch (error) {
      this.reportFailure(target, dialFailure(error));
      if (isOtherKey(error)) this.host.locked(isPeerId(target) ? addresses : [target]);
      throw error;
    }
  }

  private async dialPeer(node: Node, peer: PeerId, addresses: readonly string[]): Promise<void> {
    const meanwhile = new Deferred(() => spawn('connecting through a relay', () => this.relay(peer)), relayAfterMs);
    try {
      const [known] = connectionsTo(node, peer);
      const connection = known?.direct ? known : await connectAnew(node, this.ordered(node, addresses));
      meanwhile.cancel();
      this.redial.confirm(peer, connection.remoteAddr.toString());
    } catch (error) {
      meanwhile.now();
      throw error;
    }
  }

  /**
   * Connects to every peer at an address, and returns one of them. With a connection to only one, two containers of the
   * same service might never hear of each other. Returns this peer if the address leads to no other.
   */
  private async dialAddress(node: Node, address: string): Promise<PeerId> {
    const addresses = this.ordered(node, await withoutName(address, this.host.lookup));
    const dials = await Promise.allSettled(addresses.map((one) => connectAnew(node, [one])));
    const met = new Set<PeerId>();
    for (const dial of dials) {
      if (dial.status === 'rejected') continue;
      const peer = dial.value.remotePeer.toString() as PeerId;
      this.redial.confirm(peer, dial.value.remoteAddr.toString());
      // A PC can have several addresses.
      if (met.has(peer)) discard(dial.value);
      met.add(peer);
    }
    const [first] = met;
    if (first !== undefined) return first;
    const errors = dials.flatMap((dial) => (dial.status === 'rejected' ? [dial.reason] : []));
    if (errors.every(isFromSelf)) return this.host.self;
    throw new AggregateError(errors);
  }

  /** Whether a new connection to the peer works, regardless of existing ones. */
  async probe(peer: PeerId): Promise<Probe> {
    const node = this.running?.node;
    if (node === undefined) return 'unknown';
    const addresses = this.ordered(node, this.addresses(peer));
    const connecting = connectAnew(node, addresses).then(
      (connection) => {
        connection.abort(new Error('it was only a probe'));
        return true;
      },
      () => false,
    );
    const taken = await takesConnection(addresses);
    if (taken === null) return 'unknown';
    if (!taken) return 'gone';
    return (await connecting) ? 'answers' : 'stopped';
  }

  /** Whether another process there has this peer's own private key. */
  async isSelfAt(addresses: readonly string[]): Promise<boolean> {
    const node = this.running?.node;
    if (node === undefined) return false;
    try {
      discard(await connectAnew(node, this.ordered(node, addresses)));
      return false;
    } catch (error) {
      return isFromSelf(error);
    }
  }

  private ordered(node: Node, addresses: readonly string[]): readonly string[] {
    return inOrder(addresses, node.services.transports.addresses().map(String));
  }

  /** Connects through a neighbour while direct dials continue. */
  private async relay(target: string): Promise<void> {
    const peer = target as PeerId;
    if (this.running === null || !this.vouchedFor.has(peer)) return;
    const { node, relays } = this.running;
    if (connectionsTo(node, peer).length > 0) return;
    const through = await relays.reach(peer);
    if (through === null) return;
    if (hasDirect(node, peer)) closeRelayed(node, peer);
    else this.host.log({ event: 'relayed', peer, through });
  }

  /** Logs each reason only once, so that a PC that is off for a week does not fill the log. */
  private reportFailure(target: string, reason: string): void {
    const logged = this.loggedReasons.get(target) ?? new Set();
    if (this.running === null || logged.has(reason)) return;
    this.loggedReasons.set(target, logged.add(reason));
    this.host.log({ event: 'dial-failed', target, reason });
  }
}

/** libp2p throws this error after the other side has proved that it has this peer's private key. */
const isFromSelf = (error: unknown): boolean =>
  error instanceof AggregateError && error.errors.some(({ name }: Error) => name === 'InvalidPeerIdError');

function connectAnew({ services }: Node, addresses: readonly string[]): Promise<Connection> {
  const attempt = (address: string, options: DialOptions): Promise<Connection> =>
    services.transports.dial(multiaddr(address), options);
  return firstOf(addresses, attempt, discard);
}

/** Runs an action once: after a delay, earlier with `now`, or never after `cancel`. */
class Deferred {
  private readonly timer: NodeJS.Timeout;
  private action: () => void;

  constructor(action: () => void, afterMs: number) {
    this.action = action;
    this.timer = setTimeout(() => this.now(), afterMs);
  }

  now(): void {
    const { action } = this;
    this.cancel();
    action();
  }

  cancel(): void {
    clearTimeout(this.timer);
    this.action = () => {};
  }
}
