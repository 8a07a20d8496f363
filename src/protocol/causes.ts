import { z } from 'zod';
import { extensible } from './values/bounds.ts';
import { wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { orNewer, wordOf } from './values/newer.ts';
import { nameSchema, specialtySchema, sumSchema } from './values/schemas.ts';

/** What a service or tool answered, verbatim. Shown to people, never used for decisions. */
const said = z.string().max(Limits.line);

/** The credentials an agent can use for its model. Each needs a different fix when it is rejected. */
export const Logins = ['api-key', 'auth-token', 'oauth-token', 'plan', 'openai-key', 'codex-login'] as const;

/** Why a model's API refuses this PC. */
export const apiRefusalSchema = z.discriminatedUnion('code', [
  extensible({ code: z.literal('login-rejected'), login: wordOf(Logins), said }),
  extensible({ code: z.literal('no-credit'), said }),
  extensible({ code: z.literal('usage-limit'), said }),
]);
export type ApiRefusal = z.infer<typeof apiRefusalSchema>;

/** Why this PC cannot work on a repository, at all or for now. */
export const accessCauseSchema = z.discriminatedUnion('code', [
  extensible({ code: z.literal('no-token') }),
  extensible({ code: z.literal('token-rejected') }),
  extensible({ code: z.literal('token-rights') }),
  extensible({ code: z.literal('rate-limit') }),
  /** For git servers other than GitHub. */
  extensible({ code: z.literal('git-login-rejected') }),
  extensible({ code: z.literal('git-read-only') }),
  extensible({ code: z.literal('certificate') }),
  /** Servers give the same answer for a repository that this PC may not see. */
  extensible({ code: z.literal('no-repository') }),
  extensible({ code: z.literal('unreachable') }),
  extensible({ code: z.literal('other-pc') }),
  extensible({ code: z.literal('no-folder'), path: z.string().max(Limits.line) }),
  /** This PC lacks a program that the repository's test command needs. */
  extensible({ code: z.literal('cannot-test'), command: z.string().max(Limits.line) }),
]);
export type AccessCause = z.infer<typeof accessCauseSchema>;

/** What is wrong with this PC itself. */
export const pcCauseSchema = z.discriminatedUnion('code', [
  extensible({ code: z.literal('no-git') }),
  extensible({ code: z.literal('no-ssh') }),
  extensible({ code: z.literal('no-sandbox'), said }),
  extensible({ code: z.literal('disk-full'), said }),
  /** The system had to end programs to free memory. */
  extensible({ code: z.literal('memory-full') }),
  /** The operating system refuses something that every attempt needs. */
  extensible({ code: z.literal('system-error'), said }),
  /** Another attempt is using this PC's mirror of the repository. */
  extensible({ code: z.literal('mirror-in-use') }),
  /** The agent ended within seconds for several tasks in a row. */
  extensible({ code: z.literal('agent-fails'), said }),
]);
export type PcCause = z.infer<typeof pcCauseSchema>;

/** For a PC without an agent. */
export const mostFixes = 4;

const causes = z.discriminatedUnion('code', [
  ...apiRefusalSchema.options,
  ...accessCauseSchema.options,
  ...pcCauseSchema.options,
  /** The API of this PC's model is out of service or out of reach. */
  extensible({ code: z.literal('api-down'), said }),
  extensible({ code: z.literal('daily-budget'), budgetUsd: sumSchema }),
  extensible({ code: z.literal('mesh-budget'), budgetUsd: sumSchema, spentUsd: sumSchema }),
  /** `fixes`: what a person can do there. Any one of them is enough. */
  extensible({ code: z.literal('no-executor'), fixes: z.array(z.string().max(200)).max(mostFixes) }),
  extensible({ code: z.literal('draining') }),
  /** Paused by a person, until somebody resumes it. */
  extensible({ code: z.literal('paused') }),
  /** `missing`: all required specialties that the peer does not offer. */
  extensible({ code: z.literal('requires'), missing: z.array(specialtySchema).max(Limits.specialties) }),
  /** It has no slots, so it only votes and never works. */
  extensible({ code: z.literal('no-capacity') }),
  /** If `running` is below `capacity`, the free slots are offered to other tasks. */
  extensible({ code: z.literal('busy'), running: z.int().nonnegative(), capacity: z.int().positive() }),
  /** The task's record has something that only newer programs know. */
  extensible({ code: z.literal('outdated') }),
  extensible({ code: z.literal('other') }),
  /** One that only newer programs know. */
  extensible({ code: z.literal('newer') }),
]);
/** Why a peer takes no work, or not this task: a code with its facts. The code that shows it chooses the words. */
export type Cause = z.infer<typeof causes>;
export const causeSchema = orNewer<Cause>(causes, 'code', { code: 'newer' }).catch({ code: 'other' });

/** For programs on this PC, which get no value that this program does not know. */
export const knownCauseSchema = causes.catch({ code: 'newer' });

/** The peers that decline for the same cause. */
export const declineGroupSchema = z.object({
  why: causeSchema,
  /** When the cause ends for the first of these peers. */
  until: wallMsSchema.nullable(),
  count: z.int().positive(),
  /** All names, or none if there are more than `Limits.declineNames`. */
  names: z.array(nameSchema).max(Limits.declineNames),
});
export type DeclineGroup = z.infer<typeof declineGroupSchema>;
/** Sorted: peers that lack the fewest required specialties come first. */
export const declineGroupsSchema = z.array(declineGroupSchema).max(Limits.declineGroups);

/** Something on the worker's PC that keeps tests from passing, and that only a person can remove. */
export type Obstacle = {
  readonly code: 'blocked-host' | 'local-service' | 'hidden-path' | 'missing-program' | 'missing-version';
  /** The entry for `allowHosts` or `allowPaths`, the command that lacks a program, or a version such as `node 24`. */
  readonly subject: string;
};

/** Older versions pass on unknown fields of up to 256 bytes in all, and a result has others. */
export const maxSubjectBytes = 160;

/**
 * Why tests did not pass, if the change is not to blame: an `Obstacle`, `fails-on-base` or `not-comparable`. Later versions
 * may add codes.
 */
export const testProblemSchema = extensible({ code: z.string().max(30), subject: z.string().max(maxSubjectBytes) });
export type TestProblem = z.infer<typeof testProblemSchema>;
