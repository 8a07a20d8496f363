import { mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { z } from 'zod';
import { writeFileAtomicSync } from '../../base/files/atomic.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { CheckReasons } from '../../protocol/checks.ts';
import type { ReinstallBackoff } from '../plan/reinstall.ts';
import type { TestCount } from '../results.ts';

/** What did not work last week may work today, for reasons that the peer cannot see. */
export const maxAgeMs = 7 * 24 * 60 * 60_000;

/** Enough for the changes that wait for their merge, each with a few jobs. */
const maxCounts = 300;

/** A `KnownJob` and its last run on a base commit. It holds while `key` is the same: the job, the PC's settings and tools. */
const entrySchema = z.object({
  atMs: z.number(),
  key: z.string(),
  durationMs: z.number().optional(),
  cutOffAtMs: z.number().optional(),
  cutOffInTask: z.string().optional(),
  whyUnable: z
    .object({
      code: z.enum(CheckReasons),
      subject: z.string(),
      step: z.string().optional(),
      error: z.string().optional(),
    })
    .optional()
    .catch(undefined),
  isGreen: z.boolean().optional(),
  /** The steps that have run and failed on the last base commit. Absent if the job has never run on one. */
  redStepIds: z.array(z.string()).readonly().optional(),
  /** By the id of a step that runs tests. */
  baseRuns: z
    .record(
      z.string(),
      z.object({
        commit: z.string(),
        hasPassed: z.boolean(),
        endedAtMs: z.number(),
        durationMs: z.number().optional(),
        unlockedInstalls: z.record(z.string(), z.number()),
      }),
    )
    .default({}),
});
const countSchema = z.object({
  ecosystems: z.array(z.string()).readonly(),
  passed: z.int().nullable(),
  skipped: z.int().optional(),
  deselected: z.int().optional(),
  silentFiles: z.array(z.string()).readonly().optional(),
});
const countsSchema = z.object({ atMs: z.number(), byStep: z.record(z.string(), countSchema.nullable()) });
const memorySchema = z.object({
  byJob: z.record(z.string(), entrySchema),
  /** By a key that names a job and a whole tree. */
  counts: z.record(z.string(), countsSchema).default({}),
  reinstall: z.object({ atMs: z.number(), pauseMs: z.number() }).optional(),
});
type Stored = z.infer<typeof memorySchema>;

/** By step id, the counts of tests that have passed. */
export type Counts = Readonly<Record<string, TestCount | null>>;

/** An entry that was read has its `atMs`, and keeps it. So an update does not make old findings last longer. */
export type JobMemory = Omit<z.infer<typeof entrySchema>, 'atMs'> & { readonly atMs?: number };

/** What this PC has learned about the jobs of one repository. Losing the file only costs time. */
export class CheckMemory {
  readonly #file: string | null;
  #stored: Stored = { byJob: {}, counts: {} };

  /** Without a file, it lasts as long as this object. */
  constructor(file: string | null) {
    this.#file = file;
    if (file !== null) this.#stored = readMemory(file);
  }

  get(jobId: string): JobMemory | undefined {
    return this.#stored.byJob[jobId];
  }

  set(jobId: string, entry: JobMemory): void {
    this.#update(({ byJob }) => ({ byJob: { ...byJob, [jobId]: { atMs: Date.now(), ...entry } } }));
  }

  getCounts(key: string): Counts {
    return this.#stored.counts[key]?.byStep ?? {};
  }

  setCounts(key: string, byStep: Counts): void {
    this.#update(({ counts: { [key]: _, ...others } }) => {
      const newest = Object.entries(others).slice(1 - maxCounts);
      return { counts: { ...Object.fromEntries(newest), [key]: { atMs: Date.now(), byStep } } };
    });
  }

  get reinstallBackoff(): ReinstallBackoff | undefined {
    return this.#stored.reinstall;
  }

  set reinstallBackoff(reinstall: ReinstallBackoff | undefined) {
    this.#update(() => ({ reinstall }));
  }

  /** Reads and writes without a pause, because other attempts share the file. */
  #update(change: (stored: Stored) => Partial<Stored>): void {
    const file = this.#file;
    const stored = file === null ? this.#stored : readMemory(file);
    this.#stored = { ...stored, ...change(stored) };
    if (file === null) return;
    try {
      mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
      writeFileAtomicSync(file, JSON.stringify(this.#stored));
    } catch {
      // A full disk must not cost the verdict.
    }
  }
}

function readMemory(file: string): Stored {
  const keepRecent = <T extends { readonly atMs: number }>(entries: Record<string, T> = {}) =>
    Object.fromEntries(Object.entries(entries).filter(([, { atMs }]) => Date.now() - atMs < maxAgeMs));
  try {
    const stored = parseJsonAs(memorySchema, readFileSync(file, 'utf8'));
    return { byJob: keepRecent(stored?.byJob), counts: keepRecent(stored?.counts), reinstall: stored?.reinstall };
  } catch {
    return { byJob: {}, counts: {} };
  }
}
