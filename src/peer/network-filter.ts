import { decodeGossip, decodeHello, decodeMessage, openFrame } from '../protocol/codec.ts';
import { type Hello, type IncompatiblePeer, protocols } from '../protocol/mesh/hello.ts';
import {
  isGenuine,
  isVouchedFor,
  type Member,
  openMember,
  type SignedMember,
  type Standing,
} from '../protocol/mesh/member.ts';
import type { Gossip, Message } from '../protocol/messages.ts';
import { openTask, type SignedRecord, type Task, taskIdOf, type Verify } from '../protocol/record.ts';
import type { PeerId, TaskId, WallMs } from '../protocol/values/ids.ts';
import { keepNewest } from '../protocol/values/keep-newest.ts';
import type { Received, ReceivedGossip } from './core/step/io.ts';

export interface FilterParts {
  readonly verify: Verify;
  readonly wallMs: () => WallMs;
  readonly standing: (peer: PeerId) => Standing;
  /** A known record is not checked again, since its id is the hash of its bytes. */
  readonly knownTask: (id: TaskId) => Task | null;
  /** A member is there that works on labelled issues, but has no protocol in common with this program. */
  readonly onIncompatible: (peer: PeerId, other: IncompatiblePeer) => void;
  /** A member has sent something that is not valid. */
  readonly onForged: (peer: PeerId) => void;
  readonly log: (level: 'debug' | 'warn', event: string, facts: Readonly<Record<string, unknown>>) => void;
}

export interface RejectedMessage {
  readonly peer: PeerId;
  readonly reason: string;
}

/** Refused peers shown in `status`. The oldest are dropped first. */
const maxRefused = 32;
/** Hellos of links that are being opened, including some that failed. As many members are remembered that sent nonsense. */
const maxHellos = 1_024;

/**
 * Checks what comes from the network before the core sees it: which peers are accepted, and which bytes are valid
 * messages and signed records. Gossip of a refused peer is ignored too, even if others pass it on.
 */
export class NetworkFilter {
  readonly #parts: FilterParts;
  readonly #hellos = new Map<PeerId, Hello>();
  readonly #refused = new Map<PeerId, string>();
  /** Members with something that was not valid, by kind. */
  readonly #blamed = new Map<string, true>();

  constructor(parts: FilterParts) {
    this.#parts = parts;
  }

  /** Null if the peer is accepted, otherwise the reason for the refusal. */
  accept(from: PeerId, bytes: Uint8Array): string | null {
    const decoded = decodeHello(bytes, this.#parts.wallMs());
    const reason = !decoded.ok
      ? decoded.reason
      : decoded.value.advert.peer !== from
        ? 'its hello names another peer'
        : this.#whyNotMember(from, decoded.value);
    if (decoded.ok && reason === null) {
      keepNewest(this.#hellos, from, decoded.value, maxHellos);
      this.#refused.delete(from);
      return null;
    }
    if ('other' in decoded && comesFirst(decoded.other)) this.#parts.onIncompatible(from, decoded.other);
    // It is asked again from time to time, but named only once.
    const isKnown = this.#refused.get(from) === reason;
    keepNewest(this.#refused, from, reason ?? '', maxRefused);
    this.#parts.log(isKnown ? 'debug' : 'warn', 'peer-refused', { peer: from, reason });
    return reason;
  }

  #whyNotMember(from: PeerId, { voucher, role, advert }: Hello): string | null {
    const { standing, verify } = this.#parts;
    if (standing(from) === 'member') return null;
    const isClient = voucher !== undefined && role === 'client' && standing(voucher.by) === 'member';
    if (isClient && isVouchedFor(from, voucher, verify)) return null;
    return `${advert.name} is not a member: run \`peer invite\` on this PC and \`peer join\` there`;
  }

  helloOf(peer: PeerId): Hello | null {
    return this.#hellos.get(peer) ?? null;
  }

  refused(): readonly RejectedMessage[] {
    return [...this.#refused].map(([peer, reason]) => ({ peer, reason }));
  }

  /** The parts of a frame: see `message`. */
  parts(from: PeerId, bytes: Uint8Array): readonly unknown[] {
    const frame = openFrame(bytes);
    if (frame.ok) return frame.value;
    this.#blame('warn', 'bad-frame', from, frame.reason);
    return [];
  }

  message(from: PeerId, part: unknown): Message | null {
    const message = decodeMessage(part, this.#parts.wallMs());
    if (message.ok) return message.value;
    this.#blame('debug', 'bad-message', from, message.reason);
    return null;
  }

  gossip(from: PeerId, bytes: Uint8Array): ReceivedGossip | null {
    if (this.#refused.has(from) || this.#parts.standing(from) === 'removed') return null;
    const decoded = decodeGossip(bytes, this.#parts.wallMs());
    if (decoded.ok) return this.#openedGossip(from, decoded.value);
    this.#blame('debug', 'bad-gossip', from, decoded.reason);
    return null;
  }

  /** The message with its record verified, or null if the record is not valid. */
  opened(from: PeerId, message: Exclude<Message, { type: 'log-query' | 'log-piece' }>): Received | null {
    if (message.type === 'members') {
      const isSound = message.key !== null && isGenuine(message.key, this.#parts.verify);
      return { ...message, members: this.#members(message.members), key: isSound ? message.key : null };
    }
    if (message.type !== 'task') return message;
    const task = this.#open(from, message.record);
    return task && { type: 'task', task };
  }

  /** Without those whose signature is wrong. */
  #members(signed: readonly SignedMember[]): readonly Member[] {
    const { verify, wallMs } = this.#parts;
    return signed.flatMap((one) => openMember(one, verify, wallMs()) ?? []);
  }

  #openedGossip(from: PeerId, gossip: Gossip): ReceivedGossip | null {
    if (gossip.type !== 'task') return gossip;
    const task = this.#open(from, gossip.record);
    return task && { type: 'task', task };
  }

  #open(from: PeerId, record: SignedRecord): Task | null {
    const known = this.#parts.knownTask(taskIdOf(record.bytes));
    if (known !== null) return known;
    const task = openTask(record, this.#parts.verify, this.#parts.wallMs());
    if (!('invalid' in task)) return task;
    this.#blame('warn', 'bad-record', from, task.invalid);
    return null;
  }

  /** Names each member only once: its program may have gone wrong, and send thousands of them. */
  #blame(level: 'debug' | 'warn', event: string, peer: PeerId, reason: string): void {
    const kind = `${event} ${peer}`;
    this.#parts.log(this.#blamed.has(kind) ? 'debug' : level, event, { peer, reason });
    keepNewest(this.#blamed, kind, true, maxHellos);
    this.#parts.onForged(peer);
  }
}

/** Whether this program leaves the watched repositories to the other one. Of two programs, exactly one does. */
const comesFirst = ({ role, highest, givesWay }: IncompatiblePeer): boolean =>
  role === 'peer' && (highest > protocols.highest || !givesWay);
