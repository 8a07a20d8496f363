import { setTimeout as delay } from 'node:timers/promises';
import { secrets } from '../base/secrets/secrets.ts';
import { spawn } from '../base/supervisor.ts';
import type { LogPiece, NoLog } from '../protocol/agent.ts';
import { encodeGossip, encodeHello } from '../protocol/codec.ts';
import type { Gossip, Message, MessageOf } from '../protocol/messages.ts';
import type { Verify } from '../protocol/record.ts';
import { type CommandId, monoMs, type Now, type PeerId, taskOfRun, wallMs } from '../protocol/values/ids.ts';
import type { Copies } from './checkpoints/copies.ts';
import { ControlError } from './control/errors.ts';
import type { Core } from './core/core.ts';
import type { Command, Effect, Input, MeshState, PeerEvent, Reply } from './core/step/io.ts';
import { levelOf } from './core/step/log-level.ts';
import type { View } from './core/view.ts';
import { LogQueries } from './log-queries.ts';
import { Mailbox } from './mailbox.ts';
import { CopyWatch } from './network/copy-watch.ts';
import type { Visitor } from './network/door/door.ts';
import { answerBytes, parseAnswer, parseRequest, requestBytes } from './network/door/messages.ts';
import type { Files, Network, NetworkHandler, Topic } from './network/network.ts';
import { NetworkFilter, type RejectedMessage } from './network-filter.ts';
import { Outbox } from './outbox.ts';
import { type Problem, problemsOf } from './problems.ts';
import { type MemberLimit, MemberRateLimiter } from './rate-limiter.ts';
import { isReview, type Reviews } from './reviews.ts';
import type { LiveAgents, LogRequest, PeerService } from './service.ts';
import type { Store } from './store/store.ts';

export type Log = (
  level: 'debug' | 'info' | 'warn' | 'error',
  event: string,
  facts: Readonly<Record<string, unknown>>,
) => void;

export interface DriverParts {
  readonly core: Core;
  /** Without its first key, nobody can join here. */
  readonly mesh: { readonly name: string; readonly firstKey?: Uint8Array };
  readonly keepMesh: ((mesh: MeshState) => void) | undefined;
  readonly network: Network;
  readonly store: Store;
  readonly agents: LiveAgents;
  readonly verify: Verify;
  readonly copies: Copies;
  readonly reviews: Reviews;
  /** Files whose names begin with `program/`. */
  readonly programs: Files | undefined;
  /** Absent: the usual one. */
  readonly allowance?: MemberLimit | undefined;
  readonly startProblems?: readonly Problem[];
  readonly log: Log;
  /** The process must end: a disk write failed, or a bug was found. */
  readonly onFatal: (error: unknown) => void;
}

/** How many messages of one neighbour may wait. The next ones stay with it. */
const mostWaiting = 256;

/** Both clocks, read together. The monotonic clock cannot be compared with that of another process. */
export const readClocks = (): Now => ({ monoMs: monoMs(performance.now()), wallMs: wallMs(Date.now()) });

/**
 * A live peer: turns events from the network, agents, timers and people into inputs for the core, and carries out the
 * effects. It decides nothing.
 */
export class Driver implements Omit<PeerService, 'copies'> {
  readonly startedAt = new Date();
  readonly #parts: DriverParts;
  readonly #allowances: MemberRateLimiter;
  readonly #mailbox: Mailbox;
  readonly #outbox = new Outbox();
  readonly #logs: LogQueries;
  readonly #copyWatch: CopyWatch;
  readonly #filter: NetworkFilter;
  readonly #replies = new Map<CommandId, PromiseWithResolvers<Reply>>();
  readonly #timers = new Set<NodeJS.Timeout>();
  readonly #listeners = new Set<(event: PeerEvent) => void>();
  #commands = 0;
  #stopping: Promise<void> | null = null;
  /** Whether the last member that has sent its list does not count this peer as one. */
  #isRefused = false;

  constructor(parts: DriverParts) {
    this.#parts = parts;
    this.#allowances = new MemberRateLimiter(parts.allowance);
    this.#mailbox = new Mailbox({
      allowances: this.#allowances,
      core: parts.core,
      store: parts.store,
      now: readClocks,
      perform: (actions) => this.#perform(actions),
      onFatal: (error) => {
        this.#rejectCommands();
        parts.onFatal(error);
      },
    });
    this.#filter = new NetworkFilter({
      verify: parts.verify,
      wallMs: () => readClocks().wallMs,
      standing: (peer) => parts.core.standing(peer),
      onIncompatible: (peer, { name, polls }) =>
        this.#mailbox.put({ type: 'incompatible-peer', peer, name, polls }, peer),
      onForged: (peer) => this.#allowances.onForged(peer),
      knownTask: (id) => this.view().task(id)?.task ?? null,
      log: parts.log,
    });
    this.#copyWatch = new CopyWatch(this.startedAt.getTime(), this.#filter);
    this.#logs = new LogQueries(parts.agents, (to, message) => this.#sendNow(to, message));
  }

  async start(): Promise<void> {
    const { core, network } = this.#parts;
    await network.start(this.#networkHandler(), {
      standing: (peer) => core.standing(peer),
      onKnock: (visitor) => this.#onKnock(visitor),
      request: (host) => requestBytes({ name: this.name, ...this.view().membersFor(host) }),
      onAnswer: (from, answer) => this.#onAnswer(from, answer),
    });
    await this.#mailbox.perform(core.start(readClocks()));
  }

  get self(): PeerId {
    return this.#parts.network.self;
  }

  get name(): string {
    return this.#parts.core.hello(readClocks()).advert.name;
  }

  get mesh(): string {
    return this.#parts.mesh.name;
  }

  addresses(): readonly string[] {
    return this.#parts.network.addresses();
  }

  view(): View {
    return this.#parts.core.view(readClocks());
  }

  refused(): readonly RejectedMessage[] {
    return this.#filter.refused();
  }

  problems(): readonly Problem[] {
    const obstacles = this.#copyWatch.added(this.#parts.network.obstacles());
    const found = problemsOf(this, { isRefused: this.#isRefused, obstacles, slowed: this.#allowances.slowed() });
    return [...(this.#parts.startProblems ?? []), ...found];
  }

  command(given: Command): Promise<Reply> {
    // People may paste a secret into a task, which all PCs see.
    const command = secrets.hideIn(given, (text) => secrets.hidePasted(text));
    this.#commands += 1;
    const id = `${this.#commands}` as CommandId;
    const reply = Promise.withResolvers<Reply>();
    this.#replies.set(id, reply);
    this.#mailbox.put({ type: 'command', id, command });
    if (this.#mailbox.isClosed) this.#rejectCommands();
    return reply.promise;
  }

  #rejectCommands(): void {
    for (const { reject } of this.#replies.values())
      reject(new ControlError('stopping', 'the peer on this PC is stopping'));
    this.#replies.clear();
  }

  subscribe(listener: (event: PeerEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async log(query: LogRequest): Promise<LogPiece | NoLog> {
    const known = this.view();
    const view = known.task(query.task);
    if (view === null) {
      const isPruned = known.tombstone(query.task) !== null;
      return { unavailable: isPruned ? 'it ended too long ago' : 'no such task is known here' };
    }
    const attempt = view.state.attempts.find(({ number }) => number === (query.attempt ?? view.state.attemptsStarted));
    if (attempt === undefined)
      return { unavailable: query.attempt === null ? 'no attempt has started' : 'no such attempt' };
    const exact = { ...query, attempt: attempt.number };
    const piece = await (attempt.worker === this.self
      ? this.#logs.readHere(exact)
      : this.#logs.readThere(attempt.worker, exact));
    return 'unavailable' in piece ? piece : { ...piece, end: piece.end && attempt.endedAt !== null };
  }

  invite(secret: Uint8Array, forMs: number): void {
    this.#parts.network.invite(secret, forMs);
  }

  traffic(): { readonly sentBytes: number; readonly receivedBytes: number } {
    return this.#parts.network.traffic();
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    // After a fatal error, the core hands over nothing. The others notice that the connection closes.
    await this.command({ type: 'drain' }).catch(() => {});
    await this.#mailbox.close();
    this.#rejectCommands();
    for (const timer of this.#timers) clearTimeout(timer);
    await this.#parts.agents.close();
    await this.#parts.network.stop();
    await this.#parts.store.close();
  }

  #filesFor(name: string): Files {
    const { copies, programs, reviews } = this.#parts;
    if (isReview(name)) return reviews;
    if (programs !== undefined && name.startsWith('program/')) return programs;
    return { onPut: (...copy) => copies.onPut(...copy), onGet: (_from, wanted) => copies.onGet(wanted) };
  }

  #networkHandler(): NetworkHandler {
    return {
      hello: (to) => encodeHello(this.#copyWatch.completed(this.#parts.core.hello(readClocks()), to)),
      acceptHello: (from, bytes) => this.#copyWatch.accept(from, bytes),
      onUp: (peer, { addresses }) => {
        const hello = this.#filter.helloOf(peer);
        if (hello === null) return;
        this.#copyWatch.accepted(peer);
        this.#parts.network.addPeer(peer, [...new Set([...hello.advert.addresses, ...addresses])]);
        this.#mailbox.put({ type: 'peer-up', peer, hello }, peer);
      },
      // Keeps the hello: the next link may already have exchanged hellos.
      onDown: (peer, hasEnded) => this.#mailbox.put({ type: 'peer-down', peer, hasEnded }, peer),
      onPut: (from, name, chunks) => this.#filesFor(name).onPut(from, name, chunks),
      onGet: (from, name) => this.#filesFor(name).onGet(from, name),
      onFrame: (from, frame) => this.#onFrame(from, frame),
      mayGossip: (from) => this.#allowances.waitMs(from) === 0,
      onGossip: (from, _topic, data) => {
        this.#allowances.onGossip(from, data.length);
        this.#mailbox.put(() => this.#gossipIn(from, data), from);
      },
    };
  }

  async #onKnock({ peer, opens, request }: Visitor): Promise<Uint8Array | null> {
    const said = parseRequest(request);
    if (said === null) return null;
    if (opens === 'invitation') await this.command({ type: 'admit', peer, name: said.name });
    else this.#learn(peer, said);
    const roll = this.view().membersFor(peer);
    const { name, firstKey } = this.#parts.mesh;
    return answerBytes({ ...roll, ...(roll.key !== null && firstKey !== undefined && { mesh: { name, firstKey } }) });
  }

  #onAnswer(from: PeerId, answer: Uint8Array): void {
    const said = parseAnswer(answer);
    if (said === null) return;
    this.#isRefused = said.key === null;
    this.#learn(from, said);
  }

  /** What another peer has said at the door. */
  #learn(from: PeerId, { members, key }: Pick<MessageOf<'members'>, 'members' | 'key'>): void {
    this.#mailbox.put(() => this.#inputOf(from, { type: 'members', members, key, reply: false }), from);
  }

  /** Each message is checked only when its turn comes, since that takes as long as handling it. */
  #onFrame(from: PeerId, frame: Uint8Array): Promise<void> | undefined {
    const parts = this.#filter.parts(from, frame);
    this.#allowances.onFrame(from, parts.length, frame.length);
    for (const part of parts) this.#mailbox.put(() => this.#messageIn(from, part), from);
    const isAhead = this.#mailbox.count(from) > mostWaiting || this.#allowances.isGreedy(from);
    return isAhead ? this.#catchUpWith(from) : undefined;
  }

  /** Resolves once everything that has come from this member was handled, and it may send more. */
  async #catchUpWith(from: PeerId): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#mailbox.put(() => {
        resolve();
        return null;
      }, from);
    });
    const waitMs = this.#allowances.waitMs(from);
    if (waitMs > 0) await delay(waitMs, undefined, { ref: false });
  }

  #messageIn(from: PeerId, part: unknown): Input | null {
    const message = this.#filter.message(from, part);
    return message && this.#inputOf(from, message);
  }

  /** Null if the core does not handle it. */
  #inputOf(from: PeerId, message: Message): Input | null {
    if (message.type === 'log-query') {
      spawn('sending a log', () => this.#logs.answer(from, message));
      return null;
    }
    if (message.type === 'log-piece') {
      this.#logs.onPiece(message);
      return null;
    }
    if (message.type === 'members') this.#isRefused = message.key === null;
    if (message.type === 'advert') this.#parts.network.addPeer(message.advert.peer, message.advert.addresses);
    const received = this.#filter.opened(from, message);
    return received && { type: 'message', from, message: received };
  }

  #gossipIn(from: PeerId, data: Uint8Array): Input | null {
    const gossip = this.#filter.gossip(from, data);
    if (gossip?.type === 'advert') this.#parts.network.addPeer(gossip.advert.peer, gossip.advert.addresses);
    return gossip && { type: 'gossip', from, gossip };
  }

  #perform(effects: readonly Exclude<Effect, { type: 'persist' }>[]): void {
    for (const effect of effects) this.#carryOut(effect);
    this.#outbox.flush((to, frame) => this.#parts.network.send(to, frame));
  }

  #carryOut(effect: Exclude<Effect, { type: 'persist' }>): void {
    const { agents, network } = this.#parts;
    switch (effect.type) {
      case 'send':
        return this.#sendNow(effect.to, effect.message, this.#outbox);
      case 'broadcast':
        return network.broadcast(topicOf(effect.gossip.type), encodeGossip(effect.gossip));
      case 'set-timer':
        return this.#setTimer({ type: 'timer', timer: effect.timer }, effect.afterMs);
      case 'start-agent':
        return agents.start(effect.job, (report) => this.#mailbox.put({ type: 'agent', run: effect.job.run, report }));
      case 'publish':
        return agents.publish(effect.run, effect.step, effect.validMs);
      case 'tell-agent':
        return agents.tell(effect.run, effect.note);
      case 'stop-agent':
        return agents.stop(effect.run, effect.reason);
      case 'replicate':
        return this.#replicate(effect);
      case 'forget-checkpoints':
        agents.ended(effect.task);
        return spawn('removing saved work', () => this.#parts.copies.forget(effect.task, effect.except));
      case 'keep-mesh':
        network.changeKey(effect.mesh.key.key);
        return this.#parts.keepMesh?.(effect.mesh);
      case 'dismiss':
        // What was sent to it in this step comes first.
        this.#outbox.flush((to, frame) => network.send(to, frame));
        return network.dismiss(effect.peer);
      case 'reply':
        this.#replies.get(effect.id)?.resolve(effect.reply);
        this.#replies.delete(effect.id);
        return;
      case 'emit':
        return this.#emit(effect.event);
    }
  }

  /** A message to this peer itself comes back as an input, after everything that was persisted before it. */
  #sendNow(to: PeerId, message: Message, outbox?: Outbox): void {
    if (to === this.self) return this.#mailbox.put(() => this.#inputOf(to, message));
    const box = outbox ?? new Outbox();
    box.add(to, message);
    if (outbox === undefined) box.flush((peer, frame) => this.#parts.network.send(peer, frame));
  }

  #replicate({ run, blob, to }: Extract<Effect, { type: 'replicate' }>): void {
    const task = taskOfRun(run);
    spawn('copying saved work', () =>
      this.#parts.copies.replicate(task, blob, to, (holders, isLast) =>
        this.#mailbox.put({ type: 'replicated', run, blob, holders, isLast }),
      ),
    );
  }

  #setTimer(input: Input, afterMs: number): void {
    if (afterMs <= 0) return this.#mailbox.put(input);
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      this.#mailbox.put(input);
    }, Math.ceil(afterMs));
    this.#timers.add(timer);
  }

  #emit(event: PeerEvent): void {
    if (event.type !== 'task') this.#parts.log(levelOf(event, this.startedAt.getTime()), event.type, event);
    for (const listener of this.#listeners) spawn('handling an event', () => listener(event));
  }
}

const topicOf = (type: Gossip['type']): Topic =>
  type === 'task' ? 'tasks' : type === 'advert' ? 'adverts' : 'summaries';
