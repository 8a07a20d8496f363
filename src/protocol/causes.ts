import { z } from 'zod';
import { workMovedSchema } from './task/findings.ts';
import { extensible } from './values/bounds.ts';
import { wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { openEnum, openUnion } from './values/newer.ts';
import { modelSchema, nameSchema, serverSchema, specialtySchema, totalCostSchema } from './values/schemas.ts';

/**
 * The verbatim message of a service or tool, as held in the `said` fields. For display only, never used for decisions.
 */
const verbatimMessageSchema = z.string().max(Limits.line);

/**
 * The kinds of credentials for a model API. `plan` is the subscription that the `claude` CLI is logged in to. Each kind
 * needs a different fix when it is rejected.
 */
export const CredentialKinds = ['api-key', 'auth-token', 'oauth-token', 'plan', 'openai-key', 'codex-login'] as const;

/** Whether an agent's CLI has stored this kind of login, on one PC only. */
export const isStoredLogin = (kind: string): boolean => kind === 'plan' || kind === 'codex-login';

/** Why a model API rejects this PC's requests. `said` holds the API's error message. */
export const apiRefusalSchema = z.discriminatedUnion('code', [
  extensible({ code: z.literal('login-rejected'), login: openEnum(CredentialKinds), said: verbatimMessageSchema }),
  extensible({ code: z.literal('no-credit'), said: verbatimMessageSchema }),
  extensible({ code: z.literal('usage-limit'), said: verbatimMessageSchema }),
]);
export type ApiRefusal = z.infer<typeof apiRefusalSchema>;

/** Why this PC cannot work on a repository, permanently or temporarily. */
export const accessCauseSchema = z.discriminatedUnion('code', [
  extensible({ code: z.literal('no-token'), server: serverSchema.optional() }),
  extensible({ code: z.literal('token-rejected'), server: serverSchema.optional() }),
  /** The GitHub token lacks a required permission. */
  extensible({ code: z.literal('token-rights'), server: serverSchema.optional() }),
  extensible({ code: z.literal('rate-limit') }),
  /** This PC's clock is too far ahead of the forge's, or behind it if `aheadMs` is negative. */
  extensible({ code: z.literal('clock-skew'), aheadMs: z.int(), server: serverSchema.optional() }),
  /** The task is for another forge than the one that this PC names, which is `server`. */
  extensible({ code: z.literal('other-forge'), server: serverSchema }),
  /** The two `git-` codes apply to git servers other than GitHub. */
  extensible({ code: z.literal('git-login-rejected') }),
  extensible({ code: z.literal('git-read-only') }),
  extensible({ code: z.literal('certificate') }),
  /** The repository does not exist or this PC has no access. Servers respond the same way in both cases. */
  extensible({ code: z.literal('no-repository') }),
  extensible({ code: z.literal('unreachable') }),
  /** The repository is a local folder on a different PC. */
  extensible({ code: z.literal('other-pc') }),
  extensible({ code: z.literal('no-folder'), path: z.string().max(Limits.line) }),
  /** This PC lacks an executable that the repository's test command needs. */
  extensible({ code: z.literal('cannot-test'), command: z.string().max(Limits.line) }),
]);
export type AccessCause = z.infer<typeof accessCauseSchema>;

/** Faults of this PC itself. `said` holds the original error message. */
export const pcCauseSchema = z.discriminatedUnion('code', [
  extensible({ code: z.literal('no-git') }),
  extensible({ code: z.literal('no-ssh') }),
  extensible({ code: z.literal('no-sandbox'), said: verbatimMessageSchema }),
  /** `neededBytes` is set if the disk has filled up under an agent or its work: the next attempt needs that much space. */
  extensible({
    code: z.literal('disk-full'),
    said: verbatimMessageSchema,
    neededBytes: z.int().nonnegative().optional(),
  }),
  /** The operating system killed processes to free memory. */
  extensible({ code: z.literal('memory-full') }),
  /** The operating system denies something that every attempt needs. */
  extensible({ code: z.literal('system-error'), said: verbatimMessageSchema }),
  /** Another attempt is using this PC's mirror of the repository. */
  extensible({ code: z.literal('mirror-in-use') }),
  /** The agent exited within seconds on several tasks in a row. */
  extensible({ code: z.literal('agent-fails'), said: verbatimMessageSchema }),
]);

export const maxSuggestedFixes = 4;

const strictCauseSchema = z.discriminatedUnion('code', [
  ...apiRefusalSchema.options,
  ...accessCauseSchema.options,
  ...pcCauseSchema.options,
  /** The model API of this PC is down or unreachable. */
  extensible({ code: z.literal('api-down'), said: verbatimMessageSchema }),
  /**
   * The usage limit of one model family, such as `opus`. The account's other models still work. With `needsCredits`, the
   * subscription does not include the family, so the limit has no reset.
   */
  extensible({
    code: z.literal('model-limit'),
    family: modelSchema,
    said: verbatimMessageSchema,
    needsCredits: z.literal(true).optional(),
  }),
  /** No agent that this PC would use has the model that the task asks for. */
  extensible({ code: z.literal('no-model'), model: modelSchema }),
  /** It is outside the PC's `workingHours`. */
  extensible({ code: z.literal('off-hours') }),
  extensible({ code: z.literal('daily-budget'), budgetUsd: totalCostSchema }),
  extensible({ code: z.literal('mesh-budget'), budgetUsd: totalCostSchema, spentUsd: totalCostSchema }),
  /** The PC has no usable agent. `fixes` lists alternative ways for the user to set one up. */
  extensible({ code: z.literal('no-executor'), fixes: z.array(z.string().max(200)).max(maxSuggestedFixes) }),
  /** The peer is shutting down and handing over its work. */
  extensible({ code: z.literal('draining') }),
  /** A user has paused the peer. */
  extensible({ code: z.literal('paused') }),
  /** The task or its watch requires specialties that the peer does not offer. `missing` lists them. */
  extensible({
    code: z.literal('requires'),
    missing: z.array(specialtySchema).max(Limits.specialties),
    isByWatch: z.literal(true).optional(),
  }),
  /** The peer is configured to run no attempts. It only votes in elections. */
  extensible({ code: z.literal('no-capacity') }),
  /**
   * The peer has no free slot. If `running` is below `capacity`, the remaining slots are reserved by bids for other
   * tasks.
   */
  extensible({ code: z.literal('busy'), running: z.int().nonnegative(), capacity: z.int().positive() }),
  /**
   * This peer is too old for the task: the task record contains a value that only newer issue-mesh versions understand.
   */
  extensible({ code: z.literal('outdated') }),
  /** Another attempt has claimed the work, or has done it. `by` names its PC if that is out of reach. */
  extensible({ code: z.literal('claimed'), by: nameSchema.optional() }),
  /** The task's earlier work is out of reach, on `holder`. A handover never starts without that work. */
  extensible({
    code: z.literal('work-elsewhere'),
    holder: nameSchema.optional(),
    isHandover: z.literal(true).optional(),
  }),
  /** Only the PC `author` may take the task, because that PC has configured the test command to be run. */
  extensible({ code: z.literal('awaits-author'), author: nameSchema.optional() }),
  workMovedSchema,
  extensible({ code: z.literal('other') }),
  /** Placeholder for a cause that only newer versions know. */
  extensible({ code: z.literal('newer') }),
]);
/** Why a peer declines all work or one task: a code with its parameters. The display code turns it into text. */
export type Cause = z.infer<typeof strictCauseSchema>;
/** Forward-compatible schema: an unknown code is parsed as `newer`, and a malformed cause as `other`. */
export const causeSchema = openUnion<Cause>(strictCauseSchema, 'code', { code: 'newer' }).catch({ code: 'other' });

/**
 * Cause schema for clients of the local API. Unlike `causeSchema`, it discards the content of an unknown cause and
 * returns only the code `newer`.
 */
export const localApiCauseSchema = strictCauseSchema.catch({ code: 'newer' });

/** `family` is null for a limit of the whole account, and if the scope is unknown. */
export const usageLimitCause = (said: string, family: string | null): Cause =>
  family === null ? { code: 'usage-limit', said } : { code: 'model-limit', family, said };

/** A group of peers that decline a task for the same cause, `why`. */
export const declineGroupSchema = z.object({
  why: causeSchema,
  /** The earliest time at which the cause expires for one of these peers. */
  until: wallMsSchema.nullable(),
  /** Set if that peer only remembers the cause: when an attempt found it. */
  foundAt: wallMsSchema.exactOptional(),
  count: z.int().positive(),
  /** The names of all these peers, or empty if there are more than `Limits.declineNames`. */
  names: z.array(nameSchema).max(Limits.declineNames),
});
export type DeclineGroup = z.infer<typeof declineGroupSchema>;
/** Decline groups, sorted by the number of missing specialties, in ascending order. */
export const declineGroupsSchema = z.array(declineGroupSchema).max(Limits.declineGroups);

/** Maximum size of a `subject`. */
export const maxSubjectBytes = 160;

/**
 * Why tests did not pass although the change is not at fault. `code` has a row in `check-causes.ts`, unless a
 * later version has added it.
 */
export const testProblemSchema = extensible({ code: z.string().max(30), subject: z.string().max(maxSubjectBytes) });
export type TestProblem = z.infer<typeof testProblemSchema>;
