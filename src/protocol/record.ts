import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { z } from 'zod';
import { serverSchema } from './causes.ts';
import { type Checkpoint, checkpointSchema, savedWorkSchema, unsavedWorkSchema } from './checkpoint.ts';
import { extensible, isBounded } from './values/bounds.ts';
import { decodeCbor, encodeCbor } from './values/cbor.ts';
import {
  hostIdSchema,
  type PeerId,
  peerIdSchema,
  type TaskId,
  taskKeySchema,
  type WallMs,
  wallMsSchema,
} from './values/ids.ts';
import { Limits, maxAcceptedNumber } from './values/limits.ts';
import { Priorities, TriggerEvents } from './values/names.ts';
import { isNewerPlaceholder, openEnum, openUnion } from './values/newer.ts';

/**
 * Creates a string schema with a limit on the UTF-8 size, because records are limited in bytes rather than characters.
 */
const utf8StringSchema = (maxBytes: number) =>
  z
    .string()
    .max(maxBytes)
    .refine((text) => utf8ToBytes(text).length <= maxBytes, `longer than ${maxBytes / 1024} KiB`);

import { budgetSchema, modelSchema, otherRepositoryIdsSchema, specialtySchema } from './values/schemas.ts';

export const bytesSchema: z.ZodType<Uint8Array> = z.instanceof(Uint8Array);

/**
 * The repository to work on. A `path` repository exists only on the PC `host`, so other PCs decline the task. The field
 * `folder` is an id, not a path: other peers on that PC use it to recognize the same folder.
 */
export const knownRepositorySchema = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('github'),
    owner: z.string().min(1).max(100),
    name: z.string().min(1).max(100),
    /** The address of the forge, unless that is GitHub. Only a PC that names the same one takes the task. */
    server: serverSchema.optional(),
  }),
  z.object({ type: z.literal('git'), url: z.string().min(1).max(1_000) }),
  z.object({
    type: z.literal('path'),
    path: z.string().min(1).max(1_000),
    host: hostIdSchema,
    folder: z.string().max(64).optional(),
  }),
]);
export type Repository = z.infer<typeof knownRepositorySchema>;

/** These types hide a repository on a forge from older peers. See `encodeDraft`. */
const hiddenTypes = { adopted: 'github-adopted', elsewhere: 'other-forge', withOthers: 'forge-with' };
export const repositorySchema = z.preprocess(
  (value) => (hasType(value) && Object.values(hiddenTypes).includes(value.type) ? { ...value, type: 'github' } : value),
  openUnion<Repository>(knownRepositorySchema, 'type', { type: 'git', url: 'newer' }),
);

function hasType(value: unknown): value is { readonly type: string } {
  return typeof value === 'object' && value !== null && 'type' in value && typeof value.type === 'string';
}

/** Formats a repository for display: `owner/name`, a URL or a path. */
export function formatRepository(repository: Repository): string {
  switch (repository.type) {
    case 'github':
      return `${repository.owner}/${repository.name}`;
    case 'git':
      return repository.url;
    case 'path':
      return repository.path;
  }
}

/** The GitHub event (a label or a comment) that started a task. */
export const triggerSchema = extensible({
  event: openEnum(TriggerEvents),
  /** The login of the account that triggered the event. */
  by: z.string().min(1).max(100),
  /** When the event happened, according to GitHub's clock. */
  at: wallMsSchema,
  /** The id of the triggering comment, if the event is a comment. */
  comment: z.int().positive().optional(),
});
export type Trigger = z.infer<typeof triggerSchema>;

const forkSchema = z.object({
  owner: z.string().min(1).max(100),
  name: z.string().min(1).max(100),
  branch: z.string().min(1).max(250),
});
export type Fork = z.infer<typeof forkSchema>;

const FollowUpReasons = ['reviews', 'checks', 'conflict', 'recheck'] as const;

const branchSchema = z.string().min(1).max(250);

/** A published branch that a task adds its commits to. */
export const continuedBranchSchema = z.object({
  branch: branchSchema,
  /** Null for a repository without pull requests. */
  pull: z.object({ number: z.int().positive(), url: z.string().max(1_000) }).nullable(),
  /** Set if a person opened the pull request. The mesh then never marks a draft as ready for review. */
  adopted: z.literal(true).optional(),
});
export type ContinuedBranch = z.infer<typeof continuedBranchSchema>;

/** The fields of a task that builds on work which exists. */
const earlierWorkShape = {
  /** Unfinished work that a user submitted with the task. The first attempt continues from this work. */
  handover: checkpointSchema.optional(),
  /** The branch of the user's clone that `handover` came from. Null for a detached HEAD. */
  localBranch: branchSchema.nullable().optional(),
  continues: continuedBranchSchema.optional(),
};

/** `wanted`: the agent only presents a plan. `approved`: it carries out the plan in the task's `answers`. */
const planSchema = z.enum(['wanted', 'approved']).optional();

/** One run of a schedule. `slot` is its local time as digits, such as `202612280900`. */
const scheduledRunSchema = z.object({
  name: z
    .string()
    .max(60)
    .regex(/^[a-z\d][\w-]*$/i),
  slot: z.string().max(12).regex(/^\w+$/),
});
export type ScheduledRun = z.infer<typeof scheduledRunSchema>;
export const scheduleNameSchema = scheduledRunSchema.shape.name;

const knownSourceSchema = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('issue'),
    number: z.int().positive(),
    url: z.string().max(1_000),
    author: z.string().max(100),
    labels: z.array(z.string().max(100)).max(100),
    /** Absent if a user submitted the issue manually. */
    trigger: triggerSchema.optional(),
    plan: planSchema,
    ...earlierWorkShape,
  }),
  z.object({
    type: z.literal('prompt'),
    plan: planSchema,
    schedule: scheduledRunSchema.optional(),
    ...earlierWorkShape,
  }),
  /** A follow-up on an open pull request, which adds one commit to its branch. */
  z.object({
    type: z.literal('pull'),
    number: z.int().positive(),
    url: z.string().max(1_000),
    branch: branchSchema,
    /**
     * The reason for the follow-up. `conflict`: the branch cannot be merged into its base. `recheck`: see `isRecheck`.
     * An older peer declines a reason that it does not know, so it never starts an agent for a recheck.
     */
    why: openEnum(FollowUpReasons),
    threads: z.array(z.int().positive()).max(Limits.reviewThreads),
    /** Ids of the reviews whose summary text needs a reply in the pull request's conversation. */
    reviews: z.array(z.int().positive()).max(Limits.reviewThreads).optional(),
    /** Ids of the conversation comments to reply to. */
    comments: z.array(z.int().positive()).max(Limits.reviewThreads).optional(),
    /** The forge's time of the last change to the comments in the prompt. An older peer omits it. */
    readUntil: wallMsSchema.optional(),
    /** The subset of `comments` that were posted on the issue. */
    onIssue: z
      .object({ number: z.int().positive(), comments: z.array(z.int().positive()).max(Limits.reviewThreads) })
      .optional(),
    /**
     * Set if someone other than the mesh opened the pull request. The mesh then never marks a draft as ready for
     * review.
     */
    adopted: z.literal(true).optional(),
    /**
     * Set if the pull request's branch is in a fork. The outer `branch` field then holds a ref such as `pull/12/head`.
     * If that field held the real branch name, an older peer without fork support could push to an unrelated branch of
     * that name.
     */
    fork: forkSchema.optional(),
    /**
     * What came before: the task that opened the pull request, people's answers to it, and the agent's last reply. Only
     * an agent without its conversation gets this. Absent if there is none, or if an older peer submitted the follow-up.
     */
    origin: utf8StringSchema(Limits.originalTaskText).optional(),
  }),
]);
export type TaskSource = z.infer<typeof knownSourceSchema>;
export const sourceSchema = z.preprocess(
  decodeSource,
  openUnion<TaskSource>(knownSourceSchema, 'type', { type: 'prompt' }),
);

export const handoverOf = ({ source }: { readonly source: TaskSource }): Checkpoint | null =>
  source.type === 'pull' ? null : (source.handover ?? null);

/** A branch that exists before the task does, and gets the task's commits. */
export interface ExistingBranch extends Pick<ContinuedBranch, 'branch' | 'pull'> {
  /** Whether a person opened the pull request. */
  readonly isAdopted: boolean;
  /** Whether the task merges the branch that the pull request aims at. A conflict is in that merge, and CI tests it. */
  readonly mergesTarget: boolean;
  /** What happened on the pull request. Null if a person asked the mesh for more. */
  readonly followUp: Extract<TaskSource, { type: 'pull' }> | null;
}

/**
 * Decides where a task's work goes (B4 in docs/reference/publishing.md). Returns null for new work, which gets a new
 * branch.
 */
export function existingBranchOf({ source }: { readonly source: TaskSource }): ExistingBranch | null {
  if (source.type === 'pull') {
    const { branch, number, url, adopted = false, why } = source;
    return { branch, pull: { number, url }, isAdopted: adopted, mergesTarget: why !== 'reviews', followUp: source };
  }
  if (source.continues === undefined) return null;
  const { branch, pull, adopted = false } = source.continues;
  return { branch, pull, isAdopted: adopted, mergesTarget: false, followUp: null };
}

/** Whether the task starts from a person's commits, or from a branch that a person chose. */
export const buildsOnEarlierWork = ({ source }: { readonly source: TaskSource }): boolean =>
  source.type !== 'pull' && (source.handover ?? source.continues) !== undefined;

export const isPlanning = ({ source }: { readonly source: TaskSource }): boolean =>
  source.type !== 'pull' && source.plan === 'wanted';

export const scheduledRunOf = ({ source }: { readonly source: TaskSource }): ScheduledRun | null =>
  source.type === 'prompt' ? (source.schedule ?? null) : null;

/**
 * Returns the suffix that the type of a draft's source gets on the wire, or null if it needs none. The unknown type
 * makes an older peer decline the task. That peer would skip the approval of a plan, choose another branch for a
 * schedule, rewrite a person's commits, or open a second pull request.
 */
export function sourceSuffixOf(draft: { readonly source: TaskSource }): string | null {
  if (draft.source.type !== 'pull' && draft.source.plan !== undefined) return 'plan';
  if (scheduledRunOf(draft) !== null) return 'schedule';
  return buildsOnEarlierWork(draft) ? 'continued' : null;
}

/**
 * Encodes a draft for the wire. An older peer would take the result on a person's own pull request for one that the
 * mesh opened, and follow up on it. So that task's repository gets an unknown type too, as does one that an older peer
 * would look for on GitHub, and one that it would work on without its other repositories.
 */
export function encodeDraft<Request extends Pick<Draft, 'source' | 'repository' | 'with'>>(draft: Request): Request {
  const { source, repository } = draft;
  const suffix = sourceSuffixOf(draft);
  const isAdopted = suffix !== null && repository.type === 'github' && existingBranchOf(draft)?.isAdopted === true;
  const isElsewhere = repository.type === 'github' && repository.server !== undefined;
  const hasOthers = repository.type === 'github' && draft.with !== undefined;
  return {
    ...draft,
    ...(suffix !== null && { source: { ...source, type: `${source.type}-${suffix}` } }),
    ...(isAdopted && { repository: { ...repository, type: hiddenTypes.adopted } }),
    ...(isElsewhere && { repository: { ...repository, type: hiddenTypes.elsewhere } }),
    ...(hasOthers && { repository: { ...repository, type: hiddenTypes.withOthers } }),
  };
}

/** Older peers use the suffix `-handover`. */
function decodeSource(value: unknown): unknown {
  if (!hasType(value)) return value;
  const [, type] = /^(issue|prompt)-(?:continued|handover|plan|schedule)$/.exec(value.type) ?? [];
  return type !== undefined && ['handover', 'continues', 'plan', 'schedule'].some((field) => field in value)
    ? { ...value, type }
    : value;
}

/**
 * Maximum number of issue labels in a source with a suffix. Older peers do not recognize such a source,
 * and store it only if it is small.
 */
const maxLabelsWithSuffix = 10;

const withFewLabels = (source: Exclude<TaskSource, { type: 'pull' }>): typeof source =>
  source.type === 'issue' ? { ...source, labels: source.labels.slice(0, maxLabelsWithSuffix) } : source;

/** Returns the draft with these fields instead of its own earlier work. */
export function withEarlierWork(draft: Draft, work: z.infer<z.ZodObject<typeof earlierWorkShape>>): Draft {
  if (draft.source.type === 'pull') return draft;
  const { handover, localBranch, continues, ...source } = draft.source;
  return { ...draft, source: { ...withFewLabels(source), ...work } };
}

export const withPlan = (source: TaskSource, plan: 'wanted' | 'approved'): TaskSource =>
  source.type === 'pull' ? source : { ...withFewLabels(source), plan };

const draftShape = {
  key: taskKeySchema,
  title: z.string().min(1).max(Limits.title),
  prompt: utf8StringSchema(Limits.prompt),
  /** Where the task came from: an issue, a prompt or a pull request. */
  source: sourceSchema,
  repository: repositorySchema,
  /** The branch to start from. Null: the remote's default branch. */
  base: z.string().min(1).max(250).nullable(),
  /** Overrides the name of an issue's result branch, if the repository's rules forbid the default name. */
  branch: z.string().min(1).max(200).optional(),
  /** The monorepo folder to work in. Null: the repository root. */
  path: z.string().min(1).max(500).nullable(),
  /** The shell command that tests the work, and must pass before publishing. Null: auto-detect. */
  verify: z.string().min(1).max(2_000).nullable(),
  /**
   * Whether changes to CI workflows may be published. Off by default, because workflows run before anyone reviews them.
   */
  allowWorkflows: z.boolean().optional(),
  /**
   * The other repositories that the task may read, unless its repository is watched: the watch then decides. An empty
   * list still hides the task from older peers, which would resume work that was saved under an ended grant.
   */
  with: otherRepositoryIdsSchema.optional(),
  /** Set by `peer doctor --fix`. The task may publish `.peer/checks.yml`, and is to change nothing else. */
  writesChecks: z.boolean().optional(),
  /** Set if the issue is the part with this `number` of the plan for the issue `parent`. Follow-ups inherit it. */
  part: z.object({ parent: z.int().positive(), number: z.int().positive() }).optional(),
  /** Set for the last agent, which compares the base branch with an issue whose parts are done. */
  afterParts: z.literal(true).optional(),
  /**
   * Set if the task is no work, but an order about the issue's parts: see `parts/orders.ts`. `seen` orders nothing. It
   * shows an older PC that a comment has been dealt with.
   */
  order: z.enum(['approve', 'stop', 'resume', 'seen']).optional().catch('seen'),
  /**
   * The model that the user requested. If absent, the settings of the worker's PC and of the specialist (the agent's
   * role) decide.
   */
  model: modelSchema.optional(),
  labels: z.array(z.string().min(1).max(Limits.label)).max(20).optional(),
  /** The specialties (kinds of work, such as `backend`) that the task needs from a worker. */
  requires: z.object({
    specialties: z.array(specialtySchema).max(Limits.specialties),
    /**
     * True if the user requested the specialties, which makes them mandatory. Inferred specialties only affect the
     * score of a bid.
     */
    explicit: z.boolean(),
    reason: z.string().max(Limits.line),
    /**
     * The definition file of the submitter's custom specialist, for PCs that lack the file. Nested under `requires`
     * because older peers would reject an unknown top-level field of this size.
     */
    specialist: z.object({ name: specialtySchema, file: utf8StringSchema(Limits.specialist) }).optional(),
  }),
  /** The questions that agents asked in earlier rounds of this task, with the user's answers. */
  answers: z
    .array(
      z.object({
        question: z.string().max(Limits.question),
        answer: z.string().min(1).max(Limits.answer),
        /** The plan that the question is about. Only the latest plan is kept. */
        plan: z.string().max(Limits.plan).optional(),
        /** The agent's whole message that the user replies to. Only the latest one is kept. */
        message: z.string().max(Limits.plan).optional(),
      }),
    )
    .max(Limits.questionsPerTask)
    .optional(),
  priority: openEnum(Priorities),
  limits: z.object({
    wallMs: z.int().positive().max(Limits.timerMs),
    idleMs: z.int().positive().max(Limits.timerMs),
    budgetUsd: budgetSchema.nullable(),
  }),
};

/**
 * A draft is a task as the user requested it. The submitting peer turns it into a task by adding fields such as the
 * submitter and the electors.
 */
export const draftSchema = extensible(draftShape);
export type Draft = z.infer<typeof draftSchema>;

/** Strict schema for a draft created on this PC. Rejects values that this version does not know. */
export const localDraftSchema = extensible({
  ...draftShape,
  source: knownSourceSchema,
  repository: knownRepositorySchema,
  priority: z.enum(Priorities),
}).refine(isSupportedDraft, 'an unknown kind of work');

export const taskBodySchema = extensible({
  ...draftShape,
  format: z.literal(1),
  /** Starts at 1 and increases each time a task with the same `key` is resubmitted. */
  round: z.int().positive(),
  submitter: peerIdSchema,
  createdAt: wallMsSchema,
  /** Random hex string that makes the choice of electors differ between tasks. */
  nonce: z.string().regex(/^[0-9a-f]{16,64}$/),
  /** The initial electors: the peers that replicate the task's state and elect its leader. */
  electorate: z.array(peerIdSchema).min(1).max(Limits.electors),
  /** The saved work of the failed previous round, from which the first attempt continues. */
  savedWork: savedWorkSchema.optional(),
  /**
   * Work that the previous round could not checkpoint and left in a folder on one PC. An attempt on that PC continues
   * from the folder.
   */
  unsavedWork: unsavedWorkSchema.optional(),
  /**
   * For a task on an existing branch: the last published work there. The agent resumes the session saved with that work,
   * but takes the files from the branch. Absent if no session was saved.
   */
  savedSession: savedWorkSchema.optional(),
});
export type TaskBody = z.infer<typeof taskBodySchema>;

/** The wire form of a record: its canonical bytes, stored and forwarded unchanged, and the submitter's signature. */
export const signedRecordSchema = z.object({
  bytes: bytesSchema.refine((bytes) => bytes.length <= Limits.record, 'record too large'),
  signature: bytesSchema.refine((bytes) => bytes.length === 64, 'not an Ed25519 signature'),
});
export type SignedRecord = z.infer<typeof signedRecordSchema>;

/** A decoded task record. The record is immutable and signed by its submitter. */
export interface Task {
  readonly id: TaskId;
  readonly body: TaskBody;
  readonly signed: SignedRecord;
}

/**
 * Whether this issue-mesh version understands the draft. A peer stores and votes on an unsupported task, but never
 * works on it.
 */
export function isSupportedDraft({ source, repository }: Draft): boolean {
  const hasKnownReason = source.type !== 'pull' || FollowUpReasons.some((reason) => reason === source.why);
  return hasKnownReason && !isNewerPlaceholder(source) && !isNewerPlaceholder(repository);
}

/** Returns the original request, without the fields that the submitting peer added. */
export function draftOf({ body }: Pick<Task, 'body'>): Draft {
  const { format, round, submitter, createdAt, nonce, electorate, savedWork, unsavedWork, savedSession, ...draft } =
    body;
  return draft;
}

export type Sign = (bytes: Uint8Array) => Uint8Array;
export type Verify = (peer: PeerId, bytes: Uint8Array, signature: Uint8Array) => boolean;

export const taskIdOf = (bytes: Uint8Array): TaskId => bytesToHex(sha256(bytes)) as TaskId;

/** Creates the record of a task. `sign` must be deterministic (Ed25519 is), so that this function is pure. */
export function signTask(body: TaskBody, sign: Sign): Task {
  taskBodySchema.parse(body);
  // Copy the bytes: the encoder returns a view of a larger buffer, which the task would otherwise keep in memory.
  const bytes = new Uint8Array(encodeCbor(encodeDraft(body)));
  // Only the specialist file and the agent's own texts can make a record too large. The task works without the file,
  // and the agent's conversation has those texts.
  const { specialist, ...requires } = body.requires;
  if (bytes.length > Limits.record && specialist !== undefined) return signTask({ ...body, requires }, sign);
  if (bytes.length > Limits.record && body.answers?.some(({ plan, message }) => (plan ?? message) !== undefined))
    return signTask({ ...body, answers: body.answers.map(({ plan, message, ...entry }) => entry) }, sign);
  return { id: taskIdOf(bytes), body, signed: { bytes, signature: sign(bytes) } };
}

/**
 * Decodes a record and verifies its signature. Returns the reason instead of throwing, since malicious or corrupt
 * records are expected input. Pass `now` for a record from another peer, to also check the bounds of its numbers. A
 * stored record has already passed that check.
 */
export function verifyTask(
  signed: SignedRecord,
  verifySignature: Verify,
  now?: WallMs,
): Task | { readonly invalid: string } {
  const value = decodeCbor(signed.bytes);
  if (now !== undefined && !isBounded(value, maxAcceptedNumber(now))) return { invalid: 'a number in it is too large' };
  const parsed = taskBodySchema.safeParse(value);
  if (!parsed.success) return { invalid: z.prettifyError(parsed.error) };
  const body = parsed.data;
  if (new Set(body.electorate).size !== body.electorate.length) return { invalid: 'an elector is named twice' };
  if (!verifySignature(body.submitter, signed.bytes, signed.signature)) return { invalid: 'the signature is invalid' };
  return { id: taskIdOf(signed.bytes), body, signed };
}

/**
 * Returns the name of the result branch. Every peer computes the same name, so the git server can reject a duplicate
 * result.
 */
export function resultBranchOf(task: Pick<Task, 'id' | 'body'>): string {
  const { source, round, branch } = task.body;
  const suffix = round > 1 ? `-${round}` : '';
  const run = scheduledRunOf(task.body);
  const promptBranch = run === null ? `peer/task-${task.id.slice(0, 8)}` : scheduleBranchOf(run);
  const newName = source.type === 'issue' ? (branch ?? `peer/issue-${source.number}`) : promptBranch;
  return existingBranchOf(task.body)?.branch ?? `${newName}${suffix}`;
}

/**
 * Returns the branch names to try for the result, in order. An issue gets a fallback name, because another mesh or a
 * user may have taken the default name. The fallback ends in part of `eventId`, which is unique to this mesh.
 */
export function candidateBranchesOf(task: Pick<Task, 'id' | 'body'>, eventId: string): readonly [string, ...string[]] {
  const defaultName = resultBranchOf(task);
  return task.body.source.type === 'issue' ? [defaultName, `${defaultName}-${eventId.slice(0, 8)}`] : [defaultName];
}

export const scheduleBranchOf = ({ name, slot }: ScheduledRun): string => `peer/schedule/${name}/${slot}`;

export const isBranchForIssue = (issue: number, branch: string): boolean =>
  branch === `peer/issue-${issue}` || branch.startsWith(`peer/issue-${issue}-`);

/**
 * Returns the id of the event that started a task, derived from the task's key and round. The task's commits carry this
 * id. If a network partition creates two tasks for one event, the id ensures that only one of them publishes. The id
 * also depends on `meshSecret`, because other meshes may work on the same issue. The id of a follow-up omits the
 * secret.
 */
export function eventIdOf({ source, key, round }: TaskBody, meshSecret: string): string {
  const name = source.type === 'pull' ? `${key} ${round}` : `${meshSecret} ${key} ${round}`;
  return bytesToHex(sha256(utf8ToBytes(name))).slice(0, 32);
}

/** Returns the branch that the work starts from, or null for the remote's default branch. */
export const startBranchOf = (body: TaskBody): string | null => existingBranchOf(body)?.branch ?? body.base;
