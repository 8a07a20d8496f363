import { Core } from '../../../src/peer/core/core.ts';
import type { Command, Effect, Input, PeerEvent, Reply, TaskView } from '../../../src/peer/core/step/io.ts';
import { emptyStoredState } from '../../../src/peer/core/step/stored.ts';
import type { View } from '../../../src/peer/core/view.ts';
import { readClocks } from '../../../src/peer/driver.ts';
import type { ClaimResponse } from '../../../src/protocol/coordination/claim.ts';
import type { Message } from '../../../src/protocol/messages.ts';
import { defaultTiming } from '../../../src/protocol/timing.ts';
import type { CommandId, HostId, PeerId, RunId, TaskId } from '../../../src/protocol/values/ids.ts';
import { alpha } from '../../peer/control/fake-service.ts';
import type { VirtualClaimRefs } from '../../sim/forge/claim-refs.ts';
import type { Random } from '../../sim/random.ts';
import { type AgentWorld, Attempt } from './agents.ts';

const dayMs = 24 * 3_600_000;

/** No peer fails here, so leases would only cost time. Heartbeats carry the notes to an agent. */
const timing = {
  ...defaultTiming,
  leaseMs: 20 * dayMs,
  electorLeaseMs: 22 * dayMs,
  renewIntervalMs: dayMs,
  heartbeatIntervalMs: 15_000,
  heartbeatTimeoutMs: 20 * dayMs,
  syncIntervalMs: dayMs,
  advertIntervalMs: dayMs,
};

/** What the core draws at one time does not depend on how often it has drawn before. */
function restartedEachInstant(random: Random): () => number {
  let [atMs, stream] = [-1, random];
  return () => {
    if (atMs !== performance.now()) [atMs, stream] = [performance.now(), random.fork(`${performance.now()}`)];
    return stream.next();
  };
}

export const timerClockwork = { after: (ms: number, action: () => void) => void setTimeout(action, Math.ceil(ms)) };

/** One of two peers that never reach each other, and share a git server. */
export interface Side {
  readonly name: string;
  readonly self: PeerId;
  readonly other: PeerId;
  readonly claimRefs: VirtualClaimRefs;
}

/** The tasks of the mesh, in the real core of one peer. `test/sim` shows that several peers agree on them. */
export class Mesh {
  /** The last state of every task, also of the pruned ones. */
  readonly archive = new Map<TaskId, TaskView>();
  readonly #world: AgentWorld;
  readonly #side: Side | null;
  readonly #core: Core;
  readonly #inputs: Input[] = [];
  readonly #replies = new Map<CommandId, (reply: Reply) => void>();
  readonly #attempts = new Map<RunId, Attempt>();
  readonly #listeners = new Set<(event: PeerEvent) => void>();
  readonly #onBug: (error: unknown) => void;
  #heldMessages: Input[] | null = null;

  constructor(
    world: AgentWorld,
    random: Random,
    endedKept: number | null,
    onBug: (error: unknown) => void,
    side: Side | null = null,
  ) {
    this.#side = side;
    this.#world = world;
    this.#onBug = onBug;
    const config = {
      self: side?.self ?? alpha,
      incarnation: 1,
      role: 'peer',
      name: side?.name ?? 'alpha',
      ...(side && { claimSecret: 'secret' }),
      host: 'here' as HostId,
      version: '0.7.0',
      specialties: ['general'],
      capacity: 2,
      executor: { name: 'dice' },
      budgets: { dailyUsd: null, meshDailyUsd: null },
      timing,
      addresses: () => [],
      sign: () => new Uint8Array(64),
      random: restartedEachInstant(random),
      ...(endedKept !== null && { endedKept }),
      fitness: () => ({ noAccess: null, warm: false }),
    } as const;
    const peers = side === null ? [] : [{ peer: side.other, name: 'the other PC', addresses: [] }];
    this.#core = new Core(config, { ...emptyStoredState(), peers }, [], readClocks());
    this.subscribe((event) => {
      const view = event.type === 'task' ? this.view().task(event.task) : null;
      if (view !== null) this.archive.set(view.task.id, view);
    });
    for (const effect of this.#core.start(readClocks())) this.#perform(effect);
  }

  view = (): View => this.#core.view(readClocks());

  sendCommand = (command: Command): Promise<Reply> =>
    new Promise((resolve) => {
      const id = `${this.#replies.size}` as CommandId;
      this.#replies.set(id, resolve);
      this.#put({ type: 'command', id, command });
    });

  subscribe = (listener: (event: PeerEvent) => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** Delays the core's messages to itself, as a slow disk does, so that no task changes meanwhile. */
  async withoutCommits(action: () => Promise<void>): Promise<void> {
    const held: Input[] = [];
    this.#heldMessages = held;
    await action();
    this.#heldMessages = null;
    for (const input of held) this.#put(input);
  }

  #put(input: Input): void {
    if (this.#inputs.push(input) > 1) return;
    // The loop also visits the inputs that its effects add.
    for (const next of this.#inputs) for (const effect of this.#core.step(next, readClocks())) this.#perform(effect);
    this.#inputs.length = 0;
  }

  /** The driver opens a task's signed record before the core sees it. */
  #receive(message: Message): object {
    if (message.type !== 'task') return message;
    return {
      type: 'task',
      task: this.view()
        .tasks()
        .find(({ task }) => task.signed === message.record)?.task,
    };
  }

  #requestClaims(effect: Extract<Effect, { type: 'claim-request' }>): void {
    const host = {
      peer: this.#side?.name ?? '',
      clocks: readClocks,
      isAsleep: () => false,
      after: timerClockwork.after,
    };
    const answer = (response: ClaimResponse) =>
      this.#put({ type: 'claim-response', repository: effect.repository, response });
    this.#side?.claimRefs.request(host, effect, () => {}, answer);
  }

  #perform(effect: Effect): void {
    switch (effect.type) {
      case 'claim-request':
        return this.#requestClaims(effect);
      case 'send': {
        if (effect.to === this.#side?.other) return;
        const input = { type: 'message', from: effect.to, message: this.#receive(effect.message) } as Input;
        return this.#heldMessages === null ? this.#put(input) : void this.#heldMessages.push(input);
      }
      case 'set-timer': {
        const tickMs = this.#side === null ? 120_000 : 15_000;
        const afterMs = effect.timer.type === 'tick' ? tickMs : Math.ceil(effect.afterMs);
        return void setTimeout(() => this.#put({ type: 'timer', timer: effect.timer }), afterMs);
      }
      case 'start-agent': {
        const { run } = effect.job;
        const attempt = new Attempt(effect.job, this.#world, (report) => this.#put({ type: 'agent', run, report }));
        this.#attempts.set(run, attempt);
        return void attempt.run().catch(this.#onBug);
      }
      case 'replicate':
        return this.#put({ type: 'replicated', run: effect.run, blob: effect.blob, holders: effect.to, isLast: true });
      case 'publish':
        return this.#attempts.get(effect.run)?.grants.deliver(effect.step, effect.validMs);
      case 'tell-agent':
        return this.#attempts.get(effect.run)?.notes.add(effect.note);
      case 'stop-agent':
        return this.#attempts.get(effect.run)?.stop();
      case 'reply':
        return this.#replies.get(effect.id)?.(effect.reply);
      case 'emit':
        for (const listener of this.#listeners) listener(effect.event);
    }
  }
}
