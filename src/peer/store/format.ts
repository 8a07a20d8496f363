import { z } from 'zod';
import { ballotSchema, versionSchema } from '../../protocol/ballot.ts';
import { originId } from '../../protocol/generation.ts';
import { unavailableSchema } from '../../protocol/mesh/hello.ts';
import { signedRecordSchema } from '../../protocol/record.ts';
import { resolutionSchema } from '../../protocol/resolution.ts';
import { taskStateSchema } from '../../protocol/state.ts';
import { rankedAnswerSchema, storyEventSchema } from '../../protocol/summary.ts';
import { tombstoneSchema } from '../../protocol/tombstone.ts';
import { fromBytes, toBytes } from '../../protocol/values/cbor.ts';
import { type GenerationId, peerIdSchema, type TaskId, taskIdSchema, wallMsSchema } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { isNewer } from '../../protocol/values/newer.ts';
import { sumSchema } from '../../protocol/values/schemas.ts';
import { watchEntrySchema } from '../../protocol/watch.ts';
import { type DurableRecord, emptyStored, type Stored, type StoredLists } from '../core/step/stored.ts';
import { StoreError, type Unreadable } from './store.ts';

/**
 * The format of records on disk: the key is `<kind>!<id>` (for a register `<task>`, and `<task>.<generation>` from the
 * second generation on), the value is CBOR `{ v, data }`. `v` is the first format whose programs can read the data:
 *
 * 1. the first version
 * 2. long notes, and values that only newer programs know
 *
 * Only data that an older version could misread, or a new kind, gets the next `v`. An older version then refuses the
 * folder instead of forgetting its promises, and changes nothing. `test/released/store.test.ts` has a store of each
 * released format.
 *
 * So far, every format can be read as it is. If one cannot, it gets a migration to the next in `migrations/`: a file that
 * rewrites a copy of the folder before the peer starts. The copy then replaces the folder in one step.
 */
const newestFormat = 2;

const formatOf = (data: unknown): number => (isBeyondFirst(data) ? 2 : 1);

function isBeyondFirst(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return false;
  if (isNewer(value)) return true;
  if ('notes' in value && toBytes({ notes: value.notes }).length > Limits.unknownFields) return true;
  return Object.values(value).some(isBeyondFirst);
}

export type BatchOperation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string };

const countsKey = 'meta!counts';
const asidePrefix = 'aside!';

/** How many times the store was started, and how many batches were written to it since it was created. */
export interface Counts {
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
const spendSchema = z.object({ usd: sumSchema });
const quotaSchema = unavailableSchema.extend({ until: wallMsSchema });
const countsSchema = z.object({ starts: z.int().positive(), writes: z.int().positive() });
const envelopeSchema = z.object({ v: z.int().positive(), data: z.unknown() });

const taskKinds = ['task', 'knowledge', 'submission'] as const;

/** The changes that a batch makes on disk. An elector often votes twice in one, and only its last vote counts. */
export function changesOf(records: readonly DurableRecord[]): readonly BatchOperation[] {
  const last = new Map<string, DurableRecord>();
  for (const record of records) if (record.kind === 'register') last.set(registerKey(record), record);
  const isReplaced = (record: DurableRecord): boolean =>
    record.kind === 'register' && last.get(registerKey(record)) !== record;
  return records.flatMap((record) => (isReplaced(record) ? [] : operationsOf(record)));
}

/** The changes that one record makes on disk. */
export function operationsOf(record: DurableRecord): readonly BatchOperation[] {
  switch (record.kind) {
    case 'task':
      return [put(taskKey(record.task), signedRecordSchema, record.record)];
    case 'register':
      return [put(registerKey(record), registerSchema, record.register)];
    case 'knowledge':
      return [put(`knowledge!${record.task}`, knowledgeSchema, record.knowledge)];
    case 'submission':
      return record.pending
        ? [put(`submission!${record.task}`, submissionSchema, true)]
        : [{ type: 'del', key: `submission!${record.task}` }];
    case 'peer':
      return [put(`peer!${record.peer}`, peerSchema, peerSchema.parse(record))];
    case 'forget-peer':
      return [{ type: 'del', key: `peer!${record.peer}` }];
    case 'spend':
      return record.usd > 0
        ? [put(`spend!${record.day}`, spendSchema, { usd: record.usd })]
        : [{ type: 'del', key: `spend!${record.day}` }];
    case 'quota':
      return record.quota !== null
        ? [put(`quota!${record.executor}`, quotaSchema, record.quota)]
        : [{ type: 'del', key: `quota!${record.executor}` }];
    case 'forget':
      return [
        ...taskKinds.map((kind) => `${kind}!${record.task}`),
        ...record.generations.map((generation) => generationKey(record.task, generation)),
      ].map((key) => ({ type: 'del', key }));
    case 'tombstone':
      return [put(`tombstone!${record.tombstone.task}`, tombstoneSchema, record.tombstone)];
    case 'forget-tombstone':
      return [{ type: 'del', key: `tombstone!${record.task}` }];
    case 'watch':
      return record.entry !== null
        ? [put(`watch!${record.key}`, watchEntrySchema, record.entry)]
        : [{ type: 'del', key: `watch!${record.key}` }];
  }
}

export const taskKey = (task: TaskId): string => `task!${task}`;

export const registerKey = ({ task, register }: Stored['registers'][number]): string =>
  generationKey(task, register.initial?.generation?.id);

const generationKey = (task: TaskId, generation: GenerationId = originId): string =>
  generation === originId ? `register!${task}` : `register!${task}.${generation}`;

export const countsOperation = (counts: Counts): BatchOperation => put(countsKey, countsSchema, counts);

/** Keeps the record for inspection, under a key that is never read. */
export const setAside = (key: string, value: Uint8Array | undefined): readonly BatchOperation[] =>
  value === undefined
    ? []
    : [
        { type: 'put', key: `${asidePrefix}${key}`, value },
        { type: 'del', key },
      ];

/** Also checked before writing: a vote that could not be read back would cost the peer its identity. */
function put(key: string, schema: z.ZodType, data: unknown): BatchOperation {
  const checked = schema.safeParse(data);
  if (!checked.success) throw new Error(`bug: ${key} is not fit to be stored: ${z.prettifyError(checked.error)}`);
  return { type: 'put', key, value: toBytes({ v: formatOf(data), data }) };
}

export interface Contents {
  readonly stored: Stored;
  readonly unreadable: readonly Unreadable[];
  /** Zeros before the first start. */
  readonly counts: Counts;
}

/**
 * Reads all entries of a folder, which must be in the order of their keys.
 * @throws StoreError `newer-format`.
 */
export async function readContents(
  folder: string,
  entries: AsyncIterable<readonly [string, Uint8Array]>,
): Promise<Contents> {
  const stored = emptyStored();
  const unreadable: Unreadable[] = [];
  let counts: Counts = { starts: 0, writes: 0 };
  for await (const [key, value] of entries) {
    if (key.startsWith(asidePrefix)) continue;
    const envelope = envelopeSchema.safeParse(fromBytes(value));
    if (envelope.success && envelope.data.v > newestFormat) throw newerFormat(folder);
    try {
      if (!envelope.success) throw envelope.error;
      if (key === countsKey) counts = countsSchema.parse(envelope.data.data);
      else addTo(stored, key, envelope.data.data);
    } catch (error) {
      unreadable.push({ key, why: error instanceof z.ZodError ? z.prettifyError(error) : String(error) });
    }
  }
  return { stored, unreadable, counts };
}

function newerFormat(folder: string): StoreError {
  const message = `${folder} was written by a newer version of issue-mesh: update it here, or set another PEER_HOME`;
  return new StoreError('newer-format', folder, message);
}

function addTo(lists: StoredLists, key: string, data: unknown): void {
  const mark = key.indexOf('!');
  const id = key.slice(mark + 1);
  switch (key.slice(0, mark)) {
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
