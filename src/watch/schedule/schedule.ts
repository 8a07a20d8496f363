/**
 * Parses schedules, and decides which slot is due. Pure.
 *
 * A slot is a time on the clock of the schedule's time zone, such as `202612280900`. The cron library sees only such
 * clock times, as if they were UTC. So a time that daylight saving repeats is one slot, and a time that it skips is due
 * as soon as the clock has passed it.
 */
import { Cron } from 'croner';
import { z } from 'zod';
import { messageOf } from '../../base/exit.ts';
import { readFrontMatter } from '../../base/user-input/front-matter.ts';
import { decodeText } from '../../base/user-input/text-file.ts';
import { scheduleNameSchema } from '../../protocol/task/source.ts';
import { Limits } from '../../protocol/values/limits.ts';

export interface Schedule {
  readonly name: string;
  readonly cron: Cron;
  readonly timezone: string;
  readonly prompt: string;
  /** No slot before this time runs. */
  readonly since: number;
}

export interface BrokenSchedule {
  readonly name: string;
  readonly mistake: string;
}

/** A task of the schedule that this PC knows. */
export interface KnownRun {
  readonly slot: string;
  readonly createdAt: number;
  readonly isOpen: boolean;
  /** Set if it has ended like this, and nobody has dismissed it. */
  readonly problem?: 'failed' | 'asked';
}

const hourMs = 3_600_000;
/** A little under an hour. Otherwise each run of an hourly schedule would start later than the one before. */
const minPauseMs = 55 * 60_000;

const maxFailuresInRow = 3;

const example = 'such as `cron: 0 9 * * 1`';
const timezoneAdvice = 'timezone: give a name, such as Europe/Berlin';
const fieldsSchema = z.strictObject(
  {
    cron: z.string(`cron: give five fields in valid YAML, ${example}`),
    timezone: z.string(timezoneAdvice).refine(isTimeZone, timezoneAdvice).default('UTC'),
  },
  'only cron and timezone may stand in the front matter',
);

export function parseSchedule(name: string, bytes: Uint8Array, since: number): Schedule | BrokenSchedule {
  try {
    if (!scheduleNameSchema.safeParse(name).success)
      throw new Error('use up to 60 letters, digits, - and _ in its name');
    const frontMatter = readFrontMatter(decodeText(bytes, { maxBytes: Limits.prompt }));
    if (frontMatter === null) throw new Error(`begin it with a line between two lines ---, ${example}`);
    if ('message' in frontMatter) throw new Error(frontMatter.message);
    const { data, error } = fieldsSchema.safeParse(frontMatter.values);
    if (data === undefined) throw new Error(error.issues[0]?.message);
    const prompt = frontMatter.body.trim();
    if (prompt === '') throw new Error('say what to do below the front matter');
    return { name, cron: parseCron(data.cron), timezone: data.timezone, prompt, since };
  } catch (error) {
    return { name, mistake: messageOf(error).replace(/^CronPattern/, 'cron') };
  }
}

function parseCron(text: string): Cron {
  // The library also takes seconds, years and single dates.
  if (!/^(?:@\w+|[^\s:]+(?:\s+[^\s:]+){4})$/.test(text)) throw new Error(`cron: give five fields, ${example}`);
  const cron = new Cron(text, { timezone: 'UTC' });
  const [first = 0, second = 0] = cron.nextRuns(2, new Date('1999-12-31T23:59:30Z')).map(Number);
  if (second === 0) throw new Error('cron: this day never comes');
  // All hours have the same minutes, so the first two runs show whether there are several.
  if (second - first < hourMs) throw new Error(`cron: it may run at most once an hour, so name one minute, ${example}`);
  return cron;
}

/** Swedish dates have the form `2026-12-28 09:00:00`. @throws RangeError for an unknown time zone. */
const toClockTime = (at: number, timeZone: string): Date =>
  new Date(`${new Date(at).toLocaleString('sv-SE', { timeZone }).replace(' ', 'T')}Z`);

function isTimeZone(name: string): boolean {
  // Most abbreviations do not mean what people think: `BST` is Dhaka, and `EST` has no summer time.
  if (/^[a-z]{3}$/i.test(name)) return /^(?:UTC|GMT|[CEW]ET|PST|JST)$/i.test(name);
  try {
    return Boolean(toClockTime(0, name));
  } catch {
    return false;
  }
}

const toSlot = (clockTime: Date): string => clockTime.toISOString().slice(0, 16).replaceAll(/\D/g, '');

/** Returns the newest slot that has come, unless it has run, or is older than the schedule. */
function findMissedSlot({ cron, timezone, since }: Schedule, runs: readonly KnownRun[], now: number): Date | null {
  const [newest] = cron.previousRuns(1, new Date(toClockTime(now, timezone).getTime() + 1_000));
  if (newest === undefined || newest < toClockTime(since, timezone)) return null;
  // A run from a PC whose clock was far ahead must not stop the schedule.
  const hasRun = runs.some(
    ({ slot, createdAt }) => slot === toSlot(newest) || (slot > toSlot(newest) && createdAt <= now),
  );
  return hasRun ? null : newest;
}

export const hasSlotBetween = ({ cron, timezone }: Schedule, from: number, to: number): boolean =>
  Number(cron.nextRun(toClockTime(from, timezone)) ?? Infinity) <= Number(toClockTime(to, timezone));

/** Says why the schedule waits for a person. Otherwise each slot would pay for the same question or failure. */
export function findRestReason({ since }: Schedule, runs: readonly KnownRun[]): string | null {
  // An answer or a retry is a later task for the same slot.
  const bySlot = new Map(runs.toSorted((a, b) => a.createdAt - b.createdAt).map((run) => [run.slot, run]));
  const lastRuns = [...bySlot.values()].slice(-maxFailuresInRow);
  if (lastRuns.at(-1)?.problem === 'asked') return 'its last task waits for your answer: answer it, or dismiss it';
  const failures = lastRuns.filter(({ problem, createdAt }) => problem === 'failed' && createdAt >= since);
  if (failures.length < maxFailuresInRow) return null;
  return `its last ${maxFailuresInRow} tasks have failed: retry or dismiss the last one, or change the file`;
}

/** Returns the slot to start now, or null. */
export function findDueSlot(schedule: Schedule, runs: readonly KnownRun[], now: number): string | null {
  if (runs.some(({ isOpen, createdAt }) => isOpen || Math.abs(now - createdAt) < minPauseMs)) return null;
  const missed = findRestReason(schedule, runs) === null ? findMissedSlot(schedule, runs, now) : null;
  return missed && toSlot(missed);
}

/** Returns the next slot to run, such as `2026-12-28 09:00`. It is in the past if it still has to be made up. */
export function formatNextSlot(schedule: Schedule, runs: readonly KnownRun[], now: number): string {
  const next = findMissedSlot(schedule, runs, now) ?? schedule.cron.nextRun(toClockTime(now, schedule.timezone));
  return next?.toISOString().slice(0, 16).replace('T', ' ') ?? 'never';
}
