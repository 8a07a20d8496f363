/**
 * A claim is a hidden ref at the git server. It tells the PCs that cannot reach each other who works on an issue or a
 * pull request, how its tasks have ended, and what people have typed for the open ones.
 * `src/election/claims.ts` has the rules.
 */

import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { z } from 'zod';
import { signedRecordSchema, type Task, type TaskBody } from '../record.ts';
import { type Summary, summarySchema } from '../summary.ts';
import { existingBranchOf } from '../task/source.ts';
import { noteSchema } from '../values/attempt/notes.ts';
import { type CommitId, peerIdSchema, type TaskKey, taskIdSchema, taskKeySchema, type WallMs } from '../values/ids.ts';
import { Limits } from '../values/limits.ts';
import { nameSchema } from '../values/schemas.ts';
import { parseIssueKey } from '../values/task-key.ts';

export const claimNameSchema = z.string().regex(/^[0-9a-f]{32}$/);

/** The attempt that may run an agent. */
export const claimHolderSchema = z.object({
  task: taskIdSchema,
  key: taskKeySchema,
  round: z.int().positive(),
  attempt: z.int().positive(),
  peer: peerIdSchema,
  name: nameSchema,
  /** The other PCs that the worker can reach. */
  sees: z.array(peerIdSchema).max(Limits.peersPerClaim).readonly(),
  /** False while the worker reaches too few electors to publish its work. */
  hasQuorum: z.boolean(),
  /**
   * The holder's clock at its own last write. Other PCs copy it, so readers can tell their writes from a renewal (C3). In a
   * stored claim without it, any write counts.
   */
  renewedAt: z.number().optional(),
  /** Set while the attempt waits to start. */
  isReservation: z.literal(true).optional(),
  /** Set if the reservation is for work that was offered at a reconnect (C7). A PC out of reach knows nothing of it. */
  isSalvaged: z.literal(true).optional(),
});
export type ClaimHolder = z.infer<typeof claimHolderSchema>;

const endsSchema = z.array(z.object({ record: signedRecordSchema, summary: summarySchema })).max(Limits.endsPerClaim);

/** A task that has not ended (C10). It has no summary before its first leader. `notes` are those that the summary lacks. */
const openTaskSchema = z.object({
  record: signedRecordSchema,
  summary: summarySchema.nullable(),
  notes: z.array(noteSchema).max(Limits.notes),
});
type OpenTask = z.infer<typeof openTaskSchema>;

export interface Claim {
  readonly holder: ClaimHolder | null;
  readonly ends: z.infer<typeof endsSchema>;
  /** The tasks that have not ended (C10). */
  readonly open?: readonly OpenTask[] | undefined;
  /** Only set by a reader. The holder counts even if this version cannot read the ends. */
  readonly hasUnreadableEnds?: true;
}

export const claimSchema = z
  .object({
    holder: claimHolderSchema.nullable(),
    ends: endsSchema.nullable().catch(null),
    open: z.array(openTaskSchema).max(Limits.openTasksPerClaim).optional().catch(undefined),
  })
  .transform(({ ends, ...rest }): Claim => (ends ? { ...rest, ends } : { ...rest, ends: [], hasUnreadableEnds: true }));

/** A claim whose records the driver has verified and decoded. */
export interface ReceivedClaim extends Omit<Claim, 'ends' | 'open'> {
  readonly ends: readonly { readonly task: Task; readonly summary: Summary }[];
  readonly open?: readonly ReceivedOpenTask[] | undefined;
}

export interface ReceivedOpenTask extends Omit<OpenTask, 'record'> {
  readonly task: Task;
}

export const toOpenTask = ({ task, ...rest }: ReceivedOpenTask): OpenTask => ({ record: task.signed, ...rest });

/** `damaged` includes a claim that was written with another mesh key. */
export type ClaimDefect = 'damaged' | 'too-large';

export interface ClaimRef {
  readonly name: string;
  /** Every write makes a new commit, even a renewal. */
  readonly commit: CommitId;
  /** Absent for the commits that the reader already knows. */
  readonly content?: { readonly writtenAt: WallMs; readonly claim: ReceivedClaim | ClaimDefect };
}

/** A compare-and-swap. A null `expected` creates the ref, and a null `claim` deletes it. */
export interface ClaimWrite {
  readonly type: 'write';
  readonly name: string;
  readonly expected: CommitId | null;
  readonly claim: Claim | null;
}

/** A read lists all claims of this mesh in one repository. */
export type ClaimRequest = { readonly type: 'read'; readonly knownCommits: readonly CommitId[] } | ClaimWrite;

export type ClaimResponse =
  | { readonly type: 'read'; readonly refs: readonly ClaimRef[] }
  | { readonly type: 'written'; readonly commit: CommitId | null }
  /** The ref was not at the expected commit. */
  | { readonly type: 'conflict' }
  | { readonly type: 'refused'; readonly reason: string }
  /** A write may have been carried out nevertheless. */
  | { readonly type: 'unreachable' };

/**
 * Returns what a task claims within its repository: the number of its pull request or else of its issue, or the key of
 * a prompt. This depends on the record alone, so PCs that know different tasks still compete for the same ref.
 */
export const claimSubjectOf = (body: Pick<TaskBody, 'key' | 'source'>): number | TaskKey =>
  existingBranchOf(body)?.pull?.number ?? parseIssueKey(body.key)?.number ?? body.key;

export const claimNameOf = (subject: number | string, meshSecret: string): string =>
  bytesToHex(sha256(utf8ToBytes(`claim ${meshSecret} ${subject}`))).slice(0, 32);
