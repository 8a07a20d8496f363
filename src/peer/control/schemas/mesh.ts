import { z } from 'zod';

export const invitationSchema = z.object({ mesh: z.string(), code: z.string(), until: z.iso.datetime() });

export const pendingSettingSchema = z.object({
  /** A setting of config.json, or `specialist`. */
  setting: z.string(),
  /** The name of a specialist. */
  subject: z.string().nullable(),
  /** The option of `peer start` that overrides the setting, also after `peer restart`. */
  flag: z.string().nullable(),
  /** The command that applies the edit. */
  command: z.string(),
});

export const settingsReloadSchema = z.object({
  /** Why this PC's files are not in effect. */
  problem: z.string().nullable(),
  /** The ids of the PCs that have this PC's shared settings now. */
  reached: z.array(z.string()),
  /** The `meshDailyBudgetUsd` that binds this PC, if another PC has set it. */
  meshBudget: z.object({ usd: z.number(), pc: z.string() }).nullable(),
  /** The edits since the peer's start that do not apply yet. Absent if the peer cannot tell. */
  pending: z.array(pendingSettingSchema).exactOptional(),
});

export const membersSchema = z.object({
  mesh: z.string(),
  /** True if the mesh key alone is enough to join, without an invitation. */
  isOpen: z.boolean(),
  members: z.array(
    z.object({
      peer: z.string(),
      name: z.string(),
      /** `here` is this PC, `on` is online and `off` is offline. A `removed` PC needs a new invitation to rejoin. */
      state: z.enum(['here', 'on', 'off', 'removed']),
      /** Name of the PC that invited or removed this member. Null if the member joined with the mesh key. */
      by: z.string().nullable(),
      /** When the member was invited or removed. */
      at: z.iso.datetime().nullable(),
    }),
  ),
});
export type MembersJson = z.infer<typeof membersSchema>;

/**
 * Names the member to remove. If `name` is null, the request only rotates the mesh key, which invalidates all join
 * codes.
 */
export const removalRequestSchema = z.strictObject({ name: z.string().nullable() });

export const removalResultSchema = z.object({
  /** Name of the removed PC. Null if only the mesh key was rotated. */
  removed: z.string().nullable(),
  /** Names of the PCs that have not received the change. Absent if there are none. */
  unreached: z.array(z.string()).exactOptional(),
  /**
   * The remaining members, except this PC. `by` names the member's inviter. It is null if this PC invited the member,
   * or nobody did.
   */
  members: z.array(z.object({ name: z.string(), by: z.string().nullable() })),
  /** The error message from saving the change on this PC, or null if the change was saved. */
  unsaved: z.string().nullable(),
  /** Watched repositories that the removed PC added or last configured. The mesh keeps watching them. */
  watches: z.array(z.string()).default([]),
  /** A version string: the issue-mesh version that this PC runs. Null unless the removed PC rolled that version out. */
  program: z.string().nullable().default(null),
});

export const UpdateStates = ['updated', 'waiting', 'updating', 'failed'] as const;

export const updateRequestSchema = z.strictObject({ hash: z.string(), version: z.string() });

/**
 * The progress of a rollout. A PC's `state` is null if it does not accept updates, for example because its version is
 * too old.
 */
export const rolloutSchema = z.object({
  pcs: z.array(z.object({ peer: z.string(), name: z.string(), state: z.enum(UpdateStates).nullable() })),
  /** Names of the PCs that are offline now but were seen in the last 30 days. */
  off: z.array(z.string()),
});
export type RolloutJson = z.infer<typeof rolloutSchema>;
