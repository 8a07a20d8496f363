import { defaultTiming } from '../../../src/protocol/timing.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import type { EventQueue } from '../queue.ts';
import type { Random } from '../random.ts';

/** What the virtual network needs from its peers. */
export interface NetworkHost {
  readonly peers: readonly PeerId[];
  /** Whether the process is running and not stopped, so that it can exchange hellos. */
  canGreet(peer: PeerId): boolean;
  /** Whether both have the same key, and let each other in. */
  mayLink(a: PeerId, b: PeerId): boolean;
  onUp(peer: PeerId, neighbour: PeerId): void;
  onDown(peer: PeerId, neighbour: PeerId, hasEnded: boolean): void;
  onSilence(peer: PeerId, neighbour: PeerId, isSilent: boolean): void;
}

/**
 * What can happen to a message in transit. Real links keep the order and lose nothing, but the core must cope anyway.
 */
export interface Conditions {
  /**
   * The latency of each link in one direction, drawn once. Each message takes between half and one and a half of it.
   */
  readonly latencyMs: readonly [low: number, high: number];
  readonly loss: number;
  readonly copies: number;
  readonly disorder: number;
  readonly gossipLoss: number;
  /** The share of a killed process's links over which everything that it had sent still arrives. */
  readonly lastWords: number;
}

export const goodConditions: Conditions = {
  latencyMs: [1, 1],
  loss: 0,
  copies: 0,
  disorder: 0,
  gossipLoss: 0,
  lastWords: 0,
};

export interface CutKind {
  /** Only messages from the first group to the second are lost, permanently. */
  readonly oneWay?: boolean;
  /** Both sides are told at once, instead of noticing the silence. */
  readonly loud?: boolean;
  /** Messages still pass, but are delayed by up to this much. */
  readonly slowMs?: number | null;
}

/** Pairs of peers between which nothing passes, or only slowly, until it heals. */
export interface Cut {
  readonly oneWay: boolean;
  /** Null = nothing passes. Otherwise messages are delayed by up to this much. */
  readonly slowMs: number | null;
  /** Directed pairs. */
  readonly ways: readonly (readonly [from: PeerId, to: PeerId])[];
}

interface Link {
  alive: boolean;
  /** A process that was killed. What it had sent before still arrives, until there is a new link. */
  lastWordsOf: PeerId | null;
  readonly latencyMs: number;
  /** When the last frame to each receiver was sent and when it arrives, so that frames keep their order. */
  readonly last: Map<PeerId, { readonly sentAt: number; readonly arrivesAt: number }>;
  /** Sent during a cut. Arrives when it heals, unless the link is closed before. */
  held: { readonly from: PeerId; readonly to: PeerId; readonly deliver: () => void }[];
}

/** A peer counts as gone when redials have been refused for this long. */
const refusedMs = 300;
/** How long it takes to probe and close a silent link. */
const silenceMs = 6_300;
const redialMs = 300;
/** How much later than its turn a reordered message can arrive. */
const disorderMs = 400;
/** The number of neighbours to which a peer passes gossip on. */
const overlayDegree = 6;
/** The latency of a gossip hop, as a multiple of that of a direct frame. */
const hopLatencies = 4;

/**
 * Links between virtual peers, with the same contract as real ones: frames arrive in order or the link is down, a
 * neighbour is gone once a redial was refused, and a stopped process keeps its links. Gossip floods an overlay of a few
 * links per peer.
 */
export class VirtualNetwork {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #host: NetworkHost;
  readonly #index = new Map<PeerId, number>();
  readonly #links = new Map<number, Link>();
  /** The cuts that block each directed pair. */
  readonly #blocks = new Map<number, Cut[]>();
  readonly #slowed = new Map<number, Cut[]>();
  /** Since when each pair has been cut in any direction. */
  readonly #cutSince = new Map<number, number>();
  readonly #cuts = new Set<Cut>();
  /** The order in which each peer prefers its neighbours for gossip. */
  readonly #preferences = new Map<PeerId, readonly PeerId[]>();
  /** For each suspended process, the neighbours that have noticed its silence. */
  readonly #suspended = new Map<PeerId, Set<PeerId>>();
  #conditions: Conditions;

  constructor(queue: EventQueue, random: Random, host: NetworkHost, conditions: Conditions) {
    this.#queue = queue;
    this.#random = random;
    this.#host = host;
    this.#conditions = conditions;
    for (const [index, peer] of host.peers.entries()) this.#index.set(peer, index);
  }

  /** Stops all loss and delay. Links keep their latency. */
  calmDown(): void {
    this.#conditions = { ...goodConditions, latencyMs: this.#conditions.latencyMs };
  }

  /** A peer has started or continued: connects it to every peer that it can reach. */
  connect(peer: PeerId): void {
    for (const other of this.#host.peers) if (other !== peer) this.#link(peer, other);
  }

  /** A process is stopped. Its links stay open, and after a while its neighbours miss its keep-alives. */
  suspend(peer: PeerId): void {
    if (this.#suspended.has(peer)) return;
    const witnesses = new Set<PeerId>();
    this.#suspended.set(peer, witnesses);
    const check = (): void => {
      if (this.#suspended.get(peer) !== witnesses) return;
      for (const other of this.#host.peers) {
        if (witnesses.has(other) || !this.isLinked(peer, other) || !this.#host.canGreet(other)) continue;
        witnesses.add(other);
        this.#host.onSilence(other, peer, true);
      }
      // A neighbour that is stopped itself notices later.
      this.#queue.after(defaultTiming.silenceTimeoutMs, check);
    };
    this.#queue.after(defaultTiming.silenceTimeoutMs, check);
  }

  resume(peer: PeerId): void {
    const witnesses = this.#suspended.get(peer) ?? [];
    this.#suspended.delete(peer);
    for (const other of witnesses) if (this.isLinked(peer, other)) this.#host.onSilence(other, peer, false);
    this.connect(peer);
  }

  /**
   * A process is gone, and its links with it. Neighbours notice when their redial is refused, or by the silence if
   * there is a cut.
   */
  sever(peer: PeerId): void {
    this.#suspended.delete(peer);
    for (const other of this.#host.peers) {
      const link = other === peer ? undefined : this.#links.get(this.#pair(peer, other));
      if (link === undefined) continue;
      const { alive } = link;
      end(link);
      if (!alive) continue;
      if (this.#random.chance(this.#conditions.lastWords)) link.lastWordsOf = peer;
      const isCut = this.#isCut(peer, other);
      this.#queue.after(isCut ? silenceMs : refusedMs, () => {
        if (!this.isLinked(peer, other)) this.#host.onDown(other, peer, !isCut);
      });
    }
  }

  /**
   * Blocks all messages between the two groups. A silent cut is noticed only when both sides close the link after a
   * while.
   */
  cut(some: readonly PeerId[], others: readonly PeerId[], kind: CutKind = {}): Cut {
    const { oneWay = false, loud = false, slowMs = null } = kind;
    const pairs = some.flatMap((from) => others.flatMap((to) => (from === to ? [] : [[from, to] as const])));
    const back = oneWay ? [] : pairs.map(([from, to]) => [to, from] as const);
    const cut: Cut = { oneWay, slowMs, ways: [...pairs, ...back] };
    this.#cuts.add(cut);
    const troubled = slowMs === null ? this.#blocks : this.#slowed;
    for (const [from, to] of cut.ways) {
      const way = this.#way(from, to);
      troubled.set(way, [...(troubled.get(way) ?? []), cut]);
    }
    if (slowMs === null) for (const [a, b] of pairs) this.#notice(a, b, loud);
    return cut;
  }

  /** Ends one cut, or all of them. Held messages arrive, and peers that lost each other reconnect. */
  heal(cut?: Cut): void {
    const healed = cut === undefined ? [...this.#cuts] : this.#cuts.has(cut) ? [cut] : [];
    const ways = healed.flatMap((one) => one.ways.map((way) => ({ one, way })));
    for (const { one, way } of ways) this.#unblock(one, way);
    for (const one of healed) this.#cuts.delete(one);
    for (const { way } of ways) this.#release(way);
    this.#queue.after(redialMs, () => {
      for (const { way } of ways) this.#link(...way);
    });
  }

  /** One side closes the link, once the other has what was sent to it. */
  dismiss(a: PeerId, b: PeerId): void {
    const link = this.#links.get(this.#pair(a, b));
    if (link?.alive !== true) return;
    this.#queue.after(2 * link.latencyMs, () => {
      end(link);
      this.#tellBoth(a, b, refusedMs);
    });
  }

  isLinked(a: PeerId, b: PeerId): boolean {
    return this.#links.get(this.#pair(a, b))?.alive === true;
  }

  canPass(from: PeerId, to: PeerId): boolean {
    return !this.#blocks.has(this.#way(from, to));
  }

  /**
   * Delivers in order over the link, or never. `Conditions` that are worse than those of real links break this rule.
   */
  send(from: PeerId, to: PeerId, deliver: () => void): void {
    const link = this.#links.get(this.#pair(from, to));
    if (link?.alive !== true) return;
    const { loss, copies } = this.#conditions;
    if (loss > 0 && this.#random.chance(loss)) return;
    this.#pass(link, from, to, deliver);
    if (copies > 0 && this.#random.chance(copies)) this.#pass(link, from, to, deliver);
  }

  /**
   * Floods the overlay: each peer passes the message on when it first arrives. `onHop` is called for every copy sent.
   */
  gossip(from: PeerId, onHop: (by: PeerId) => void, deliver: (to: PeerId) => void): void {
    this.#spread(from, { reached: new Set([from]), onHop, deliver });
  }

  /** If a copy is already on its way to a peer, another one is only counted as sent. */
  #spread(by: PeerId, flood: Flood): void {
    const { gossipLoss } = this.#conditions;
    for (const to of this.#overlay(by)) {
      flood.onHop(by);
      if (flood.reached.has(to) || !this.canPass(by, to)) continue;
      if (gossipLoss > 0 && this.#random.chance(gossipLoss)) continue;
      flood.reached.add(to);
      const latencyMs = this.#links.get(this.#pair(by, to))?.latencyMs ?? 1;
      this.#queue.after(latencyMs * hopLatencies * this.#random.between(0.5, 1.5), () => {
        flood.deliver(to);
        if (this.#host.canGreet(to)) this.#spread(to, flood);
      });
    }
  }

  /** All linked peers, or the first few in this peer's own order. */
  #overlay(peer: PeerId): readonly PeerId[] {
    const chosen: PeerId[] = [];
    for (const other of this.#preference(peer)) {
      if (this.isLinked(peer, other)) chosen.push(other);
      if (chosen.length === overlayDegree) break;
    }
    return chosen;
  }

  #preference(peer: PeerId): readonly PeerId[] {
    const known = this.#preferences.get(peer);
    if (known !== undefined) return known;
    const others = this.#host.peers.filter((other) => other !== peer);
    const isSmall = others.length <= overlayDegree;
    const preference = isSmall ? others : this.#random.fork(`overlay ${peer}`).shuffled(others);
    this.#preferences.set(peer, preference);
    return preference;
  }

  #pass(link: Link, from: PeerId, to: PeerId, deliver: () => void, isGreeting = false): void {
    const arrive = (): void => {
      const isLastWord = link.lastWordsOf === from && this.#links.get(this.#pair(from, to)) === link;
      if (link.alive || isLastWord) deliver();
    };
    const blocks = this.#blocks.get(this.#way(from, to));
    if (blocks !== undefined) {
      if (blocks.every(({ oneWay }) => !oneWay)) link.held.push({ from, to, deliver: arrive });
      return;
    }
    const { nowMs } = this.#queue;
    const { disorder } = this.#conditions;
    const soonest = nowMs + link.latencyMs * this.#random.between(0.5, 1.5) + this.#slownessMs(from, to);
    if (!isGreeting && disorder > 0 && this.#random.chance(disorder))
      return this.#queue.after(soonest - nowMs + this.#random.between(0, disorderMs), arrive);
    const last = link.last.get(to);
    // What leaves in the same moment shares a frame.
    const at = last?.sentAt === nowMs ? last.arrivesAt : Math.max(last?.arrivesAt ?? 0, soonest);
    link.last.set(to, { sentAt: nowMs, arrivesAt: at });
    this.#queue.after(at - nowMs, arrive);
  }

  #notice(a: PeerId, b: PeerId, loud: boolean): void {
    const pair = this.#pair(a, b);
    const cutAt = this.#cutSince.get(pair) ?? this.#queue.nowMs;
    const isNew = !this.#cutSince.has(pair);
    this.#cutSince.set(pair, cutAt);
    const link = this.#links.get(pair);
    if (link?.alive !== true) return;
    if (loud) {
      end(link);
      return this.#tellBoth(a, b, refusedMs);
    }
    if (!isNew) return;
    this.#queue.after(silenceMs, () => {
      const now = this.#links.get(pair);
      if (this.#cutSince.get(pair) !== cutAt || now?.alive !== true) return;
      end(now);
      this.#tellBoth(a, b, 0);
    });
  }

  #tellBoth(a: PeerId, b: PeerId, afterMs: number): void {
    this.#queue.after(afterMs, () => {
      if (this.isLinked(a, b)) return;
      this.#host.onDown(a, b, false);
      this.#host.onDown(b, a, false);
    });
  }

  #unblock(cut: Cut, [from, to]: readonly [PeerId, PeerId]): void {
    const way = this.#way(from, to);
    const troubled = cut.slowMs === null ? this.#blocks : this.#slowed;
    const left = (troubled.get(way) ?? []).filter((one) => one !== cut);
    if (left.length > 0) troubled.set(way, left);
    else troubled.delete(way);
    if (!this.#isCut(from, to)) this.#cutSince.delete(this.#pair(from, to));
  }

  #release([from, to]: readonly [PeerId, PeerId]): void {
    const link = this.#links.get(this.#pair(from, to));
    if (link === undefined || !this.canPass(from, to)) return;
    const due = link.held.filter((one) => one.from === from && one.to === to);
    link.held = link.held.filter((one) => !due.includes(one));
    for (const { deliver } of due) this.#queue.after(link.latencyMs, deliver);
  }

  #slownessMs(from: PeerId, to: PeerId): number {
    const slowed = this.#slowed.get(this.#way(from, to)) ?? [];
    return slowed.reduce((sum, { slowMs }) => sum + this.#random.between(0, slowMs ?? 0), 0);
  }

  #isCut(a: PeerId, b: PeerId): boolean {
    return !this.canPass(a, b) || !this.canPass(b, a);
  }

  #link(a: PeerId, b: PeerId): void {
    if (this.#isCut(a, b) || this.isLinked(a, b)) return;
    if (!this.#host.canGreet(a) || !this.#host.canGreet(b) || !this.#host.mayLink(a, b)) return;
    const [low, high] = this.#conditions.latencyMs;
    const pair = this.#pair(a, b);
    const latencyMs = low === high ? low : this.#random.fork(`link ${pair}`).between(low, high);
    const link: Link = { alive: true, lastWordsOf: null, latencyMs, last: new Map(), held: [] };
    this.#links.set(pair, link);
    this.#pass(link, a, b, () => this.#host.onUp(b, a), true);
    this.#pass(link, b, a, () => this.#host.onUp(a, b), true);
  }

  #way(from: PeerId, to: PeerId): number {
    return (this.#index.get(from) ?? 0) * 4_096 + (this.#index.get(to) ?? 0);
  }

  #pair(a: PeerId, b: PeerId): number {
    const [one, other] = [this.#index.get(a) ?? 0, this.#index.get(b) ?? 0];
    return one < other ? one * 4_096 + other : other * 4_096 + one;
  }
}

interface Flood {
  readonly reached: Set<PeerId>;
  readonly onHop: (by: PeerId) => void;
  readonly deliver: (to: PeerId) => void;
}

const end = (link: Link): void => {
  link.alive = false;
  link.lastWordsOf = null;
  link.held = [];
};
