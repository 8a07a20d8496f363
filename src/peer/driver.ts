import { setTimeout as delay } from 'node:timers/promises';
import { secrets } from '../base/secrets/secrets.ts';
import { spawn } from '../base/supervisor.ts';
import type { LogChunk, LogUnavailable } from '../protocol/agent.ts';
import { encodeGossip, encodeHello } from '../protocol/codec.ts';
import type { Gossip, Message, MessageOf } from '../protocol/messages.ts';
import type { Verify } from '../protocol/record.ts';
import { type CommandId, monoMs, type Now, type PeerId, taskOfRun, wallMs } from '../protocol/values/ids.ts';
import type { CheckpointTransfers } from './checkpoints/transfers.ts';
import { ControlError } from './control/errors.ts';
import type { Core } from './core/core.ts';
import type { Command, Effect, Input, MeshState, PeerEvent, Reply } from './core/step/io.ts';
import { logLevelOf } from './core/step/log-level.ts';
import type { View } from './core/view.ts';
import { LogQueries } from './log-queries.ts';
import { Mailbox } from './mailbox.ts';
import { DuplicateDetector } from './network/duplicate-detector.ts';
import type { IncomingJoinRequest } from './network/handshake/join-handshake.ts';
import {
  encodeJoinAnswer,
  encodeJoinRequest,
  parseJoinAnswer,
  parseJoinRequest,
} from './network/handshake/messages.ts';
import type { FileHandler, Network, NetworkHandler, Topic } from './network/network.ts';
import { NetworkFilter, type RejectedMessage } from './network-filter.ts';
import { Outbox } from './outbox.ts';
import { findPeerProblems, type Problem } from './problems.ts';
import { type MemberLimit, MemberRateLimiter } from './rate-limiter.ts';
import { isReviewTransfer, type Reviews } from './reviews.ts';
import type { LiveAgents, LogRequest, PeerService } from './service.ts';
import type { Store } from './store/store.ts';

export type Log = (
  level: 'debug' | 'info' | 'warn' | 'error',
  event: string,
  fields: Readonly<Record<string, unknown>>,
) => void;

export interface DriverDeps {
  readonly core: Core;
  /** Without `firstKey`, no PC can join through this peer. */
  readonly mesh: { readonly name: string; readonly firstKey?: Uint8Array };
  readonly saveMesh: ((mesh: MeshState) => void) | undefined;
  readonly network: Network;
  readonly store: Store;
  readonly agents: LiveAgents;
  readonly verify: Verify;
  readonly copies: CheckpointTransfers;
  readonly reviews: Reviews;
  /** Handles transfers of files whose names start with `program/`. */
  readonly programs: FileHandler | undefined;
  /** Overrides the default rate limit per member. */
  readonly rateLimit?: MemberLimit | undefined;
  readonly startProblems?: readonly Problem[];
  readonly log: Log;
  /** Called when the process must exit: a disk write failed, or a bug was detected. */
  readonly onFatal: (error: unknown) => void;
}

/** Maximum number of queued messages per neighbour. Beyond it, backpressure pauses reading from that neighbour. */
const maxQueuedPerPeer = 256;

/** Reads both clocks together. The monotonic clock is not comparable between processes. */
export const readClocks = (): Now => ({ monoMs: monoMs(performance.now()), wallMs: wallMs(Date.now()) });

/**
 * Runs the core in a live process. Turns events from the network, agents, timers and users into core inputs, and
 * executes the resulting effects. Makes no decisions itself.
 */
export class Driver implements Omit<PeerService, 'copies'> {
  readonly startedAt = new Date();
  readonly #deps: DriverDeps;
  readonly #rateLimiter: MemberRateLimiter;
  readonly #mailbox: Mailbox;
  readonly #outbox = new Outbox();
  readonly #logs: LogQueries;
  readonly #copyWatch: DuplicateDetector;
  readonly #filter: NetworkFilter;
  readonly #replies = new Map<CommandId, PromiseWithResolvers<Reply>>();
  readonly #timers = new Set<NodeJS.Timeout>();
  readonly #listeners = new Set<(event: PeerEvent) => void>();
  #lastCommandId = 0;
  #stopping: Promise<void> | null = null;
  /** Whether the most recently received member list came from a member that rejects this peer. */
  #isRefused = false;

  constructor(deps: DriverDeps) {
    this.#deps = deps;
    this.#rateLimiter = new MemberRateLimiter(deps.rateLimit);
    this.#mailbox = new Mailbox({
      rateLimiter: this.#rateLimiter,
      core: deps.core,
      store: deps.store,
      now: readClocks,
      perform: (actions) => this.#perform(actions),
      onFatal: (error) => {
        this.#rejectCommands();
        deps.onFatal(error);
      },
    });
    this.#filter = new NetworkFilter({
      verify: deps.verify,
      wallMs: () => readClocks().wallMs,
      standing: (peer) => deps.core.standing(peer),
      onIncompatible: (peer, { name, polls }) =>
        this.#mailbox.put({ type: 'incompatible-peer', peer, name, polls }, peer),
      onForged: (peer) => this.#rateLimiter.onForged(peer),
      knownTask: (id) => this.view().task(id)?.task ?? null,
      log: deps.log,
    });
    this.#copyWatch = new DuplicateDetector(this.startedAt.getTime(), this.#filter);
    this.#logs = new LogQueries(deps.agents, (to, message) => this.#sendNow(to, message));
  }

  async start(): Promise<void> {
    const { core, network } = this.#deps;
    await network.start(this.#networkHandler(), {
      standing: (peer) => core.standing(peer),
      onJoinRequest: (visitor) => this.#onJoinRequest(visitor),
      request: (host) => encodeJoinRequest({ name: this.name, ...this.view().membersFor(host) }),
      onJoinAnswer: (from, answer) => this.#onJoinAnswer(from, answer),
    });
    await this.#mailbox.perform(core.start(readClocks()));
  }

  get self(): PeerId {
    return this.#deps.network.self;
  }

  get name(): string {
    return this.#deps.core.hello(readClocks()).advert.name;
  }

  get mesh(): string {
    return this.#deps.mesh.name;
  }

  addresses(): readonly string[] {
    return this.#deps.network.addresses();
  }

  view(): View {
    return this.#deps.core.view(readClocks());
  }

  refused(): readonly RejectedMessage[] {
    return this.#filter.refused();
  }

  problems(): readonly Problem[] {
    const obstacles = this.#copyWatch.appendObstacle(this.#deps.network.obstacles());
    const networkProblems = findPeerProblems(this, {
      isRefused: this.#isRefused,
      obstacles,
      slowed: this.#rateLimiter.recentlyThrottled(),
    });
    return [...(this.#deps.startProblems ?? []), ...networkProblems];
  }

  command(rawCommand: Command): Promise<Reply> {
    // Redact secrets: a user may paste one into a task, which every PC can see.
    const command = secrets.redactDeep(rawCommand, (text) => secrets.redactUserInput(text));
    this.#lastCommandId += 1;
    const id = `${this.#lastCommandId}` as CommandId;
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

  async log(query: LogRequest): Promise<LogChunk | LogUnavailable> {
    const coreView = this.view();
    const view = coreView.task(query.task);
    if (view === null) {
      const isPruned = coreView.tombstone(query.task) !== null;
      return { unavailable: isPruned ? 'it ended too long ago' : 'no such task is known here' };
    }
    const attempt = view.state.attempts.find(({ number }) => number === (query.attempt ?? view.state.attemptsStarted));
    if (attempt === undefined)
      return { unavailable: query.attempt === null ? 'no attempt has started' : 'no such attempt' };
    const resolvedQuery = { ...query, attempt: attempt.number };
    const piece = await (attempt.worker === this.self
      ? this.#logs.readLocal(resolvedQuery)
      : this.#logs.readRemote(attempt.worker, resolvedQuery));
    return 'unavailable' in piece ? piece : { ...piece, end: piece.end && attempt.endedAt !== null };
  }

  invite(secret: Uint8Array, durationMs: number): void {
    this.#deps.network.invite(secret, durationMs);
  }

  traffic(): { readonly sentBytes: number; readonly receivedBytes: number } {
    return this.#deps.network.traffic();
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    // After a fatal error the drain fails and nothing is handed over. Other peers then notice the closed connection.
    await this.command({ type: 'drain' }).catch(() => {});
    await this.#mailbox.close();
    this.#rejectCommands();
    for (const timer of this.#timers) clearTimeout(timer);
    await this.#deps.agents.close();
    await this.#deps.network.stop();
    await this.#deps.store.close();
  }

  #filesFor(name: string): FileHandler {
    const { copies, programs, reviews } = this.#deps;
    if (isReviewTransfer(name)) return reviews;
    if (programs !== undefined && name.startsWith('program/')) return programs;
    return { onPut: (...copy) => copies.onPut(...copy), onGet: (_from, fileName) => copies.onGet(fileName) };
  }

  #networkHandler(): NetworkHandler {
    return {
      hello: (to) => encodeHello(this.#copyWatch.annotateHello(this.#deps.core.hello(readClocks()), to)),
      acceptHello: (from, bytes) => this.#copyWatch.accept(from, bytes),
      onUp: (peer, { addresses }) => {
        const hello = this.#filter.helloOf(peer);
        if (hello === null) return;
        this.#copyWatch.onAcceptedBy(peer);
        this.#deps.network.addPeer(peer, [...new Set([...hello.advert.addresses, ...addresses])]);
        this.#mailbox.put({ type: 'peer-up', peer, hello }, peer);
      },
      // Do not discard the peer's hello here: the next link may already have exchanged hellos.
      onDown: (peer, hasEnded) => this.#mailbox.put({ type: 'peer-down', peer, hasEnded }, peer),
      onPut: (from, name, chunks) => this.#filesFor(name).onPut(from, name, chunks),
      onGet: (from, name) => this.#filesFor(name).onGet(from, name),
      onFrame: (from, frame) => this.#onFrame(from, frame),
      mayGossip: (from) => this.#rateLimiter.waitMs(from) === 0,
      onGossip: (from, _topic, data) => {
        this.#rateLimiter.onGossip(from, data.length);
        this.#mailbox.put(() => this.#parseGossip(from, data), from);
      },
    };
  }

  async #onJoinRequest({ peer, opens, request }: IncomingJoinRequest): Promise<Uint8Array | null> {
    const joinRequest = parseJoinRequest(request);
    if (joinRequest === null) return null;
    if (opens === 'invitation') await this.command({ type: 'admit', peer, name: joinRequest.name });
    else this.#queueMemberList(peer, joinRequest);
    const memberList = this.view().membersFor(peer);
    const { name, firstKey } = this.#deps.mesh;
    return encodeJoinAnswer({
      ...memberList,
      ...(memberList.key !== null && firstKey !== undefined && { mesh: { name, firstKey } }),
    });
  }

  #onJoinAnswer(from: PeerId, answer: Uint8Array): void {
    const joinAnswer = parseJoinAnswer(answer);
    if (joinAnswer === null) return;
    this.#isRefused = joinAnswer.key === null;
    this.#queueMemberList(from, joinAnswer);
  }

  /** Queues the member list that another peer sent during the join handshake. */
  #queueMemberList(from: PeerId, { members, key }: Pick<MessageOf<'members'>, 'members' | 'key'>): void {
    this.#mailbox.put(() => this.#toInput(from, { type: 'members', members, key, reply: false }), from);
  }

  /**
   * Queues a frame's messages. Validation is deferred until each message is processed, because it takes as long as the
   * processing.
   */
  #onFrame(from: PeerId, frame: Uint8Array): Promise<void> | undefined {
    const rawMessages = this.#filter.splitFrame(from, frame);
    this.#rateLimiter.onFrame(from, rawMessages.length, frame.length);
    for (const rawMessage of rawMessages) this.#mailbox.put(() => this.#parseMessage(from, rawMessage), from);
    const needsBackpressure = this.#mailbox.count(from) > maxQueuedPerPeer || this.#rateLimiter.isLowPriority(from);
    return needsBackpressure ? this.#waitForBacklog(from) : undefined;
  }

  /** Resolves once all queued messages from this member are processed and its rate limit allows more. */
  async #waitForBacklog(from: PeerId): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#mailbox.put(() => {
        resolve();
        return null;
      }, from);
    });
    const waitMs = this.#rateLimiter.waitMs(from);
    if (waitMs > 0) await delay(waitMs, undefined, { ref: false });
  }

  #parseMessage(from: PeerId, rawMessage: unknown): Input | null {
    const message = this.#filter.parseMessage(from, rawMessage);
    return message && this.#toInput(from, message);
  }

  /** Converts a message to a core input. Returns null if the core does not handle the message. */
  #toInput(from: PeerId, message: Message): Input | null {
    if (message.type === 'log-query') {
      spawn('sending a log', () => this.#logs.handleQuery(from, message));
      return null;
    }
    if (message.type === 'log-piece') {
      this.#logs.onPiece(message);
      return null;
    }
    if (message.type === 'members') this.#isRefused = message.key === null;
    if (message.type === 'advert') this.#deps.network.addPeer(message.advert.peer, message.advert.addresses);
    const received = this.#filter.verifyMessage(from, message);
    return received && { type: 'message', from, message: received };
  }

  #parseGossip(from: PeerId, data: Uint8Array): Input | null {
    const gossip = this.#filter.parseGossip(from, data);
    if (gossip?.type === 'advert') this.#deps.network.addPeer(gossip.advert.peer, gossip.advert.addresses);
    return gossip && { type: 'gossip', from, gossip };
  }

  #perform(effects: readonly Exclude<Effect, { type: 'persist' }>[]): void {
    for (const effect of effects) this.#performEffect(effect);
    this.#outbox.flush((to, frame) => this.#deps.network.send(to, frame));
  }

  #performEffect(effect: Exclude<Effect, { type: 'persist' }>): void {
    const { agents, network } = this.#deps;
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
        return agents.deliverNote(effect.run, effect.note);
      case 'stop-agent':
        return agents.stop(effect.run, effect.reason);
      case 'replicate':
        return this.#replicate(effect);
      case 'forget-checkpoints':
        agents.onTaskEnded(effect.task);
        return spawn('removing saved work', () => this.#deps.copies.remove(effect.task, effect.except));
      case 'keep-mesh':
        network.changeKey(effect.mesh.key.key);
        return this.#deps.saveMesh?.(effect.mesh);
      case 'dismiss':
        // Flush first, so that this step's messages go out before the disconnect.
        this.#outbox.flush((to, frame) => network.send(to, frame));
        return network.disconnect(effect.peer);
      case 'reply':
        this.#replies.get(effect.id)?.resolve(effect.reply);
        this.#replies.delete(effect.id);
        return;
      case 'emit':
        return this.#emit(effect.event);
    }
  }

  /** A message to this peer itself is queued as an input, after all earlier writes. */
  #sendNow(to: PeerId, message: Message, outbox?: Outbox): void {
    if (to === this.self) return this.#mailbox.put(() => this.#toInput(to, message));
    const target = outbox ?? new Outbox();
    target.add(to, message);
    if (outbox === undefined) target.flush((peer, frame) => this.#deps.network.send(peer, frame));
  }

  #replicate({ run, blob, to }: Extract<Effect, { type: 'replicate' }>): void {
    const task = taskOfRun(run);
    spawn('copying saved work', () =>
      this.#deps.copies.replicate(task, blob, to, (holders, isLast) =>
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
    if (event.type !== 'task') this.#deps.log(logLevelOf(event, this.startedAt.getTime()), event.type, event);
    for (const listener of this.#listeners) spawn('handling an event', () => listener(event));
  }
}

const topicOf = (type: Gossip['type']): Topic =>
  type === 'task' ? 'tasks' : type === 'advert' ? 'adverts' : 'summaries';
