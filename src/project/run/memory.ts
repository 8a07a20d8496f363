import { mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { z } from 'zod';
import { writeFileAtomicSync } from '../../base/files/atomic.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { CheckReasons } from '../../protocol/checks.ts';
import { summaryVersion } from './shell/failures.ts';

/** What did not work last week may work today, for reasons that the peer cannot see. */
const maxAgeMs = 7 * 24 * 60 * 60_000;

const obstacleSchema = z
  .object({
    code: z.enum(['blocked-host', 'local-service', 'hidden-path', 'missing-program', 'missing-version', 'no-route']),
    subject: z.string(),
  })
  .nullable();

const failureSchema = z.object({
  stage: z.enum(['install', 'prepare', 'build', 'check', 'test']),
  command: z.string(),
  exitDescription: z.string(),
  exitCode: z.int().nullable(),
  tail: z.string(),
  summary: z.object({
    version: z.literal(summaryVersion),
    failureLines: z
      .array(z.tuple([z.string(), z.array(z.string()).readonly()]))
      .transform((lines): ReadonlyMap<string, readonly string[]> => new Map(lines)),
    digest: z.string(),
    hasLocation: z.boolean(),
  }),
  obstacle: obstacleSchema,
  missingRoute: obstacleSchema,
});

/** The last run of a check on a starting commit. */
const checkSchema = z.object({
  atMs: z.number(),
  /** Hash of that commit and of the tools. */
  runKey: z.string(),
  /** Hash of the test files and manifests of that commit. */
  testsHash: z.string(),
  hasPassed: z.boolean(),
  tests: z
    .object({ ecosystems: z.array(z.string()).readonly(), passed: z.int().nullable(), skipped: z.int().optional() })
    .nullable(),
  failure: failureSchema.optional().catch(undefined),
});

const jobSchema = z.object({
  atMs: z.number(),
  durationMs: z.number().optional(),
  /** How many verdicts have left it out for its time, since one last ran it to its end. */
  skipCount: z.int().optional(),
  /** Hash of the job's steps and of the tools. The other fields hold only as long as it is the same. */
  key: z.string(),
  /** The steps that cannot work on this PC, by check id. */
  brokenSteps: z.record(z.string(), z.object({ code: z.enum(CheckReasons), subject: z.string() })),
  /** The commit of its rehearsal if that found faults, and otherwise `any`. */
  rehearsedFor: z.string().optional(),
});

/** The `Findings` of an environment, by a hash of that environment and of the tools. */
const findingsSchema = z.object({
  atMs: z.number(),
  droppedSteps: z.record(z.string(), z.enum(['fails', 'rewrites'])),
  ciSuiteIds: z.array(z.string()).readonly(),
});

const memorySchema = z.object({
  checks: z.record(z.string(), checkSchema),
  jobs: z.record(z.string(), jobSchema),
  findings: z.record(z.string(), findingsSchema).default({}),
});
type Entries = z.infer<typeof memorySchema>;
/** An entry that was read has its `atMs`, and keeps it. So an update does not make old findings last longer. */
type Entry<Kind extends keyof Entries> = Omit<Entries[Kind][string], 'atMs'> & { readonly atMs?: number };
export type JobMemory = Entry<'jobs'>;

/** What this PC has learned about the checks of one repository. Losing the file only costs time. */
export class CheckMemory {
  readonly #file: string;
  #entries: Entries;

  constructor(file: string) {
    this.#file = file;
    this.#entries = this.#read();
  }

  get<Kind extends keyof Entries>(kind: Kind, id: string): Entries[Kind][string] | undefined {
    return this.#entries[kind][id] as Entries[Kind][string] | undefined;
  }

  /** Reads and writes without a pause, because other attempts share the file. */
  set<Kind extends keyof Entries>(kind: Kind, id: string, entry: Entry<Kind>): void {
    const stored = this.#read();
    this.#entries = { ...stored, [kind]: { ...stored[kind], [id]: { atMs: Date.now(), ...entry } } };
    try {
      mkdirSync(dirname(this.#file), { recursive: true, mode: 0o700 });
      writeFileAtomicSync(
        this.#file,
        JSON.stringify(this.#entries, (_, value) => (value instanceof Map ? [...value] : value)),
      );
    } catch {
      // A full disk must not cost the verdict.
    }
  }

  #read(): Entries {
    const isFresh = ([, { atMs }]: [string, { atMs: number }]): boolean => Date.now() - atMs < maxAgeMs;
    try {
      const {
        checks = {},
        jobs = {},
        findings = {},
      } = parseJsonAs(memorySchema, readFileSync(this.#file, 'utf8')) ?? {};
      return {
        checks: Object.fromEntries(Object.entries(checks).filter(isFresh)),
        jobs: Object.fromEntries(Object.entries(jobs).filter(isFresh)),
        findings: Object.fromEntries(Object.entries(findings).filter(isFresh)),
      };
    } catch {
      return { checks: {}, jobs: {}, findings: {} };
    }
  }
}
