// @module-tag slow

import { expect, it } from 'vitest';
import type { ForgeRepository } from '../../../src/forge/server.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../src/protocol/task/branch-names.ts';
import type { ScheduledRun } from '../../../src/protocol/task/source.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { Watch } from '../../../src/protocol/watching/watch.ts';
import { SchedulePoller } from '../../../src/watch/schedule/schedule-poller.ts';
import { Random } from '../../sim/random.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const stepMs = 10 * minuteMs;

/** Each begins two days before the clocks change. Lord Howe's change by half an hour. */
const settings = [
  { timezone: 'Europe/Berlin', start: '2026-03-27' },
  { timezone: 'Europe/Berlin', start: '2026-10-23' },
  { timezone: 'America/New_York', start: '2026-10-30' },
  { timezone: 'Australia/Lord_Howe', start: '2026-10-02' },
] as const;
/** They run at half past these hours. */
const hourLists = [[2], [1, 2, 14], Array.from({ length: 24 }, (_, hour) => hour)] as const;

interface Run {
  readonly id: string;
  readonly key: string;
  readonly schedule: ScheduledRun;
  readonly createdAt: number;
  readonly worker: Pc;
  isOpen: boolean;
}

interface Pc {
  readonly known: Set<Run>;
  readonly skewMs: number;
  isAwake: boolean;
  half: number;
  poller: SchedulePoller | null;
}

/** Three PCs with real pollers. The mesh and the forge are models, because weeks of polls must take a moment. */
class ScheduleWorld {
  now: number;
  readonly runs: Run[] = [];
  readonly pulls: { readonly number: number; readonly branch: string; readonly slot: string; isOpen: boolean }[] = [];
  readonly pcs: readonly Pc[];
  readonly #random: Random;
  readonly #watch: Watch;
  readonly #forge: ForgeRepository;

  constructor(random: Random, start: number, text: string) {
    this.#random = random;
    this.now = start;
    this.#watch = { id: 1, owner: 'acme', name: 'widgets', label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
    const createPc = (): Pc => ({
      known: new Set(),
      skewMs: random.whole(0, 90_000),
      isAwake: true,
      half: 0,
      poller: null,
    });
    this.pcs = [createPc(), createPc(), createPc()];
    const file = { name: 'deps.md', read: async () => ({ bytes: Buffer.from(text), changedAt: start }) };
    const host = {
      fetchInfo: async () => ({ id: 1, defaultBranch: 'main' }),
      findBranch: async () => ({ name: 'main', commit: 'head' }),
      listFolder: async () => [file],
    };
    const reviews = {
      listOpenPulls: async () => this.pulls.filter(({ isOpen }) => isOpen),
      listPullsFrom: async (name: string) => this.pulls.filter(({ branch }) => branch === name),
    };
    this.#forge = { host, reviews } as unknown as ForgeRepository;
  }

  disturb(): void {
    const random = this.#random;
    for (const pc of this.pcs) {
      if (random.chance(0.03)) pc.isAwake = !pc.isAwake;
      if (random.chance(0.02)) pc.half = 1 - pc.half;
      // A restart.
      if (random.chance(0.02)) pc.poller = null;
    }
  }

  heal(): void {
    for (const pc of this.pcs) Object.assign(pc, { isAwake: true, half: 0 });
  }

  async step(): Promise<void> {
    this.now += stepMs;
    const random = this.#random;
    for (const half of [0, 1]) {
      const group = this.pcs.filter((pc) => pc.isAwake && pc.half === half);
      if (group.length === 0) continue;
      // A PC that has just woken up may poll before it has heard the news.
      if (random.chance(0.9))
        for (const pc of group) for (const other of group) for (const run of other.known) pc.known.add(run);
      await this.#poll(random.pick(group));
    }
    for (const run of this.runs) if (run.isOpen && run.worker.isAwake && random.chance(0.4)) this.#finish(run);
    for (const pull of this.pulls) if (random.chance(0.15)) pull.isOpen = false;
  }

  #poll(pc: Pc): Promise<void> {
    pc.poller ??= new SchedulePoller(this.#forge, {
      listRuns: (prefix) =>
        [...pc.known].filter(({ key }) => key.startsWith(prefix)).map((run) => ({ ...run, ...run.schedule })),
      submitRun: async (_, key, schedule) => {
        expect(
          [...pc.known].map((run) => run.key),
          'a PC repeats a slot',
        ).not.toContain(key);
        expect(
          this.pulls.filter(({ isOpen }) => isOpen),
          'it does not rest',
        ).toEqual([]);
        const id = `${this.runs.length}`.padEnd(64, 'f');
        const run = { id, key, schedule, createdAt: this.now + pc.skewMs, worker: pc, isOpen: true };
        this.runs.push(run);
        pc.known.add(run);
      },
    });
    return pc.poller.poll(this.#watch, this.now + pc.skewMs);
  }

  /** The publisher's fence: a branch gets one pull request, ever. */
  #finish(run: Run): void {
    run.isOpen = false;
    const task = { id: run.id, body: { source: { type: 'prompt', schedule: run.schedule }, round: 1 } };
    const branch = resultBranchOf(task as Task);
    const hasNothingToDo = this.#random.chance(0.3);
    if (hasNothingToDo || this.pulls.some((pull) => pull.branch === branch)) return;
    this.pulls.push({ number: this.pulls.length + 1, branch, slot: run.schedule.slot, isOpen: true });
  }
}

/** Finds the newest slot without the cron library: it reads the clock at each half hour, backwards. */
function newestSlot(now: number, timeZone: string, hours: readonly number[]): string {
  for (let at = now - (now % (hourMs / 2)); ; at -= hourMs / 2) {
    const digits = new Date(at).toLocaleString('sv-SE', { timeZone }).replaceAll(/\D/g, '').slice(0, 12);
    if (digits.endsWith('30') && hours.includes(Number(digits.slice(8, 10)))) return digits;
  }
}

it('no slot gets two pull requests, and the newest one is never lost', async () => {
  let twinCount = 0;
  for (let seed = 1; seed <= 24; seed += 1) {
    const random = new Random(seed);
    const { timezone, start } = settings[seed % settings.length] ?? settings[0];
    const hours = hourLists[seed % hourLists.length] ?? [];
    const text = `---\ncron: 30 ${hours.join(',')} * * *\ntimezone: ${timezone}\n---\nUpdate.`;
    const world = new ScheduleWorld(random, Date.parse(start), text);
    const existsSince = newestSlot(world.now - 1, timezone, hours);
    for (let day = 0; day < 4; day += 1) {
      for (let steps = random.whole(100, 150); steps > 0; steps -= 1) {
        world.disturb();
        await world.step();
      }
      world.heal();
      // Once all is calm, the newest slot starts as soon as the pause and the rest allow it.
      const missed = newestSlot(world.now, timezone, hours);
      const hasCaughtUp = () => missed === existsSince || world.runs.some(({ schedule }) => schedule.slot >= missed);
      for (let steps = 0; steps < 72 && !hasCaughtUp(); steps += 1) await world.step();
      expect(hasCaughtUp(), `seed ${seed}: ${missed} is lost`).toBe(true);
    }
    const slots = world.pulls.map(({ slot }) => slot);
    expect(slots, `seed ${seed}`).toEqual([...new Set(slots)]);
    expect(
      world.runs.filter(({ schedule }) => schedule.slot <= existsSince),
      `seed ${seed}`,
    ).toEqual([]);
    twinCount += world.runs.length - new Set(world.runs.map(({ key }) => key)).size;
  }
  expect(twinCount, 'both halves of a cut network start the same slot').toBeGreaterThan(20);
});
