import { z } from 'zod';
import { PublishSteps } from './agent.ts';
import { ballotSchema, ownerSchema, versionSchema } from './ballot.ts';
import { answerSchema } from './bids.ts';
import { checkpointSchema } from './checkpoint.ts';
import { advertSchema } from './mesh/hello.ts';
import { meshKeySchema, signedMemberSchema } from './mesh/member.ts';
import { draftSchema, signedRecordSchema } from './record.ts';
import { outcomeSchema, publicationSchema, taskStateSchema } from './state.ts';
import { progressSchema, remarksShape, stampSchema, summarySchema } from './summary.ts';
import { tombstoneSchema } from './tombstone.ts';
import { attemptDetailsShape } from './values/attempt-details.ts';
import { commitIdSchema, generationIdSchema, peerIdSchema, taskIdSchema, wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { noteKeysSchema, noteSchema } from './values/notes.ts';
import { costSchema, nameSchema, sumSchema } from './values/schemas.ts';
import { pollIdSchema, pullFactsSchema, watchEntrySchema } from './watch.ts';

const task = taskIdSchema;
const generation = generationIdSchema;
const attempt = z.int().positive();
const counter = z.int().nonnegative();
/** What people have said about the task. Absent = nothing. */
const notes = z.array(noteSchema).max(Limits.notes).readonly().optional();
/** The keys of the notes that this attempt's agent has, or will get before it ends. Absent = none. */
const heard = noteKeysSchema.readonly().optional();
const message = <Type extends string, Shape extends z.ZodRawShape>(type: Type, shape: Shape) =>
  z.object({ type: z.literal(type), ...shape });

/** An elector's accepted value, as a promise reports it (P2). */
const acceptedSchema = z.object({ version: versionSchema, valueVersion: versionSchema, value: taskStateSchema });
export type Accepted = z.infer<typeof acceptedSchema>;

/** The result of a submission. `existing`: the key already has a task, which is returned instead of a second one. */
export const submitReplySchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('submitted'), task }),
  z.object({ type: z.literal('existing'), task, ended: z.boolean() }),
  /** Too few electors have stored it so far. The peer keeps trying. */
  z.object({ type: z.literal('pending'), task, stored: counter, electors: counter }),
  /** `full`: too many tasks that were submitted there are open. The same request works once some of them have ended. */
  z.object({ type: z.literal('refused'), reason: z.string().max(Limits.reason), full: z.literal(true).optional() }),
]);
export type SubmitReply = z.infer<typeof submitReplySchema>;

/**
 * `noted`: the agent gets it, or the next one does if none works now. `publishing`: too late, the work is finished.
 * `full`: the task has as many notes as it can hold. `outdated`: one of the PCs runs a version without notes.
 */
export const NoteResults = ['noted', 'publishing', 'ended', 'full', 'outdated'] as const;

const logTimesSchema = z
  .array(z.object({ line: counter, at: wallMsSchema }))
  .max(Limits.logTimes)
  .readonly();

/** What is gossiped in a large mesh. In a small one, each peer gets it directly. */
const announcements = [
  message('advert', { advert: advertSchema }),
  message('progress', { task, attempt, progress: progressSchema }),
  message('watch', { entry: watchEntrySchema }),
  message('pulls', { pulls: z.array(pullFactsSchema).max(Limits.pullsPerMessage) }),
] as const;

/**
 * Every message that one peer sends to another directly. Fields are checked here, before any handler sees them. The
 * order follows a task's life: records, election, placement, work, publishing, end; then sync and clients.
 */
export const messageSchema = z.discriminatedUnion('type', [
  /** The record itself, sent to the electors (which answer `stored`) and to peers that ask for it. */
  message('task', { record: signedRecordSchema }),
  message('stored', { task }),
  message('need-task', { task }),
  /** Asks which peers can be electors. Answered at once. */
  message('preflight', { nonce: z.string().max(64) }),
  message('preflight-ok', { nonce: z.string().max(64) }),

  message('prepare', { task, generation, ballot: ballotSchema }),
  message('promise', {
    task,
    generation,
    ballot: ballotSchema,
    accepted: acceptedSchema.nullable(),
    lease: ownerSchema.nullable(),
  }),
  /** A1: `holder` is the owner of the live lease, `promised` the higher ballot that was promised. */
  message('prepare-reject', {
    task,
    generation,
    ballot: ballotSchema,
    holder: ownerSchema.nullable(),
    promised: ballotSchema.nullable(),
  }),
  /** A null value means "the value you accepted at `valueVersion`". An elector that lacks it answers `need-value`. */
  message('accept', {
    task,
    generation,
    version: versionSchema,
    valueVersion: versionSchema,
    value: taskStateSchema.nullable(),
  }),
  message('accepted', { task, generation, version: versionSchema }),
  message('accept-reject', {
    task,
    generation,
    version: versionSchema,
    reason: z.enum(['promised', 'held', 'old', 'need-value']),
    promised: ballotSchema.nullable(),
  }),
  message('release', { task, generation, ballot: ballotSchema }),

  /** From an elector that has not installed this generation yet. It answers nothing else until then (M3). */
  message('need-install', { task, generation }),
  /** The seal is committed. `state` is the initial value of the register of `state.generation` (M2). */
  message('install', { task, state: taskStateSchema }),
  message('installed', { task, generation }),
  /** A person adopts the task: asks an elector for the state in its register. */
  message('read', { task, request: z.string().max(64) }),
  message('read-answer', {
    task,
    request: z.string().max(64),
    version: versionSchema.nullable(),
    state: taskStateSchema,
  }),
  /** This peer is about to stop, so its seats go to others. */
  message('leaving', {}),

  message('call', { task, attempt, ballot: ballotSchema }),
  message('answer', { task, attempt, answer: answerSchema }),
  message('assign', {
    task,
    attempt,
    ballot: ballotSchema,
    publication: publicationSchema.nullable(),
    checkpoint: checkpointSchema.nullable(),
    /** The cost of the earlier attempts. This attempt may use the rest of the task's budget. */
    spentUsd: sumSchema,
    /** How many earlier attempts have failed. Absent = none. */
    failures: counter.optional(),
    notes,
  }),

  /** A new leader asks the worker named in the register whether it still runs the attempt. */
  message('report', { task, attempt, ballot: ballotSchema }),
  message('heartbeat', {
    task,
    attempt,
    progress: progressSchema.nullable(),
    checkpoint: checkpointSchema.nullable(),
    heard,
  }),
  /** `unknown`: the sender does not lead this task. `notes`: those that the worker has not reported as heard. */
  message('heartbeat-ack', { task, attempt, standing: z.enum(['current', 'stale', 'unknown']), notes }),
  message('publish-request', {
    task,
    attempt,
    request: counter,
    step: z.enum(PublishSteps),
    commit: commitIdSchema,
    expectedTip: commitIdSchema.nullable(),
    checkpoint: checkpointSchema.nullable(),
    heard,
  }),
  message('publish-grant', { task, attempt, request: counter, validMs: counter }),
  message('outcome', {
    task,
    attempt,
    outcome: outcomeSchema,
    costUsd: costSchema.nullable(),
    /** What ran the attempt. */
    agent: nameSchema.optional(),
    ...attemptDetailsShape,
    checkpoint: checkpointSchema.nullable(),
    heard,
  }),
  message('outcome-ack', { task, attempt }),

  message('cancel', { task, request: z.string().max(64), reason: z.string().max(Limits.reason) }),
  message('cancel-answer', { task, request: z.string().max(64), result: z.enum(['cancelled', 'publishing', 'ended']) }),

  /** A person on the PC `by` takes the work over. Sent to the worker, whose outcome is the answer. */
  message('take', { task, attempt, by: nameSchema }),

  /** What a person says about the task. Sent to its electors, and answered by its leader. */
  message('note', { task, request: z.string().max(64), note: noteSchema }),
  message('note-answer', { task, request: z.string().max(64), result: z.enum(NoteResults) }),

  /**
   * Anti-entropy sync in three steps: compare the digests, then the buckets, then the entries of buckets that differ.
   * `watches` is the digest of the watched repositories, and `members` that of the list of members. If one differs, its
   * entries follow at once. The first version has no list of members.
   */
  message('sync-root', {
    root: z.string().max(64),
    watches: z.string().max(64),
    members: z.string().max(64).optional(),
  }),
  message('sync-buckets', { buckets: z.array(z.string().max(16)).max(256) }),
  message('sync-entries', {
    buckets: z.array(z.int().min(0).max(255)).max(256),
    entries: z.array(z.object({ task: taskIdSchema, stamp: stampSchema.nullable() })).max(Limits.syncEntries),
    reply: z.boolean(),
  }),
  /** `reply`: these are all entries of the sender, which wants what it lacks. */
  message('watches', { entries: z.array(watchEntrySchema).max(2 * Limits.watches), reply: z.boolean() }),
  /**
   * Who belongs to the mesh. `key`: the sender's, or null for a peer that must not have it. `reply`: as above. The
   * receiver keeps none of it unless the sender is a member.
   */
  message('members', {
    members: z.array(signedMemberSchema).max(Limits.members),
    key: meshKeySchema.nullable(),
    reply: z.boolean(),
  }),
  /** The sender has met a peer with which it has no protocol in common, and leaves watched repositories to it. */
  message('incompatible-peer', {
    peer: peerIdSchema,
    name: nameSchema.nullable(),
    polls: z.array(pollIdSchema).max(Limits.watches).readonly(),
  }),
  message('summary', { summary: summarySchema }),
  /** A summary for an elector, which has accepted the state of this version. If not, it answers `need-summary`. */
  message('committed', remarksShape),
  message('need-summary', { task }),
  /** All that is left of a pruned task. */
  message('tombstone', { tombstone: tombstoneSchema }),

  /** A PC without a running peer hands its submission to a peer it found. */
  message('submit', { request: z.string().max(64), draft: draftSchema, again: z.boolean() }),
  message('submit-answer', { request: z.string().max(64), reply: submitReplySchema }),

  /**
   * Asks the PC that has an attempt's log for a piece of it. Answered outside the core, since no decision depends on
   * it.
   */
  message('log-query', { request: z.string().max(64), task, attempt, offset: counter, limitBytes: counter }),
  message('log-piece', {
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

  ...announcements,
]);
export type Message = z.infer<typeof messageSchema>;
export type MessageOf<Type extends Message['type']> = Extract<Message, { type: Type }>;

/** Everything that is gossiped. */
export const gossipSchema = z.discriminatedUnion('type', [
  message('task', { record: signedRecordSchema }),
  message('summary', { summary: summarySchema }),
  ...announcements,
]);
export type Gossip = z.infer<typeof gossipSchema>;
