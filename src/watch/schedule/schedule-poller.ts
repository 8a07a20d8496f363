import type { ForgeRepository } from '../../forge/server.ts';
import { scheduleBranchOf } from '../../protocol/task/branch-names.ts';
import type { ScheduledRun } from '../../protocol/task/source.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { promptKey } from '../../protocol/values/task-key.ts';
import { isRestricted, type Watch } from '../../protocol/watching/watch.ts';
import {
  type BrokenSchedule,
  findDueSlot,
  findRestReason,
  formatNextSlot,
  hasSlotBetween,
  type KnownRun,
  parseSchedule,
  type Schedule,
} from './schedule.ts';

const folder = '.peer/schedules';
/** Reading one costs three requests, after each push to the base. */
export const maxSchedules = 20;
/** How often to look for changed schedules, and for slots that had to wait. */
const pollIntervalMs = 5 * 60_000;

/** Anybody with write access can add a schedule, and each colleague's mesh would run it. */
const restrictedReason = 'a watch with --only-from runs no schedules';

export interface ScheduledRuns {
  listRuns(keyPrefix: string): readonly KnownRun[];
  /** Does nothing if the key is known. */
  submitRun(watch: Watch, key: TaskKey, run: ScheduledRun, prompt: string): Promise<void>;
}

/** `restsFor` is the number of its open pull request. */
export type ScheduleStatus =
  | BrokenSchedule
  | { readonly name: string; readonly next: string; readonly timezone: string; readonly restsFor: number | null };

/**
 * Starts the schedules of one repository. It remembers nothing that another PC would need, so any PC can take over.
 * All methods throw ForgeError.
 */
export class SchedulePoller {
  readonly #forge: Pick<ForgeRepository, 'host' | 'reviews'>;
  readonly #runs: ScheduledRuns;
  #cache: { readonly version: string; readonly schedules: readonly (Schedule | BrokenSchedule)[] } | null = null;
  #polledAt = 0;

  constructor(forge: Pick<ForgeRepository, 'host' | 'reviews'>, runs: ScheduledRuns) {
    this.#forge = forge;
    this.#runs = runs;
  }

  /** Submits the slots that are due. Call it often: it sends requests only once in each interval, and for a new slot. */
  async poll(watch: Watch, now: number): Promise<void> {
    const isNewInterval = Math.floor(now / pollIntervalMs) !== Math.floor(this.#polledAt / pollIntervalMs);
    const hasNewSlot = this.#cache?.schedules.some((one) => 'cron' in one && hasSlotBetween(one, this.#polledAt, now));
    if (!(isNewInterval || hasNewSlot) || watch.id === undefined || isRestricted(watch)) return;
    this.#polledAt = now;
    for (const schedule of await this.#read(watch)) {
      if ('mistake' in schedule) continue;
      const { name, prompt } = schedule;
      const slot = findDueSlot(schedule, this.#runs.listRuns(keyOf(watch, name)), now);
      // The forge also knows the pull requests of PCs that this one cannot reach, and of tasks that are long pruned.
      if (slot === null || (await this.#findOpenPull(name)) !== null) continue;
      if ((await this.#forge.reviews.listPullsFrom(scheduleBranchOf({ name, slot }))).length > 0) continue;
      await this.#runs.submitRun(watch, keyOf(watch, name, slot), { name, slot }, prompt);
    }
  }

  async list(watch: Watch, now: number): Promise<ScheduleStatus[]> {
    const describe = async (schedule: Schedule): Promise<ScheduleStatus> => {
      const { name, timezone } = schedule;
      const runs = this.#runs.listRuns(keyOf(watch, name));
      const mistake = isRestricted(watch) ? restrictedReason : findRestReason(schedule, runs);
      if (mistake !== null) return { name, mistake };
      return { name, next: formatNextSlot(schedule, runs, now), timezone, restsFor: await this.#findOpenPull(name) };
    };
    return Promise.all((await this.#read(watch)).map((one) => ('mistake' in one ? one : describe(one))));
  }

  async #findOpenPull(name: string): Promise<number | null> {
    const prefix = scheduleBranchOf({ name, slot: '' });
    return (await this.#forge.reviews.listOpenPulls()).find(({ branch }) => branch.startsWith(prefix))?.number ?? null;
  }

  /** Reads the folder again only if the base has moved. */
  async #read(watch: Watch): Promise<readonly (Schedule | BrokenSchedule)[]> {
    const { host } = this.#forge;
    const { id, defaultBranch } = await host.fetchInfo();
    // Another repository may have taken over the name.
    const base = id === (watch.id ?? id) ? await host.findBranch(watch.base ?? defaultBranch) : null;
    if (base === null) return [];
    const since = Math.max(watch.since, watch.liftedAt ?? 0);
    const version = `${base.commit} ${since}`;
    if (this.#cache?.version === version) return this.#cache.schedules;
    const allFiles = (await host.listFolder(folder, base.name)).filter(({ name }) => !name.startsWith('.'));
    const { files = [], others = [] } = Object.groupBy(allFiles, ({ name }) =>
      /\.md$/i.test(name) ? 'files' : 'others',
    );
    const schedules: (Schedule | BrokenSchedule)[] = others.map(({ name }) => ({
      name,
      mistake: 'end its name in .md',
    }));
    for (const [index, file] of files.entries()) {
      const name = file.name.slice(0, -'.md'.length);
      const content = index < maxSchedules ? await file.read() : null;
      const schedule = content && parseSchedule(name, content.bytes, Math.max(content.changedAt, since));
      schedules.push(schedule ?? { name, mistake: `a repository may have at most ${maxSchedules} schedules` });
    }
    this.#cache = { version, schedules };
    return schedules;
  }
}

/** The repository's id stays the same after a rename. Without a slot, returns the prefix of the schedule's keys. */
const keyOf = ({ id }: Watch, name: string, slot = ''): TaskKey => promptKey(`schedule:${id}:${name}:${slot}`);
