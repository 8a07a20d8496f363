import { z } from 'zod';
import { causeSchema } from '../causes.ts';
import { extensible } from '../values/bounds.ts';
import { peerIdSchema, wallMsSchema } from '../values/ids.ts';
import { Limits } from '../values/limits.ts';
import { nameSchema, specialtySchema, totalCostSchema } from '../values/schemas.ts';
import { pollIdSchema } from '../watch.ts';
import { voucherSchema } from './member.ts';

/** An inclusive range of protocol versions. */
export interface ProtocolRange {
  readonly lowest: number;
  readonly highest: number;
}

/** The protocol versions that this release supports. Within one version, unknown fields are ignored or forwarded. */
export const supportedProtocols: ProtocolRange = { lowest: 1, highest: 1 };

/** Returns the highest protocol version that both peers support, or null if they must reject each other. */
export function negotiateProtocol(a: ProtocolRange, b: ProtocolRange): number | null {
  const common = Math.min(a.highest, b.highest);
  return common >= Math.max(a.lowest, b.lowest) ? common : null;
}

/** Why a peer currently takes no work. */
export const unavailableSchema = z.object({ until: wallMsSchema.nullable(), why: causeSchema });

/** A usage limit of an account, and when it ends. */
const usageLimitSchema = z.object({ until: wallMsSchema, why: causeSchema });

/** The cost of a peer's agents on one UTC day. `day` counts from the epoch. */
export const daySpendSchema = z.object({ day: z.int().nonnegative(), usd: totalCostSchema });
export type DaySpend = z.infer<typeof daySpendSchema>;

/** The status that a peer gossips about itself, on change and periodically. A higher `seq` is newer. */
export const advertSchema = extensible({
  peer: peerIdSchema,
  name: nameSchema,
  incarnation: z.int().nonnegative(),
  seq: z.int().nonnegative(),
  specialties: z.array(specialtySchema).max(Limits.specialties),
  capacity: z.int().min(0).max(1_000),
  running: z.int().nonnegative(),
  /** The peer's executor. If the peer has several, this is the executor that takes new work. */
  executor: z.string().max(100).nullable(),
  /**
   * All agents of the peer in order of use, each with the time until which it is unavailable. Absent if there is only
   * one agent. Must stay small: see `Limits.unknownFields`.
   */
  agents: z
    .array(z.object({ name: z.string().max(20), until: wallMsSchema.nullable() }))
    .max(16)
    .readonly()
    .optional(),
  /** Name of the sandbox that confines the peer's agents. Null or absent if there is none. */
  sandbox: z.string().max(100).nullable().optional(),
  unavailable: unavailableSchema.nullable(),
  /** Why the peer cannot work on GitHub tasks. Absent if it can. */
  noGitHub: causeSchema.optional(),
  /**
   * The account whose usage limits the peer's agents share with other peers: its hashed id and the active limit, if
   * any. Absent if there is no such account.
   */
  account: z.object({ id: z.string().max(100), limit: usageLimitSchema.nullable() }).optional(),
  /** Changes with every model call, so a change of this field alone does not trigger an advert. */
  spentToday: daySpendSchema.optional(),
  /**
   * Membership hash: covers the peer and all peers that it is connected to. If they all report the same hash, gossip is
   * unnecessary. Absent in a large mesh and in the first release.
   */
  circle: z.string().max(16).optional(),
  /** Set if the peer supports notes. Older versions omit it and cannot store notes. */
  notes: z.literal(true).optional(),
  /** The watched repositories that the peer can poll. Absent if there are none. */
  polls: z.array(pollIdSchema).max(Limits.watches).readonly().optional(),
  version: z.string().max(50),
  /** The sender's wall clock time. Receivers compare it with their own to detect clock skew. */
  sentAt: wallMsSchema,
  addresses: z.array(z.string().max(300)).max(16),
});
export type Advert = z.infer<typeof advertSchema>;

export const Roles = ['peer', 'client'] as const;

/** Identifies one process of a peer. The start time distinguishes two processes with the same identity. */
const processInstanceSchema = z.object({ startedAt: z.int().nonnegative(), host: z.string().max(100) });
export type ProcessInstance = z.infer<typeof processInstanceSchema>;

/**
 * The first frame on every connection. A hello must be valid in every protocol version that its sender supports. A
 * sender with the role `client` has the mesh key, but is never an elector or worker and sends no adverts.
 */
export const helloSchema = extensible({
  /** The lowest protocol version that the sender supports. */
  protocol: z.int(),
  /** Absent only from the first release, which supports a single protocol version. */
  highestProtocol: z.int().optional(),
  /** An unknown role is treated as a client, so the sender becomes neither elector nor worker. */
  role: z.enum(Roles).or(z.string().transform(() => 'client' as const)),
  advert: advertSchema,
  /** Proves which member a client belongs to. Absent if the PC has no identity yet or runs the first release. */
  voucher: voucherSchema.optional(),
  /** The sender's process. */
  run: processInstanceSchema.optional(),
  /** The last process with the receiver's identity that the sender accepted. */
  met: processInstanceSchema.optional(),
});
export type Hello = z.infer<typeof helloSchema>;

/**
 * The stable subset of a hello. These fields must keep their names and meanings in all versions, so that a peer can
 * identify itself even if the rest of its hello is not understood.
 */
export const introductionSchema = z.object({
  protocol: z.int(),
  highestProtocol: z.int().optional().catch(undefined),
  role: z.string().catch('peer'),
  advert: z
    .object({
      name: nameSchema.nullable().catch(null),
      version: z.string().max(50).nullable().catch(null),
      polls: z.array(pollIdSchema).max(Limits.watches).readonly().catch([]),
    })
    .catch({ name: null, version: null, polls: [] }),
});

/** The introduction of a peer that shares no protocol version with this peer. */
export interface IncompatiblePeer extends ProtocolRange {
  readonly role: string;
  /**
   * Whether the peer yields polling of watched repositories to newer versions. False for the first release, which sent
   * no `highestProtocol`.
   */
  readonly givesWay: boolean;
  readonly name: string | null;
  readonly version: string | null;
  /** The watched repositories that the peer can poll. */
  readonly polls: readonly string[];
}
