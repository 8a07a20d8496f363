import type { Stream } from '@libp2p/interface';
import { spawnJob } from '../../../base/supervisor.ts';
import type { MembershipStatus } from '../../../protocol/mesh/member.ts';
import { defaultTiming } from '../../../protocol/timing.ts';
import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { Backoff } from '../dialing/backoff.ts';
import type { NetworkLog } from '../events.ts';
import type { NetworkHandler } from '../network.ts';
import { Link, type LinkEndReason } from './link.ts';

/**
 * The peer with the smaller id normally opens the stream. The other peer waits this long and then opens the stream
 * itself, because some hosts are reachable in only one direction.
 */
const openFallbackMs = 500;
const minRetryMs = 100;
const maxRetryMs = 5_000;
/** Makes every third check send a keep-alive, well before the neighbour would probe. */
const keepAliveMs = 2_500;
/**
 * A neighbour is probed after this many checks without received data. Checks are about a second apart. Counting checks
 * instead of time avoids blaming the neighbour when this PC was too busy to read.
 */
const silentChecksToProbe = 5;
const silentChecksToReport = defaultTiming.silenceTimeoutMs / 1_000;
/**
 * A neighbour without a known address cannot be probed. It counts as lost after it has sent no data for this many
 * checks.
 */
const maxSilentChecks = 30;
/**
 * Packet loss is assumed after this many hello exchanges (link handshakes) fail in a row. A single failure can have
 * other causes, such as a laptop changing networks.
 */
const packetLossThreshold = 2;
/** A refused peer is redialled after 1, 2, 4 … 60 minutes. */
const minRefusalBackoffMs = 60_000;
const maxRefusalBackoffMs = 60 * 60_000;
/**
 * After a refusal, this peer ignores further invalid hellos for this long. A peer may redial immediately after
 * each refusal, so answering every hello would cause an endless loop.
 */
const refusalCooldownMs = 30_000;
const flushTimeoutMs = 200;
/** How long a replacement link may take to come up. On a busy PC, the hello exchange takes seconds. */
const helloTimeoutMs = 5_000;

/** A stream, and whether its connection is direct or relayed. */
export interface Route {
  readonly stream: Stream;
  readonly isDirect: boolean;
}

export interface NeighbourDeps {
  readonly self: PeerId;
  /** How long a lost neighbour has to reconnect before `handler.onDown` is called. */
  readonly graceMs: number;
  readonly handler: NetworkHandler;
  readonly log: NetworkLog;
  getMembershipStatus(peer: PeerId): MembershipStatus;
  isConnected(peer: PeerId): boolean;
  hasDirectConnection(peer: PeerId): boolean;
  /** Opens a stream. Prefers a direct connection. */
  openRoute(peer: PeerId): Promise<Route>;
  closeRelayedConnections(peer: PeerId): void;
  requestDial(peer: PeerId): void;
  onPeerExited(peer: PeerId): void;
  suspendDialing(peer: PeerId, durationMs: number): void;
  /** Aborts every connection to the peer, which triggers a redial. */
  abortConnections(peer: PeerId): void;
  getAddresses(peer: PeerId): readonly string[];
  /** Opens a new connection to test whether the peer is alive. */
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
 * Maintains the single link to another peer. A link is the stream that carries the frames between two peers. The peers
 * may have several connections and streams, for example because both dialled at once.
 *
 * - N1: The peer with the smaller id opens the stream. The other peer does so only if no stream arrives in time.
 * - N2: An incoming stream replaces the current link, because the remote peer evidently has no link. Exception: if both
 *   peers open a stream at once, the smaller id wins.
 * - N3: `onDown` is called only for a link that was up. The call is skipped if a new stream arrives within `graceMs` of
 *   the loss, and its link is up within 5 s of the loss.
 * - N4: A silent link is aborted only if a probe shows that it is dead, because a suspended or slow process is not
 *   lost. A connection that never had a link is probed too. Exception: a peer that cannot be probed is lost after
 *   `maxSilentChecks`. The handler hears of a long silence, so that the mesh does not wait for a suspended peer.
 * - N5: A relayed link moves to a direct connection as soon as one exists, by the same rules.
 */
export class Neighbour {
  private readonly peer: PeerId;
  private readonly deps: NeighbourDeps;
  private readonly hasSmallerId: boolean;
  private readonly retryBackoff = new Backoff(minRetryMs, maxRetryMs);
  private readonly refusalBackoff = new Backoff(minRefusalBackoffMs, maxRefusalBackoffMs);
  private link: Link | null = null;
  private isLinkOutbound = false;
  private isLinkDirect = false;
  /** Whether the handler considers the link up: `onUp` was called, and `onDown` has not followed yet. */
  private isReportedUp = false;
  private isReportedSilent = false;
  private wasHelloRefused = false;
  private refusedAt = Number.NEGATIVE_INFINITY;
  private isOpening = false;
  private isProbing = false;
  /** The number of consecutive checks without received data. */
  private silentCheckCount = 0;
  /** The number of consecutive connections on which no link came up, although the peer answered a probe. */
  private failedHelloCount = 0;
  private openTimer: NodeJS.Timeout | null = null;
  private graceTimer: NodeJS.Timeout | null = null;
  /** When the link was lost. Valid while `graceTimer` is set. */
  private lostAt = 0;
  /** Whether the peer's process has exited since the last connection. */
  private hasExited = false;
  private isStopped = false;

  constructor(peer: PeerId, deps: NeighbourDeps) {
    this.peer = peer;
    this.deps = deps;
    this.hasSmallerId = compareStrings(deps.self, peer) < 0;
  }

  send(frame: Uint8Array): void {
    if (this.link?.isUp()) this.link.send(frame);
  }

  isUp(): boolean {
    return this.link?.isUp() ?? false;
  }

  /** Whether either peer has refused the other's hello, and no link has come up since. */
  isRefused(): boolean {
    return this.wasHelloRefused;
  }

  /** Whether the link is up and has received data recently. */
  isResponsive(): boolean {
    return this.isUp() && this.silentCheckCount < silentChecksToProbe;
  }

  /**
   * Whether small packets get through but large packets do not: probes succeed, but hello exchanges keep failing.
   * Slowness cannot explain this: the hello is sent before the probe, so a slow PC would answer the hello first.
   */
  losesLargePackets(): boolean {
    return this.failedHelloCount >= packetLossThreshold;
  }

  /** Handles a new inbound or outbound connection. */
  onConnected(): void {
    this.hasExited = false;
    if (this.mustWaitForHello()) return;
    this.scheduleOpen(this.hasSmallerId ? 0 : openFallbackMs);
  }

  /** Called when the last direct connection has closed. A link on that connection detects the close by itself. */
  onDisconnected(hasExited: Promise<boolean>): void {
    if (!this.isStopped) this.deps.requestDial(this.peer);
    spawnJob('checking a lost peer', async () => {
      this.hasExited = await hasExited;
      if (this.hasExited) this.deps.onPeerExited(this.peer);
    });
  }

  /** Handles a stream that the neighbour has opened (N2). */
  onIncomingStream(route: Route): void {
    const isOpeningOutbound = this.isOpening || (this.link !== null && !this.link.isUp() && this.isLinkOutbound);
    if (this.isStopped || (this.hasSmallerId && isOpeningOutbound)) rejectRoute(route);
    else this.startLink(route, false);
  }

  /** Whether there is no link and none is being opened. */
  isInactive(): boolean {
    return (
      this.link === null && !this.isOpening && this.openTimer === null && this.graceTimer === null && !this.isReportedUp
    );
  }

  /** Sends keep-alives and probes a silent neighbour (N4). Call it about once per second. */
  checkSilence(): void {
    this.link?.keepAlive(keepAliveMs);
    // Test `isUp` first to skip the slow connection lookup: a link that is up always has a connection.
    const hasConnection = (): boolean => this.isUp() || this.deps.isConnected(this.peer);
    const isSilent = this.link?.consumeActivity() !== true && !this.wasHelloRefused && hasConnection();
    this.silentCheckCount = isSilent ? this.silentCheckCount + 1 : 0;
    if (this.silentCheckCount >= silentChecksToProbe && !this.isProbing) spawnJob('probing a peer', () => this.probe());
    this.reportSilence(this.silentCheckCount >= silentChecksToReport);
  }

  /**
   * Probes the peer after an IP address that the link uses has disappeared. Aborts the old link if a new connection
   * works.
   */
  async probeAfterAddressLoss(): Promise<void> {
    const link = this.link;
    if (link === null || !link.isUp() || !this.isLinkDirect || this.isProbing) return;
    this.isProbing = true;
    const result = await this.deps.probe(this.peer);
    this.isProbing = false;
    if (result === 'answers' && link === this.link && !this.isStopped) this.abortLink('its address is gone');
  }

  /** Flushes queued frames, closes the link, and calls `onDown` if it was up. */
  async disconnect(): Promise<void> {
    await this.stop();
    if (this.isReportedUp) this.deps.handler.onDown(this.peer, false);
  }

  /** Flushes queued frames, with a timeout, and closes the link. No handler is called afterwards. */
  async stop(): Promise<void> {
    this.isStopped = true;
    if (this.openTimer !== null) clearTimeout(this.openTimer);
    if (this.graceTimer !== null) clearTimeout(this.graceTimer);
    if (this.link !== null) await closeWithin(this.link, flushTimeoutMs);
  }

  /**
   * Whether this peer must wait for a valid hello before it sends anything. In that case, the neighbour must open the
   * stream.
   */
  private mustWaitForHello(): boolean {
    return this.isInRefusalCooldown() || this.deps.getMembershipStatus(this.peer) !== 'member';
  }

  private isInRefusalCooldown(): boolean {
    return performance.now() - this.refusedAt < refusalCooldownMs;
  }

  private scheduleOpen(delayMs: number): void {
    if (this.openTimer !== null) clearTimeout(this.openTimer);
    this.openTimer = setTimeout(() => spawnJob('opening a link', () => this.open()), delayMs);
  }

  private async open(): Promise<void> {
    this.openTimer = null;
    if (this.isStopped || this.isOpening || !this.deps.isConnected(this.peer)) return;
    if (!this.wouldImproveLink(this.deps.hasDirectConnection(this.peer))) return;
    this.isOpening = true;
    try {
      const route = await this.deps.openRoute(this.peer);
      if (this.isStopped || !this.wouldImproveLink(route.isDirect)) rejectRoute(route);
      else this.startLink(route, true);
    } catch {
      this.recover();
    } finally {
      this.isOpening = false;
    }
  }

  /**
   * Whether a new stream is worth using: there is no link yet, or a direct stream would replace a relayed link (N5).
   */
  private wouldImproveLink(isDirect: boolean): boolean {
    return this.link === null || (isDirect && !this.isLinkDirect);
  }

  private startLink({ stream, isDirect }: Route, isOutbound: boolean): void {
    const previousLink = this.link;
    if (this.isReportedUp) this.startGraceTimer(helloTimeoutMs);
    const link: Link = new Link(
      stream,
      {
        createHello: () => this.deps.handler.hello(this.peer),
        acceptHello: (hello) => this.deps.handler.acceptHello(this.peer, hello),
        onUp: () => this.onUp(link),
        onFrame: (frame) => (link === this.link ? this.deps.handler.onFrame(this.peer, frame) : undefined),
        onEnd: (end) => this.onEnd(link, end),
      },
      this.mustWaitForHello(),
    );
    this.link = link;
    this.isLinkOutbound = isOutbound;
    this.isLinkDirect = isDirect;
    previousLink?.abort('replaced by a newer one');
    link.start();
  }

  private onUp(link: Link): void {
    if (link !== this.link || this.isStopped) return;
    this.retryBackoff.reset();
    if (this.wasHelloRefused) this.deps.suspendDialing(this.peer, 0);
    this.wasHelloRefused = false;
    this.refusedAt = Number.NEGATIVE_INFINITY;
    this.refusalBackoff.reset();
    this.failedHelloCount = 0;
    if (this.graceTimer !== null) clearTimeout(this.graceTimer);
    this.graceTimer = null;
    this.isReportedUp = true;
    this.isReportedSilent = false;
    this.deps.handler.onUp(this.peer, { addresses: this.deps.getAddresses(this.peer) });
    // N5: close the relayed connections once the link is direct, or try to move a relayed link to a direct connection.
    if (this.isLinkDirect) this.deps.closeRelayedConnections(this.peer);
    else if (this.deps.hasDirectConnection(this.peer)) this.onConnected();
  }

  private onEnd(link: Link, end: LinkEndReason): void {
    if (link !== this.link || this.isStopped) return;
    this.link = null;
    this.wasHelloRefused ||= end.type === 'refused';
    if (this.isReportedUp) this.startGraceTimer(this.deps.graceMs);
    switch (end.type) {
      case 'refused':
        this.deps.log({ event: 'link-refused', peer: this.peer, by: end.by, reason: end.reason });
        this.refusedAt = performance.now();
        this.deps.suspendDialing(this.peer, this.refusalBackoff.recordFailureAndGetDelayMs());
        spawnJob('closing a link', () =>
          closeWithin(link, flushTimeoutMs).then(() => this.deps.abortConnections(this.peer)),
        );
        return;
      case 'lost':
        this.deps.log({ event: 'link-lost', peer: this.peer, reason: end.reason });
        this.recover();
        return;
    }
  }

  /** Recovers from a lost link: opens a stream on another connection if there is one, and otherwise dials. */
  private recover(): void {
    if (this.isStopped || this.link !== null || this.isInRefusalCooldown()) return;
    if (this.deps.isConnected(this.peer))
      this.scheduleOpen(this.hasSmallerId ? this.retryBackoff.recordFailureAndGetDelayMs() : openFallbackMs);
    else this.deps.requestDial(this.peer);
  }

  private startGraceTimer(durationMs: number): void {
    if (this.graceTimer === null) this.lostAt = performance.now();
    else clearTimeout(this.graceTimer);
    const reportDown = (): void => {
      this.graceTimer = null;
      this.isReportedUp = false;
      this.deps.handler.onDown(this.peer, this.hasExited);
    };
    this.graceTimer = setTimeout(reportDown, Math.min(durationMs, this.lostAt + helloTimeoutMs - performance.now()));
  }

  private reportSilence(isSilent: boolean): void {
    if (this.isStopped || !this.isUp() || isSilent === this.isReportedSilent) return;
    this.isReportedSilent = isSilent;
    this.deps.handler.onSilence(this.peer, isSilent);
  }

  private async probe(): Promise<void> {
    const silentChecksBeforeProbe = this.silentCheckCount;
    this.isProbing = true;
    // Probe only over a direct connection: a relayed peer is not directly reachable. If the relay fails, the link ends
    // by itself.
    const isDirect = this.link === null ? this.deps.hasDirectConnection(this.peer) : this.isLinkDirect;
    const result = isDirect ? await this.deps.probe(this.peer) : 'unknown';
    this.isProbing = false;
    if (this.isStopped || this.silentCheckCount < silentChecksToProbe) return;
    if (result === 'stopped' || (result === 'unknown' && this.silentCheckCount < maxSilentChecks)) return;
    // If the probe itself was slow, the peer may still answer on the old connection.
    if (result === 'answers' && this.silentCheckCount - silentChecksBeforeProbe > silentChecksBeforeProbe) return;
    if (result === 'answers' && !this.isUp()) this.failedHelloCount += 1;
    this.abortLink(result === 'answers' ? 'only a new connection works' : 'its host does not answer');
  }

  private abortLink(reason: string): void {
    this.silentCheckCount = 0;
    this.link?.abort(reason);
    this.deps.abortConnections(this.peer);
  }
}

const rejectRoute = ({ stream }: Route): void => stream.abort(new Error('another stream is preferred'));

async function closeWithin(link: Link, timeoutMs: number): Promise<void> {
  const timeout = Promise.withResolvers<void>();
  const timer = setTimeout(timeout.resolve, timeoutMs);
  await Promise.race([link.close(), timeout.promise]);
  clearTimeout(timer);
}
