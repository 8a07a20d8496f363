import { z } from 'zod';
import { declineGroupSchema, localApiCauseSchema } from '../protocol/causes.ts';
import { TakeoverWaits } from '../protocol/coordination/takeover.ts';
import { PartStates } from '../protocol/parts/status.ts';
import { ResolutionStates } from '../protocol/resolution.ts';
import { oldFailuresSchema, resultDetailsSchema } from '../protocol/result-details.ts';
import { resultFactsShape } from '../protocol/result-facts.ts';
import { commitIdSchema, peerIdSchema, taskIdSchema } from '../protocol/values/ids.ts';
import { Priorities, TriggerEvents } from '../protocol/values/names.ts';
import { MergeWaits } from '../protocol/watching/merging.ts';
import { Statuses } from './task/statuses.ts';

export const timestampSchema = z.iso.datetime();
export const costUsdSchema = z.number().nonnegative().nullable();

/**
 * The states of a task. In every enum of this file, `newer` stands for a value that only a newer version of issue-mesh
 * knows.
 */
export const TaskStates = ['open', 'assigned', 'publishing', 'done', 'failed', 'cancelled', 'newer'] as const;

const declineJsonSchema = z.object({
  why: localApiCauseSchema,
  until: timestampSchema.nullable(),
  /** Set if the PC only remembers the cause: when an attempt found it. The PC tries again at `until`. */
  foundAt: timestampSchema.exactOptional(),
});

const bidJsonSchema = z.object({
  peer: peerIdSchema,
  /** Higher is better. 0 if the peer declined the task. */
  score: z.number(),
  /** The components of the score, by name. */
  parts: z.record(z.string(), z.number()),
  /** Why the peer declined, as text. `decline` has the same reason as structured data. */
  declined: z.string().nullable(),
  decline: declineJsonSchema.nullable(),
});
export type BidJson = z.infer<typeof bidJsonSchema>;

const attemptJsonSchema = z.object({
  number: z.int(),
  worker: peerIdSchema,
  startedAt: timestampSchema,
  endedAt: timestampSchema.nullable(),
  /**
   * How the attempt ended, or null while it runs: `done`, `failed`, `lapsed` (the worker was lost), `refused`, `quota`
   * (a usage limit was reached), `drained` (interrupted by a shutdown) or `stopped`.
   */
  outcome: z.string().nullable(),
  reason: z.string().nullable(),
  /** `reason` as structured data, if the outcome is `refused` or `quota`. */
  why: localApiCauseSchema.exactOptional(),
  /** Set if a user took the work over from the agent. The attempt then does not count as failed. */
  taken: z.literal(true).exactOptional(),
  /**
   * The folder on the worker's PC that holds work which could not be saved as a checkpoint. Null if there is no such
   * work.
   */
  keptIn: z.string().nullable(),
  /** The attempt's cost, or its cost so far if it is still running. Null if the agent does not report costs. */
  costUsd: costUsdSchema,
  /** The executor that ran the attempt, such as `codex`. Null while the attempt runs, or if unknown. */
  agent: z.string().nullable().default(null),
  /** The last model that the agent used. Absent if the agent does not report it. */
  model: z.string().optional(),
  /** Present if the task came with a conversation, and its agent had to start a new one. */
  lostSession: z.literal(true).optional(),
  /** Present if a subscription has billed some calls as extra usage. `costUsd` has their estimated cost. */
  extraUsage: z.literal(true).optional(),
  /** Present if the agent has ended with a question or a message, and has changed no file. */
  unchanged: z.literal(true).optional(),
  /** Present if the peer has resolved a conflict by itself, and no agent has run. */
  noAgent: z.literal(true).optional(),
  /** Present if `agent` has had no turn, as when the attempt only tests or publishes the work of another attempt. */
  noTurn: z.literal(true).optional(),
  /** Present if the finished work changes only workflows. `peer retry --allow-workflows` publishes it. */
  onlyWorkflows: z.literal(true).optional(),
  /** How often the agent was started, if more than once. Each repair of failing checks is another run. */
  runs: z.int().optional(),
  /** The tokens that the agents' models have read and written. Absent if they do not report that. */
  tokens: z.int().optional(),
  /** What the agent did last in a run that has failed, oldest first. `count` says how often the run has done that. */
  lastActions: z.array(z.object({ text: z.string(), count: z.int() })).optional(),
  /** The reviewing agent's share of `costUsd`. `peer` is absent if the review ran on the worker's PC. */
  review: z.object({ agent: z.string(), peer: peerIdSchema.optional(), costUsd: z.number().nonnegative() }).optional(),
  /** The attempt's saved progress. `finished` is true if the agent was done and the checkpoint was ready to publish. */
  checkpoints: z.array(
    z.object({ commit: commitIdSchema, at: timestampSchema, number: z.int().nullable(), finished: z.boolean() }),
  ),
});

const stallJsonSchema = z.discriminatedUnion('type', [
  /**
   * A majority of the task's electors is unreachable, so no decision is possible. `unreachable` and `electors` are
   * counts.
   */
  z.object({
    type: z.literal('unreachable'),
    unreachable: z.int(),
    electors: z.int(),
    /** Set if this PC has finished the work, and only needs the permission to publish it. */
    isFinishedHere: z.literal(true).exactOptional(),
    /**
     * What this PC waits for before it takes the task over by itself. `free-slot`, `first-poll`, `git-server` and
     * `claimed` end without a person. Absent if no peer runs on this PC, or if one of two electors continues anyway.
     */
    takeover: z.enum(TakeoverWaits).exactOptional(),
  }),
  /**
   * Every peer has declined the task. `declined` groups the peers by cause. Groups whose peers lack the fewest required
   * specialties come first.
   */
  z.object({
    type: z.literal('declined'),
    declined: z.array(declineGroupSchema.extend(declineJsonSchema.shape)),
    /** Set if no running PC has the required specialties: the names of the PCs that are off, and have them. */
    absentPcs: z.array(z.string()).exactOptional(),
  }),
]);

const namedPeerSchema = z.object({ peer: peerIdSchema, name: z.string(), reachable: z.boolean() });

/** The lines that a change adds and deletes, compared with its base branch. */
const changeSizeSchema = z.object({ additions: z.int().nonnegative(), deletions: z.int().nonnegative() });
export type ChangeSize = z.infer<typeof changeSizeSchema>;

const pullJsonSchema = z.object({
  number: z.int(),
  url: z.string(),
  state: z.enum(['open', 'closed', 'merged']),
  /** The CI status at the last poll. Null if there are no checks, or before the first poll. */
  checks: z.enum(['running', 'passed', 'failed']).nullable(),
  review: z.enum(['approved', 'changes-requested']).nullable(),
  /** A user action that is required before the merge. Absent if none is known. */
  waitsFor: z.string().exactOptional(),
  /** When a PC last polled the pull request. Present only if that poll is so old that `state` may be stale. */
  unknownSince: timestampSchema.exactOptional(),
  /** The head commit at the last poll. Absent if no PC has polled the pull request since this task pushed. */
  head: commitIdSchema.exactOptional(),
  /** The first digits of the base branch's tip. A verdict with another `base` is old. */
  base: z.string().exactOptional(),
  /** The size of the whole pull request at the last poll. Absent if the forge has not told it. */
  size: changeSizeSchema.exactOptional(),
  /** What the merge waits for. */
  merge: z.enum(MergeWaits).exactOptional(),
  /** The exact cause behind `merge`. The OpenAPI document lists the values, and later versions may add more. */
  mergeReason: z.string().exactOptional(),
  /** Set if the pull request will be merged without a person. 1 is the next to be merged into its base branch. */
  placeInLine: z.int().exactOptional(),
  /** Set if a person has approved the merge, and only the mesh has changed the pull request since. */
  mergeApproved: z.literal(true).exactOptional(),
  /** Set if a person has asked for a change, and no task works on it yet. */
  requestWaiting: z.literal(true).exactOptional(),
  /** Set if a person has stopped the follow-ups. */
  stopped: z.literal(true).exactOptional(),
  /** Set if it was opened as `Part of #N`, and so leaves its issue open. */
  partial: z.literal(true).exactOptional(),
});
export type PullJson = z.infer<typeof pullJsonSchema>;

const partJsonSchema = z.object({
  /** Its position in the plan, from 1. */
  number: z.int(),
  title: z.string(),
  specialties: z.array(z.string()),
  /** The numbers of the parts that must be done first. */
  after: z.array(z.int()),
  /** The number of its own issue. Null if it has none yet, or if the poller has not told this PC. */
  issue: z.int().nullable(),
  /** `ended`: it is over without a merge, and a person must decide. `skipped`: they have given it up. */
  state: z.enum(PartStates),
});
export type PartJson = z.infer<typeof partJsonSchema>;

const partsJsonSchema = z.object({
  /** `approved`: no poller has opened their issues yet. `closed`: the parent's issue is closed. */
  state: z.enum(['proposed', 'approved', 'running', 'stopped', 'closed']),
  list: z.array(partJsonSchema),
  /** Of a proposal: the budget that each part and the last agent would get. Null means the default budget. */
  budgetUsd: costUsdSchema.exactOptional(),
});
export type PartsJson = z.infer<typeof partsJsonSchema>;

/** A task as it appears in the API and in `--json` output. */
export const taskJsonSchema = z.object({
  id: taskIdSchema,
  key: z.string(),
  /** Set while commands find this task by its issue: `7`, or `acme/shop#7` if the mesh knows several repositories. */
  reference: z.string().exactOptional(),
  /** Starts at 1 and increases each time a task with the same `key` is resubmitted. */
  round: z.int(),
  /** The id of the task that this task retries. Null if there is none or it is unknown. */
  retryOf: taskIdSchema.nullable(),
  /** The id of the newest retry of this task. Null if there is none or it is unknown. */
  retriedAs: taskIdSchema.nullable(),
  title: z.string(),
  state: z.enum(TaskStates),
  /** The user-facing status: `state` combined with what happened afterwards, such as a merge. */
  status: z.enum(Statuses),
  /**
   * How and when a user resolved the task after it ended. `by` is a GitHub login or a PC name. Absent if unresolved.
   */
  resolution: z
    .object({ state: z.enum(ResolutionStates), at: timestampSchema, by: z.string().nullable() })
    .exactOptional(),
  /** Why the task failed or was cancelled. */
  reason: z.string().nullable(),
  /** The task that this task duplicates, if it was cancelled for that reason. */
  duplicateOf: taskIdSchema.nullable(),
  priority: z.enum([...Priorities, 'newer']),
  repository: z.string(),
  /** The URL of the task's issue or pull request. Null for a free-text task. */
  issueUrl: z.string().nullable(),
  /** The branch that the task adds to, and the number of its pull request. Absent if the task makes a new branch. */
  continues: z.object({ branch: z.string(), pullRequest: z.int().nullable() }).exactOptional(),
  /** Set if only the PC `peer` may take the task, to run its test command with the id `command`. */
  author: z.object({ peer: peerIdSchema, command: z.int() }).exactOptional(),
  /** Set on a retry that only runs the tests, unless they blame the change. */
  isRetest: z.literal(true).exactOptional(),
  /** Set if the task was submitted with `--verify`. */
  hasVerifyCommand: z.literal(true).exactOptional(),
  requires: z.array(z.string()),
  /** Why the task needs these specialties. */
  requiresReason: z.string(),
  /** If true, only PCs with the specialties in `requires` may take the task. If false, those PCs are only preferred. */
  requiresExplicit: z.boolean(),
  submitter: peerIdSchema,
  /** The GitHub event that started the task. Null if a user submitted it. */
  trigger: z.object({ event: z.enum([...TriggerEvents, 'newer']), by: z.string(), at: timestampSchema }).nullable(),
  createdAt: timestampSchema,
  /** When the task was cancelled. Absent for a duplicate and for a pruned task. */
  cancelledAt: timestampSchema.exactOptional(),
  leader: peerIdSchema.nullable(),
  /** The current worker, or the last one. */
  worker: peerIdSchema.nullable(),
  /** The number of the current or last attempt. 0 before the first. */
  attempt: z.int(),
  electors: z.array(namedPeerSchema),
  /**
   * The version of the task's set of electors. `number` counts the changes. `forced` means that the last change was
   * made without a majority, so two peers may both work on the task.
   */
  generation: z.object({ number: z.int(), forced: z.boolean() }),
  /** Set if the task continues work that a person has replied to. At equal priority, such a task starts first. */
  isReply: z.literal(true).exactOptional(),
  /** The model that the task asks for. Each attempt has the model that has run. */
  model: z.string().exactOptional(),
  /** The model of the conversation that a person has handed over. That agent uses it, unless the task has a `model`. */
  handoverModel: z.object({ agent: z.string(), name: z.string() }).exactOptional(),
  /** Set with `generation.forced` if claims at the git server keep two peers from both working on the task. */
  usesClaims: z.literal(true).exactOptional(),
  bids: z.array(bidJsonSchema),
  attempts: z.array(attemptJsonSchema),
  /** What attempts have cost that `attempts` lacks, as after two PCs have continued the task apart. Part of `costUsd`. */
  discardedCosts: z
    .array(
      z.object({
        worker: peerIdSchema,
        attempt: z.int(),
        at: timestampSchema,
        agent: z.string().nullable(),
        costUsd: z.number().nonnegative(),
      }),
    )
    .exactOptional(),
  /** The total cost of all attempts. Null if no attempt reported a cost. */
  costUsd: costUsdSchema,
  budgetUsd: costUsdSchema,
  progress: z.object({ at: timestampSchema, text: z.string(), costUsd: costUsdSchema }).nullable(),
  result: z
    .object({
      branch: z.string(),
      commit: commitIdSchema.nullable(),
      /**
       * Whether the user merged or deleted the branch in a local repository. Absent while the branch is open, or if
       * there is a pull request.
       */
      branchState: z.enum(['merged', 'deleted']).exactOptional(),
      pullRequest: pullJsonSchema.nullable(),
      /** The size of a branch that has no pull request. Absent if unknown. */
      size: changeSizeSchema.exactOptional(),
      ...resultFactsShape,
      /** The PC that has run the checks, if that is not `worker`. */
      tester: peerIdSchema.exactOptional(),
      /** Stands for the configured test commands of the PC that has ended the task. Absent if there are none. */
      commandsDigest: z.int().exactOptional(),
      /** Set with `testProblem` while every PC that has tested this work is known to be unfit for the repository. */
      isFromUnfitPc: z.literal(true).exactOptional(),
      /** What the result has no room for. It is only shown, and no rule may decide on it. */
      details: resultDetailsSchema.exactOptional(),
      oldFailures: oldFailuresSchema.exactOptional(),
      /**
       * Present if the result ignores what a person has asked for on a PC that was out of reach. `cancel`: the task was
       * cancelled there. `notes`: the messages that no agent has received.
       */
      overruled: z.object({ cancel: z.boolean(), notes: z.array(z.string()) }).exactOptional(),
    })
    .nullable(),
  /** The agent's open question. Null if it asked none, or if the question was answered. */
  question: z.string().nullable(),
  /** The agent's whole plan, in Markdown. It waits for approval while `question` is set. */
  plan: z.string().exactOptional(),
  /** The parts of the task's plan, or those that its `order` is about. */
  parts: partsJsonSchema.exactOptional(),
  /** Set if the task starts no agent, and only carries a person's command about the parts of its issue to the poller. */
  order: z.enum(['approve', 'stop', 'resume', 'seen']).exactOptional(),
  /** Set if the task works on the part with this `number` of the issue `parent`. */
  part: z.object({ parent: z.int(), number: z.int() }).exactOptional(),
  /** Set if the task looks for what the parts of its issue have missed. */
  afterParts: z.literal(true).exactOptional(),
  /**
   * The agent's last message, in Markdown: its report, its answer, or its question with all that leads to it. For a
   * branch without a pull request, the agent's description comes first.
   */
  summary: z.string().exactOptional(),
  /** Set if a user has marked the task as needing no further work. */
  dismissed: z.literal(true).exactOptional(),
  /**
   * The agent's question (not the answer). Set once a user has answered. The work continues in the task `retriedAs`.
   */
  answered: z.string().exactOptional(),
  /** The reason why the task is waiting, as text. `waiting` has the same reason as structured data. */
  stalled: z.string().nullable(),
  waiting: stallJsonSchema.nullable(),
  /**
   * Whether a cancellation requested at this peer still waits for a majority of the electors. `peer adopt` withdraws
   * the request.
   */
  cancelPending: z.boolean(),
  /** Set if the task was cancelled, and a PC that is out of reach cannot learn that from the git server yet. */
  isCancelUnclaimed: z.literal(true).exactOptional(),
  /**
   * The saved work that `peer retry` would continue from, or null. `peers` lists the peers that store the work, and
   * `until` is its expiry time. `finished` means that the work can be published without running an agent.
   */
  keptWork: z.object({ finished: z.boolean(), until: timestampSchema, peers: z.array(namedPeerSchema) }).nullable(),
  /** Set if the task was cancelled with saved work. `peer diff` and `peer checkout` get that work until this time. */
  stoppedWorkUntil: timestampSchema.exactOptional(),
  /**
   * The messages that people have sent to the task's agent, oldest first. Absent if there are none. Unlike `history`, this
   * list loses no entry. Only `key` is known if a PC with the first release has stored the task.
   */
  notes: z
    .array(
      z.object({
        key: z.string(),
        /** The author's login. Null for a message from a terminal or the web page. */
        by: z.string().nullable().exactOptional(),
        at: timestampSchema.exactOptional(),
        text: z.string().exactOptional(),
      }),
    )
    .exactOptional(),
  history: z.array(
    z.object({
      at: timestampSchema,
      event: z.string(),
      detail: z.string(),
      by: peerIdSchema,
      /** Null if the event is not about an attempt. */
      attempt: z.int().nullable(),
    }),
  ),
  /**
   * Set if the task was pruned, usually 30 days after it ended. Only its result is retained, so empty fields mean
   * "unknown".
   */
  pruned: z.literal(true).optional(),
});
export type TaskJson = z.infer<typeof taskJsonSchema>;
