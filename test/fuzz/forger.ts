import type { Input } from '../../src/peer/core/step/io.ts';
import { decodeGossip, decodeHello, joinIntoFrame } from '../../src/protocol/codec.ts';
import type { Gossip, Message } from '../../src/protocol/messages.ts';
import { type SignedRecord, type Task, verifyTask } from '../../src/protocol/record.ts';
import { decodeCbor, encodeCbor } from '../../src/protocol/values/cbor.ts';
import type { PeerId } from '../../src/protocol/values/ids.ts';
import { maxAcceptedNumber } from '../../src/protocol/values/limits.ts';
import { names } from '../peer/core/support.ts';
import { gossips, hello, messages, other, peer } from '../protocol/samples.ts';
import type { Random } from '../sim/random.ts';
import { peerIdOf, type World } from '../sim/world.ts';
import { decodeFrame } from '../support/network/frames.ts';
import { mutated, Seen, translated } from './mutations.ts';

/** Members of the mesh whose peers never run. Only the forger sends messages for them. */
export const ghosts = ['ghost', 'shade'] as const;
const members = [...names, ...ghosts];

const ghostly = new Map([
  [peer, peerIdOf('ghost')],
  [other, peerIdOf('shade')],
]);
const samples = Object.values(messages).map((one) => translated(one, ghostly) as Message);
const gossipSamples = Object.values(gossips).map((one) => translated(one, ghostly) as Gossip);

type Said = World['sent'][number];

export interface Forged {
  readonly to: string;
  /** Null if the decoders of a live peer reject it. */
  readonly input: Input | null;
}

/**
 * Forges inputs from any member. Each is an earlier message, or a sample of any type, with up to four changes. It must
 * pass the decoders of a live peer.
 */
export class Forger {
  readonly #world: World;
  readonly #random: Random;
  readonly #seen: Seen;
  /** The messages that were really sent, by type, since a few types are much more frequent than others. */
  readonly #said = new Map<string, Said[]>();
  #heard = 0;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
    this.#seen = new Seen(random.fork('seen'));
    for (const one of [...samples, ...gossipSamples]) this.#seen.add(one);
  }

  next(): Forged {
    this.#listen();
    const to = this.#random.pick(names);
    const from = peerIdOf(this.#random.pick(members.filter((name) => name !== to)));
    // Only the network reports whether a real peer is up, so these inputs are about peers that never run.
    const ghost = peerIdOf(this.#random.pick(ghosts));
    const kind = this.#random.weighted({ message: 20, gossip: 3, greeting: 1, goodbye: 0.2 });
    switch (kind) {
      case 'message':
        return this.#message(from, to);
      case 'gossip':
        return { to, input: this.#gossip(from, to) };
      case 'greeting':
        return { to, input: this.#greeting(ghost, to) };
      case 'goodbye':
        return { to, input: { type: 'peer-down', peer: ghost, hasEnded: false } };
    }
  }

  #listen(): void {
    for (const said of this.#world.sent.slice(this.#heard)) {
      if (this.#random.chance(0.1)) this.#seen.add(said.message);
      const alike = this.#said.get(said.message.type) ?? [];
      alike.push(said);
      this.#said.set(said.message.type, alike);
    }
    this.#heard = this.#world.sent.length;
  }

  /** An earlier message mostly keeps its sender and receiver, since electors listen only to each other. */
  #message(stranger: PeerId, anybody: string): Forged {
    const said = this.#random.chance(0.8) ? this.#earlier() : null;
    const isRepeated = said !== null && said.from !== said.to && this.#random.chance(0.7);
    const [from, to] = isRepeated ? [peerIdOf(said.from), said.to] : [stranger, anybody];
    const base = said?.message ?? this.#random.pick(samples);
    const message = base.type === 'task' ? { ...base, record: this.#record(base.record, to) } : base;
    const decoded = decodeFrame(joinIntoFrame([this.#changed(message, to)]), this.#world.wallMs(to));
    const heard = decoded.ok ? decoded.value.messages[0] : undefined;
    // Logs are requested and answered outside the core.
    if (heard === undefined || heard.type === 'log-query' || heard.type === 'log-piece') return { to, input: null };
    // Its signatures are wrong.
    if (heard.type === 'members')
      return { to, input: { type: 'message', from, message: { ...heard, members: [], key: null } } };
    const received = heard.type === 'task' ? this.#opened(heard.record, to) : heard;
    return { to, input: received && { type: 'message', from, message: received } };
  }

  /** Half of the time one of the last messages, which may still be expected. Otherwise each type is equally likely. */
  #earlier(): Said {
    const latest = this.#world.sent.slice(-30);
    return this.#random.pick(this.#random.chance(0.5) ? latest : this.#random.pick([...this.#said.values()]));
  }

  #gossip(from: PeerId, to: string): Input | null {
    const decoded = decodeGossip(this.#changed(this.#random.pick(gossipSamples), to), this.#world.wallMs(to));
    if (!decoded.ok) return null;
    const received = decoded.value.type === 'task' ? this.#opened(decoded.value.record, to) : decoded.value;
    return received && { type: 'gossip', from, gossip: received };
  }

  #greeting(from: PeerId, to: string): Input | null {
    const greeting = { ...hello, advert: { ...hello.advert, peer: from } };
    const decoded = decodeHello(this.#changed(greeting, to), this.#world.wallMs(to));
    const isOwn = decoded.ok && decoded.value.advert.peer === from;
    return isOwn ? { type: 'peer-up', peer: from, hello: decoded.value } : null;
  }

  #changed(value: unknown, to: string): Uint8Array {
    const greatest = maxAcceptedNumber(this.#world.wallMs(to));
    let changed = value;
    for (let left = this.#random.whole(0, 4); left > 0; left -= 1) {
      changed = mutated(changed, this.#seen, this.#random, greatest);
    }
    return encodeCbor(changed);
  }

  /** Whoever forges a record also signs it, so only its content can be wrong. */
  #record(record: SignedRecord, to: string): SignedRecord {
    const body = decodeCbor(record.bytes);
    return body === undefined ? record : { ...record, bytes: this.#changed(body, to) };
  }

  #opened(record: SignedRecord, to: string): { readonly type: 'task'; readonly task: Task } | null {
    const task = verifyTask(record, () => true, this.#world.wallMs(to));
    return 'invalid' in task ? null : { type: 'task', task };
  }
}
