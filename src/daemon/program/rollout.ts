import { createReadStream, existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { messageOf } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { every, spawn } from '../../base/supervisor.ts';
import type { Log } from '../../peer/driver.ts';
import type { Home } from '../../peer/home/home.ts';
import type { Identity } from '../../peer/home/identity.ts';
import { type Files, type Network, RefusedError } from '../../peer/network/network.ts';
import type { PeerService } from '../../peer/service.ts';
import type { Verify } from '../../protocol/record.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { cliOf, idOf, type ProgramChoice, readChoice, writeChoice } from './choice.ts';
import {
  isOutdated,
  isSigned,
  type KeptOrder,
  keepOrder,
  orderSchema,
  readOrder,
  signOrder,
  type UpdateOrder,
} from './order.ts';
import { cliPath } from './own-program.ts';
import { addProgram, hashOf, mostPackageBytes, packageOf } from './package.ts';

const usualTiming = {
  /** How often a PC that waits asks for its turn. */
  everyMs: 2_000,
  /** How long the first PC must run the new version before the others follow. */
  soakMs: 30_000,
};
const mostTextBytes = 10_000;

const names = { order: 'program/order', state: 'program/state', turn: 'program/turn', leaving: 'program/leaving' };

export const ProgramStates = ['updated', 'waiting', 'updating', 'failed'] as const;
const stateSchema = z.object({ hash: z.string(), state: z.enum(ProgramStates) });
export type ProgramState = (typeof ProgramStates)[number];

export interface RolloutParts {
  readonly home: Home;
  readonly identity: Identity & { readonly verify: Verify };
  readonly network: Pick<Network, 'put' | 'get'>;
  readonly log: Log;
  readonly timing?: typeof usualTiming;
}

/**
 * Brings every PC of the mesh to the program that a person has confirmed on one of them, one PC after the other.
 *
 * Each peer passes the order on to all that it meets, so PCs that were off follow when they are back. A peer changes its
 * program only if every connected peer agrees. None agrees while it asks for a turn itself, or while it knows of a PC
 * that has begun its change and has not reported success. Peers that take no updates have no say.
 */
export class Rollout implements Files {
  readonly #parts: Required<RolloutParts>;
  readonly #startedAt = performance.now();
  /** Others connect, and tell the order once, before this PC has read its own files. */
  readonly #begun = Promise.withResolvers<void>();
  #service: PeerService | null = null;
  #kept: KeptOrder | null = null;
  #isAsking = false;
  #running: Promise<void> | null = null;
  #restart = (): void => {};
  #stopSteps = (): void => {};

  constructor(parts: RolloutParts) {
    this.#parts = { timing: usualTiming, ...parts };
  }

  /** `restart` hands over the work of this PC and starts its peer again. Returns a function that ends this. */
  begin(service: PeerService, restart: () => void): () => void {
    this.#service = service;
    this.#kept = readOrder(this.#parts.home);
    this.#begun.resolve();
    this.#restart = restart;
    const unsubscribe = service.subscribe((event) => event.type === 'peer-up' && this.#advance([event.peer]));
    this.#advance(this.#neighbours());
    return () => {
      unsubscribe();
      this.#stopSteps();
    };
  }

  /** A person wants all PCs to run this program, which is here already. */
  async order(hash: string, version: string): Promise<void> {
    const { peer: by, sign } = this.#parts.identity;
    // The clock of the PC that gave the last order may be ahead of this one.
    const at = Math.max(Date.now(), (this.#order?.at ?? 0) + 1);
    this.#accept(signOrder({ hash, version, at, by }, sign));
    this.#advance([]);
    // A PC that does not know the order yet would seem to take no updates.
    await this.#tell(this.#neighbours());
  }

  /** How far each PC is that is connected, or away for its change. Null: it takes no updates. */
  async progress(): Promise<ReadonlyMap<PeerId, ProgramState | null>> {
    const states = await this.#poll();
    const away = this.#unfinished().map((peer) => [peer, 'updating'] as const);
    return new Map([[this.#parts.identity.peer, this.#state()], ...away, ...states]);
  }

  /** The version that runs here, if this peer has ordered it. */
  orderedBy(peer: PeerId): string | null {
    return this.#kept?.by === peer && this.#choice().current === this.#kept.hash ? this.#kept.version : null;
  }

  async onPut(from: PeerId, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#begun.promise;
    const said = await text(bounded(chunks, mostTextBytes));
    if (name === names.order) {
      if (this.#accept(orderSchema.parse(parseJson(said)))) this.#advance(this.#neighbours());
    } else if (said !== this.#order?.hash) throw new Error('another program is wanted here');
    else if (name === names.leaving) this.#note(from, 'updating');
    else if (name !== names.turn) throw new Error('not wanted here');
    else {
      await this.#poll(this.#unfinished());
      const isBusy = this.#isAsking || ['updating', 'failed'].includes(this.#state());
      if (isBusy || this.#unfinished().some((peer) => peer !== from)) throw new Error('not now');
    }
  }

  async onGet(_from: PeerId, name: string): Promise<AsyncIterable<Uint8Array> | null> {
    await this.#begun.promise;
    const order = this.#order;
    if (order === null) return null;
    if (name === names.state) return chunkOf(JSON.stringify({ hash: order.hash, state: this.#state() }));
    const file = packageOf(this.#parts.home, order.hash);
    return name === `program/${order.hash}` && existsSync(file) ? createReadStream(file) : null;
  }

  /** The order of a PC that was removed is void. */
  get #order(): KeptOrder | null {
    return this.#kept !== null && this.#isMember(this.#kept.by) ? this.#kept : null;
  }

  /** The newest order applies. One from the future would win for ever. Returns whether this one is new here. */
  #accept(order: UpdateOrder): boolean {
    const { home, identity, log } = this.#parts;
    if (this.#order !== null && this.#order.at >= order.at) return false;
    if (!this.#isMember(order.by) || !isSigned(order, identity.verify)) throw new Error('no member has signed this');
    if (order.at > Date.now() + 3_600_000) throw new Error('the clock of that PC is wrong');
    const choice = this.#choice();
    if (choice.failed !== null) writeChoice(home, { ...choice, failed: null });
    const isSettled = order.by !== identity.peer && isOutdated(order, home, choice.current);
    this.#keep({ ...order, isSettled, installed: choice.installed, unfinished: [], isFirst: false });
    const reason = isSettled ? 'this PC ignores an earlier order for version' : 'all PCs are to run version';
    log('info', 'update', { reason: `${reason} ${order.version}` });
    return true;
  }

  /** Passes the order on, and follows it without further backoff: there is a new order, or a new source for the package. */
  #advance(peers: readonly PeerId[]): void {
    spawn('passing on an update', () => this.#tell(peers));
    this.#stopSteps();
    this.#stopSteps = every('updating this PC', this.#parts.timing.everyMs, () => {
      this.#running ??= this.#step().finally(() => {
        this.#running = null;
      });
      return this.#running;
    });
  }

  async #step(): Promise<void> {
    const { home, log, timing } = this.#parts;
    const order = this.#order;
    if (order === null || order.isSettled) return this.#stopSteps();
    const state = this.#state();
    if (state === 'updating') return;
    if (state !== 'waiting') return this.#keep({ ...order, isSettled: true });
    if (!existsSync(packageOf(home, order.hash))) return this.#fetch(order);
    // Of two PCs that ask at the same time, neither gets its turn.
    await delay(Math.random() * timing.everyMs, null, { ref: false });
    this.#isAsking = true;
    try {
      const states = await this.#poll();
      const voters = [...states].flatMap(([peer, one]) => (one === null ? [] : [peer]));
      if (this.#unfinished().length > 0 || !(await this.#putToAll(voters, names.turn, order.hash))) return;
      await this.#putToAll(voters, names.leaving, order.hash);
      const latest = this.#order;
      if (latest?.at !== order.at) return;
      this.#keep({ ...latest, isFirst: voters.length > 0 && ![...states.values()].includes('updated') });
      writeChoice(home, { ...this.#choice(), trial: { program: order.hash, starts: 0 } });
    } finally {
      this.#isAsking = false;
    }
    log('info', 'update', { reason: `this PC changes to version ${order.version}` });
    this.#restart();
  }

  #state(): ProgramState {
    const order = this.#order;
    if (order === null) return 'updated';
    const { installed, current, trial, failed } = this.#choice();
    if (failed === order.hash) return 'failed';
    if (trial?.program === order.hash) return 'updating';
    if (order.isSettled || installed !== order.installed) return 'updated';
    const isSoaking = order.isFirst && performance.now() - this.#startedAt < this.#parts.timing.soakMs;
    if (current === order.hash) return isSoaking ? 'updating' : 'updated';
    // The installed program may be the same one.
    const cli = cliOf(this.#parts.home, order.hash);
    return current === null && existsSync(cli) && idOf(cli) === installed ? 'updated' : 'waiting';
  }

  /** Gets the package from the first neighbour that has it. If it does not run here, the change has failed. */
  async #fetch({ hash, version }: UpdateOrder): Promise<void> {
    const { home, network, log } = this.#parts;
    const file = join(home.programs, 'incoming.tgz');
    const isFetched = async (peer: PeerId): Promise<boolean> => {
      await writeFile(file, bounded(network.get(peer, `program/${hash}`), mostPackageBytes));
      return (await hashOf(file)) === hash;
    };
    let reason = 'no connected PC has the package';
    try {
      for (const peer of this.#neighbours()) {
        const onError = (error: unknown): void => {
          if (!(error instanceof RefusedError)) reason = `the package did not arrive: ${messageOf(error)}`;
        };
        if (!(await isFetched(peer).catch(onError)) || this.#order?.hash !== hash) continue;
        return await addProgram(home, file, this.#choice()).then(
          () => {},
          (error: unknown) => {
            log('warn', 'update', { reason: `this PC cannot change to version ${version}: ${messageOf(error)}` });
            writeChoice(home, { ...this.#choice(), failed: hash });
          },
        );
      }
      throw new Error(reason);
    } finally {
      await rm(file, { force: true });
    }
  }

  /** Asks peers for their state. Only a refusal means that a peer takes no updates: after an error, it still has a say. */
  async #poll(peers = this.#neighbours()): Promise<ReadonlyMap<PeerId, ProgramState | null>> {
    const stateOf = async (peer: PeerId): Promise<ProgramState | null> => {
      try {
        const said = await text(bounded(this.#parts.network.get(peer, names.state), mostTextBytes));
        const { hash, state } = stateSchema.parse(parseJson(said));
        return hash === this.#order?.hash ? this.#note(peer, state) : 'waiting';
      } catch (error) {
        if (this.#unfinished().includes(peer)) return 'updating';
        return error instanceof RefusedError ? null : 'waiting';
      }
    };
    return new Map(await Promise.all(peers.map(async (peer) => [peer, await stateOf(peer)] as const)));
  }

  #note(peer: PeerId, state: ProgramState): ProgramState {
    const order = this.#order;
    if (order === null || state === 'waiting' || order.unfinished.includes(peer) === (state !== 'updated'))
      return state;
    const others = order.unfinished.filter((one) => one !== peer);
    this.#keep({ ...order, unfinished: state === 'updated' ? others : [...others, peer] });
    return state;
  }

  /** Whether all have accepted it. */
  async #putToAll(peers: readonly PeerId[], name: string, said: string): Promise<boolean> {
    const answers = await Promise.allSettled(peers.map((peer) => this.#parts.network.put(peer, name, chunkOf(said))));
    return answers.every(({ status }) => status === 'fulfilled');
  }

  async #tell(peers: readonly PeerId[]): Promise<void> {
    if (this.#order !== null) await this.#putToAll(peers, names.order, JSON.stringify(orderSchema.parse(this.#order)));
  }

  #keep(order: KeptOrder): void {
    keepOrder(this.#parts.home, order);
    this.#kept = order;
  }

  #unfinished(): readonly PeerId[] {
    return this.#order?.unfinished.filter((peer) => this.#isMember(peer)) ?? [];
  }

  #choice(): ProgramChoice {
    return readChoice(this.#parts.home, idOf(cliPath));
  }

  #isMember(peer: PeerId): boolean {
    const members = this.#service?.view().members() ?? [];
    return members.some((one) => one.peer === peer && one.isMember);
  }

  #neighbours(): readonly PeerId[] {
    const known = this.#service?.view().peers() ?? [];
    return known.filter(({ self, connected }) => !self && connected).map(({ advert }) => advert.peer);
  }
}

const chunkOf = (said: string): AsyncIterable<Uint8Array> => Readable.from([Buffer.from(said)]);

async function* bounded(chunks: AsyncIterable<Uint8Array>, most: number): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > most) throw new Error('too large');
    yield chunk;
  }
}
