import { z } from 'zod';
import { PublishSteps } from './agent.ts';
import { ballotSchema, ownerSchema, versionSchema } from './ballot.ts';
import { bidAnswerSchema } from './bids.ts';
import { checkpointSchema } from './checkpoint.ts';
import { advertSchema } from './mesh/hello.ts';
import { meshKeySchema, signedMemberSchema } from './mesh/member.ts';
import { draftSchema, signedRecordSchema } from './record.ts';
import { outcomeSchema, publicationSchema, taskStateSchema } from './state.ts';
import { commitMetadataShape, progressSchema, stampSchema, summarySchema } from './summary.ts';
import { tombstoneSchema } from './tombstone.ts';
import { attemptDetailsShape } from './values/attempt-details.ts';
import { commitIdSchema, generationIdSchema, peerIdSchema, taskIdSchema, wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { noteKeysSchema, noteSchema } from './values/notes.ts';
import { costSchema, nameSchema, totalCostSchema } from './values/schemas.ts';
import { pollIdSchema, pullStatusSchema, watchEntrySchema } from './watch.ts';

const task = taskIdSchema;
const generation = generationIdSchema;
const attempt = z.int().positive();
const counter = z.int().nonnegative();
/** The notes that users sent about the task. */
const notes = z.array(noteSchema).max(Limits.notes).readonly().optional();
/** The keys of the acknowledged notes: those that this attempt's agent has received or will receive before it exits. */
const heard = noteKeysSchema.readonly().optional();
const messageVariant = <Type extends string, Shape extends z.ZodRawShape>(type: Type, shape: Shape) =>
  z.object({ type: z.literal(type), ...shape });

/** An elector's accepted value, as reported in a promise (P2 in docs/protocol.md). */
const acceptedSchema = z.object({ version: versionSchema, valueVersion: versionSchema, value: taskStateSchema });
export type AcceptedValue = z.infer<typeof acceptedSchema>;

/** The result of a submission. `existing`: a task with this key already exists and is returned instead. */
export const submitReplySchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('submitted'), task }),
  z.object({ type: z.literal('existing'), task, ended: z.boolean() }),
  /** Too few electors have stored the task so far. The peer keeps retrying. */
  z.object({ type: z.literal('pending'), task, stored: counter, electors: counter }),
  /** `full`: the submitting PC has too many open tasks. The same request succeeds once some of them end. */
  z.object({ type: z.literal('refused'), reason: z.string().max(Limits.reason), full: z.literal(true).optional() }),
]);
export type SubmitReply = z.infer<typeof submitReplySchema>;

/**
 * `noted`: the running agent gets the note, or the next agent if none is running. `publishing`: too late, the work is
 * finished. `full`: the task has reached its note limit. `outdated`: one of the PCs runs a version without notes.
 */
export const NoteResults = ['noted', 'publishing', 'ended', 'full', 'outdated'] as const;

const logTimesSchema = z
  .array(z.object({ line: counter, at: wallMsSchema }))
  .max(Limits.logTimes)
  .readonly();

/** Messages that are gossiped in a large mesh and sent directly to each peer in a small mesh. */
const announcementSchemas = [
  messageVariant('advert', { advert: advertSchema }),
  messageVariant('progress', { task, attempt, progress: progressSchema }),
  messageVariant('watch', { entry: watchEntrySchema }),
  messageVariant('pulls', { pulls: z.array(pullStatusSchema).max(Limits.pullsPerMessage) }),
] as const;

/**
 * All direct messages between peers. This schema validates them before any handler runs. The order follows a task's
 * lifecycle: records, election, placement, work, publishing, end; then sync and clients.
 */
export const messageSchema = z.discriminatedUnion('type', [
  /** The task record, sent to the electors (which answer `stored`) and to peers that request it. */
  messageVariant('task', { record: signedRecordSchema }),
  messageVariant('stored', { task }),
  messageVariant('need-task', { task }),
  /** Asks which peers are available as electors. Answered immediately. */
  messageVariant('preflight', { nonce: z.string().max(64) }),
  messageVariant('preflight-ok', { nonce: z.string().max(64) }),

  messageVariant('prepare', { task, generation, ballot: ballotSchema }),
  messageVariant('promise', {
    task,
    generation,
    ballot: ballotSchema,
    accepted: acceptedSchema.nullable(),
    lease: ownerSchema.nullable(),
  }),
  /** A1: `holder` owns the live lease, and `promised` is the higher ballot that the elector has promised. */
  messageVariant('prepare-reject', {
    task,
    generation,
    ballot: ballotSchema,
    holder: ownerSchema.nullable(),
    promised: ballotSchema.nullable(),
  }),
  /** A null value means "the value you accepted at `valueVersion`". An elector that lacks it answers `need-value`. */
  messageVariant('accept', {
    task,
    generation,
    version: versionSchema,
    valueVersion: versionSchema,
    value: taskStateSchema.nullable(),
  }),
  messageVariant('accepted', { task, generation, version: versionSchema }),
  messageVariant('accept-reject', {
    task,
    generation,
    version: versionSchema,
    reason: z.enum(['promised', 'held', 'old', 'need-value']),
    promised: ballotSchema.nullable(),
  }),
  messageVariant('release', { task, generation, ballot: ballotSchema }),

  /** Sent by an elector that has not installed this generation yet. It sends no other answer until then (M3). */
  messageVariant('need-install', { task, generation }),
  /** Sent once the seal is committed. `state` is the initial value of the register of `state.generation` (M2). */
  messageVariant('install', { task, state: taskStateSchema }),
  messageVariant('installed', { task, generation }),
  /** Asks an elector for the state in its register. Sent when a user adopts the task. */
  messageVariant('read', { task, request: z.string().max(64) }),
  messageVariant('read-answer', {
    task,
    request: z.string().max(64),
    version: versionSchema.nullable(),
    state: taskStateSchema,
  }),
  /** The sender is shutting down, so other peers must replace it as an elector. */
  messageVariant('leaving', {}),

  messageVariant('call', { task, attempt, ballot: ballotSchema }),
  messageVariant('answer', { task, attempt, answer: bidAnswerSchema }),
  messageVariant('assign', {
    task,
    attempt,
    ballot: ballotSchema,
    publication: publicationSchema.nullable(),
    checkpoint: checkpointSchema.nullable(),
    /** The cost of the earlier attempts. This attempt may use the rest of the task's budget. */
    spentUsd: totalCostSchema,
    /** Number of earlier attempts that failed. Absent means 0. */
    failures: counter.optional(),
    notes,
  }),

  /** A new leader asks the worker named in the register whether it still runs the attempt. */
  messageVariant('report', { task, attempt, ballot: ballotSchema }),
  messageVariant('heartbeat', {
    task,
    attempt,
    progress: progressSchema.nullable(),
    checkpoint: checkpointSchema.nullable(),
    heard,
  }),
  /** `unknown`: the sender does not lead this task. `notes`: the notes that the worker has not acknowledged. */
  messageVariant('heartbeat-ack', { task, attempt, standing: z.enum(['current', 'stale', 'unknown']), notes }),
  messageVariant('publish-request', {
    task,
    attempt,
    request: counter,
    step: z.enum(PublishSteps),
    commit: commitIdSchema,
    expectedTip: commitIdSchema.nullable(),
    checkpoint: checkpointSchema.nullable(),
    heard,
  }),
  messageVariant('publish-grant', { task, attempt, request: counter, validMs: counter }),
  messageVariant('outcome', {
    task,
    attempt,
    outcome: outcomeSchema,
    costUsd: costSchema.nullable(),
    /** Name of the agent that ran the attempt. */
    agent: nameSchema.optional(),
    ...attemptDetailsShape,
    checkpoint: checkpointSchema.nullable(),
    heard,
  }),
  messageVariant('outcome-ack', { task, attempt }),

  messageVariant('cancel', { task, request: z.string().max(64), reason: z.string().max(Limits.reason) }),
  messageVariant('cancel-answer', {
    task,
    request: z.string().max(64),
    result: z.enum(['cancelled', 'publishing', 'ended']),
  }),

  /** A user on the PC named `by` takes over the work. Sent to the worker, which answers with its outcome. */
  messageVariant('take', { task, attempt, by: nameSchema }),

  /** A user's note about the task. Sent to the electors and answered by the leader. */
  messageVariant('note', { task, request: z.string().max(64), note: noteSchema }),
  messageVariant('note-answer', { task, request: z.string().max(64), result: z.enum(NoteResults) }),

  /**
   * Anti-entropy sync in three steps: compare the root digests, then the buckets, then the entries of differing
   * buckets. `watches` and `members` are digests of the watched repositories and of the member list. If either differs,
   * its entries are sent immediately. The first release has no member list.
   */
  messageVariant('sync-root', {
    root: z.string().max(64),
    watches: z.string().max(64),
    members: z.string().max(64).optional(),
  }),
  messageVariant('sync-buckets', { buckets: z.array(z.string().max(16)).max(256) }),
  messageVariant('sync-entries', {
    buckets: z.array(z.int().min(0).max(255)).max(256),
    entries: z.array(z.object({ task: taskIdSchema, stamp: stampSchema.nullable() })).max(Limits.syncEntries),
    reply: z.boolean(),
  }),
  /**
   * If `reply` is true, these are all of the sender's entries, and the receiver replies with any that the sender lacks.
   */
  messageVariant('watches', { entries: z.array(watchEntrySchema).max(2 * Limits.watches), reply: z.boolean() }),
  /**
   * The member list. `key` is the sender's mesh key, or null if the receiver must not get it. `reply` works as in
   * `watches`. The receiver ignores the message unless the sender is a member.
   */
  messageVariant('members', {
    members: z.array(signedMemberSchema).max(Limits.members),
    key: meshKeySchema.nullable(),
    reply: z.boolean(),
  }),
  /**
   * The sender has met a peer that shares no protocol version with it, and yields polling of these repositories to that
   * peer.
   */
  messageVariant('incompatible-peer', {
    peer: peerIdSchema,
    name: nameSchema.nullable(),
    polls: z.array(pollIdSchema).max(Limits.watches).readonly(),
  }),
  messageVariant('summary', { summary: summarySchema }),
  /**
   * A summary without the state, for an elector that has already accepted this version. Otherwise the elector answers
   * `need-summary`.
   */
  messageVariant('committed', commitMetadataShape),
  messageVariant('need-summary', { task }),
  /** The remaining record of a pruned task. */
  messageVariant('tombstone', { tombstone: tombstoneSchema }),

  /** A PC without a running peer submits a task through a peer that it discovered. */
  messageVariant('submit', { request: z.string().max(64), draft: draftSchema, again: z.boolean() }),
  messageVariant('submit-answer', { request: z.string().max(64), reply: submitReplySchema }),

  /**
   * Requests a chunk of an attempt's log from the PC that has it. Handled outside the core, since no decision depends
   * on it.
   */
  messageVariant('log-query', { request: z.string().max(64), task, attempt, offset: counter, limitBytes: counter }),
  messageVariant('log-piece', {
    request: z.string().max(64),
    piece: z
      .object({
        text: z.string().max(Limits.logPiece),
        nextOffset: counter,
        end: z.boolean(),
        times: logTimesSchema.optional(),
      })
      .nullable(),
  }),

  ...announcementSchemas,
]);
export type Message = z.infer<typeof messageSchema>;
export type MessageOf<Type extends Message['type']> = Extract<Message, { type: Type }>;

/** All gossip messages. */
export const gossipSchema = z.discriminatedUnion('type', [
  messageVariant('task', { record: signedRecordSchema }),
  messageVariant('summary', { summary: summarySchema }),
  ...announcementSchemas,
]);
export type Gossip = z.infer<typeof gossipSchema>;
