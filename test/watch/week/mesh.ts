import { Core } from '../../../src/peer/core/core.ts';
import type { Command, Effect, Input, PeerEvent, Reply, TaskView } from '../../../src/peer/core/step/io.ts';
import { emptyStoredState } from '../../../src/peer/core/step/stored.ts';
import type { View } from '../../../src/peer/core/view.ts';
import { readClocks } from '../../../src/peer/driver.ts';
import type { Message } from '../../../src/protocol/messages.ts';
import { defaultTiming } from '../../../src/protocol/timing.ts';
import type { CommandId, HostId, RunId, TaskId } from '../../../src/protocol/values/ids.ts';
import { alpha } from '../../peer/control/fake-service.ts';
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

/** The tasks of the mesh, in the real core of one peer. `test/sim` shows that several peers agree on them. */
export class Mesh {
  /** The last state of every task, also of the pruned ones. */
  readonly archive = new Map<TaskId, TaskView>();
  readonly #world: AgentWorld;
  readonly #core: Core;
  readonly #inputs: Input[] = [];
  readonly #replies = new Map<CommandId, (reply: Reply) => void>();
  readonly #attempts = new Map<RunId, Attempt>();
  readonly #listeners = new Set<(event: PeerEvent) => void>();
  readonly #onBug: (error: unknown) => void;

  constructor(world: AgentWorld, random: Random, endedKept: number | null, onBug: (error: unknown) => void) {
    this.#world = world;
    this.#onBug = onBug;
    const config = {
      self: alpha,
      incarnation: 1,
      role: 'peer',
      name: 'alpha',
      host: 'here' as HostId,
      version: '0.0.0',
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
    this.#core = new Core(config, emptyStoredState(), [], readClocks());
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

  #perform(effect: Effect): void {
    switch (effect.type) {
      case 'send':
        return this.#put({ type: 'message', from: alpha, message: this.#receive(effect.message) } as Input);
      case 'set-timer': {
        const afterMs = effect.timer.type === 'tick' ? 120_000 : Math.ceil(effect.afterMs);
        return void setTimeout(() => this.#put({ type: 'timer', timer: effect.timer }), afterMs);
      }
      case 'start-agent': {
        const { run } = effect.job;
        const attempt = new Attempt(effect.job, this.#world, (report) => this.#put({ type: 'agent', run, report }));
        this.#attempts.set(run, attempt);
        return void attempt.run().catch(this.#onBug);
      }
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
