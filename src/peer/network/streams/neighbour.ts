import type { Stream } from '@libp2p/interface';
import { spawn } from '../../../base/supervisor.ts';
import type { Standing } from '../../../protocol/mesh/member.ts';
import { byText, type PeerId } from '../../../protocol/values/ids.ts';
import { Backoff } from '../dialing/backoff.ts';
import type { NetworkLog } from '../events.ts';
import type { NetworkHandler } from '../network.ts';
import { Link, type LinkEnd } from './link.ts';

/**
 * How long the peer with the larger id waits for the other to open the stream. It does not wait forever, because some
 * hosts can be reached in only one direction.
 */
const fallbackMs = 500;
const firstRetryMs = 100;
const lastRetryMs = 5_000;
const keepAliveMs = 2_000;
/**
 * Silence is counted in checks, which are about a second apart. If this PC is too busy to check, it has not listened
 * either, so the time that passed says nothing about the neighbour.
 */
const suspectChecks = 5;
/** A neighbour that cannot be probed, because it dialled this peer, counts as lost after this many silent checks. */
const deadChecks = 30;
/** A single connection can break in the middle of its greeting, for example because a laptop moves. */
const lostGreetingsToBlame = 2;
/** A refused peer is dialled again after 1, 2, 4 … 60 minutes. */
const firstAskMs = 60_000;
const lastAskMs = 60 * 60_000;
/** The first version redials at once after a refusal, and would do so for ever if it got an answer each time. */
const unansweredMs = 30_000;
const flushMs = 200;
/** How long a new link may take to come up in place of a lost one. On a busy PC, the greeting takes seconds. */
const greetingMs = 5_000;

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
  standing(peer: PeerId): Standing;
  isConnected(peer: PeerId): boolean;
  hasDirect(peer: PeerId): boolean;
  /** Uses a direct connection, if there is one. */
  openRoute(peer: PeerId): Promise<Route>;
  closeRelayed(peer: PeerId): void;
  /** Dials until there is a connection. */
  seek(peer: PeerId): void;
  /** Its process has ended. */
  ended(peer: PeerId): void;
  /** Does not dial the peer for this long. */
  hold(peer: PeerId, forMs: number): void;
  /** Closes every connection, and dials again. */
  abandon(peer: PeerId): void;
  addresses(peer: PeerId): readonly string[];
  probe(peer: PeerId): Promise<Probe>;
}

/**
 * The state of a silent peer. `gone`: its host accepts no connection. `stopped`: the host accepts one, but the process
 * does not respond, because it is stopped or its PC is very busy. `answers`: a new connection works, so the old one is dead, for example because a PC moved to
 * another network. `unknown`: there is no address to try.
 */
export type Probe = 'gone' | 'stopped' | 'answers' | 'unknown';

/**
 * Another peer, and the single link to it. Two peers may have several connections and streams, for example because both
 * dialled at once.
 *
 * N1 The peer with the smaller id opens the stream. The other one does so only if none came in time.
 * N2 An incoming stream replaces the link, because its opener has none. The exception is a stream that this peer is
 *    opening and that N1 prefers.
 * N3 `onDown` is called if a link that was up is lost and `graceMs` pass without a new stream, or 5 s without a new
 *    link, and never otherwise.
 * N4 Silence alone never ends a link, since a stopped process is not lost, and a slow one even less. A probe must show
 *    that the link is dead. The same applies to a connection on which no link ever came up.
 * N5 A relayed link moves to a direct connection as soon as there is one, by the same rules.
 */
export class Neighbour {
  private readonly peer: PeerId;
  private readonly host: NeighbourHost;
  private readonly opensFirst: boolean;
  private readonly retry = new Backoff(firstRetryMs, lastRetryMs);
  private readonly asking = new Backoff(firstAskMs, lastAskMs);
  private link: Link | null = null;
  private linkIsOurs = false;
  private linkIsDirect = false;
  /** Whether the last call to the handler was `onUp`. */
  private reportedUp = false;
  /** Whether one side refused the other's last hello. */
  private refused = false;
  private refusedAt = Number.NEGATIVE_INFINITY;
  private opening = false;
  private probing = false;
  /** The number of checks in a row in which nothing was heard. */
  private silentChecks = 0;
  /** Connections in a row on which no link came up, although the peer answered a new connection meanwhile. */
  private lostGreetings = 0;
  private openTimer: NodeJS.Timeout | null = null;
  private graceTimer: NodeJS.Timeout | null = null;
  /** When the link was lost, if `graceTimer` runs. */
  private lostAt = 0;
  /** Whether the process at the other end of the last connection is gone. */
  private hasEnded = false;
  private stopped = false;

  constructor(peer: PeerId, host: NeighbourHost) {
    this.peer = peer;
    this.host = host;
    this.opensFirst = byText(host.self, peer) < 0;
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
  answers(): boolean {
    return this.isUp() && this.silentChecks < suspectChecks;
  }

  /**
   * Whether small packets get through and large ones do not. A slow PC cannot cause this: it would have answered the
   * greeting before the newer connection.
   */
  losesLargePackets(): boolean {
    return this.lostGreetings >= lostGreetingsToBlame;
  }

  /** A new connection is open, inbound or outbound. */
  connected(): void {
    this.hasEnded = false;
    if (this.mustSpeakFirst()) return;
    this.openIn(this.opensFirst ? 0 : fallbackMs);
  }

  /** The last direct connection has closed. If the link used it, the link ends by itself. */
  disconnected(hasEnded: Promise<boolean>): void {
    if (!this.stopped) this.host.seek(this.peer);
    spawn('checking a lost peer', async () => {
      this.hasEnded = await hasEnded;
      if (this.hasEnded) this.host.ended(this.peer);
    });
  }

  /** The neighbour has opened a stream (N2). */
  incoming(route: Route): void {
    const oursIsUnderWay = this.opening || (this.link !== null && !this.link.isUp() && this.linkIsOurs);
    if (this.stopped || (this.opensFirst && oursIsUnderWay)) decline(route);
    else this.adopt(route, false);
  }

  /** Whether there is no link and none is being opened. */
  isGone(): boolean {
    return (
      this.link === null && !this.opening && this.openTimer === null && this.graceTimer === null && !this.reportedUp
    );
  }

  /** Must be called about once per second (N4). */
  checkSilence(): void {
    this.link?.keepAlive(keepAliveMs);
    // A link that is up has a connection. Looking for it takes longer than all the rest.
    const isOpen = (): boolean => this.isUp() || this.host.isConnected(this.peer);
    const isSilent = this.link?.takeSign() !== true && !this.refused && isOpen();
    this.silentChecks = isSilent ? this.silentChecks + 1 : 0;
    if (this.silentChecks >= suspectChecks && !this.probing) spawn('probing a peer', () => this.probe());
  }

  /** An address of the connection has disappeared from one of the PCs. If a new connection works, the link is dead. */
  async recheck(): Promise<void> {
    const link = this.link;
    if (link === null || !link.isUp() || !this.linkIsDirect || this.probing) return;
    this.probing = true;
    const found = await this.host.probe(this.peer);
    this.probing = false;
    if (found === 'answers' && link === this.link && !this.stopped) this.giveUp('its address is gone');
  }

  /** Sends queued frames, and calls `onDown` if the link was up. */
  async dismiss(): Promise<void> {
    await this.stop();
    if (this.reportedUp) this.host.handler.onDown(this.peer, false);
  }

  /** Sends queued frames, with a time limit. No handler is called after this. */
  async stop(): Promise<void> {
    this.stopped = true;
    if (this.openTimer !== null) clearTimeout(this.openTimer);
    if (this.graceTimer !== null) clearTimeout(this.graceTimer);
    if (this.link !== null) await closeWithin(this.link, flushMs);
  }

  /** Whether only a hello that is accepted gets an answer. The neighbour has to open the stream then. */
  private mustSpeakFirst(): boolean {
    return this.wasJustRefused() || this.host.standing(this.peer) !== 'member';
  }

  private wasJustRefused(): boolean {
    return performance.now() - this.refusedAt < unansweredMs;
  }

  private openIn(delayMs: number): void {
    if (this.openTimer !== null) clearTimeout(this.openTimer);
    this.openTimer = setTimeout(() => spawn('opening a link', () => this.open()), delayMs);
  }

  private async open(): Promise<void> {
    this.openTimer = null;
    if (this.stopped || this.opening || !this.host.isConnected(this.peer)) return;
    if (!this.isBetter(this.host.hasDirect(this.peer))) return;
    this.opening = true;
    try {
      const route = await this.host.openRoute(this.peer);
      if (this.stopped || !this.isBetter(route.direct)) decline(route);
      else this.adopt(route, true);
    } catch {
      this.recover();
    } finally {
      this.opening = false;
    }
  }

  /** Whether a new stream would be better than the current link (N5). */
  private isBetter(direct: boolean): boolean {
    return this.link === null || (direct && !this.linkIsDirect);
  }

  private adopt({ stream, direct }: Route, ours: boolean): void {
    const replaced = this.link;
    if (this.reportedUp) this.startGrace(greetingMs);
    const link: Link = new Link(
      stream,
      {
        hello: () => this.host.handler.hello(this.peer),
        acceptHello: (hello) => this.host.handler.acceptHello(this.peer, hello),
        onUp: () => this.onUp(link),
        onFrame: (frame) => (link === this.link ? this.host.handler.onFrame(this.peer, frame) : undefined),
        onEnd: (end) => this.onEnd(link, end),
      },
      this.mustSpeakFirst(),
    );
    this.link = link;
    this.linkIsOurs = ours;
    this.linkIsDirect = direct;
    replaced?.abort('replaced by a newer one');
    link.start();
  }

  private onUp(link: Link): void {
    if (link !== this.link || this.stopped) return;
    this.retry.reset();
    if (this.refused) this.host.hold(this.peer, 0);
    this.refused = false;
    this.refusedAt = Number.NEGATIVE_INFINITY;
    this.asking.reset();
    this.lostGreetings = 0;
    if (this.graceTimer !== null) clearTimeout(this.graceTimer);
    this.graceTimer = null;
    this.reportedUp = true;
    this.host.handler.onUp(this.peer, { addresses: this.host.addresses(this.peer) });
    // N5: nothing is sent over relayed connections after this.
    if (this.linkIsDirect) this.host.closeRelayed(this.peer);
    else if (this.host.hasDirect(this.peer)) this.connected();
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
        this.host.hold(this.peer, this.asking.nextMs());
        spawn('closing a link', () => closeWithin(link, flushMs).then(() => this.host.abandon(this.peer)));
        return;
      case 'lost':
        this.host.log({ event: 'link-lost', peer: this.peer, reason: end.reason });
        this.recover();
        return;
    }
  }

  /** The link is lost: opens a stream on another connection if there is one, and otherwise dials. */
  private recover(): void {
    if (this.stopped || this.link !== null || this.wasJustRefused()) return;
    if (this.host.isConnected(this.peer)) this.openIn(this.opensFirst ? this.retry.nextMs() : fallbackMs);
    else this.host.seek(this.peer);
  }

  private startGrace(forMs: number): void {
    if (this.graceTimer === null) this.lostAt = performance.now();
    else clearTimeout(this.graceTimer);
    const down = (): void => {
      this.graceTimer = null;
      this.reportedUp = false;
      this.host.handler.onDown(this.peer, this.hasEnded);
    };
    this.graceTimer = setTimeout(down, Math.min(forMs, this.lostAt + greetingMs - performance.now()));
  }

  private async probe(): Promise<void> {
    const silentBefore = this.silentChecks;
    this.probing = true;
    // A relayed peer cannot be reached directly anyway. If the relay dies, the link ends by itself.
    const isDirect = this.link === null ? this.host.hasDirect(this.peer) : this.linkIsDirect;
    const found = isDirect ? await this.host.probe(this.peer) : 'unknown';
    this.probing = false;
    if (this.stopped || this.silentChecks < suspectChecks) return;
    if (found === 'stopped' || (found === 'unknown' && this.silentChecks < deadChecks)) return;
    // A peer that takes long to answer a new connection may still answer the old one.
    if (found === 'answers' && this.silentChecks - silentBefore > silentBefore) return;
    if (found === 'answers' && !this.isUp()) this.lostGreetings += 1;
    this.giveUp(found === 'answers' ? 'only a new connection works' : 'its host does not answer');
  }

  private giveUp(reason: string): void {
    this.silentChecks = 0;
    this.link?.abort(reason);
    this.host.abandon(this.peer);
  }
}

const decline = ({ stream }: Route): void => stream.abort(new Error('another stream is preferred'));

async function closeWithin(link: Link, withinMs: number): Promise<void> {
  const bound = Promise.withResolvers<void>();
  const timer = setTimeout(bound.resolve, withinMs);
  await Promise.race([link.close(), bound.promise]);
  clearTimeout(timer);
}
