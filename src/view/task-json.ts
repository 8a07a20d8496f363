import { z } from 'zod';
import { declineGroupSchema, knownCauseSchema } from '../protocol/causes.ts';
import { ResolutionStates } from '../protocol/resolution.ts';
import { commitIdSchema, peerIdSchema, taskIdSchema } from '../protocol/values/ids.ts';
import { Priorities, TriggerEvents } from '../protocol/values/names.ts';
import { Statuses } from './statuses.ts';

export const time = z.iso.datetime();
export const costUsd = z.number().nonnegative().nullable();

/** `newer`, here and below, stands for a value that only newer versions know. This version never acts on it. */
export const TaskStates = ['open', 'assigned', 'publishing', 'done', 'failed', 'cancelled', 'newer'] as const;

const bidJsonSchema = z.object({
  peer: peerIdSchema,
  /** 0 for a peer that declined. */
  score: z.number(),
  parts: z.record(z.string(), z.number()),
  /** Why the peer declined, as text (`declined`) and as data (`decline`). */
  declined: z.string().nullable(),
  decline: z.object({ why: knownCauseSchema, until: time.nullable() }).nullable(),
});
export type BidJson = z.infer<typeof bidJsonSchema>;

const attemptJsonSchema = z.object({
  number: z.int(),
  worker: peerIdSchema,
  startedAt: time,
  endedAt: time.nullable(),
  /** `done`, `failed`, `lapsed`, `refused`, `quota`, `drained` or `stopped`; null while the attempt runs. */
  outcome: z.string().nullable(),
  reason: z.string().nullable(),
  /** Set if a user took over the work. Such an attempt has not failed. */
  taken: z.literal(true).exactOptional(),
  /** A folder on the worker's PC with work that could not be saved as a checkpoint, or null. */
  keptIn: z.string().nullable(),
  /** The cost so far while the attempt runs. Null if the agent does not report it. */
  costUsd,
  /** The executor that ran the attempt, such as `codex`. Null while the attempt runs, or if unknown. */
  agent: z.string().nullable().default(null),
  /** The last model that the agent used. Absent if the agent does not report it. */
  model: z.string().optional(),
  /** The reviewing agent's share of `costUsd`. `peer` is absent if the review ran on the worker's PC. */
  review: z.object({ agent: z.string(), peer: peerIdSchema.optional(), costUsd: z.number().nonnegative() }).optional(),
  /** `finished`: the agent was done, and this work was ready to publish. */
  checkpoints: z.array(
    z.object({ commit: commitIdSchema, at: time, number: z.int().nullable(), finished: z.boolean() }),
  ),
});

const stallJsonSchema = z.discriminatedUnion('type', [
  /** A majority of the task's electors is unreachable, so no decision is possible. */
  z.object({ type: z.literal('unreachable'), unreachable: z.int(), electors: z.int() }),
  /**
   * No peer accepts the task. Peers are grouped by cause, and groups that lack the fewest required specialties come
   * first.
   */
  z.object({
    type: z.literal('declined'),
    declined: z.array(declineGroupSchema.extend({ why: knownCauseSchema, until: time.nullable() })),
  }),
]);

const namedPeerSchema = z.object({ peer: peerIdSchema, name: z.string(), reachable: z.boolean() });

/** A task as it appears in the API and in `--json` output. */
export const taskJsonSchema = z.object({
  id: taskIdSchema,
  key: z.string(),
  round: z.int(),
  /** The tasks of the previous round and of the newest later round, or null if unknown. */
  retryOf: taskIdSchema.nullable(),
  retriedAs: taskIdSchema.nullable(),
  title: z.string(),
  state: z.enum(TaskStates),
  /** The user-facing status: `state` combined with what happened afterwards, such as a merge. */
  status: z.enum(Statuses),
  /** How a user resolved the task after it ended, and when. `by` is a GitHub login or a PC. Absent if unresolved. */
  resolution: z.object({ state: z.enum(ResolutionStates), at: time, by: z.string().nullable() }).exactOptional(),
  /** Why the task failed or was cancelled. */
  reason: z.string().nullable(),
  /** The task that this task duplicates, if it was cancelled for that reason. */
  duplicateOf: taskIdSchema.nullable(),
  priority: z.enum([...Priorities, 'newer']),
  repository: z.string(),
  /** The URL of the task's issue or pull request. Null for a prompt. */
  issueUrl: z.string().nullable(),
  requires: z.array(z.string()),
  requiresReason: z.string(),
  /** Whether only PCs with the `requires` specialties may take the task. Otherwise such PCs are merely preferred. */
  requiresExplicit: z.boolean(),
  submitter: peerIdSchema,
  /** The GitHub event that started the task. Null if a user submitted it. */
  trigger: z.object({ event: z.enum([...TriggerEvents, 'newer']), by: z.string(), at: time }).nullable(),
  createdAt: time,
  leader: peerIdSchema.nullable(),
  /** The current worker, or the last one. */
  worker: peerIdSchema.nullable(),
  /** The number of the current or last attempt. 0 before the first. */
  attempt: z.int(),
  electors: z.array(namedPeerSchema),
  /**
   * `number` counts the electorate changes. `forced` means that the last change had no majority, so the task may fork.
   */
  generation: z.object({ number: z.int(), forced: z.boolean() }),
  bids: z.array(bidJsonSchema),
  attempts: z.array(attemptJsonSchema),
  /** The total of all attempts. Null if none was reported. */
  costUsd,
  budgetUsd: costUsd,
  progress: z.object({ at: time, text: z.string(), costUsd }).nullable(),
  result: z
    .object({
      branch: z.string(),
      commit: commitIdSchema.nullable(),
      /**
       * What the user did with the branch in a local folder. Absent while the branch is open, or if there is a pull
       * request.
       */
      branchState: z.enum(['merged', 'deleted']).exactOptional(),
      pullRequest: z
        .object({
          number: z.int(),
          url: z.string(),
          state: z.enum(['open', 'closed', 'merged']),
          /**
           * Checks and review as last seen by the watching peer. Null if there are none, or if the repository is not
           * watched.
           */
          checks: z.enum(['running', 'passed', 'failed']).nullable(),
          review: z.enum(['approved', 'changes-requested']).nullable(),
          /** A user action that is required before the merge. Absent if none is known. */
          waitsFor: z.string().exactOptional(),
          /**
           * When a PC last saw the pull request on GitHub. Present only if that was long ago, so the state may be
           * stale.
           */
          unknownSince: time.exactOptional(),
        })
        .nullable(),
      /** Whether the repository's test command passed, or null if none was run. */
      verified: z.boolean().nullable(),
      /**
       * Why the tests did not pass, if the change is not at fault. `code` is `fails-on-base`, `not-comparable`,
       * `blocked-host`, `local-service`, `hidden-path`, `missing-program` or `missing-version`.
       */
      testProblem: z.object({ code: z.string(), subject: z.string() }).exactOptional(),
      /** The agent review before publishing: the reviewer, and its number of remarks (null if the review failed). */
      secondLook: z.object({ by: z.string(), remarks: z.int().nullable() }).exactOptional(),
    })
    .nullable(),
  /** The agent's open question. Null if it asked none, or if the question was answered. */
  question: z.string().nullable(),
  /** Set if a user has marked the task as needing no further work. */
  dismissed: z.literal(true).exactOptional(),
  /** The question that the task ended with, once it has been answered. The work continues as `retriedAs`. */
  answered: z.string().exactOptional(),
  /** Why the task is waiting, as text (`stalled`) and as data (`waiting`). */
  stalled: z.string().nullable(),
  waiting: stallJsonSchema.nullable(),
  /**
   * Whether a cancel requested at this peer is waiting for a majority of the electors. `adopt` withdraws the request.
   */
  cancelPending: z.boolean(),
  /**
   * The saved work that `retry` would continue from, its expiry, and the peers that hold it. Null if there is none.
   * `finished` means that it can be published without running an agent.
   */
  keptWork: z.object({ finished: z.boolean(), until: time, peers: z.array(namedPeerSchema) }).nullable(),
  history: z.array(
    z.object({
      at: time,
      event: z.string(),
      detail: z.string(),
      by: peerIdSchema,
      /** Null if the event is not about an attempt. */
      attempt: z.int().nullable(),
    }),
  ),
  /** Set if the task ended more than 30 days ago. Only its result is retained, so empty fields mean "unknown". */
  pruned: z.literal(true).optional(),
});
export type TaskJson = z.infer<typeof taskJsonSchema>;
