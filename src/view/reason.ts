/** Why the mesh does, or does not, work on an issue or a pull request. `text/reason-text.ts` says each in words. */
import { z } from 'zod';

const reason = <const Type extends string, Facts extends z.ZodRawShape>(type: Type, facts: Facts) =>
  z.object({ type: z.literal(type), ...facts });

/** Who has given a command, when, and how. `by` is null if the forge no longer says. */
const commandFacts = {
  by: z.string().nullable(),
  at: z.number(),
  source: z.enum(['label', 'comment', 'closed', 'review']),
};

export const reasonSchema = z.discriminatedUnion('type', [
  reason('no-command', {}),
  /** The only commands come from accounts that may not give them. */
  reason('not-allowed', {}),
  reason('too-old', { ...commandFacts, limit: z.enum(['watch', 'age', 'pruned', 'expired']) }),
  /** The mesh has answered the last command, and started nothing. `answer` is its comment, in Markdown. */
  reason('answered', { ...commandFacts, answer: z.string() }),
  reason('stopped', commandFacts),
  reason('blocked', { ...commandFacts, blockers: z.array(z.string()).readonly() }),
  /** The label waits, because `taken` slots are in use and the watch has only `maxOpen`. */
  reason('queued', { ...commandFacts, taken: z.int(), maxOpen: z.int() }),
  reason('mesh-full', commandFacts),
  /** The poller acts on the command at its next poll. */
  reason('due', commandFacts),
  reason('working', {}),
  /** The PC `by` works on it, and cannot be reached from here. */
  reason('claimed', { by: z.string() }),
  reason('needs-person', { need: z.enum(['answer', 'approval', 'retry']) }),
  reason('has-pull', { pull: z.int() }),
  reason('finished', {}),
  reason('parent', { isStopped: z.boolean() }),
  reason('part', { parent: z.int(), isParentStopped: z.boolean() }),
  /** The mesh follows this pull request. If `isMergeOnly`, it tests and merges it, and starts no agent. */
  reason('followed', { isMergeOnly: z.boolean(), merge: z.enum(['requested', 'possible', 'by-hand']) }),
  /** A colleague's mesh has opened this pull request. */
  reason('other-mesh', {}),
  reason('pull-ended', { state: z.enum(['merged', 'closed']) }),
]);
export type Reason = Readonly<z.infer<typeof reasonSchema>>;

/** What `peer task` shows about an issue or a pull request of a watched repository. */
export const explanationSchema = z.object({
  repository: z.string(),
  number: z.int(),
  title: z.string(),
  isPull: z.boolean(),
  isOpen: z.boolean(),
  labels: z.array(z.string()).readonly(),
  /** The label that starts work. */
  watchLabel: z.string(),
  /** The only accounts that may start work. Absent if everybody with write access may. */
  onlyFrom: z.array(z.string()).readonly().exactOptional(),
  /** Whether any PC polls the repository now. */
  isPolled: z.boolean(),
  reason: reasonSchema,
  /** The last command of each account that may not give it. */
  refused: z.array(z.object({ ...commandFacts, refusal: z.string() })).readonly(),
});
export type Explanation = Readonly<z.infer<typeof explanationSchema>>;
