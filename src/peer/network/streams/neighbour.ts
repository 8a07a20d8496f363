import type { Stream } from '@libp2p/interface';
import { spawn } from '../../../base/supervisor.ts';
import type { MembershipStatus } from '../../../protocol/mesh/member.ts';
import { compareStrings, type PeerId } from '../../../protocol/values/ids.ts';
import { Backoff } from '../dialing/backoff.ts';
import type { NetworkLog } from '../events.ts';
import type { NetworkHandler } from '../network.ts';
import { Link, type LinkEnd } from './link.ts';

/**
 * How long the peer with the larger id waits for the other peer to open the stream. It then opens the stream itself,
 * because some hosts are reachable in only one direction.
 */
const openFallbackMs = 500;
const minRetryMs = 100;
const maxRetryMs = 5_000;
const keepAliveMs = 2_000;
/**
 * Number of silent checks before a neighbour is probed. Checks are about a second apart. Counting checks instead of
 * time avoids blaming the neighbour when this PC was too busy to read.
 */
const silentChecksToProbe = 5;
/**
 * Number of silent checks after which a neighbour counts as lost if it cannot be probed, for example because it dialled
 * this peer.
 */
const maxSilentChecks = 30;
/**
 * Number of failed hello exchanges in a row that indicate packet loss. A single failure can have other causes, such as
 * a laptop changing networks.
 */
const packetLossThreshold = 2;
/** A refused peer is redialled after 1, 2, 4 … 60 minutes. */
const minRefusalBackoffMs = 60_000;
const maxRefusalBackoffMs = 60 * 60_000;
/**
 * After a refusal, unacceptable hellos get no answer for this long. The first release redials immediately after each
 * refusal and would otherwise loop forever.
 */
const refusalCooldownMs = 30_000;
const flushTimeoutMs = 200;
/** How long a replacement link may take to come up. On a busy PC, the hello exchange takes seconds. */
const helloTimeoutMs = 5_000;

/** A stream, and whether its connection is direct or relayed. */
export interface Route {
  readonly stream: Stream;
  readonly direct: boolean;
}

/** What a neighbour needs from its node. */
export interface NeighbourHost {
  readonly self: PeerId;
  readonly graceMs: number;
  readonly handler: NetworkHandler;
  readonly log: NetworkLog;
  standing(peer: PeerId): MembershipStatus;
  isConnected(peer: PeerId): boolean;
  hasDirectConnection(peer: PeerId): boolean;
  /** Opens a stream. Prefers a direct connection. */
  openRoute(peer: PeerId): Promise<Route>;
  closeRelayed(peer: PeerId): void;
  /** Dials the peer until it is connected. */
  requestDial(peer: PeerId): void;
  /** Reports that the peer's process has exited. */
  onPeerExited(peer: PeerId): void;
  /** Suspends dialling the peer. */
  suspendDialing(peer: PeerId, durationMs: number): void;
  /** Aborts every connection to the peer, which triggers a redial. */
  abortConnections(peer: PeerId): void;
  addresses(peer: PeerId): readonly string[];
  probe(peer: PeerId): Promise<PeerProbeResult>;
}

/**
 * The result of probing a silent peer.
 * - `gone`: its host accepts no connection.
 * - `stopped`: the host accepts, but the process does not respond, because it is suspended or its PC is overloaded.
 * - `answers`: a new connection works, so the old connection is dead, for example after a network change.
 * - `unknown`: there is no address to try.
 */
export type PeerProbeResult = 'gone' | 'stopped' | 'answers' | 'unknown';

/**
 * Maintains the single link to another peer. Two peers may have several connections and streams, for example because
 * both dialled at once.
 *
 * - N1: The peer with the smaller id opens the stream. The other peer does so only if no stream arrives in time.
 * - N2: An incoming stream replaces the link, because its opener has no link. The exception is a stream that this peer
 *   is opening and that N1 prefers.
 * - N3: `onDown` is called only if a link that was up is lost, and `graceMs` pass without a new stream or 5 s without a
 *   new link.
 * - N4: Silence alone never ends a link, because a suspended or slow process is not lost. A probe must show that the
 *   link is dead. The same applies to a connection on which no link ever came up.
 * - N5: A relayed link moves to a direct connection as soon as one exists, by the same rules.
 */
export class Neighbour {
  private readonly peer: PeerId;
  private readonly host: NeighbourHost;
  private readonly opensFirst: boolean;
  private readonly retryBackoff = new Backoff(minRetryMs, maxRetryMs);
  private readonly refusalBackoff = new Backoff(minRefusalBackoffMs, maxRefusalBackoffMs);
  private link: Link | null = null;
  private isLinkOutbound = false;
  private isLinkDirect = false;
  /** Whether the last call to the handler was `onUp`. */
  private reportedUp = false;
  /** Whether one side refused the other's last hello. */
  private refused = false;
  private refusedAt = Number.NEGATIVE_INFINITY;
  private opening = false;
  private probing = false;
  /** The number of consecutive checks without received data. */
  private silentChecks = 0;
  /** The number of consecutive connections on which no link came up, although the peer answered a probe. */
  private failedHellos = 0;
  private openTimer: NodeJS.Timeout | null = null;
  private graceTimer: NodeJS.Timeout | null = null;
  /** When the link was lost. Valid while `graceTimer` is set. */
  private lostAt = 0;
  /** Whether the peer's process has exited since the last connection. */
  private hasExited = false;
  private stopped = false;

  constructor(peer: PeerId, host: NeighbourHost) {
    this.peer = peer;
    this.host = host;
    this.opensFirst = compareStrings(host.self, peer) < 0;
  }

  send(frame: Uint8Array): void {
    if (this.link?.isUp()) this.link.send(frame);
  }

  isUp(): boolean {
    return this.link?.isUp() ?? false;
  }

  isRefused(): boolean {
    return this.refused;
  }

  /** Whether the link is up and not suspiciously silent. */
  isResponsive(): boolean {
    return this.isUp() && this.silentChecks < silentChecksToProbe;
  }

  /**
   * Whether small packets get through but large packets do not. Slowness cannot cause this pattern: a slow PC would
   * have answered the hello before the newer probe.
   */
  losesLargePackets(): boolean {
    return this.failedHellos >= packetLossThreshold;
  }

  /** Handles a new inbound or outbound connection. */
  onConnected(): void {
    this.hasExited = false;
    if (this.mustWaitForHello()) return;
    this.scheduleOpen(this.opensFirst ? 0 : openFallbackMs);
  }

  /** Handles the close of the last direct connection. A link on that connection ends by itself. */
  onDisconnected(hasExited: Promise<boolean>): void {
    if (!this.stopped) this.host.requestDial(this.peer);
    spawn('checking a lost peer', async () => {
      this.hasExited = await hasExited;
      if (this.hasExited) this.host.onPeerExited(this.peer);
    });
  }

  /** Handles a stream that the neighbour has opened (N2). */
  onIncomingStream(route: Route): void {
    const isOpeningOutbound = this.opening || (this.link !== null && !this.link.isUp() && this.isLinkOutbound);
    if (this.stopped || (this.opensFirst && isOpeningOutbound)) rejectRoute(route);
    else this.startLink(route, false);
  }

  /** Whether there is no link and none is being opened. */
  isGone(): boolean {
    return (
      this.link === null && !this.opening && this.openTimer === null && this.graceTimer === null && !this.reportedUp
    );
  }

  /** Sends keep-alives and probes a silent neighbour (N4). Call it about once per second. */
  checkSilence(): void {
    this.link?.keepAlive(keepAliveMs);
    // Check the link first: a link that is up implies a connection, and the connection lookup is the slowest part of
    // this method.
    const isOpen = (): boolean => this.isUp() || this.host.isConnected(this.peer);
    const isSilent = this.link?.consumeActivity() !== true && !this.refused && isOpen();
    this.silentChecks = isSilent ? this.silentChecks + 1 : 0;
    if (this.silentChecks >= silentChecksToProbe && !this.probing) spawn('probing a peer', () => this.probe());
  }

  /** Probes the link after one of its addresses has disappeared. If a new connection works, the old link is dead. */
  async recheck(): Promise<void> {
    const link = this.link;
    if (link === null || !link.isUp() || !this.isLinkDirect || this.probing) return;
    this.probing = true;
    const result = await this.host.probe(this.peer);
    this.probing = false;
    if (result === 'answers' && link === this.link && !this.stopped) this.abortLink('its address is gone');
  }

  /** Flushes queued frames, closes the link, and calls `onDown` if it was up. */
  async disconnect(): Promise<void> {
    await this.stop();
    if (this.reportedUp) this.host.handler.onDown(this.peer, false);
  }

  /** Flushes queued frames, with a timeout, and closes the link. No handler is called afterwards. */
  async stop(): Promise<void> {
    this.stopped = true;
    if (this.openTimer !== null) clearTimeout(this.openTimer);
    if (this.graceTimer !== null) clearTimeout(this.graceTimer);
    if (this.link !== null) await closeWithin(this.link, flushTimeoutMs);
  }

  /** Whether this side stays silent until it receives an acceptable hello. The neighbour must then open the stream. */
  private mustWaitForHello(): boolean {
    return this.wasJustRefused() || this.host.standing(this.peer) !== 'member';
  }

  private wasJustRefused(): boolean {
    return performance.now() - this.refusedAt < refusalCooldownMs;
  }

  private scheduleOpen(delayMs: number): void {
    if (this.openTimer !== null) clearTimeout(this.openTimer);
    this.openTimer = setTimeout(() => spawn('opening a link', () => this.open()), delayMs);
  }

  private async open(): Promise<void> {
    this.openTimer = null;
    if (this.stopped || this.opening || !this.host.isConnected(this.peer)) return;
    if (!this.isBetter(this.host.hasDirectConnection(this.peer))) return;
    this.opening = true;
    try {
      const route = await this.host.openRoute(this.peer);
      if (this.stopped || !this.isBetter(route.direct)) rejectRoute(route);
      else this.startLink(route, true);
    } catch {
      this.recover();
    } finally {
      this.opening = false;
    }
  }

  /** Whether a new stream would be better than the current link (N5). */
  private isBetter(direct: boolean): boolean {
    return this.link === null || (direct && !this.isLinkDirect);
  }

  private startLink({ stream, direct }: Route, isOutbound: boolean): void {
    const replaced = this.link;
    if (this.reportedUp) this.startGrace(helloTimeoutMs);
    const link: Link = new Link(
      stream,
      {
        hello: () => this.host.handler.hello(this.peer),
        acceptHello: (hello) => this.host.handler.acceptHello(this.peer, hello),
        onUp: () => this.onUp(link),
        onFrame: (frame) => (link === this.link ? this.host.handler.onFrame(this.peer, frame) : undefined),
        onEnd: (end) => this.onEnd(link, end),
      },
      this.mustWaitForHello(),
    );
    this.link = link;
    this.isLinkOutbound = isOutbound;
    this.isLinkDirect = direct;
    replaced?.abort('replaced by a newer one');
    link.start();
  }

  private onUp(link: Link): void {
    if (link !== this.link || this.stopped) return;
    this.retryBackoff.reset();
    if (this.refused) this.host.suspendDialing(this.peer, 0);
    this.refused = false;
    this.refusedAt = Number.NEGATIVE_INFINITY;
    this.refusalBackoff.reset();
    this.failedHellos = 0;
    if (this.graceTimer !== null) clearTimeout(this.graceTimer);
    this.graceTimer = null;
    this.reportedUp = true;
    this.host.handler.onUp(this.peer, { addresses: this.host.addresses(this.peer) });
    // N5: nothing is sent over relayed connections after this.
    if (this.isLinkDirect) this.host.closeRelayed(this.peer);
    else if (this.host.hasDirectConnection(this.peer)) this.onConnected();
  }

  private onEnd(link: Link, end: LinkEnd): void {
    if (link !== this.link || this.stopped) return;
    this.link = null;
    this.refused ||= end.type === 'refused';
    if (this.reportedUp) this.startGrace(this.host.graceMs);
    switch (end.type) {
      case 'refused':
        this.host.log({ event: 'link-refused', peer: this.peer, by: end.by, reason: end.reason });
        this.refusedAt = performance.now();
        this.host.suspendDialing(this.peer, this.refusalBackoff.nextMs());
        spawn('closing a link', () =>
          closeWithin(link, flushTimeoutMs).then(() => this.host.abortConnections(this.peer)),
        );
        return;
      case 'lost':
        this.host.log({ event: 'link-lost', peer: this.peer, reason: end.reason });
        this.recover();
        return;
    }
  }

  /** Recovers from a lost link: opens a stream on another connection if there is one, and otherwise dials. */
  private recover(): void {
    if (this.stopped || this.link !== null || this.wasJustRefused()) return;
    if (this.host.isConnected(this.peer))
      this.scheduleOpen(this.opensFirst ? this.retryBackoff.nextMs() : openFallbackMs);
    else this.host.requestDial(this.peer);
  }

  private startGrace(durationMs: number): void {
    if (this.graceTimer === null) this.lostAt = performance.now();
    else clearTimeout(this.graceTimer);
    const reportDown = (): void => {
      this.graceTimer = null;
      this.reportedUp = false;
      this.host.handler.onDown(this.peer, this.hasExited);
    };
    this.graceTimer = setTimeout(reportDown, Math.min(durationMs, this.lostAt + helloTimeoutMs - performance.now()));
  }

  private async probe(): Promise<void> {
    const silentBefore = this.silentChecks;
    this.probing = true;
    // Do not probe a relayed peer: it is not directly reachable anyway. If the relay dies, the link ends by itself.
    const isDirect = this.link === null ? this.host.hasDirectConnection(this.peer) : this.isLinkDirect;
    const result = isDirect ? await this.host.probe(this.peer) : 'unknown';
    this.probing = false;
    if (this.stopped || this.silentChecks < silentChecksToProbe) return;
    if (result === 'stopped' || (result === 'unknown' && this.silentChecks < maxSilentChecks)) return;
    // If the probe itself was slow, the peer may still answer on the old connection.
    if (result === 'answers' && this.silentChecks - silentBefore > silentBefore) return;
    if (result === 'answers' && !this.isUp()) this.failedHellos += 1;
    this.abortLink(result === 'answers' ? 'only a new connection works' : 'its host does not answer');
  }

  private abortLink(reason: string): void {
    this.silentChecks = 0;
    this.link?.abort(reason);
    this.host.abortConnections(this.peer);
  }
}

const rejectRoute = ({ stream }: Route): void => stream.abort(new Error('another stream is preferred'));

async function closeWithin(link: Link, timeoutMs: number): Promise<void> {
  const timeout = Promise.withResolvers<void>();
  const timer = setTimeout(timeout.resolve, timeoutMs);
  await Promise.race([link.close(), timeout.promise]);
  clearTimeout(timer);
}
