import { setTimeout as delay } from 'node:timers/promises';
import { secrets } from '../base/secrets/secrets.ts';
import { spawnJob } from '../base/supervisor.ts';
import type { LogChunk, LogUnavailable } from '../protocol/agent.ts';
import { encodeGossip, encodeHello } from '../protocol/codec.ts';
import type { ClaimRequest, ClaimResponse } from '../protocol/coordination/claim.ts';
import type { Gossip, Message, MessageOf } from '../protocol/messages.ts';
import type { Verify } from '../protocol/record.ts';
import type { Repository } from '../protocol/task/repository.ts';
import { type CommandId, monoMs, type Now, type PeerId, taskOfRun, wallMs } from '../protocol/values/ids.ts';
import { shortPeerId } from '../protocol/values/short-ids.ts';
import type { CheckpointTransfers } from './checkpoints/transfers.ts';
import { ControlError } from './control/errors.ts';
import type { Core } from './core/core.ts';
import type { Command, Effect, Input, MeshState, PeerEvent, Reply } from './core/step/io.ts';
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
import { NetworkFilter, type RefusedPeer } from './network-filter.ts';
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

/** This peer's access to the claims at the git servers. `send` must not reject. */
export interface ClaimAccess {
  readonly secret: string;
  readonly send: (repository: Repository, request: ClaimRequest) => Promise<ClaimResponse>;
}

export interface DriverDeps {
  readonly core: Core;
  /**
   * The mesh's name and original key, which this peer sends to PCs that join. Without `firstKey`, no new PC can join
   * through this peer.
   */
  readonly mesh: { readonly name: string; readonly firstKey?: Uint8Array };
  readonly saveMesh: ((mesh: MeshState) => void) | undefined;
  readonly network: Network;
  readonly store: Store;
  readonly agents: LiveAgents;
  readonly verify: Verify;
  /** Transfers checkpoints: sends copies to other peers, and stores the copies that they send. */
  readonly copies: CheckpointTransfers;
  /** Handles code reviews that one peer requests from another. */
  readonly reviews: Reviews;
  /** Transfers issue-mesh releases between peers. The file name of a release starts with `program/`. */
  readonly programs: FileHandler | undefined;
  readonly settings?: FileHandler | undefined;
  readonly claims?: ClaimAccess | undefined;
  readonly rateLimit?: MemberLimit | undefined;
  /** Problems of this PC's setup. `problems()` reports them along with network problems. */
  readonly localProblems?: () => readonly Problem[];
  readonly idleCores?: (() => number) | undefined;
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
export class Driver implements Omit<PeerService, 'checkpoints'> {
  readonly startedAt = new Date();
  readonly #deps: DriverDeps;
  readonly #rateLimiter: MemberRateLimiter;
  readonly #mailbox: Mailbox;
  readonly #outbox = new Outbox();
  readonly #logQueries: LogQueries;
  readonly #duplicateDetector: DuplicateDetector;
  readonly #filter: NetworkFilter;
  readonly #pendingReplies = new Map<CommandId, PromiseWithResolvers<Reply>>();
  readonly #timers = new Set<NodeJS.Timeout>();
  readonly #listeners = new Set<(event: PeerEvent) => void>();
  #lastCommandId = 0;
  #stopPromise: Promise<void> | null = null;
  /**
   * True if the last member list arrived without the mesh key. A sender omits the key if it does not consider this peer
   * a member.
   */
  #isRejectedByMesh = false;

  constructor(deps: DriverDeps) {
    this.#deps = deps;
    this.#rateLimiter = new MemberRateLimiter(deps.rateLimit);
    this.#mailbox = new Mailbox({
      rateLimiter: this.#rateLimiter,
      core: deps.core,
      store: deps.store,
      now: readClocks,
      perform: (actions) => this.#performEffects(actions),
      onFatal: (error) => {
        this.#rejectCommands();
        deps.onFatal(error);
      },
    });
    this.#filter = new NetworkFilter({
      verify: deps.verify,
      wallMs: () => readClocks().wallMs,
      getMembershipStatus: (peer) => deps.core.membershipStatusOf(peer),
      onIncompatible: (peer, { name, polls }) =>
        this.#mailbox.put({ type: 'incompatible-peer', peer, name, polls }, peer),
      onInvalidData: (peer) => this.#rateLimiter.onInvalidMessage(peer),
      findKnownTask: (id) => this.view().task(id)?.task ?? null,
      log: deps.log,
    });
    this.#duplicateDetector = new DuplicateDetector(this.startedAt.getTime(), this.#filter);
    this.#logQueries = new LogQueries(deps.agents, (to, message) => this.#sendMessage(to, message));
  }

  async start(): Promise<void> {
    const { core, network } = this.#deps;
    await network.start(this.#createNetworkHandler(), {
      getMembershipStatus: (peer) => core.membershipStatusOf(peer),
      onJoinRequest: (joinRequest) => this.#onJoinRequest(joinRequest),
      buildJoinRequest: (recipient) => encodeJoinRequest({ name: this.name, ...this.view().membersFor(recipient) }),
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

  refusedPeers(): readonly RefusedPeer[] {
    return this.#filter.refusedPeers();
  }

  problems(): readonly Problem[] {
    const obstacles = this.#duplicateDetector.appendObstacle(this.#deps.network.connectionObstacles());
    const networkProblems = findPeerProblems(this, {
      isRefused: this.#isRejectedByMesh,
      obstacles,
      throttledPeers: this.#rateLimiter.recentlyThrottled(),
    });
    return [...(this.#deps.localProblems?.() ?? []), ...networkProblems];
  }

  /** Queues a user's command for the core, and resolves with the core's reply. */
  sendCommand(rawCommand: Command): Promise<Reply> {
    // Redact secrets: a user may paste one into a task, which every PC can see.
    const command = secrets.redactDeep(rawCommand, (text) => secrets.redactUserInput(text));
    this.#lastCommandId += 1;
    const id = `${this.#lastCommandId}` as CommandId;
    const reply = Promise.withResolvers<Reply>();
    this.#pendingReplies.set(id, reply);
    this.#mailbox.put({ type: 'command', id, command });
    if (this.#mailbox.isClosed) this.#rejectCommands();
    return reply.promise;
  }

  #rejectCommands(): void {
    for (const { reject } of this.#pendingReplies.values())
      reject(new ControlError('stopping', 'the peer on this PC is stopping'));
    this.#pendingReplies.clear();
  }

  subscribe(listener: (event: PeerEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async readLog(query: LogRequest): Promise<LogChunk | LogUnavailable> {
    const coreView = this.view();
    const taskView = coreView.task(query.task);
    if (taskView === null) {
      const isPruned = coreView.tombstone(query.task) !== null;
      return { unavailable: isPruned ? 'it ended too long ago' : 'no such task is known here' };
    }
    const attempt = taskView.state.attempts.find(
      ({ number }) => number === (query.attempt ?? taskView.state.attemptsStarted),
    );
    if (attempt === undefined)
      return { unavailable: query.attempt === null ? 'no attempt has started' : 'no such attempt' };
    const resolvedQuery = { ...query, attempt: attempt.number };
    const name = new Map(coreView.names()).get(attempt.worker) ?? shortPeerId(attempt.worker);
    const chunk = await (attempt.worker === this.self
      ? this.#logQueries.readLocal(resolvedQuery)
      : this.#logQueries.readRemote(attempt.worker, name, resolvedQuery));
    return 'unavailable' in chunk ? chunk : { ...chunk, end: chunk.end && attempt.endedAt !== null };
  }

  invite(secret: Uint8Array, durationMs: number): void {
    this.#deps.network.invite(secret, durationMs);
  }

  traffic(): { readonly sentBytes: number; readonly receivedBytes: number } {
    return this.#deps.network.traffic();
  }

  stop(isRestart = false): Promise<void> {
    this.#stopPromise ??= this.#stop(isRestart);
    return this.#stopPromise;
  }

  async #stop(isRestart: boolean): Promise<void> {
    // After a fatal error the drain fails and nothing is handed over. Other peers then notice the closed connection.
    await this.sendCommand({ type: 'drain', isRestart }).catch(() => {});
    await this.#mailbox.close();
    this.#rejectCommands();
    for (const timer of this.#timers) clearTimeout(timer);
    await this.#deps.agents.close();
    await this.#deps.network.stop();
    await this.#deps.store.close();
  }

  #fileHandlerFor(name: string): FileHandler {
    const { copies, programs, settings, reviews } = this.#deps;
    if (isReviewTransfer(name)) return reviews;
    if (programs !== undefined && name.startsWith('program/')) return programs;
    if (settings !== undefined && name.startsWith('settings/')) return settings;
    return { onPut: (...args) => copies.onPut(...args), onGet: (_from, fileName) => copies.onGet(fileName) };
  }

  #createNetworkHandler(): NetworkHandler {
    return {
      hello: (to) => encodeHello(this.#duplicateDetector.annotateHello(this.#deps.core.hello(readClocks()), to)),
      acceptHello: (from, bytes) => this.#duplicateDetector.accept(from, bytes),
      onUp: (peer, { addresses }) => {
        const hello = this.#filter.helloOf(peer);
        if (hello === null) return;
        this.#duplicateDetector.onAcceptedBy(peer);
        this.#deps.network.addPeer(peer, [...new Set([...hello.advert.addresses, ...addresses])]);
        this.#mailbox.put({ type: 'peer-up', peer, hello }, peer);
      },
      // Do not clear the peer's cached hello here: the cached hello may already belong to a new connection.
      onDown: (peer, hasEnded) => this.#mailbox.put({ type: 'peer-down', peer, hasEnded }, peer),
      onSilence: (peer, isSilent) => this.#mailbox.put({ type: 'peer-silence', peer, isSilent }, peer),
      onPut: (from, name, chunks) => this.#fileHandlerFor(name).onPut(from, name, chunks),
      onGet: (from, name) => this.#fileHandlerFor(name).onGet(from, name),
      onFrame: (from, frame) => this.#onFrame(from, frame),
      mayGossip: (from) => this.#rateLimiter.getReadDelayMs(from) === 0,
      onGossip: (from, _topic, data) => {
        this.#rateLimiter.onGossip(from, data.length);
        this.#mailbox.put(() => this.#parseGossip(from, data), from);
      },
    };
  }

  async #onJoinRequest({ peer, keyScope, request }: IncomingJoinRequest): Promise<Uint8Array | null> {
    const joinRequest = parseJoinRequest(request);
    if (joinRequest === null) return null;
    if (keyScope === 'invitation') await this.sendCommand({ type: 'admit', peer, name: joinRequest.name });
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
    this.#isRejectedByMesh = joinAnswer.key === null;
    this.#queueMemberList(from, joinAnswer);
  }

  /** Queues the member list that another peer sent during the join handshake. */
  #queueMemberList(from: PeerId, { members, key }: Pick<MessageOf<'members'>, 'members' | 'key'>): void {
    this.#mailbox.put(() => this.#toInput(from, { type: 'members', members, key, reply: false }), from);
  }

  /**
   * Queues the messages of a frame. Validation is as expensive as processing, so each message is validated only when it
   * is dequeued.
   */
  #onFrame(from: PeerId, frame: Uint8Array): Promise<void> | undefined {
    const rawMessages = this.#filter.splitFrame(from, frame);
    this.#rateLimiter.onFrame(from, rawMessages.length, frame.length);
    for (const rawMessage of rawMessages) this.#mailbox.put(() => this.#parseMessage(from, rawMessage), from);
    const needsBackpressure =
      this.#mailbox.countQueuedFrom(from) > maxQueuedPerPeer || this.#rateLimiter.isLowPriority(from);
    return needsBackpressure ? this.#waitForBacklog(from) : undefined;
  }

  /** Resolves once all queued messages from the sender are processed and its rate limit allows more. */
  async #waitForBacklog(from: PeerId): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#mailbox.put(() => {
        resolve();
        return null;
      }, from);
    });
    const waitMs = this.#rateLimiter.getReadDelayMs(from);
    if (waitMs > 0) await delay(waitMs, undefined, { ref: false });
  }

  #parseMessage(from: PeerId, rawMessage: unknown): Input | null {
    const message = this.#filter.parseMessage(from, rawMessage);
    return message && this.#toInput(from, message);
  }

  /** Converts a message to a core input. Returns null if the core does not handle the message. */
  #toInput(from: PeerId, message: Message): Input | null {
    if (message.type === 'log-query') {
      spawnJob('sending a log', () => this.#logQueries.handleQuery(from, message));
      return null;
    }
    if (message.type === 'log-piece') {
      this.#logQueries.onPiece(message);
      return null;
    }
    if (message.type === 'members') this.#isRejectedByMesh = message.key === null;
    if (message.type === 'advert') this.#deps.network.addPeer(message.advert.peer, message.advert.addresses);
    const verifiedMessage = this.#filter.verifyMessage(from, message);
    return verifiedMessage && { type: 'message', from, message: verifiedMessage };
  }

  #parseGossip(from: PeerId, data: Uint8Array): Input | null {
    const gossip = this.#filter.parseGossip(from, data);
    if (gossip?.type === 'advert') this.#deps.network.addPeer(gossip.advert.peer, gossip.advert.addresses);
    return gossip && { type: 'gossip', from, gossip };
  }

  #performEffects(effects: readonly Exclude<Effect, { type: 'persist' }>[]): void {
    for (const effect of effects) this.#performEffect(effect);
    this.#outbox.flush((to, frame) => this.#deps.network.send(to, frame));
  }

  #performEffect(effect: Exclude<Effect, { type: 'persist' }>): void {
    const { agents, network, idleCores } = this.#deps;
    switch (effect.type) {
      case 'send':
        return this.#sendMessage(effect.to, effect.message, this.#outbox);
      case 'broadcast':
        return network.broadcast(topicOf(effect.gossip.type), encodeGossip(effect.gossip));
      case 'set-timer':
        // The reading shares the tick's wake-up, so that an idle peer needs no further timer.
        if (effect.timer.type === 'tick' && idleCores) this.#mailbox.put({ type: 'idle-cores', count: idleCores() });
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
        return spawnJob('removing saved work', () => this.#deps.copies.remove(effect.task, effect.except));
      case 'claim-request':
        return spawnJob('reading or writing claims', async () => {
          const response = (await this.#deps.claims?.send(effect.repository, effect.request)) ?? {
            type: 'unreachable',
          };
          this.#mailbox.put({ type: 'claim-response', repository: effect.repository, response });
        });
      case 'keep-mesh':
        network.changeKey(effect.mesh.key.key);
        return this.#deps.saveMesh?.(effect.mesh);
      case 'dismiss':
        // Flush first, so that the queued messages go out before the disconnect.
        this.#outbox.flush((to, frame) => network.send(to, frame));
        return network.disconnect(effect.peer);
      case 'reply':
        this.#pendingReplies.get(effect.id)?.resolve(effect.reply);
        this.#pendingReplies.delete(effect.id);
        return;
      case 'emit':
        return this.#emit(effect.event);
    }
  }

  /**
   * Sends a message immediately, or adds it to `outbox` if one is given. A message that this peer sends to itself is
   * queued as an input instead.
   */
  #sendMessage(to: PeerId, message: Message, outbox?: Outbox): void {
    if (to === this.self) return this.#mailbox.put(() => this.#toInput(to, message));
    const targetOutbox = outbox ?? new Outbox();
    targetOutbox.add(to, message);
    if (outbox === undefined) targetOutbox.flush((peer, frame) => this.#deps.network.send(peer, frame));
  }

  #replicate({ run, blob, to }: Extract<Effect, { type: 'replicate' }>): void {
    const task = taskOfRun(run);
    spawnJob('copying saved work', () =>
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
    for (const listener of this.#listeners) spawnJob('handling an event', () => listener(event));
  }
}

const topicOf = (type: Gossip['type']): Topic =>
  type === 'task' ? 'tasks' : type === 'advert' ? 'adverts' : 'summaries';

function logLevelOf(event: PeerEvent, startedAtMs: number): 'debug' | 'info' | 'warn' {
  switch (event.type) {
    case 'story':
      // A `story` event is an entry of a task's history. Other peers resend entries from before this peer started,
      // which would be duplicates in the log. Leader changes matter only for debugging.
      return event.story.at >= startedAtMs && event.story.event !== 'leader' ? 'info' : 'debug';
    case 'lease':
    case 'generation':
    case 'watches':
      return 'debug';
    case 'never-begun':
      return 'warn';
    default:
      return 'info';
  }
}
