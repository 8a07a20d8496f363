import { mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { z } from 'zod';
import { writeFileAtomicSync } from '../../base/files/atomic.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { CheckReasons } from '../../protocol/checks.ts';

/** What did not work last week may work today, for reasons that the peer cannot see. */
export const maxAgeMs = 7 * 24 * 60 * 60_000;

/** A `KnownJob` and its counts. It holds while `key` is the same: the job, the PC's settings and tools. */
const entrySchema = z.object({
  atMs: z.number(),
  key: z.string(),
  durationMs: z.number().optional(),
  cutOffAtMs: z.number().optional(),
  whyUnable: z.object({ code: z.enum(CheckReasons), subject: z.string(), error: z.string().optional() }).optional(),
  isGreen: z.boolean().optional(),
  /** By step id. `testsHash` is that of the test files and manifests. */
  counts: z.record(
    z.string(),
    z.object({
      commit: z.string(),
      testsHash: z.string(),
      hasPassed: z.boolean(),
      endedAtMs: z.number().optional(),
      durationMs: z.number().optional(),
      unlockedInstalls: z.record(z.string(), z.number()).optional(),
      tests: z
        .object({
          ecosystems: z.array(z.string()).readonly(),
          passed: z.int().nullable(),
          skipped: z.int().optional(),
          silentFiles: z.array(z.string()).readonly().optional(),
        })
        .nullable(),
    }),
  ),
});
const memorySchema = z.object({ byJob: z.record(z.string(), entrySchema) });

/** An entry that was read has its `atMs`, and keeps it. So an update does not make old findings last longer. */
export type JobMemory = Omit<z.infer<typeof entrySchema>, 'atMs'> & { readonly atMs?: number };

/** What this PC has learned about the jobs of one repository. Losing the file only costs time. */
export class CheckMemory {
  readonly #file: string | null;
  #entries: Readonly<Record<string, JobMemory>>;

  /** Without a file, it lasts as long as this object. */
  constructor(file: string | null) {
    this.#file = file;
    this.#entries = file === null ? {} : readEntries(file);
  }

  get(jobId: string): JobMemory | undefined {
    return this.#entries[jobId];
  }

  /** Reads and writes without a pause, because other attempts share the file. */
  set(jobId: string, entry: JobMemory): void {
    const file = this.#file;
    this.#entries = { ...(file === null ? this.#entries : readEntries(file)), [jobId]: { atMs: Date.now(), ...entry } };
    if (file === null) return;
    try {
      mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
      writeFileAtomicSync(file, JSON.stringify({ byJob: this.#entries }));
    } catch {
      // A full disk must not cost the verdict.
    }
  }
}

function readEntries(file: string): Readonly<Record<string, JobMemory>> {
  try {
    const { byJob = {} } = parseJsonAs(memorySchema, readFileSync(file, 'utf8')) ?? {};
    return Object.fromEntries(Object.entries(byJob).filter(([, { atMs }]) => Date.now() - atMs < maxAgeMs));
  } catch {
    return {};
  }
}
