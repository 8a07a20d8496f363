import { z } from 'zod';
import { commitIdPattern } from './commit-id.ts';

declare const brand: unique symbol;
type Branded<T, Name extends string> = T & { readonly [brand]: Name };

/** A libp2p peer id in its base58 form, e.g. `12D3KooW…`. */
export type PeerId = Branded<string, 'PeerId'>;
/** Hex SHA-256 of a task record's canonical bytes. */
export type TaskId = Branded<string, 'TaskId'>;
/** Identifies what a task is about, the same on every peer: `github:owner/repo#7`, `prompt:<uuid>`. */
export type TaskKey = Branded<string, 'TaskKey'>;
/** A git object id: 40 or 64 hex digits. */
export type CommitId = Branded<string, 'CommitId'>;
/** Hex SHA-256 of a checkpoint's bytes. */
export type BlobId = Branded<string, 'BlobId'>;
/** Identifies one attempt at a task: `<task id>/<attempt>`. */
export type RunId = Branded<string, 'RunId'>;
/** Identifies a PC, so that a task on a local path runs on the PC that has the path. */
export type HostId = Branded<string, 'HostId'>;
/** Links a local command to its reply. */
export type CommandId = Branded<string, 'CommandId'>;
/** Identifies a generation (one set of electors) of a task: `origin` for the first, otherwise 16 hex digits. */
export type GenerationId = Branded<string, 'GenerationId'>;
/** Milliseconds on the monotonic clock. Used for leases and other deadlines. Never stored or sent. */
export type MonoMs = Branded<number, 'MonoMs'>;
/** Milliseconds since the epoch. Used for display, quotas and pruning, never for leases. */
export type WallMs = Branded<number, 'WallMs'>;

export interface Now {
  readonly monoMs: MonoMs;
  readonly wallMs: WallMs;
}

const branded = <T extends string | number>(schema: z.ZodType<T extends string ? string : number>): z.ZodType<T> =>
  schema as unknown as z.ZodType<T>;

export const peerIdSchema = branded<PeerId>(z.string().regex(/^[1-9A-HJ-NP-Za-km-z]{1,128}$/));
export const taskIdSchema = branded<TaskId>(z.string().regex(/^[0-9a-f]{64}$/));
export const taskKeySchema = branded<TaskKey>(z.string().min(1).max(300));
export const commitIdSchema = branded<CommitId>(z.string().regex(commitIdPattern));
export const generationIdSchema = branded<GenerationId>(z.string().regex(/^(?:origin|[0-9a-f]{16})$/));
export const blobIdSchema = branded<BlobId>(z.string().regex(/^[0-9a-f]{64}$/));
export const hostIdSchema = branded<HostId>(z.string().min(1).max(128));
export const wallMsSchema = branded<WallMs>(z.int().nonnegative());

export const runIdOf = (task: TaskId, attempt: number): RunId => `${task}/${attempt}` as RunId;
export const taskOfRun = (run: RunId): TaskId => run.slice(0, run.indexOf('/')) as TaskId;
export const monoMs = (value: number): MonoMs => value as MonoMs;
export const wallMs = (value: number): WallMs => value as WallMs;
