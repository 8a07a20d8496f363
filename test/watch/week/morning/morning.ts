/** A morning on which Anna finds many pull requests that all conflict with each other, and what merging them costs. */
import { tasksJson } from '../../../../src/peer/control/json.ts';
import { isRecheck, parsePullKey } from '../../../../src/protocol/values/task-key.ts';
import type { PullJson, TaskJson } from '../../../../src/view/task-json.ts';
import { piecesOfWork } from '../../../../src/view/work.ts';
import type { Random } from '../../../sim/random.ts';
import type { StoredPull } from '../forge.ts';
import { plainSettings, type Settings } from '../settings.ts';
import { hourMs, inWorld, minuteMs, type Outcome, type WeekWorld } from '../world.ts';

export type Cost = Readonly<Record<'agents' | 'testRuns' | 'pushes' | 'comments' | 'requests' | 'minutes', number>>;

export class Morning {
  readonly world: WeekWorld;
  /** Oldest first. */
  readonly pulls: readonly StoredPull[];
  readonly random: Random;
  readonly #hasRestarts: boolean;
  readonly #before: Cost;

  constructor(world: WeekWorld, random: Random, hasRestarts: boolean) {
    this.world = world;
    this.pulls = world.forge.openPulls();
    this.random = random;
    this.#hasRestarts = hasRestarts;
    this.#before = this.#readTotals();
  }

  /** What the mesh has spent since all pull requests were open. */
  get cost(): Cost {
    const totals = Object.entries(this.#readTotals());
    return Object.fromEntries(totals.map(([name, total]) => [name, total - this.#before[name as keyof Cost]])) as Cost;
  }

  /** The tasks on the pull requests, oldest first, without rechecks. */
  get followUps(): readonly TaskJson[] {
    return tasksJson(this.world.mesh.view())
      .filter((task) => parsePullKey(task.key) !== null && !isRecheck(task))
      .sort((a, b) => a.createdAt.localeCompare(b.createdAt));
  }

  statusOf({ number }: StoredPull): PullJson | null {
    return piecesOfWork(tasksJson(this.world.mesh.view())).find(({ pull }) => pull?.number === number)?.pull ?? null;
  }

  /** Lets the time pass, but no longer than until `isDone`. */
  async pass(ms: number, isDone: () => boolean = () => false): Promise<void> {
    const endsAt = Date.now() + ms;
    while (Date.now() < endsAt && !isDone()) {
      if (this.#hasRestarts && this.random.chance(0.03)) this.world.restartBeforeNextPoll().catch(this.world.onBug);
      await this.world.pass(Math.min(10_000, endsAt - Date.now()));
    }
  }

  async approve(pulls: readonly StoredPull[]): Promise<void> {
    for (const pull of pulls) this.world.person.sayMerge(pull);
    await this.pass(pulls.length * hourMs, () => pulls.every(({ state }) => state === 'merged'));
  }

  #readTotals(): Cost {
    const { forge, network } = this.world;
    const countWrites = (verb: string): number => forge.writes.filter((line) => line.startsWith(verb)).length;
    return {
      agents: this.followUps.flatMap(({ attempts }) => attempts).filter(({ noAgent }) => !noAgent).length,
      testRuns: forge.testRunCount,
      pushes: countWrites('pushes'),
      comments: countWrites('posts'),
      requests: network.requestCount,
      minutes: Math.round(Date.now() / minuteMs),
    };
  }
}

export type Habit = (morning: Morning) => Promise<void>;

export const habits = {
  'approves all at once': (morning) => morning.approve(morning.pulls),
  'ignores the oldest': (morning) => morning.approve(morning.pulls.slice(1)),
  /** She picks any pull request. If it has a conflict, she waits for a while, and then asks for the repair. */
  'merges by hand': async (morning) => {
    const { random, world } = morning;
    for (const _ of morning.pulls) {
      const pull = random.pick(world.forge.openPulls());
      await morning.pass(random.magnitude(10_000, 30 * minuteMs));
      for (let count = 0; count < 3 && pull.hasConflict; count += 1) {
        world.person.say(pull.number, '/peer');
        await morning.pass(hourMs, () => !pull.hasConflict);
      }
      if (world.forge.canMerge(pull)) world.person.end(pull, 'merges');
    }
  },
  /** She merges the oldest pull request as soon as she can, after reading it for eight minutes. */
  'merges in order': async (morning) => {
    const { forge, person } = morning.world;
    for (const pull of morning.pulls) {
      await morning.pass(8 * minuteMs);
      await morning.pass(hourMs, () => forge.canMerge(pull));
      person.end(pull, 'merges');
    }
  },
  /** For two hours, she pushes a conflicting commit every eight minutes. Then she approves. */
  'keeps pushing to main': async (morning) => {
    for (let count = 0; count < 15; count += 1) {
      morning.world.person.pushToMain(false);
      await morning.pass(8 * minuteMs);
    }
    await morning.approve(morning.pulls);
  },
} satisfies Record<string, Habit>;

const morningSettings: Settings = {
  ...plainSettings,
  overlap: 'code',
  demand: 'nothing',
  autoMerge: false,
  pollMs: 30_000,
};

/** Lets agents open `count` pull requests, plays the habit, and checks the week's rules. */
export async function simulateMorning(
  count: number,
  habit: Habit,
  random: Random,
  chosen: Partial<Settings> = {},
): Promise<Outcome & { readonly cost: Cost; readonly openCount: number }> {
  const settings = { ...morningSettings, ...chosen };
  const end = Promise.withResolvers<{ cost: Cost; openCount: number }>();
  const outcome = await inWorld(settings, random, async (world) => {
    for (let index = 0; index < count; index += 1) world.person.file();
    await world.settle();
    const morning = new Morning(world, random.fork('morning'), settings.hasRestarts);
    await habit(morning);
    end.resolve({ cost: morning.cost, openCount: world.forge.openPulls().length });
  });
  return { ...outcome, ...(await end.promise) };
}
