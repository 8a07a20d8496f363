import { z } from 'zod';
import { declineGroupSchema, knownCauseSchema } from '../protocol/causes.ts';
import { ResolutionStates } from '../protocol/resolution.ts';
import { commitIdSchema, peerIdSchema, taskIdSchema } from '../protocol/values/ids.ts';
import { Priorities, TriggerEvents } from '../protocol/values/names.ts';
import { Statuses } from './statuses.ts';

export const time = z.iso.datetime();
export const costUsd = z.number().nonnegative().nullable();

/** `newer`, here and below: something that only newer versions know. Nobody acts on it here. */
export const TaskStates = ['open', 'assigned', 'publishing', 'done', 'failed', 'cancelled', 'newer'] as const;

const bidJsonSchema = z.object({
  peer: peerIdSchema,
  /** 0 for a peer that declined. */
  score: z.number(),
  parts: z.record(z.string(), z.number()),
  /** Why it declined, as text and as data. */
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
  /** It has not failed: a person has taken its work over. */
  taken: z.literal(true).exactOptional(),
  /** A folder on the worker's PC with work that could not be saved as a checkpoint, or null. */
  keptIn: z.string().nullable(),
  /** The cost so far while the attempt runs. Null if the agent does not report it. */
  costUsd,
  /** What ran it, such as `codex`. Null while it runs, or if it is not known. */
  agent: z.string().nullable().default(null),
  /** The last model that the agent worked with. Absent if the agent does not say. */
  model: z.string().optional(),
  /** The part of `costUsd` that a reviewing agent has caused. `peer` is absent if it ran on the worker's PC. */
  review: z.object({ agent: z.string(), peer: peerIdSchema.optional(), costUsd: z.number().nonnegative() }).optional(),
  /** `finished`: the agent was done, and this work was ready to publish. */
  checkpoints: z.array(
    z.object({ commit: commitIdSchema, at: time, number: z.int().nullable(), finished: z.boolean() }),
  ),
});

const stallJsonSchema = z.discriminatedUnion('type', [
  /** Most of its electors are unreachable, so no decision is possible. */
  z.object({ type: z.literal('unreachable'), unreachable: z.int(), electors: z.int() }),
  /** No peer takes it. Peers are grouped by cause; those that lack the fewest required specialties come first. */
  z.object({
    type: z.literal('declined'),
    declined: z.array(declineGroupSchema.extend({ why: knownCauseSchema, until: time.nullable() })),
  }),
]);

const namedPeerSchema = z.object({ peer: peerIdSchema, name: z.string(), reachable: z.boolean() });

export const taskJsonSchema = z.object({
  id: taskIdSchema,
  key: z.string(),
  round: z.int(),
  /** The tasks of the previous round and of the newest later round, or null if unknown. */
  retryOf: taskIdSchema.nullable(),
  retriedAs: taskIdSchema.nullable(),
  title: z.string(),
  state: z.enum(TaskStates),
  /** Where it stands for a person: its `state`, and what has become of it since. */
  status: z.enum(Statuses),
  /** What a person has made of it since it ended, when, and who: a login on GitHub, or a PC. Absent if nothing. */
  resolution: z.object({ state: z.enum(ResolutionStates), at: time, by: z.string().nullable() }).exactOptional(),
  /** Why it failed or was cancelled. */
  reason: z.string().nullable(),
  /** The task that this one was cancelled in favour of. */
  duplicateOf: taskIdSchema.nullable(),
  priority: z.enum([...Priorities, 'newer']),
  repository: z.string(),
  /** The address of the issue or pull request that it is about; null for a prompt. */
  issueUrl: z.string().nullable(),
  requires: z.array(z.string()),
  requiresReason: z.string(),
  /** Whether only PCs with these specialties may take it. Otherwise they are preferred. */
  requiresExplicit: z.boolean(),
  submitter: peerIdSchema,
  /** The event on GitHub that started it. Null if a person submitted it. */
  trigger: z.object({ event: z.enum([...TriggerEvents, 'newer']), by: z.string(), at: time }).nullable(),
  createdAt: time,
  leader: peerIdSchema.nullable(),
  /** The current worker, or the last one. */
  worker: peerIdSchema.nullable(),
  /** The number of the current or last attempt. 0 before the first. */
  attempt: z.int(),
  electors: z.array(namedPeerSchema),
  /**
   * How many times its electorate has changed, and whether the last change had no majority, so that the task may fork.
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
      /** What a person did with the branch in a folder. Absent if it waits for that, or if there is a pull request. */
      branchState: z.enum(['merged', 'deleted']).exactOptional(),
      pullRequest: z
        .object({
          number: z.int(),
          url: z.string(),
          state: z.enum(['open', 'closed', 'merged']),
          /** As the watching peer last saw them. Null if there are none, or nobody watches the repository. */
          checks: z.enum(['running', 'passed', 'failed']).nullable(),
          review: z.enum(['approved', 'changes-requested']).nullable(),
          /** What only a person can do before it is merged. Absent if nothing is known. */
          waitsFor: z.string().exactOptional(),
          /** When a PC last saw it on GitHub, if that is long ago: it may have been merged since. Absent if it is not. */
          unknownSince: time.exactOptional(),
        })
        .nullable(),
      /** Whether the repository's test command passed, or null if none was run. */
      verified: z.boolean().nullable(),
      /**
       * Why the tests did not pass, if the change is not to blame. `code`: `fails-on-base`, `not-comparable`, `blocked-host`,
       * `local-service`, `hidden-path`, `missing-program` or `missing-version`.
       */
      testProblem: z.object({ code: z.string(), subject: z.string() }).exactOptional(),
      /** The agent that reviewed it before it was published, and how many remarks it had; null if it failed. */
      secondLook: z.object({ by: z.string(), remarks: z.int().nullable() }).exactOptional(),
    })
    .nullable(),
  /** What the agent must know to go on. Null if it asks nothing, or was answered. */
  question: z.string().nullable(),
  /** A person has said that nothing more is to be done. */
  dismissed: z.literal(true).exactOptional(),
  /** The question that it ended with, once somebody has answered. The work goes on as `retriedAs`. */
  answered: z.string().exactOptional(),
  /** Why it waits, as text and as data. */
  stalled: z.string().nullable(),
  waiting: stallJsonSchema.nullable(),
  /** A cancel requested at this peer waits for a majority of the electors. `adopt` withdraws it. */
  cancelPending: z.boolean(),
  /**
   * What `retry` would continue from, until when it is kept, and on which peers. Null if there is nothing. `finished`:
   * it can be published without running an agent.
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
  /** The task ended more than 30 days ago. Only its result is still known, so the empty fields are unknown. */
  pruned: z.literal(true).optional(),
});
export type TaskJson = z.infer<typeof taskJsonSchema>;
