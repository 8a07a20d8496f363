import { z } from 'zod';
import { causeSchema } from '../causes.ts';
import { extensible } from '../values/bounds.ts';
import { peerIdSchema, wallMsSchema } from '../values/ids.ts';
import { Limits } from '../values/limits.ts';
import { nameSchema, specialtySchema, sumSchema } from '../values/schemas.ts';
import { pollIdSchema } from '../watch.ts';
import { voucherSchema } from './member.ts';

/** The protocols that a program speaks. */
export interface Protocols {
  readonly lowest: number;
  readonly highest: number;
}

/** Within one protocol, unknown fields are ignored or passed on. */
export const protocols: Protocols = { lowest: 1, highest: 1 };

/** Two peers use the highest protocol that both speak. Null if there is none: then they refuse each other. */
export function commonProtocol(one: Protocols, other: Protocols): number | null {
  const common = Math.min(one.highest, other.highest);
  return common >= Math.max(one.lowest, other.lowest) ? common : null;
}

/** Why a peer takes no work for now. */
export const unavailableSchema = z.object({ until: wallMsSchema.nullable(), why: causeSchema });

/** A usage limit of an account, and when it ends. */
const limitSchema = z.object({ until: wallMsSchema, why: causeSchema });

/** The cost of a peer's agents on one day, in UTC. Days are counted from the epoch. */
export const daySpendSchema = z.object({ day: z.int().nonnegative(), usd: sumSchema });
export type DaySpend = z.infer<typeof daySpendSchema>;

/** What a peer gossips about itself, on change and at an interval. A higher seq is newer. */
export const advertSchema = extensible({
  peer: peerIdSchema,
  name: nameSchema,
  incarnation: z.int().nonnegative(),
  seq: z.int().nonnegative(),
  specialties: z.array(specialtySchema).max(Limits.specialties),
  capacity: z.int().min(0).max(1_000),
  running: z.int().nonnegative(),
  /** What runs agents there, and takes new work if there are several. */
  executor: z.string().max(100).nullable(),
  /**
   * All agents there, in the order in which they are used, and until when each rests. Absent if there is only one. It
   * must stay short: see `Limits.unknownFields`.
   */
  agents: z
    .array(z.object({ name: z.string().max(20), until: wallMsSchema.nullable() }))
    .max(16)
    .readonly()
    .optional(),
  /** What confines agents there. Null or absent if nothing does. */
  sandbox: z.string().max(100).nullable().optional(),
  unavailable: unavailableSchema.nullable(),
  /** Why it cannot do tasks from GitHub. Absent if it can. */
  noGitHub: causeSchema.optional(),
  /**
   * A hash of the account whose usage limits its agents share with other peers, and the limit that applies now, if any.
   * Absent if there is no such account.
   */
  account: z.object({ id: z.string().max(100), limit: limitSchema.nullable() }).optional(),
  /** It changes with every model call, so this change alone does not trigger an advert. */
  spentToday: daySpendSchema.optional(),
  /**
   * A hash of the peers that it is connected to, and itself. If all of them have the same one, nothing needs to be
   * gossiped. Absent in a large mesh, and in the first version.
   */
  circle: z.string().max(16).optional(),
  /** It passes on what people say while an agent works. Absent: an older version, which cannot store that. */
  notes: z.literal(true).optional(),
  /** The watched repositories that it can read. Absent if there are none. */
  polls: z.array(pollIdSchema).max(Limits.watches).readonly().optional(),
  version: z.string().max(50),
  /** By the sender's clock. Others compare it with their own, to detect clocks that are wrong. */
  sentAt: wallMsSchema,
  addresses: z.array(z.string().max(300)).max(16),
});
export type Advert = z.infer<typeof advertSchema>;

export const Roles = ['peer', 'client'] as const;

/** One process of a peer. Two of them with one identity are told apart by when they started. */
const runSchema = z.object({ startedAt: z.int().nonnegative(), host: z.string().max(100) });
export type ProcessInstance = z.infer<typeof runSchema>;

/**
 * The first frame on every link. A client has the mesh key, but it is never an elector or worker and sends no adverts.
 * It must be valid in every protocol that its sender speaks.
 */
export const helloSchema = extensible({
  /** The lowest protocol that the sender speaks. */
  protocol: z.int(),
  /** Every version sends it, except the first one, which speaks only one protocol. */
  highestProtocol: z.int().optional(),
  /** A newer role gets neither seats nor work. */
  role: z.enum(Roles).or(z.string().transform(() => 'client' as const)),
  advert: advertSchema,
  /** Of a client: the member that it belongs to. Absent: the PC has no identity yet, or it runs the first version. */
  voucher: voucherSchema.optional(),
  /** The sender's process. */
  run: runSchema.optional(),
  /** The last process with the receiver's identity that the sender has accepted. */
  met: runSchema.optional(),
});
export type Hello = z.infer<typeof helloSchema>;

/**
 * The part of a hello that every version reads, for ever: these fields keep their names and meanings, whatever else
 * changes. So a peer can say who it is even if the rest of its hello is not understood.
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

/** What a peer that speaks none of this program's protocols says of itself. */
export interface IncompatiblePeer extends Protocols {
  readonly role: string;
  /** Whether it leaves watched repositories to newer programs. The first version did not, and had no `highestProtocol`. */
  readonly givesWay: boolean;
  readonly name: string | null;
  readonly version: string | null;
  /** The watched repositories that it can read. */
  readonly polls: readonly string[];
}
