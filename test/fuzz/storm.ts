import { taskJson, tombstoneJson } from '../../src/peer/control/json.ts';
import type { AgentReport } from '../../src/protocol/agent.ts';
import { encodeCbor } from '../../src/protocol/values/cbor.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { taskJsonSchema } from '../../src/view/task-json.ts';
import { names, submitted } from '../peer/core/support.ts';
import { checkpoint as sample } from '../protocol/samples.ts';
import { type AgentScript, readyToPush } from '../sim/pc/script.ts';
import { Random } from '../sim/random.ts';
import { peerIdOf, World } from '../sim/world.ts';
import { checkEffect, readBack } from './checks.ts';
import { Forger, ghosts } from './forger.ts';

const monthMs = 31 * 24 * 3_600_000;

const usageLimit: AgentReport = {
  type: 'quota',
  until: null,
  why: { code: 'usage-limit', said: 'session limit' },
  costUsd: 1,
};
const longestWorkMs = 60_000;

/** Fast or slow, successful or not, every attempt ends. */
const agentOf =
  (random: Random, meetsLimits: () => boolean): AgentScript =>
  ({ attempt }) => {
    const checkpoint = { ...sample, attempt, number: 1, at: wallMs(1) };
    const ends: readonly AgentReport[] = [
      ...[readyToPush, readyToPush, readyToPush],
      { type: 'failed', reason: 'the tests fail', final: false, costUsd: 1 },
      { type: 'refused', why: { code: 'no-token' } },
      ...(meetsLimits() ? [usageLimit] : []),
    ];
    return [
      [random.magnitude(10, longestWorkMs), { type: 'progress', text: 'at work', costUsd: random.pick([null, 0.5]) }],
      ...(random.chance(0.5) ? [[10, { type: 'checkpoint', checkpoint }] as const] : []),
      [10, random.pick(ends)],
    ];
  };

/** A small mesh at work, whose peers also get forged inputs. Every effect of their cores is checked. */
export class Storm {
  readonly #random: Random;
  readonly #world: World;
  readonly #forger: Forger;
  #isOver = false;
  /** The number of inputs so far. */
  made = 0;
  /** The number of inputs that passed the decoders, so that the core had to handle them, by type. */
  readonly taken = new Map<string, number>();

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.#world = new World(
      [...names, ...ghosts].map((name) => ({ name, later: true, ...(name === 'alpha' && { dailyUsd: 2 }) })),
      {
        seed,
        agent: agentOf(this.#random.fork('agents'), () => !this.#isOver),
        onEffect: (peer, effect) => checkEffect(effect, this.#world.wallMs(peer)),
      },
    );
    this.#forger = new Forger(this.#world, this.#random.fork('forger'));
    for (const name of names) this.#world.start(name);
    this.#world.runFor(100);
    for (const name of names.slice(0, 3)) this.#world.submit(name);
  }

  rage(inputs: number): void {
    for (let left = inputs; left > 0; left -= 1) {
      if (this.#random.chance(0.3)) this.#world.runFor(this.#random.magnitude(0.1, 3_000));
      this.#live();
      const { to, input } = this.#forger.next();
      this.made += 1;
      if (input === null || !this.#world.isUp(to)) continue;
      const type = input.type === 'message' ? input.message.type : input.type;
      this.taken.set(type, (this.taken.get(type) ?? 0) + 1);
      this.#world.input(to, input);
    }
  }

  /** Checks that the mesh finishes new tasks, first with the peers' memory and then with what is on their disks. */
  async settle(): Promise<void> {
    const world = this.#world;
    // Usage limits last for minutes, which would take longer to simulate than everything else.
    this.#isOver = true;
    // By then, the peers that are leaving have left, and every agent that could still meet a limit has ended.
    world.runFor(longestWorkMs + 10_000);
    for (const name of names) {
      if (!world.isUp(name)) world.start(name);
      for (const ghost of ghosts) world.input(name, { type: 'peer-down', peer: peerIdOf(ghost), hasEnded: true });
      world.command(name, { type: 'resume' });
    }
    this.#works();
    for (const name of names) {
      this.#shows(name);
      world.kill(name);
      const stored = world.stored(name);
      const found = await readBack(stored);
      if (Buffer.compare(encodeCbor(found), encodeCbor(stored)) !== 0) throw new Error(`${name} finds something else`);
    }
    for (const name of names) world.start(name);
    this.#works();
  }

  #works(): void {
    const world = this.#world;
    world.runFor(10_000);
    const task = submitted(world, world.submit(this.#random.pick(names)));
    const hasEnded = (name: string): boolean => ['done', 'failed'].includes(world.phase(name, task) ?? '');
    world.until('a new task ends', () => names.every(hasEnded), 3_600_000);
  }

  /** Checks what `peer status` shows of its tasks. */
  #shows(name: string): void {
    for (const view of this.#world.tasks(name)) taskJsonSchema.parse(taskJson(view));
    for (const one of this.#world.stored(name).tombstones) taskJsonSchema.parse(tombstoneJson(one));
  }

  /** Now and then, a person gives a command, or a PC loses power. */
  #live(): void {
    const world = this.#world;
    const name = this.#random.pick(names);
    if (!world.isUp(name)) return this.#random.chance(0.1) ? world.start(name) : undefined;
    if (this.#random.chance(0.97)) return;
    const view = this.#random.pick([...world.tasks(name), null]);
    const events: readonly (() => unknown)[] = [
      () => world.kill(name),
      () => world.leave(name),
      () => world.input(name, { type: 'woke', lostMs: 60_000 }),
      () => this.#random.chance(0.1) && world.leap(monthMs),
      () => world.submit(name),
      () => world.submit(name, { requires: { specialties: ['juggling'], explicit: true, reason: 'asked for' } }),
      () => view && world.submit(name, view.task.body, true),
      () => view && world.command(name, { type: 'adopt', task: view.task.id }),
      () => view && world.command(name, { type: 'cancel', task: view.task.id, reason: 'no longer wanted' }),
    ];
    this.#random.pick(events)();
  }
}
