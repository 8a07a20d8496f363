import { z } from 'zod';
import { knownCauseSchema } from '../protocol/causes.ts';
import { peerIdSchema } from '../protocol/values/ids.ts';
import { costUsd, time } from './task-json.ts';

/** A PC as it appears in the API and in `--json` output. */
export const peerJsonSchema = z.object({
  peer: peerIdSchema,
  name: z.string(),
  self: z.boolean(),
  specialties: z.array(z.string()),
  capacity: z.int(),
  running: z.int(),
  /** The executor that currently takes new work. Null if the PC has no agent. */
  executor: z.string().nullable(),
  /**
   * All of the PC's agents in order of preference, each with the time until which it is unavailable. Empty for older
   * peers.
   */
  agents: z.array(z.object({ name: z.string(), until: time.nullable() })).default([]),
  /** Null if agents run unconfined. */
  sandbox: z.string().nullable(),
  unavailable: z.object({ until: time.nullable(), reason: z.string(), why: knownCauseSchema }).nullable(),
  /** Why the PC cannot work on GitHub tasks, as text and as data. Null if it can. */
  noGitHub: z.object({ reason: z.string(), why: knownCauseSchema }).nullable(),
  lastSeenMs: z.number(),
  connected: z.boolean(),
  version: z.string(),
  /** The PC's agent costs for the current UTC day. Null if not reported. */
  spentTodayUsd: costUsd,
});
export type PeerJson = z.infer<typeof peerJsonSchema>;
