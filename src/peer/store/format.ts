import { z } from 'zod';
import { salvagedWorkSchema } from '../../protocol/checkpoint.ts';
import { ballotSchema, versionSchema } from '../../protocol/coordination/ballot.ts';
import { originGenerationId } from '../../protocol/coordination/generation.ts';
import { unavailableSchema } from '../../protocol/mesh/hello.ts';
import { signedRecordSchema } from '../../protocol/record.ts';
import { resolutionSchema } from '../../protocol/resolution.ts';
import { taskStateSchema } from '../../protocol/state.ts';
import { historyEventSchema, progressSchema, rankedAnswerSchema } from '../../protocol/summary.ts';
import { tombstoneSchema } from '../../protocol/tombstone.ts';
import { noteSchema } from '../../protocol/values/attempt/notes.ts';
import { decodeCbor, encodeCbor } from '../../protocol/values/cbor.ts';
import { type GenerationId, peerIdSchema, type TaskId, taskIdSchema, wallMsSchema } from '../../protocol/values/ids.ts';
import { totalCostSchema } from '../../protocol/values/schemas.ts';
import { watchEntrySchema } from '../../protocol/watching/watch.ts';
import {
  type DurableRecord,
  emptyStoredState,
  type MutableStoredState,
  type StoredState,
} from '../core/step/stored.ts';
import { StoreError, type UnreadableRecord } from './store.ts';

/**
 * The newest on-disk record format, which this release writes. It reads all earlier ones.
 *
 * A record's key is `<kind>!<id>`. Its value is CBOR `{ v, data }`, where `v` is the format version:
 *
 * 1. the initial format
 * 2. adds long user notes, and placeholders for unknown union variants
 *
 * Increment the version only for a new record kind, or for data that the previous release could misread. A release refuses
 * to open a store with a newer format and leaves it untouched, so no votes are lost. `test/released/store.test.ts` has
 * a store of each released format.
 *
 * No format needs a migration yet. A future migration belongs in `migrations/`. It should rewrite a copy of the store
 * before the peer starts, and then atomically replace the original.
 */
const newestFormatVersion = 2;

export type BatchOperation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string };

const countsKey = 'meta!counts';
const quarantinePrefix = 'aside!';

/** The number of peer starts and of written batches since the store was created. */
export interface StoreCounts {
  readonly starts: number;
  readonly writes: number;
}

/**
 * This peer's votes on one task: the latest ballot that it promised, and the latest value that it accepted (as in
 * Paxos).
 */
const registerSchema = z.object({
  initial: taskStateSchema.nullable(),
  promised: ballotSchema.nullable(),
  accepted: z.object({ version: versionSchema, valueVersion: versionSchema, value: taskStateSchema }).nullable(),
});
const storedRequestSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('cancel'), reason: z.string(), keepsWork: z.literal(true).optional() }),
  z.object({ type: z.literal('note'), note: noteSchema }),
]);
/**
 * The latest known state of a task. `heardAt` is when this peer stored the state, `story` is the task's event history,
 * and `answers` are the peers' bids and declines.
 */
const knownTaskStateSchema = z.object({
  version: versionSchema,
  state: taskStateSchema,
  heardAt: wallMsSchema,
  story: z.array(historyEventSchema),
  answers: z.array(rankedAnswerSchema),
  resolution: resolutionSchema.optional(),
  progress: progressSchema.optional(),
  salvaged: salvagedWorkSchema.optional(),
  isEndUnwritten: z.boolean().optional(),
  pendingRequests: z.array(storedRequestSchema).optional(),
});
const submissionSchema = z.literal(true);
const peerSchema = z.object({
  name: z.string(),
  addresses: z.array(z.string()),
  version: z.string().optional(),
  heardAt: wallMsSchema.optional(),
  hasSandbox: z.boolean().optional(),
  specialties: z.array(z.string()).optional(),
  meshBudgetUsd: totalCostSchema.optional(),
});
const spendSchema = z.object({ usd: totalCostSchema });
/** An executor's usage limit, which applies until the time `until`. */
const quotaSchema = unavailableSchema.extend({ until: wallMsSchema });
const countsSchema = z.object({ starts: z.int().positive(), writes: z.int().positive() });
const envelopeSchema = z.object({ v: z.int().positive(), data: z.unknown() });

const perTaskRecordKinds = ['task', 'knowledge', 'submission'] as const;

/**
 * Converts a batch of records to database operations. A batch often updates the same vote register twice, so only the
 * last write to each register is included.
 */
export function batchToOperations(records: readonly DurableRecord[]): readonly BatchOperation[] {
  const latestRegisters = new Map<string, DurableRecord>();
  for (const record of records) if (record.kind === 'register') latestRegisters.set(registerRecordKey(record), record);
  const isSuperseded = (record: DurableRecord): boolean =>
    record.kind === 'register' && latestRegisters.get(registerRecordKey(record)) !== record;
  return records.flatMap((record) => (isSuperseded(record) ? [] : recordToOperations(record)));
}

export function recordToOperations(record: DurableRecord): readonly BatchOperation[] {
  switch (record.kind) {
    case 'task':
      return [createPutOperation(taskRecordKey(record.task), signedRecordSchema, record.record)];
    case 'register':
      return [createPutOperation(registerRecordKey(record), registerSchema, record.register)];
    case 'knowledge':
      return [createPutOperation(`knowledge!${record.task}`, knownTaskStateSchema, record.knowledge)];
    case 'submission':
      return record.pending
        ? [createPutOperation(`submission!${record.task}`, submissionSchema, true)]
        : [{ type: 'del', key: `submission!${record.task}` }];
    case 'peer':
      return [createPutOperation(`peer!${record.peer}`, peerSchema, peerSchema.parse(record))];
    case 'forget-peer':
      return [{ type: 'del', key: `peer!${record.peer}` }];
    case 'spend':
      return record.usd > 0
        ? [createPutOperation(`spend!${record.day}`, spendSchema, { usd: record.usd })]
        : [{ type: 'del', key: `spend!${record.day}` }];
    case 'quota':
      return record.quota !== null
        ? [createPutOperation(`quota!${record.executor}`, quotaSchema, record.quota)]
        : [{ type: 'del', key: `quota!${record.executor}` }];
    case 'forget':
      return [
        ...perTaskRecordKinds.map((kind) => `${kind}!${record.task}`),
        ...record.generations.map((generation) => registerRecordKeyFor(record.task, generation)),
      ].map((key) => ({ type: 'del', key }));
    case 'tombstone':
      return [createPutOperation(`tombstone!${record.tombstone.task}`, tombstoneSchema, record.tombstone)];
    case 'forget-tombstone':
      return [{ type: 'del', key: `tombstone!${record.task}` }];
    case 'watch':
      return record.entry !== null
        ? [createPutOperation(`watch!${record.key}`, watchEntrySchema, record.entry)]
        : [{ type: 'del', key: `watch!${record.key}` }];
  }
}

export const taskRecordKey = (task: TaskId): string => `task!${task}`;

export const registerRecordKey = ({ task, register }: StoredState['registers'][number]): string =>
  registerRecordKeyFor(task, register.initial?.generation?.id);

/**
 * Returns the key of a register. A task gets a new register, called a generation, whenever it moves to other electors.
 * The key of the first generation has no suffix.
 */
const registerRecordKeyFor = (task: TaskId, generation: GenerationId = originGenerationId): string =>
  generation === originGenerationId ? `register!${task}` : `register!${task}.${generation}`;

export const createCountsOperation = (counts: StoreCounts): BatchOperation =>
  createPutOperation(countsKey, countsSchema, counts);

/** Returns the operations that move a record to a key that is never read. The record stays on disk for inspection. */
export const createQuarantineOperations = (key: string, value: Uint8Array | undefined): readonly BatchOperation[] =>
  value === undefined
    ? []
    : [
        { type: 'put', key: `${quarantinePrefix}${key}`, value },
        { type: 'del', key },
      ];

/**
 * Validates the data and builds a put operation. Validation matters: a peer that cannot read back a stored vote must
 * give up its identity.
 */
function createPutOperation(key: string, schema: z.ZodType, data: unknown): BatchOperation {
  const parsed = schema.safeParse(data);
  if (!parsed.success) throw new Error(`bug: ${key} is not fit to be stored: ${z.prettifyError(parsed.error)}`);
  return { type: 'put', key, value: encodeCbor({ v: newestFormatVersion, data }) };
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
export async function parseStoreEntries(
  folder: string,
  entries: AsyncIterable<readonly [string, Uint8Array]>,
): Promise<ParsedStore> {
  const stored = emptyStoredState();
  const unreadable: UnreadableRecord[] = [];
  let counts: StoreCounts = { starts: 0, writes: 0 };
  for await (const [key, value] of entries) {
    if (key.startsWith(quarantinePrefix)) continue;
    const envelope = envelopeSchema.safeParse(decodeCbor(value));
    if (envelope.success && envelope.data.v > newestFormatVersion) throw createNewerFormatError(folder);
    try {
      if (!envelope.success) throw envelope.error;
      if (key === countsKey) counts = countsSchema.parse(envelope.data.data);
      else addParsedRecord(stored, key, envelope.data.data);
    } catch (error) {
      unreadable.push({ key, reason: error instanceof z.ZodError ? z.prettifyError(error) : String(error) });
    }
  }
  return { stored, unreadable, counts };
}

function createNewerFormatError(folder: string): StoreError {
  const message = `${folder} was written by a newer version of issue-mesh: update it here, or set another PEER_HOME`;
  return new StoreError('newer-format', folder, message);
}

function addParsedRecord(storedState: MutableStoredState, key: string, data: unknown): void {
  const separatorIndex = key.indexOf('!');
  const id = key.slice(separatorIndex + 1);
  switch (key.slice(0, separatorIndex)) {
    case 'task':
      storedState.tasks.push({ task: taskIdSchema.parse(id), record: signedRecordSchema.parse(data) });
      return;
    case 'register':
      storedState.registers.push({ task: taskIdSchema.parse(id.split('.')[0]), register: registerSchema.parse(data) });
      return;
    case 'knowledge':
      storedState.knowledge.push({ task: taskIdSchema.parse(id), knowledge: knownTaskStateSchema.parse(data) });
      return;
    case 'submission':
      submissionSchema.parse(data);
      storedState.submissions.push(taskIdSchema.parse(id));
      return;
    case 'peer':
      storedState.peers.push({ peer: peerIdSchema.parse(id), ...peerSchema.parse(data) });
      return;
    case 'spend':
      storedState.spend.push({ day: z.coerce.number().int().nonnegative().parse(id), ...spendSchema.parse(data) });
      return;
    case 'quota':
      storedState.quotas.push({ executor: id, quota: quotaSchema.parse(data) });
      return;
    case 'tombstone':
      storedState.tombstones.push(tombstoneSchema.parse(data));
      return;
    case 'watch':
      storedState.watches.push(watchEntrySchema.parse(data));
      return;
    default:
      throw new Error('a kind of record that this version does not know');
  }
}
