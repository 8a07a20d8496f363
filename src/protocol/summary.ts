import { z } from 'zod';
import { declineGroupsSchema } from './causes.ts';
import { compareVersions, describeVersion, type Version, versionSchema } from './coordination/ballot.ts';
import { bidAnswerSchema } from './coordination/bids.ts';
import { compareGenerations, type Generation, originGenerationId } from './coordination/generation.ts';
import { isTerminal, type TaskState, taskStateSchema } from './state.ts';
import { attemptDetailsShape } from './values/attempt/attempt-details.ts';
import { extensible } from './values/bounds.ts';
import { generationIdSchema, type PeerId, peerIdSchema, taskIdSchema, wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { costSchema, nameSchema } from './values/schemas.ts';

/** One event in a task's history. Most are only shown: `deciding-events.ts` names the others. */
export const historyEventSchema = extensible({
  at: wallMsSchema,
  by: peerIdSchema,
  event: z.string().max(50),
  detail: z.string().max(Limits.reason),
  attempt: z.int().positive().optional(),
  /** The peers that declined the task or could not continue their attempt, grouped by reason. */
  declined: declineGroupsSchema.optional(),
  /** See `discarded-costs.ts`. */
  costUsd: costSchema.optional(),
  agent: nameSchema.optional(),
  /** The attempt that a part of the details belongs to. See `stored/texts.ts`, also for `tests`. */
  detailsOf: z.int().positive().optional(),
  tests: extensible({
    passed: z.int().nonnegative().nullable(),
    failed: z.int().nonnegative().nullable(),
    omittedNames: z.int().nonnegative(),
  }).optional(),
});
export type TaskHistoryEvent = z.infer<typeof historyEventSchema>;

export interface TaskHistory {
  readonly state: TaskState;
  readonly story: readonly TaskHistoryEvent[];
}

/** A peer's bid or decline, as an entry in the leader's ranking of bids. */
export const rankedAnswerSchema = z.object({ peer: peerIdSchema, answer: bidAnswerSchema });
export type RankedAnswer = z.infer<typeof rankedAnswerSchema>;

/** The metadata that a task's leader announces along with each committed task state. */
export const commitMetadataShape = {
  task: taskIdSchema,
  version: versionSchema,
  leader: peerIdSchema.nullable(),
  /**
   * The peers that declined the task, grouped by reason. Empty if no peer has answered. Null unless the task is waiting
   * for a worker.
   */
  stalled: declineGroupsSchema.nullable(),
  /** The responses to the last call for bids. Empty if an earlier summary already carried them. */
  answers: z.array(rankedAnswerSchema).max(Limits.bidsPerSummary),
  /** The events added to the task's history since the last summary. */
  story: z.array(historyEventSchema).max(Limits.historyEventsPerSummary),
};

/** A task's state and metadata. The leader broadcasts a summary each time it commits a new state. */
export const summarySchema = extensible({ ...commitMetadataShape, state: taskStateSchema });
export type Summary = z.infer<typeof summarySchema>;

/** An attempt's progress, in one line. The leader gossips it at most every few seconds. */
export const progressSchema = z.object({
  text: z.string().max(Limits.line),
  costUsd: costSchema.nullable(),
  at: wallMsSchema,
  ...attemptDetailsShape,
});
export type Progress = z.infer<typeof progressSchema>;

/**
 * A stamp identifies and orders the states of a task. If a network partition forked the task into two copies, the
 * higher stamp decides which copy continues.
 */
export const stampSchema = z.object({
  /** Ranks how the task ended: 2 = done, 1 = failed or cancelled, 0 = not ended. */
  ended: z.int().min(0).max(2),
  generation: z.object({ number: z.int().nonnegative(), id: generationIdSchema }),
  version: versionSchema,
});
export type Stamp = z.infer<typeof stampSchema>;

export function stampOf(state: TaskState, version: Version): Stamp {
  const { number, id } = state.generation ?? { number: 0, id: originGenerationId };
  const endRank = state.phase.name === 'done' ? 2 : isTerminal(state) ? 1 : 0;
  return { ended: endRank, generation: { number, id }, version };
}

/**
 * Orders stamps. A done task beats a failed or cancelled task, which beats an active task. Ties go to the higher
 * generation number, then the higher version, then the generation id, so every peer picks the same copy of a forked
 * task.
 */
export const compareStamps = (a: Stamp, b: Stamp): number =>
  a.ended - b.ended ||
  a.generation.number - b.generation.number ||
  compareVersions(a.version, b.version) ||
  compareGenerations(a.generation, b.generation);

export const compareNullableStamps = (a: Stamp | null, b: Stamp | null): number =>
  a === null ? (b === null ? 0 : -1) : b === null ? 1 : compareStamps(a, b);

export const describeStamp = ({ ended, generation, version }: Stamp): string =>
  `${ended}/${generation.number}.${generation.id}/${describeVersion(version)}`;

/**
 * Returns the version of the first state of a generation (a set of electors). Every later write has a higher version.
 */
export const initialVersion = ({ electorate: [firstElector] }: Pick<Generation, 'electorate'>): Version => ({
  ballot: { number: 0, peer: firstElector as PeerId, incarnation: 0 },
  seq: 0,
});

/**
 * Whether the stamp's generation has had a leader. If so, a majority of that generation's electors has stored its
 * initial state.
 */
export const hasHadLeader = ({ version }: Pick<Stamp, 'version'>): boolean => version.ballot.number > 0;
