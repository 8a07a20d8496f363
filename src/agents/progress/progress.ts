/**
 * An attempt's progress is one value, which is saved with each checkpoint. `next-step.ts` chooses a step from it,
 * `../driver.ts` performs that step, and `transitions.ts` records what the step has found.
 */
import { z } from 'zod';
import { storedVerdictSchema } from '../../project/judge/stored-verdict.ts';
import { commitIdSchema } from '../../protocol/values/ids.ts';
import { discrepancySchema } from '../prompt/discrepancies.ts';
import { noOmissions, omissionsSchema } from '../publish/omissions.ts';
import { reviewSchema } from '../review/review.ts';
import { checkHistorySchema, noCheckHistory } from '../testing/check-history.ts';

const texts = z.array(z.string()).readonly();

/** The agent's files, as a commit. */
const changeSchema = z.object({
  type: z.literal('change'),
  commit: commitIdSchema,
  parents: z.array(commitIdSchema).readonly(),
  tree: z.string(),
  /** The leftovers that the commit omits, such as logs. */
  excludedPaths: texts,
});
export type Change = z.infer<typeof changeSchema>;

/** Why the agent's files cannot be committed, such as a secret or conflict markers. */
const problemSchema = z.object({
  type: z.literal('problem'),
  code: z.string(),
  description: z.string(),
  instruction: z.string(),
});

const filesSchema = z.discriminatedUnion('type', [
  changeSchema,
  problemSchema,
  z.object({ type: z.literal('unchanged') }),
]);
export type Files = z.infer<typeof filesSchema>;

/** Why the agent gets a turn. */
const requestSchema = z.discriminatedUnion('reason', [
  /** `rejection` says why the forge or the checks have rejected the work of an earlier attempt. */
  z.object({ reason: z.literal('task'), rejection: z.string().optional() }),
  z.object({ reason: z.literal('notes') }),
  z.object({ reason: z.literal('clarify'), discrepancies: z.array(discrepancySchema).readonly() }),
  /** Without a `problem`, the checks have failed or the change conflicts with the base branch. */
  z.object({ reason: z.literal('repair'), problem: problemSchema.optional() }),
  z.object({ reason: z.literal('remarks') }),
  /** The change is verified, but its new tests also pass on the old code. */
  z.object({ reason: z.literal('proof') }),
]);
export type TurnRequest = z.infer<typeof requestSchema>;

const turnSchema = z.object({
  message: z.string().nullable(),
  messageBeforeLast: z.string().optional(),
  /** A plan that a program has printed before its last lines. */
  proposal: z.string().optional(),
  /** A question that a program has asked without the marker. */
  question: z.string().optional(),
  /** Whether the turn answers a person. Only such a turn may call work off. */
  isForPerson: z.boolean(),
  runningCommands: texts,
  /** Absent if the turn has not touched the agent's own list of steps. */
  openSteps: texts.optional(),
  hasFinalAnswer: z.boolean(),
  /** The files that the agent's file tools have created. */
  createdPaths: texts,
});
export type Turn = z.infer<typeof turnSchema>;

/** What the agent's messages amount to. */
const answerSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('done') }),
  z.object({ type: z.literal('nothing-to-do') }),
  z.object({ type: z.literal('question'), question: z.string(), message: z.string() }),
  /** `shown` also has the files beside the plan. A plan with a `mistake` is not shown. */
  z.object({ type: z.literal('plan'), text: z.string(), shown: z.string(), mistake: z.string().nullable() }),
]);
export type Answer = z.infer<typeof answerSchema>;

const checkSchema = z.object({
  verdict: storedVerdictSchema,
  /** The tip of the base branch, and the merge with it that the verdict is about. */
  base: z.object({ branch: z.string(), commit: commitIdSchema }),
  merge: z.enum(['needless', 'clean', 'conflict']),
  conflicts: texts,
  /** A hash of the merge's files. Null for a conflict. */
  content: z.string().nullable(),
  /** Set if the change only merges the base branch into somebody else's pull request, whose checks still fail. */
  isFutileMerge: z.boolean(),
});
export type Check = z.infer<typeof checkSchema>;

const accountSchema = z.object({
  /** The agent's messages so far, joined for people. */
  summary: z.string().nullable(),
  /** The message after the last repair, which `summary` usually lacks. People need it only if the checks still fail. */
  lastWords: z.string().optional(),
  omissions: omissionsSchema,
  /** The keys of the notes that the agent had received at the end of its last turn. */
  heardKeys: texts,
});

/** A change that can be published, whether or not its checks pass. */
const workSchema = accountSchema.extend({ change: changeSchema, check: checkSchema });
export type Work = z.infer<typeof workSchema>;

/** What every stage remembers. */
const memorySchema = accountSchema.extend({
  answer: answerSchema,
  /** The last checked work. It stays until a later turn's work has been checked. */
  work: workSchema.nullable(),
  checkHistory: checkHistorySchema,
  review: reviewSchema.nullable(),
  repairCount: z.int().nonnegative(),
  /** A task has one turn about a failed proof. It is `open` until its files are verified. Until then, `work` can be published. */
  proofTurn: z.enum(['open', 'over']).optional(),
  /** The paths and places that the agent has been asked about. It is asked only once. */
  askedAbout: texts,
  /** The unfinished steps of the agent's own list. */
  openSteps: texts,
  /** The omissions that were in the clone of an earlier attempt. A checkpoint holds no stash or ignored file. */
  lost: omissionsSchema,
  /** Set if another PC had finished the work, and has moved it here for its checks. */
  isMoved: z.boolean(),
});
export type Memory = z.infer<typeof memorySchema>;

const stage = <Name extends string, Shape extends z.ZodRawShape>(name: Name, shape: Shape) =>
  memorySchema.extend({ stage: z.literal(name), ...shape });

/** `next-step.ts` says what each stage means. */
export const progressSchema = z.discriminatedUnion('stage', [
  stage('new', { rejection: z.string().optional() }),
  stage('working', { request: requestSchema, instruction: z.string() }),
  /** `turn` is null if the agent has failed to clarify its earlier answer. */
  stage('turn-ended', { request: requestSchema, turn: turnSchema.nullable() }),
  stage('turn-failed', { reason: z.string(), isFinal: z.boolean() }),
  stage('committed', { files: filesSchema, discrepancies: z.array(discrepancySchema).readonly() }),
  /** `isStuck`: the last turn has left the same files as the turn before it. */
  stage('checked', { work: workSchema, isStuck: z.boolean() }),
  stage('reviewed', { work: workSchema, review: reviewSchema }),
  stage('ready', { work: workSchema }),
  stage('unjudged', { change: changeSchema }),
]);
export type Progress = z.infer<typeof progressSchema>;
export type At<Stage extends Progress['stage']> = Extract<Progress, { stage: Stage }>;

export const noProgress: At<'new'> = {
  stage: 'new',
  summary: null,
  omissions: noOmissions,
  heardKeys: [],
  answer: { type: 'done' },
  work: null,
  checkHistory: noCheckHistory,
  review: null,
  repairCount: 0,
  askedAbout: [],
  openSteps: [],
  lost: noOmissions,
  isMoved: false,
};

/** What is true now of the task and of this PC. Facts are not saved. */
export interface Facts {
  /** Whether the task asks for a plan, and whether a plan may split it into parts. */
  readonly isPlanning: boolean;
  readonly mayHaveParts: boolean;
  readonly maxRepairs: number;
  readonly wantsReview: boolean;
  /** Whether a model does new work. A program cannot weigh a failed proof, and a follow-up has its own request. */
  readonly wantsProof: boolean;
  /** Why the task may have no further turn on any PC: its time or its budget is used up. */
  readonly exhaustion: string | null;
  /** Whether this PC is at its usage limit or its daily budget. */
  readonly isUnfunded: boolean;
  /** Set if the task repairs a commit that somebody has replaced since. */
  readonly isOvertaken?: boolean;
  readonly hasUnheardNotes: boolean;
  readonly heardKeys: readonly string[];
}

export const hasHeardMore = (later: Pick<Facts, 'heardKeys'>, earlier: Pick<Memory, 'heardKeys'>): boolean =>
  later.heardKeys.some((key) => !earlier.heardKeys.includes(key));

/** Returns the verified work that a turn about its proof must not cost. After a person's note, that work is outdated. */
export const workBeforeProofTurn = ({ proofTurn, work }: Memory, now: Pick<Facts, 'heardKeys'>): Work | null =>
  proofTurn === 'open' && work !== null && !hasHeardMore(now, work) ? work : null;
