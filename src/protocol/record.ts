import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { z } from 'zod';
import { type Checkpoint, checkpointSchema, savedWorkSchema, unsavedWorkSchema } from './checkpoint.ts';
import { extensible, isBounded } from './values/bounds.ts';
import { fromBytes, toBytes } from './values/cbor.ts';
import {
  hostIdSchema,
  type PeerId,
  peerIdSchema,
  type TaskId,
  taskKeySchema,
  type WallMs,
  wallMsSchema,
} from './values/ids.ts';
import { greatestNumber, Limits } from './values/limits.ts';
import { Priorities, TriggerEvents } from './values/names.ts';
import { isNewer, orNewer, wordOf } from './values/newer.ts';

/** A record is limited in bytes, and a character takes up to three. */
const textOfBytes = (most: number) =>
  z
    .string()
    .max(most)
    .refine((text) => utf8ToBytes(text).length <= most, `longer than ${most / 1024} KiB`);

import { budgetSchema, modelSchema, specialtySchema } from './values/schemas.ts';

export const bytesSchema: z.ZodType<Uint8Array> = z.instanceof(Uint8Array);

/**
 * Where the work is done. A path exists only on the PC it was submitted on, `host`, so other PCs decline. `folder`
 * identifies the folder for other peers on the same PC.
 */
export const knownRepositorySchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('github'), owner: z.string().min(1).max(100), name: z.string().min(1).max(100) }),
  z.object({ type: z.literal('git'), url: z.string().min(1).max(1_000) }),
  z.object({
    type: z.literal('path'),
    path: z.string().min(1).max(1_000),
    host: hostIdSchema,
    folder: z.string().max(64).optional(),
  }),
]);
export type Repository = z.infer<typeof knownRepositorySchema>;
export const repositorySchema = orNewer<Repository>(knownRepositorySchema, 'type', { type: 'git', url: 'newer' });

/** What people call it: `owner/name`, an address or a path. */
export function repositoryText(repository: Repository): string {
  switch (repository.type) {
    case 'github':
      return `${repository.owner}/${repository.name}`;
    case 'git':
      return repository.url;
    case 'path':
      return repository.path;
  }
}

/** The event on a watched repository that started the work. */
export const triggerSchema = extensible({
  event: wordOf(TriggerEvents),
  /** The login of the account that did it. */
  by: z.string().min(1).max(100),
  /** By GitHub's clock. */
  at: wallMsSchema,
  /** The comment's id. */
  comment: z.int().positive().optional(),
});
export type Trigger = z.infer<typeof triggerSchema>;

const forkSchema = z.object({
  owner: z.string().min(1).max(100),
  name: z.string().min(1).max(100),
  branch: z.string().min(1).max(250),
});
export type Fork = z.infer<typeof forkSchema>;

const FollowUps = ['reviews', 'checks', 'conflict'] as const;

/** A person's own unfinished work, from which the first attempt continues. Absent = none. */
const handover = checkpointSchema.optional();

const sources = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('issue'),
    number: z.int().positive(),
    url: z.string().max(1_000),
    author: z.string().max(100),
    labels: z.array(z.string().max(100)).max(100),
    /** Absent if a person submitted the issue. */
    trigger: triggerSchema.optional(),
    handover,
  }),
  z.object({ type: z.literal('prompt'), handover }),
  /** More work on an open pull request. Its branch gets one more commit. */
  z.object({
    type: z.literal('pull'),
    number: z.int().positive(),
    url: z.string().max(1_000),
    branch: z.string().min(1).max(250),
    /** What the work answers. `conflict`: the branch cannot be merged into its base. */
    why: wordOf(FollowUps),
    /** The first comment of each review thread that gets a reply. */
    threads: z.array(z.int().positive()).max(Limits.threads),
    /** Reviews whose own text gets a reply in the conversation. Absent = none. */
    reviews: z.array(z.int().positive()).max(Limits.threads).optional(),
    /** Comments in the conversation that get a reply there. Absent = none. */
    comments: z.array(z.int().positive()).max(Limits.threads).optional(),
    /** Those of `comments` that are on the issue, because there was no pull request yet. Absent = none. */
    onIssue: z
      .object({ number: z.int().positive(), comments: z.array(z.int().positive()).max(Limits.threads) })
      .optional(),
    /** Somebody else has opened it, so only they say when a draft is ready. Absent = the mesh has opened it. */
    adopted: z.literal(true).optional(),
    /**
     * The fork that has the branch. `branch` is then what the repository itself calls it, `pull/12/head`: a version that
     * does not know forks must not find another branch there.
     */
    fork: forkSchema.optional(),
    /** The title and text of the task that opened it. Absent: somebody else did, or an older version asks. */
    origin: textOfBytes(Limits.origin).optional(),
  }),
]);
export type Source = z.infer<typeof sources>;
export const sourceSchema = z.preprocess(decodeSource, orNewer<Source>(sources, 'type', { type: 'prompt' }));

export const handoverOf = ({ source }: { readonly source: Source }): Checkpoint | null =>
  source.type === 'pull' ? null : (source.handover ?? null);

/**
 * An older version would drop `handover`, and start the task without the person's work. So on the wire such a source
 * has a type of its own, which older versions store and vote on, but never work on.
 */
export function encodeDraft<Request extends { readonly source: Source }>(draft: Request): Request {
  const { source } = draft;
  return handoverOf(draft) === null ? draft : { ...draft, source: { ...source, type: `${source.type}-handover` } };
}

function decodeSource(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || !('type' in value) || !('handover' in value)) return value;
  const type = ['issue', 'prompt'].find((known) => value.type === `${known}-handover`);
  return type === undefined ? value : { ...value, type };
}

const draftShape = {
  key: taskKeySchema,
  title: z.string().min(1).max(Limits.title),
  prompt: textOfBytes(Limits.prompt),
  source: sourceSchema,
  repository: repositorySchema,
  /** The branch to start from. Null = the remote's default. */
  base: z.string().min(1).max(250).nullable(),
  /** The branch for the result of an issue, if the repository forbids the usual name. Absent = the usual one. */
  branch: z.string().min(1).max(200).optional(),
  /** A folder of a monorepo. Null = the root. */
  path: z.string().min(1).max(500).nullable(),
  /** The command that must pass before publishing. Null = detected. */
  verify: z.string().min(1).max(2_000).nullable(),
  /** Whether changes to CI workflows are published. They run before anybody has reviewed them. Absent = no. */
  allowWorkflows: z.boolean().optional(),
  /** The model that a person has asked for. Absent = the PC and the specialist choose. */
  model: modelSchema.optional(),
  /** For the pull request. Absent = none. */
  labels: z.array(z.string().min(1).max(Limits.label)).max(20).optional(),
  requires: z.object({
    specialties: z.array(specialtySchema).max(Limits.specialties),
    /** Specialties requested by a person are a condition. Inferred ones only affect the score. */
    explicit: z.boolean(),
    reason: z.string().max(Limits.line),
    /**
     * The file of the submitter's own specialist, for PCs that lack it. Older versions ignore it here, but would refuse
     * so large a field at the top.
     */
    specialist: z.object({ name: specialtySchema, file: textOfBytes(Limits.specialist) }).optional(),
  }),
  /** What agents asked in earlier rounds, and what a person answered. Absent = nothing. */
  answers: z
    .array(z.object({ question: z.string().max(Limits.question), answer: z.string().min(1).max(Limits.answer) }))
    .max(Limits.answers)
    .optional(),
  priority: wordOf(Priorities),
  limits: z.object({
    wallMs: z.int().positive().max(Limits.timerMs),
    idleMs: z.int().positive().max(Limits.timerMs),
    budgetUsd: budgetSchema.nullable(),
  }),
};

/** A requested task, before a peer adds the submitter, a nonce and an electorate. */
export const draftSchema = extensible(draftShape);
export type Draft = z.infer<typeof draftSchema>;

/** A request that was made on this PC, so it has nothing that this program does not know. */
export const ownDraftSchema = extensible({
  ...draftShape,
  source: sources,
  repository: knownRepositorySchema,
  priority: z.enum(Priorities),
}).refine(isUnderstood, 'an unknown kind of work');

export const taskBodySchema = extensible({
  ...draftShape,
  format: z.literal(1),
  /** 1, plus one for each retry of the same key. */
  round: z.int().positive(),
  submitter: peerIdSchema,
  createdAt: wallMsSchema,
  /** Hex. Distributes the electorates of tasks over the mesh. */
  nonce: z.string().regex(/^[0-9a-f]{16,64}$/),
  electorate: z.array(peerIdSchema).min(1).max(Limits.electors),
  /**
   * Saved by the previous round, which failed. The first attempt continues from it. Absent if it starts from scratch.
   */
  savedWork: savedWorkSchema.optional(),
  /** Left by the previous round on one PC. An attempt there continues from it. */
  unsavedWork: unsavedWorkSchema.optional(),
  /**
   * For more work on a pull request: the last work on it that was published. The agent continues that session, but the
   * files come from the branch. Absent if no session is kept.
   */
  savedSession: savedWorkSchema.optional(),
});
export type TaskBody = z.infer<typeof taskBodySchema>;

/** The record as it is sent: its canonical bytes, stored and forwarded unchanged, and the submitter's signature. */
export const signedRecordSchema = z.object({
  bytes: bytesSchema.refine((bytes) => bytes.length <= Limits.record, 'record too large'),
  signature: bytesSchema.refine((bytes) => bytes.length === 64, 'not an Ed25519 signature'),
});
export type SignedRecord = z.infer<typeof signedRecordSchema>;

/** A task: an immutable, signed record, decoded. */
export interface Task {
  readonly id: TaskId;
  readonly body: TaskBody;
  readonly signed: SignedRecord;
}

/** Whether this program knows what to do. If not, this peer stores the task and votes on it, but does not work on it. */
export function isUnderstood({ source, repository }: Draft): boolean {
  const isKnown = source.type !== 'pull' || FollowUps.some((why) => why === source.why);
  return isKnown && !isNewer(source) && !isNewer(repository);
}

/** The request, without what the peer added to it. */
export function draftOf({ body }: Pick<Task, 'body'>): Draft {
  const { format, round, submitter, createdAt, nonce, electorate, savedWork, unsavedWork, savedSession, ...draft } =
    body;
  return draft;
}

export type Sign = (bytes: Uint8Array) => Uint8Array;
export type Verify = (peer: PeerId, bytes: Uint8Array, signature: Uint8Array) => boolean;

export const taskIdOf = (bytes: Uint8Array): TaskId => bytesToHex(sha256(bytes)) as TaskId;

/** Creates the record of a task. `sign` must be deterministic (Ed25519 is), so that this function is pure. */
export function signTask(body: TaskBody, sign: Sign): Task {
  taskBodySchema.parse(body);
  // A copy, because the encoder returns a part of a larger buffer, which would stay in memory for as long as the task.
  const bytes = new Uint8Array(toBytes(encodeDraft(body)));
  // Only a specialist can make a record too large. The task works without it.
  const { specialist, ...requires } = body.requires;
  if (bytes.length > Limits.record && specialist !== undefined) return signTask({ ...body, requires }, sign);
  return { id: taskIdOf(bytes), body, signed: { bytes, signature: sign(bytes) } };
}

/**
 * Decodes and verifies a record. Returns the reason if it is invalid, since a hostile or damaged record is expected
 * input. Pass `now` for a record from another peer. A stored one was checked before.
 */
export function openTask(signed: SignedRecord, verify: Verify, now?: WallMs): Task | { readonly invalid: string } {
  const value = fromBytes(signed.bytes);
  if (now !== undefined && !isBounded(value, greatestNumber(now))) return { invalid: 'a number in it is too large' };
  const parsed = taskBodySchema.safeParse(value);
  if (!parsed.success) return { invalid: z.prettifyError(parsed.error) };
  const body = parsed.data;
  if (new Set(body.electorate).size !== body.electorate.length) return { invalid: 'an elector is named twice' };
  if (!verify(body.submitter, signed.bytes, signed.signature)) return { invalid: 'the signature is invalid' };
  return { id: taskIdOf(signed.bytes), body, signed };
}

/** The branch for the result. Every peer computes the same name, so the forge can refuse a second result. */
export function branchOf(task: Pick<Task, 'id' | 'body'>): string {
  const { source, round, branch } = task.body;
  const suffix = round > 1 ? `-${round}` : '';
  switch (source.type) {
    case 'issue':
      return `${branch ?? `peer/issue-${source.number}`}${suffix}`;
    case 'prompt':
      return `peer/task-${task.id.slice(0, 8)}${suffix}`;
    case 'pull':
      return source.branch;
  }
}

/**
 * The branches that may hold the task's result, in the order in which they are tried. Another mesh or a person may have
 * used the first name. The second one contains the start of `event`, so it belongs to this mesh.
 */
export function branchesOf(task: Pick<Task, 'id' | 'body'>, event: string): readonly [string, ...string[]] {
  const usual = branchOf(task);
  return task.body.source.type === 'issue' ? [usual, `${usual}-${event.slice(0, 8)}`] : [usual];
}

/** Whether a mesh has made the branch for this issue. */
export const isBranchFor = (issue: number, branch: string): boolean =>
  branch === `peer/issue-${issue}` || branch.startsWith(`peer/issue-${issue}-`);

/**
 * Names what a task answers: an event on a pull request, or its own key and round. The task's commits carry this name,
 * because two tasks may answer the same during a network cut, and only one of them may publish. Other meshes may work on
 * the same issue too, so `mesh` is a secret that only this mesh knows.
 */
export function eventOf({ source, key, round }: TaskBody, mesh: string): string {
  const name = source.type === 'pull' ? `${key} ${round}` : `${mesh} ${key} ${round}`;
  return bytesToHex(sha256(utf8ToBytes(name))).slice(0, 32);
}

/** The branch that the work starts from. Null = the remote's default. */
export const startBranchOf = ({ source, base }: TaskBody): string | null =>
  source.type === 'pull' ? source.branch : base;
