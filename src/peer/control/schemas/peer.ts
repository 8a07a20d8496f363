import { z } from 'zod';
import { byteLengthOf } from '../../../protocol/conversation/excerpt.ts';
import { peerIdSchema, taskIdSchema } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { Priorities } from '../../../protocol/values/names.ts';
import { budgetSchema, modelSchema, specialtySchema } from '../../../protocol/values/schemas.ts';
import { waitingIssuesSchema } from '../../../protocol/watching/waiting-issues.ts';
import { peerJsonSchema } from '../../../view/peer-json.ts';
import { costUsdSchema, taskJsonSchema, timestampSchema } from '../../../view/task-json.ts';
import { ControlErrorCodes } from '../errors.ts';
import { watchesJsonSchema } from './watch.ts';

// Schemas of the control API's requests and responses. The CLI prints the responses with `--json`, and scripts rely on
// them: fields may be added but never renamed. Times are ISO 8601, durations are in milliseconds, money is in US
// dollars.

/** Spending on one UTC day. A budget is null if none is set. */
export const spendJsonSchema = z.object({
  day: z.iso.date(),
  /** Spending of this PC. */
  hereUsd: z.number().nonnegative(),
  /** Total spending of the mesh, as far as this peer knows. */
  meshUsd: z.number().nonnegative(),
  dailyBudgetUsd: costUsdSchema,
  /** The lowest setting on any PC. */
  meshDailyBudgetUsd: costUsdSchema,
  /** The PC that has this setting. `ignoredBy` is always empty. */
  meshBudget: z.object({ setBy: peerIdSchema, ignoredBy: z.array(peerIdSchema).readonly() }).exactOptional(),
});
export type SpendJson = z.infer<typeof spendJsonSchema>;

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
  lost: z.array(z.object({ peer: peerIdSchema, name: z.string(), lostAt: timestampSchema })),
  /** The work that PCs out of reach have claimed. `tasks` may lack these tasks. Absent if there is none. */
  claims: z
    .array(
      z.object({ task: z.string(), key: z.string(), peer: peerIdSchema, name: z.string(), isRunning: z.boolean() }),
    )
    .exactOptional(),
  /** Peers that were recently refused because of a different protocol version. */
  refused: z.array(z.object({ peer: peerIdSchema, reason: z.string() })),
  /** Problems that a user must fix before the PCs can work together. `text` is a single line that ends with the fix. */
  problems: z.array(z.object({ type: z.string(), text: z.string() })),
  /** The watched repositories in which labelled issues wait for a slot. Absent if there are none. */
  queues: z.array(z.object({ repository: z.string(), waiting: z.int(), maxOpen: z.int() })).exactOptional(),
  /** The polled repositories in which labelled issues wait without a task, for any reason. Absent if there are none. */
  waitingIssues: z.array(waitingIssuesSchema.extend({ repository: z.string() })).exactOptional(),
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
  startedAt: timestampSchema,
  addresses: z.array(z.string()),
  traffic: z.object({ sentBytes: z.number(), receivedBytes: z.number() }),
  advert: peerJsonSchema.nullable(),
  /** For each agent of this PC, a sentence that says who pays for its calls. */
  billing: z.array(z.string()).exactOptional(),
  /** Present if the sandbox of this PC is missing or weaker than it could be. Says what is lost, and the fix. */
  sandboxWarning: z.string().exactOptional(),
});
export type NodeJson = z.infer<typeof nodeJsonSchema>;

/** A non-empty string without NUL characters, which are not allowed in the arguments of commands such as git. */
const boundedTextSchema = (maxLength: number) =>
  z
    .string()
    .min(1)
    .max(maxLength)
    .regex(/^[^\0]*$/, 'contains a NUL character');

const requestIdSchema = z.string().regex(/^[\w-]{16,64}$/, 'use 16 to 64 letters, digits or hyphens');

/**
 * The body of `POST /api/tasks` for scripts and other programs. The fields are named after the flags of `peer submit`.
 */
export const taskRequestSchema = z
  .strictObject({
    issue: z.union([z.int().positive(), boundedTextSchema(1_000)]).exactOptional(),
    prompt: boundedTextSchema(Limits.prompt).exactOptional(),
    repo: boundedTextSchema(1_000).exactOptional(),
    /** Specialties that a PC must have to take the task. */
    requires: z.array(specialtySchema).min(1).max(Limits.specialties).exactOptional(),
    /** If absent, a label such as `priority: high` counts. The default applies to an issue without one. */
    priority: z.enum(Priorities).exactOptional().meta({ default: 'normal' }),
    /** The branch to start from. */
    base: boundedTextSchema(250).exactOptional(),
    /** The folder to work in, for monorepos. */
    path: boundedTextSchema(500).exactOptional(),
    /** The command that tests the result. */
    verify: boundedTextSchema(2_000).exactOptional(),
    allowWorkflows: z.boolean().exactOptional(),
    /** Whether the agent presents a plan first, and changes nothing until a person approves it. */
    plan: z.boolean().exactOptional(),
    model: modelSchema.exactOptional(),
    /** Whether the agent may also read comments by users without write access. */
    allComments: z.boolean().exactOptional(),
    labels: z.array(boundedTextSchema(Limits.label)).max(20).exactOptional(),
    budgetUsd: budgetSchema.exactOptional(),
    timeoutMs: z.int().min(1_000).max(Limits.timerMs).exactOptional(),
    /** Whether to submit an issue even if it is closed or its task has ended. */
    again: z.boolean().default(false),
    /** A random text. It lets a client repeat a prompt's request whose reply was lost. */
    requestId: requestIdSchema.exactOptional(),
  })
  .refine(({ issue, prompt }) => (issue === undefined) !== (prompt === undefined), 'give either "issue" or "prompt"')
  .meta({ oneOf: [{ required: ['issue'] }, { required: ['prompt'] }] });
export type TaskRequest = z.infer<typeof taskRequestSchema>;

export const priorityRequestSchema = z.strictObject({ priority: z.enum(Priorities) });

/** `peer doctor --repo` has verified the repository on this PC. `notPassed` names the checks that it has not proven. */
export const checksPassedSchema = z.strictObject({ repository: z.string(), notPassed: z.array(z.string()) });

/** The query of `GET /api/tasks/{id}/log`. Defaults to the start of the latest attempt. */
export const logQuerySchema = z.object({
  attempt: z.coerce.number().int().positive().optional(),
  /** In bytes. */
  offset: z.coerce.number().int().nonnegative().default(0),
});

const replyTextSchema = boundedTextSchema(Limits.reply).refine(
  (text) => byteLengthOf(text) <= Limits.reply,
  `is longer than ${Limits.reply / 1_024} KiB: shorten it`,
);

/** The body of `POST /api/tasks/{id}/retry`. The fields override the settings of the task that is retried. */
export const retryRequestSchema = z.strictObject({
  allowWorkflows: z.boolean().default(false),
  /** Budget of the retry. Defaults to the previous budget. */
  budgetUsd: budgetSchema.exactOptional(),
  /** Timeout of each attempt of the retry. Defaults to the previous timeout. */
  timeoutMs: z.int().min(1_000).max(Limits.timerMs).exactOptional(),
  model: modelSchema.exactOptional(),
  /**
   * Lets the work go on with this text, in any state: as the answer to a question, as a note to a working agent, or as a
   * request for more on the same branch.
   */
  answer: replyTextSchema.exactOptional(),
  /**
   * Free-form instructions for the agent. If the task is still open, or already has an open retry, that task's agent
   * receives them as a note.
   */
  words: replyTextSchema.exactOptional(),
  /** Approves the task's plan. An `answer` without it corrects the plan, and the agent presents a new one. */
  approve: z.boolean().exactOptional(),
  /**
   * The id of the task whose question or plan the sender has seen, or null for none. The request is refused if the work
   * now shows something else.
   */
  askedBy: z.string().max(Limits.line).nullable().exactOptional(),
  /** A random text. It lets a client repeat a request whose reply was lost. */
  requestId: requestIdSchema.exactOptional(),
});
export type RetryRequest = z.input<typeof retryRequestSchema>;

/** The task's state after the submission, and notices to show to the user who sent the request. */
const submitReplyBase = z.object({ view: taskJsonSchema.optional(), notes: z.array(z.string()).optional() });
export const submitReplySchema = z.discriminatedUnion('type', [
  submitReplyBase.extend({ type: z.literal('submitted'), task: taskIdSchema }),
  /** The task was submitted before. `ended` is true if it is no longer open. */
  submitReplyBase.extend({
    type: z.literal('existing'),
    task: taskIdSchema,
    ended: z.boolean(),
    /** For an open task: the options, such as `model`, in which it differs from the submission. It keeps its own. */
    differences: z.array(z.string()).exactOptional(),
  }),
  /**
   * The task is not yet stored on a majority of its electors (the peers that keep its state). `stored` and `electors`
   * are counts. The peer keeps retrying.
   */
  submitReplyBase.extend({ type: z.literal('pending'), task: taskIdSchema, stored: z.int(), electors: z.int() }),
  /** The task is still running, so the user's text was passed to its agent. */
  submitReplyBase.extend({ type: z.literal('noted'), task: taskIdSchema }),
  /** The user's text will be passed to the agent once the task's leader responds. The peer keeps retrying. */
  submitReplyBase.extend({ type: z.literal('note-pending'), task: taskIdSchema }),
  /**
   * `full` is set if the submitting peer has too many open tasks. The same request succeeds once some of those tasks
   * have ended.
   */
  submitReplyBase.extend({ type: z.literal('refused'), reason: z.string(), full: z.literal(true).optional() }),
]);
export type SubmitReplyJson = z.infer<typeof submitReplySchema>;

/** Identifies the task that a request acted on, so that a user notices a mistyped number. */
const taskReferenceFields = { task: taskIdSchema, title: z.string() };

export const cancelReplySchema = z.object({
  /**
   * `publishing`: too late to cancel, because the result is being published.
   * `cancel-pending`: the cancellation still awaits confirmation by a majority of the task's electors.
   */
  type: z.enum(['cancelled', 'cancel-pending', 'publishing', 'ended', 'unknown-task']),
  ...taskReferenceFields,
});

export const dismissReplySchema = z.object({ type: z.literal('dismissed'), ...taskReferenceFields });

/** The reply to `adopt`, which continues a task after most of its electors are permanently lost. */
export const adoptReplySchema = z.discriminatedUnion('type', [
  /** The task continues without the lost electors. `givenUp` lists those electors. */
  z.object({ type: z.literal('adopted'), ...taskReferenceFields, givenUp: z.array(peerIdSchema) }),
  /** A majority of the electors is reachable, so the task needs no adoption. */
  z.object({ type: z.literal('has-quorum'), ...taskReferenceFields }),
  z.object({ type: z.literal('refused'), ...taskReferenceFields, reason: z.string() }),
  z.object({ type: z.literal('ended'), ...taskReferenceFields }),
  z.object({ type: z.literal('unknown-task'), ...taskReferenceFields }),
]);

/** A chunk of an attempt's log. If the log cannot be read, `unavailable` says why. */
export const logReplySchema = z.union([
  z.object({
    attempt: z.int(),
    text: z.string(),
    nextOffset: z.int(),
    /** Whether the attempt has ended and this is the last chunk of its log. */
    end: z.boolean(),
    /**
     * Timestamps for the lines of `text`, by zero-based line index. A line without an entry has the timestamp of the
     * previous entry.
     */
    times: z.array(z.object({ line: z.int(), at: timestampSchema })).optional(),
  }),
  z.object({ unavailable: z.string() }),
]);

export type LogReply = z.infer<typeof logReplySchema>;
export type LogChunkJson = Exclude<LogReply, { unavailable: string }>;

/** With `forMs`, the pause ends automatically after that duration. */
export const pauseRequestSchema = z.object({ forMs: z.int().min(1_000).max(Limits.timerMs).exactOptional() });

export const pauseReplySchema = z.object({
  type: z.enum(['paused', 'resumed']),
  until: timestampSchema.optional(),
  /** Set if a resume has lifted the working hours: when this PC next stops taking work. */
  worksUntil: timestampSchema.optional(),
  /** Set if the working hours still apply after a resume: when they begin. */
  offHoursUntil: timestampSchema.optional(),
});

export const healthSchema = z.object({ status: z.enum(['ok', 'stopping']), peer: peerIdSchema });

export const stopReplySchema = z.object({ type: z.literal('stopping'), pid: z.int().positive() });

export const errorJsonSchema = z.object({
  error: z.object({ code: z.enum(ControlErrorCodes), message: z.string(), candidates: z.array(z.string()).optional() }),
});

export const diffReplySchema = z.object({
  diff: z.string(),
  truncated: z.boolean(),
  /** The agent's description in Markdown, with its pictures as `data:` URLs by the targets of their links. */
  description: z.object({ text: z.string(), pictures: z.record(z.string(), z.string()) }).optional(),
});

export const pageLinkRequestSchema = z.strictObject({ write: z.boolean().default(false) });
export const pageLinkSchema = z.object({ url: z.url(), write: z.boolean() });
