import { z } from 'zod';
import { localApiCauseSchema } from '../protocol/causes.ts';
import { payerSchema } from '../protocol/mesh/hello.ts';
import { peerIdSchema } from '../protocol/values/ids.ts';
import { costUsdSchema, timestampSchema } from './task-json.ts';

/** The last reading of one usage window of a subscription. */
const quotaJsonSchema = z.object({
  agent: z.string(),
  /** The model family that the window covers, such as `opus`. Null if it covers all models. */
  family: z.string().nullable(),
  /** The window's length, if known. */
  minutes: z.int().nullable(),
  usedPercent: z.number(),
  resetsAt: timestampSchema,
  readAt: timestampSchema,
});
export type QuotaJson = z.infer<typeof quotaJsonSchema>;

/** A PC as it appears in the API and in `--json` output. */
export const peerJsonSchema = z.object({
  peer: peerIdSchema,
  name: z.string(),
  /** Whether this entry describes the PC that answered the request. */
  self: z.boolean(),
  specialties: z.array(z.string()),
  /** Maximum number of attempts that the PC runs at once. */
  capacity: z.int(),
  /** Number of attempts that the PC is running now. */
  running: z.int(),
  /** The executor that currently takes new work. Null if the PC has no agent. */
  executor: z.string().nullable(),
  /**
   * All of the PC's agents in order of preference. `until` says when an unavailable agent can work again. Empty if the
   * PC runs a version that does not report its agents. `paidBy` is absent if nobody pays, or if that is unknown.
   */
  agents: z
    .array(
      z.object({ name: z.string(), until: timestampSchema.nullable(), paidBy: payerSchema.shape.by.exactOptional() }),
    )
    .default([]),
  /** The name of the PC's sandbox. Null if agents run unconfined. */
  sandbox: z.string().nullable(),
  /** Set while the PC takes no work. `reason` is the cause as text, and `why` is the cause as structured data. */
  unavailable: z.object({ until: timestampSchema.nullable(), reason: z.string(), why: localApiCauseSchema }).nullable(),
  /**
   * Set if the PC cannot work on GitHub tasks. `reason` is the cause as text, and `why` is the cause as structured
   * data.
   */
  noGitHub: z.object({ reason: z.string(), why: localApiCauseSchema }).nullable(),
  /**
   * The checks that fail on this PC, and have passed on the PC `passesOn` with the same base commit. `error` may be
   * empty. Absent if there are none.
   */
  cannotTest: z
    .array(
      z.object({
        repository: z.string(),
        check: z.string(),
        error: z.string(),
        passesOn: peerIdSchema,
        until: timestampSchema,
      }),
    )
    .exactOptional(),
  /** Time since the last contact with the PC. 0 while it is connected. */
  lastSeenMs: z.number(),
  connected: z.boolean(),
  version: z.string(),
  /** The PC's agent costs for the current UTC day. Null if not reported. */
  spentTodayUsd: costUsdSchema,
  /** Absent until an agent with a subscription has run. */
  quotas: z.array(quotaJsonSchema).exactOptional(),
});
export type PeerJson = z.infer<typeof peerJsonSchema>;
