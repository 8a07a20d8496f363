import { z } from 'zod';
import { peerIdSchema, taskIdSchema } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { Priorities } from '../../protocol/values/names.ts';
import { budgetSchema, modelSchema, specialtySchema } from '../../protocol/values/schemas.ts';
import { peerJsonSchema } from '../../view/peer-json.ts';
import { costUsd, taskJsonSchema, time } from '../../view/task-json.ts';
import { ControlErrorCodes } from './errors.ts';
import { watchesJsonSchema } from './watch-shapes.ts';

/**
 * Schemas of the control API's requests and responses. The CLI prints the responses with `--json`, and scripts rely on
 * them: fields may be added but never renamed. Times are ISO 8601, durations are in milliseconds, money is in US
 * dollars.
 */
/** Spending on one UTC day. `hereUsd` is this PC's share. A budget is null if none is set. */
export const spendJsonSchema = z.object({
  day: z.iso.date(),
  hereUsd: z.number().nonnegative(),
  /** Total spending of the mesh, as far as this peer knows. */
  meshUsd: z.number().nonnegative(),
  dailyBudgetUsd: costUsd,
  meshDailyBudgetUsd: costUsd,
});
export type SpendJson = z.infer<typeof spendJsonSchema>;

/** The mesh as this peer sees it. */
export const peersJsonSchema = z.object({
  peer: peerIdSchema,
  name: z.string(),
  mesh: z.string(),
  /** Multiaddrs at which other PCs can dial this PC. */
  addresses: z.array(z.string()),
  peers: z.array(peerJsonSchema),
  /** Names of this peer and of every peer it has ever met, by id. */
  names: z.record(z.string(), z.string()),
  /** Versions of this peer and of every peer seen in the last 30 days, by id. */
  versions: z.record(z.string(), z.string()).default({}),
  spend: spendJsonSchema,
  /** Peers that recently disconnected without a goodbye message. */
  lost: z.array(z.object({ peer: peerIdSchema, name: z.string(), lostAt: time })),
  /** Peers that were recently refused because of a different protocol version. */
  refused: z.array(z.object({ peer: peerIdSchema, reason: z.string() })),
  /** Problems that a user must fix before the PCs can work together. `text` is a single line that ends with the fix. */
  problems: z.array(z.object({ type: z.string(), text: z.string() })),
});
export type PeersJson = z.infer<typeof peersJsonSchema>;

export const statusJsonSchema = peersJsonSchema.extend({
  tasks: z.array(taskJsonSchema),
  ...watchesJsonSchema.shape,
});
export type StatusJson = z.infer<typeof statusJsonSchema>;

export const nodeJsonSchema = z.object({
  peer: peerIdSchema,
  name: z.string(),
  mesh: z.string(),
  pid: z.int(),
  startedAt: time,
  addresses: z.array(z.string()),
  traffic: z.object({ sentBytes: z.number(), receivedBytes: z.number() }),
  /** What this peer gossips about itself. */
  advert: peerJsonSchema.nullable(),
});
export type NodeJson = z.infer<typeof nodeJsonSchema>;

/** A non-empty string without NUL characters, which are not allowed in the arguments of commands such as git. */
const boundedText = (maxLength: number) =>
  z
    .string()
    .min(1)
    .max(maxLength)
    .regex(/^[^\0]*$/, 'contains a NUL character');

/** The user-facing body of `POST /api/tasks`. The fields are named after the flags of `peer submit`. */
export const taskRequestSchema = z
  .strictObject({
    issue: z.union([z.int().positive(), boundedText(1_000)]).exactOptional(),
    prompt: boundedText(Limits.prompt).exactOptional(),
    repo: boundedText(1_000).exactOptional(),
    requires: z.array(specialtySchema).min(1).max(Limits.specialties).exactOptional(),
    priority: z.enum(Priorities).default('normal'),
    base: boundedText(250).exactOptional(),
    path: boundedText(500).exactOptional(),
    verify: boundedText(2_000).exactOptional(),
    allowWorkflows: z.boolean().exactOptional(),
    model: modelSchema.exactOptional(),
    allComments: z.boolean().exactOptional(),
    labels: z.array(boundedText(Limits.label)).max(20).exactOptional(),
    budgetUsd: budgetSchema.exactOptional(),
    timeoutMs: z.int().min(1_000).max(Limits.timerMs).exactOptional(),
    again: z.boolean().default(false),
  })
  .refine(({ issue, prompt }) => (issue === undefined) !== (prompt === undefined), 'give either "issue" or "prompt"')
  .meta({ oneOf: [{ required: ['issue'] }, { required: ['prompt'] }] });
export type TaskRequest = z.infer<typeof taskRequestSchema>;

/** The query of `GET /api/tasks/{id}/log`. Defaults to the start of the latest attempt. */
export const logQuerySchema = z.object({
  attempt: z.coerce.number().int().positive().optional(),
  /** In bytes. */
  offset: z.coerce.number().int().nonnegative().default(0),
});

/** The body of a retry: overrides for the next round. */
export const retrySchema = z.strictObject({
  allowWorkflows: z.boolean().default(false),
  /**
   * Budget of the next round, and timeout of each of its attempts. Both default to the values of the previous round.
   */
  budgetUsd: budgetSchema.exactOptional(),
  timeoutMs: z.int().min(1_000).max(Limits.timerMs).exactOptional(),
  model: modelSchema.exactOptional(),
  /** The answer to the agent's question, or a note for the running agent. */
  answer: boundedText(Limits.answer).exactOptional(),
  /** A note for the running agent, or for the agent of the next round. */
  words: boundedText(Limits.answer).exactOptional(),
});
export type Retry = z.input<typeof retrySchema>;

/** The task's state after the submission. */
const view = taskJsonSchema.optional();
/** Notices to show to the user who sent the request. */
const notes = z.array(z.string()).optional();
export const submittedSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('submitted'), task: taskIdSchema, view, notes }),
  /** A task with this key already exists. */
  z.object({ type: z.literal('existing'), task: taskIdSchema, ended: z.boolean(), view, notes }),
  /** Too few electors have stored the task so far. The peer keeps retrying. */
  z.object({ type: z.literal('pending'), task: taskIdSchema, stored: z.int(), electors: z.int(), view, notes }),
  /** The task is running, and its agent receives the text as a note. */
  z.object({ type: z.literal('noted'), task: taskIdSchema, view, notes }),
  /** The note will be delivered once the task's leader responds. The peer keeps retrying. */
  z.object({ type: z.literal('note-pending'), task: taskIdSchema, view, notes }),
  /** `full` is set if the submitting peer has too many open tasks. The same request succeeds once some have ended. */
  z.object({ type: z.literal('refused'), reason: z.string(), full: z.literal(true).optional(), view, notes }),
]);
export type Submitted = z.infer<typeof submittedSchema>;

/** The task that the request resolved to, so that a user notices a mistyped number. Older versions omit the title. */
const taskReferenceFields = { task: taskIdSchema, title: z.string().optional() };

export const cancelReplySchema = z.object({
  /**
   * `publishing`: too late, the result is being published. `cancel-pending`: no majority of the electors has answered
   * yet.
   */
  type: z.enum(['cancelled', 'cancel-pending', 'publishing', 'ended', 'unknown-task']),
  ...taskReferenceFields,
});
export type CancelReply = z.infer<typeof cancelReplySchema>;

export const dismissReplySchema = z.object({ type: z.literal('dismissed'), ...taskReferenceFields });
export type DismissReply = z.infer<typeof dismissReplySchema>;

export const adoptReplySchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('adopted'), ...taskReferenceFields, givenUp: z.array(peerIdSchema) }),
  /** A majority of the electors is reachable, so the task needs no adoption. */
  z.object({ type: z.literal('has-quorum'), ...taskReferenceFields }),
  z.object({ type: z.literal('refused'), ...taskReferenceFields, reason: z.string() }),
  z.object({ type: z.literal('ended'), ...taskReferenceFields }),
  z.object({ type: z.literal('unknown-task'), ...taskReferenceFields }),
]);
export type AdoptReply = z.infer<typeof adoptReplySchema>;

export const logReplySchema = z.union([
  z.object({
    attempt: z.int(),
    text: z.string(),
    nextOffset: z.int(),
    end: z.boolean(),
    /** Timestamps for the lines of `text`, by zero-based line index. Each timestamp applies up to the next entry. */
    times: z.array(z.object({ line: z.int(), at: time })).optional(),
  }),
  z.object({ unavailable: z.string() }),
]);

export type LogReply = z.infer<typeof logReplySchema>;
export type LogChunkJson = Exclude<LogReply, { unavailable: string }>;

/** With `forMs`, the pause ends automatically after that duration. */
export const pauseSchema = z.object({ forMs: z.int().min(1_000).max(Limits.timerMs).exactOptional() });

export const pauseReplySchema = z.object({ type: z.enum(['paused', 'resumed']), until: time.optional() });

export const healthSchema = z.object({ status: z.enum(['ok', 'stopping']), peer: peerIdSchema });

export const stoppingSchema = z.object({ type: z.literal('stopping'), pid: z.int().positive() });

export const errorJsonSchema = z.object({
  error: z.object({ code: z.enum(ControlErrorCodes), message: z.string(), candidates: z.array(z.string()).optional() }),
});
export type ErrorJson = z.infer<typeof errorJsonSchema>;

export const pageLinkSchema = z.object({ url: z.url() });
export type PageLink = z.infer<typeof pageLinkSchema>;
