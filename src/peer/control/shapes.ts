import { z } from 'zod';
import { peerJsonSchema } from '../../facts/peer-json.ts';
import { costUsd, taskJsonSchema, time } from '../../facts/task-json.ts';
import { peerIdSchema, taskIdSchema } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { Priorities } from '../../protocol/values/names.ts';
import { budgetSchema, modelSchema, specialtySchema } from '../../protocol/values/schemas.ts';
import { ControlErrorCodes } from './errors.ts';
import { watchesJsonSchema } from './watch-shapes.ts';

/**
 * The answers of the control API, which the commands print with `--json`. Scripts rely on them: fields may be added but
 * never renamed. Times are ISO 8601, durations are in milliseconds, money is in US dollars.
 */
/** Spending on one day, in UTC. A budget is null if there is none. */
export const spendJsonSchema = z.object({
  day: z.iso.date(),
  hereUsd: z.number().nonnegative(),
  /** As far as this peer knows. */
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
  /** Multiaddrs at which other PCs can dial this one. */
  addresses: z.array(z.string()),
  peers: z.array(peerJsonSchema),
  /** The names of this peer and of all others ever met, by id. */
  names: z.record(z.string(), z.string()),
  /** The version of this peer and of each other one that was there in the last 30 days, by id. */
  versions: z.record(z.string(), z.string()).default({}),
  spend: spendJsonSchema,
  /** Peers whose connection recently ended without a goodbye. */
  lost: z.array(z.object({ peer: peerIdSchema, name: z.string(), lostAt: time })),
  /** Peers that were recently refused because of another protocol version. */
  refused: z.array(z.object({ peer: peerIdSchema, reason: z.string() })),
  /** What a person must fix before the PCs can work together. `text` is one line that ends with the fix. */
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

/** The arguments of programs, such as git, cannot contain NUL characters. */
const text = (most: number) =>
  z
    .string()
    .min(1)
    .max(most)
    .regex(/^[^\0]*$/, 'contains a NUL character');

/** The body of `POST /api/tasks` as a person writes it. The fields are named like the flags of `peer submit`. */
export const taskRequestSchema = z
  .strictObject({
    issue: z.union([z.int().positive(), text(1_000)]).exactOptional(),
    prompt: text(Limits.prompt).exactOptional(),
    repo: text(1_000).exactOptional(),
    requires: z.array(specialtySchema).min(1).max(Limits.specialties).exactOptional(),
    priority: z.enum(Priorities).default('normal'),
    base: text(250).exactOptional(),
    path: text(500).exactOptional(),
    verify: text(2_000).exactOptional(),
    allowWorkflows: z.boolean().exactOptional(),
    model: modelSchema.exactOptional(),
    allComments: z.boolean().exactOptional(),
    labels: z.array(text(Limits.label)).max(20).exactOptional(),
    budgetUsd: budgetSchema.exactOptional(),
    timeoutMs: z.int().min(1_000).max(Limits.timerMs).exactOptional(),
    again: z.boolean().default(false),
  })
  .refine(({ issue, prompt }) => (issue === undefined) !== (prompt === undefined), 'give either "issue" or "prompt"')
  .meta({ oneOf: [{ required: ['issue'] }, { required: ['prompt'] }] });
export type TaskRequest = z.infer<typeof taskRequestSchema>;

/** The query of `GET /api/tasks/{id}/log`: by default the latest attempt, from its start. */
export const logQuerySchema = z.object({
  attempt: z.coerce.number().int().positive().optional(),
  /** In bytes. */
  offset: z.coerce.number().int().nonnegative().default(0),
});

/** What the next round gets that the last one did not have. */
export const retrySchema = z.strictObject({
  allowWorkflows: z.boolean().default(false),
  /** What the next round may cost, and how long each of its attempts may take. Absent: as in the last round. */
  budgetUsd: budgetSchema.exactOptional(),
  timeoutMs: z.int().min(1_000).max(Limits.timerMs).exactOptional(),
  model: modelSchema.exactOptional(),
  /** The answer to the agent's question, or words for the agent that works now. */
  answer: text(Limits.answer).exactOptional(),
  /** What the agent should know: the one that works now, or that of the next round. */
  words: text(Limits.answer).exactOptional(),
});
export type Retry = z.input<typeof retrySchema>;

/** The task as it is after the submission. */
const view = taskJsonSchema.optional();
/** Notes for the person who sent the request. */
const notes = z.array(z.string()).optional();
export const submittedSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('submitted'), task: taskIdSchema, view, notes }),
  /** The key already had a task. */
  z.object({ type: z.literal('existing'), task: taskIdSchema, ended: z.boolean(), view, notes }),
  /** Too few electors have stored it so far. The peer keeps trying. */
  z.object({ type: z.literal('pending'), task: taskIdSchema, stored: z.int(), electors: z.int(), view, notes }),
  /** The task is worked on, and its agent gets the words. */
  z.object({ type: z.literal('noted'), task: taskIdSchema, view, notes }),
  /** The same once a leader of the task answers. The peer keeps trying. */
  z.object({ type: z.literal('note-pending'), task: taskIdSchema, view, notes }),
  /** `full`: too many tasks that were submitted there are open. The same request works once some of them have ended. */
  z.object({ type: z.literal('refused'), reason: z.string(), full: z.literal(true).optional(), view, notes }),
]);
export type Submitted = z.infer<typeof submittedSchema>;

/** The task that a request was about, so that a person notices a wrong number. Older versions omit the title. */
const taskMeant = { task: taskIdSchema, title: z.string().optional() };

export const cancelReplySchema = z.object({
  /**
   * `publishing`: too late, the result is being published. `cancel-pending`: no majority of the electors has answered
   * yet.
   */
  type: z.enum(['cancelled', 'cancel-pending', 'publishing', 'ended', 'unknown-task']),
  ...taskMeant,
});
export type CancelReply = z.infer<typeof cancelReplySchema>;

export const dismissReplySchema = z.object({ type: z.literal('dismissed'), ...taskMeant });
export type DismissReply = z.infer<typeof dismissReplySchema>;

export const adoptReplySchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('adopted'), ...taskMeant, givenUp: z.array(peerIdSchema) }),
  /** A majority of its electors is reachable, so it needs no adoption. */
  z.object({ type: z.literal('has-quorum'), ...taskMeant }),
  z.object({ type: z.literal('refused'), ...taskMeant, reason: z.string() }),
  z.object({ type: z.literal('ended'), ...taskMeant }),
  z.object({ type: z.literal('unknown-task'), ...taskMeant }),
]);
export type AdoptReply = z.infer<typeof adoptReplySchema>;

export const logReplySchema = z.union([
  z.object({
    attempt: z.int(),
    text: z.string(),
    nextOffset: z.int(),
    end: z.boolean(),
    /** When lines of `text` were written, counted from 0. Each time holds until the next. */
    times: z.array(z.object({ line: z.int(), at: time })).optional(),
  }),
  z.object({ unavailable: z.string() }),
]);

export type LogReply = z.infer<typeof logReplySchema>;
export type LogPieceJson = Exclude<LogReply, { unavailable: string }>;

/** `forMs`: the pause ends by itself after this time. */
export const pauseSchema = z.object({ forMs: z.int().min(1_000).max(Limits.timerMs).exactOptional() });

export const workReplySchema = z.object({ type: z.enum(['paused', 'resumed']), until: time.optional() });

export const healthSchema = z.object({ status: z.enum(['ok', 'stopping']), peer: peerIdSchema });

export const stoppingSchema = z.object({ type: z.literal('stopping'), pid: z.int().positive() });

export const errorJsonSchema = z.object({
  error: z.object({ code: z.enum(ControlErrorCodes), message: z.string(), candidates: z.array(z.string()).optional() }),
});
export type ErrorJson = z.infer<typeof errorJsonSchema>;

export const pageLinkSchema = z.object({ url: z.url() });
export type PageLink = z.infer<typeof pageLinkSchema>;
