import { z } from 'zod';
import { ballotSchema, versionSchema } from '../../protocol/ballot.ts';
import { originId } from '../../protocol/generation.ts';
import { unavailableSchema } from '../../protocol/mesh/hello.ts';
import { signedRecordSchema } from '../../protocol/record.ts';
import { resolutionSchema } from '../../protocol/resolution.ts';
import { taskStateSchema } from '../../protocol/state.ts';
import { rankedAnswerSchema, storyEventSchema } from '../../protocol/summary.ts';
import { tombstoneSchema } from '../../protocol/tombstone.ts';
import { decodeCbor, encodeCbor } from '../../protocol/values/cbor.ts';
import { type GenerationId, peerIdSchema, type TaskId, taskIdSchema, wallMsSchema } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { isNewerPlaceholder } from '../../protocol/values/newer.ts';
import { totalCostSchema } from '../../protocol/values/schemas.ts';
import { watchEntrySchema } from '../../protocol/watch.ts';
import {
  type DurableRecord,
  emptyStoredState,
  type MutableStoredState,
  type StoredState,
} from '../core/step/stored.ts';
import { StoreError, type UnreadableRecord } from './store.ts';

/**
 * The on-disk record format. The key is `<kind>!<id>`. The id of a register is `<task>`, or `<task>.<generation>` from
 * the second generation on. The value is CBOR `{ v, data }`, where `v` is the minimum format version needed to read the
 * data:
 *
 * 1. the initial format
 * 2. long notes, and values that only newer releases know
 *
 * Increment `v` only for a new record kind, or for data that an older release could misread. The older release then
 * refuses to open the folder and leaves it untouched, instead of losing its votes. `test/released/store.test.ts` has a
 * store of each released format.
 *
 * No format needs a migration yet. If one does, add a file to `migrations/` that rewrites a copy of the folder before
 * the peer starts. The copy then atomically replaces the folder.
 */
const newestFormat = 2;

const minFormatFor = (data: unknown): number => (needsSecondFormat(data) ? 2 : 1);

function needsSecondFormat(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return false;
  if (isNewerPlaceholder(value)) return true;
  if ('notes' in value && encodeCbor({ notes: value.notes }).length > Limits.unknownFields) return true;
  return Object.values(value).some(needsSecondFormat);
}

export type BatchOperation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string };

const countsKey = 'meta!counts';
const quarantinePrefix = 'aside!';

/** How many times the store was started, and how many batches were written to it since it was created. */
export interface StoreCounts {
  readonly starts: number;
  readonly writes: number;
}

const registerSchema = z.object({
  initial: taskStateSchema.nullable(),
  promised: ballotSchema.nullable(),
  accepted: z.object({ version: versionSchema, valueVersion: versionSchema, value: taskStateSchema }).nullable(),
});
const knowledgeSchema = z.object({
  version: versionSchema,
  state: taskStateSchema,
  heardAt: wallMsSchema,
  story: z.array(storyEventSchema),
  answers: z.array(rankedAnswerSchema),
  resolution: resolutionSchema.optional(),
});
const submissionSchema = z.literal(true);
const peerSchema = z.object({
  name: z.string(),
  addresses: z.array(z.string()),
  version: z.string().optional(),
  heardAt: wallMsSchema.optional(),
});
const spendSchema = z.object({ usd: totalCostSchema });
const quotaSchema = unavailableSchema.extend({ until: wallMsSchema });
const countsSchema = z.object({ starts: z.int().positive(), writes: z.int().positive() });
const envelopeSchema = z.object({ v: z.int().positive(), data: z.unknown() });

const taskKinds = ['task', 'knowledge', 'submission'] as const;

/**
 * Converts a batch of records to database operations. An elector often votes twice in one batch, so only the last write
 * to each register is included.
 */
export function batchToOperations(records: readonly DurableRecord[]): readonly BatchOperation[] {
  const latestRegisters = new Map<string, DurableRecord>();
  for (const record of records) if (record.kind === 'register') latestRegisters.set(registerKey(record), record);
  const isSuperseded = (record: DurableRecord): boolean =>
    record.kind === 'register' && latestRegisters.get(registerKey(record)) !== record;
  return records.flatMap((record) => (isSuperseded(record) ? [] : recordToOperations(record)));
}

/** Converts one record to database operations. */
export function recordToOperations(record: DurableRecord): readonly BatchOperation[] {
  switch (record.kind) {
    case 'task':
      return [putOperation(taskKey(record.task), signedRecordSchema, record.record)];
    case 'register':
      return [putOperation(registerKey(record), registerSchema, record.register)];
    case 'knowledge':
      return [putOperation(`knowledge!${record.task}`, knowledgeSchema, record.knowledge)];
    case 'submission':
      return record.pending
        ? [putOperation(`submission!${record.task}`, submissionSchema, true)]
        : [{ type: 'del', key: `submission!${record.task}` }];
    case 'peer':
      return [putOperation(`peer!${record.peer}`, peerSchema, peerSchema.parse(record))];
    case 'forget-peer':
      return [{ type: 'del', key: `peer!${record.peer}` }];
    case 'spend':
      return record.usd > 0
        ? [putOperation(`spend!${record.day}`, spendSchema, { usd: record.usd })]
        : [{ type: 'del', key: `spend!${record.day}` }];
    case 'quota':
      return record.quota !== null
        ? [putOperation(`quota!${record.executor}`, quotaSchema, record.quota)]
        : [{ type: 'del', key: `quota!${record.executor}` }];
    case 'forget':
      return [
        ...taskKinds.map((kind) => `${kind}!${record.task}`),
        ...record.generations.map((generation) => generationKey(record.task, generation)),
      ].map((key) => ({ type: 'del', key }));
    case 'tombstone':
      return [putOperation(`tombstone!${record.tombstone.task}`, tombstoneSchema, record.tombstone)];
    case 'forget-tombstone':
      return [{ type: 'del', key: `tombstone!${record.task}` }];
    case 'watch':
      return record.entry !== null
        ? [putOperation(`watch!${record.key}`, watchEntrySchema, record.entry)]
        : [{ type: 'del', key: `watch!${record.key}` }];
  }
}

export const taskKey = (task: TaskId): string => `task!${task}`;

export const registerKey = ({ task, register }: StoredState['registers'][number]): string =>
  generationKey(task, register.initial?.generation?.id);

const generationKey = (task: TaskId, generation: GenerationId = originId): string =>
  generation === originId ? `register!${task}` : `register!${task}.${generation}`;

export const countsOperation = (counts: StoreCounts): BatchOperation => putOperation(countsKey, countsSchema, counts);

/** Moves a record to a key that is never read, which preserves it for inspection. */
export const quarantineOperations = (key: string, value: Uint8Array | undefined): readonly BatchOperation[] =>
  value === undefined
    ? []
    : [
        { type: 'put', key: `${quarantinePrefix}${key}`, value },
        { type: 'del', key },
      ];

/**
 * Builds a put operation. Validates the data first: a vote that cannot be read back would cost the peer its identity.
 */
function putOperation(key: string, schema: z.ZodType, data: unknown): BatchOperation {
  const parsed = schema.safeParse(data);
  if (!parsed.success) throw new Error(`bug: ${key} is not fit to be stored: ${z.prettifyError(parsed.error)}`);
  return { type: 'put', key, value: encodeCbor({ v: minFormatFor(data), data }) };
}

export interface ParsedStore {
  readonly stored: StoredState;
  readonly unreadable: readonly UnreadableRecord[];
  /** All zero before the first start. */
  readonly counts: StoreCounts;
}

/**
 * Parses all entries of a store folder. The entries must be sorted by key.
 * @throws StoreError `newer-format`.
 */
export async function readContents(
  folder: string,
  entries: AsyncIterable<readonly [string, Uint8Array]>,
): Promise<ParsedStore> {
  const stored = emptyStoredState();
  const unreadable: UnreadableRecord[] = [];
  let counts: StoreCounts = { starts: 0, writes: 0 };
  for await (const [key, value] of entries) {
    if (key.startsWith(quarantinePrefix)) continue;
    const envelope = envelopeSchema.safeParse(decodeCbor(value));
    if (envelope.success && envelope.data.v > newestFormat) throw newerFormatError(folder);
    try {
      if (!envelope.success) throw envelope.error;
      if (key === countsKey) counts = countsSchema.parse(envelope.data.data);
      else addParsedRecord(stored, key, envelope.data.data);
    } catch (error) {
      unreadable.push({ key, why: error instanceof z.ZodError ? z.prettifyError(error) : String(error) });
    }
  }
  return { stored, unreadable, counts };
}

function newerFormatError(folder: string): StoreError {
  const message = `${folder} was written by a newer version of issue-mesh: update it here, or set another PEER_HOME`;
  return new StoreError('newer-format', folder, message);
}

function addParsedRecord(lists: MutableStoredState, key: string, data: unknown): void {
  const separatorIndex = key.indexOf('!');
  const id = key.slice(separatorIndex + 1);
  switch (key.slice(0, separatorIndex)) {
    case 'task':
      lists.tasks.push({ task: taskIdSchema.parse(id), record: signedRecordSchema.parse(data) });
      return;
    case 'register':
      lists.registers.push({ task: taskIdSchema.parse(id.split('.')[0]), register: registerSchema.parse(data) });
      return;
    case 'knowledge':
      lists.knowledge.push({ task: taskIdSchema.parse(id), knowledge: knowledgeSchema.parse(data) });
      return;
    case 'submission':
      submissionSchema.parse(data);
      lists.submissions.push(taskIdSchema.parse(id));
      return;
    case 'peer':
      lists.peers.push({ peer: peerIdSchema.parse(id), ...peerSchema.parse(data) });
      return;
    case 'spend':
      lists.spend.push({ day: z.coerce.number().int().nonnegative().parse(id), ...spendSchema.parse(data) });
      return;
    case 'quota':
      lists.quotas.push({ executor: id, quota: quotaSchema.parse(data) });
      return;
    case 'tombstone':
      lists.tombstones.push(tombstoneSchema.parse(data));
      return;
    case 'watch':
      lists.watches.push(watchEntrySchema.parse(data));
      return;
    default:
      throw new Error('a kind of record that this version does not know');
  }
}
