import { z } from 'zod';
import { compareVersions, describeVersion, type Version, versionSchema } from './ballot.ts';
import { bidAnswerSchema } from './bids.ts';
import { declineGroupsSchema } from './causes.ts';
import { compareGenerations, type Generation, originId } from './generation.ts';
import { isTerminal, type TaskState, taskStateSchema } from './state.ts';
import { attemptDetailsShape } from './values/attempt-details.ts';
import { extensible } from './values/bounds.ts';
import { generationIdSchema, type PeerId, peerIdSchema, taskIdSchema, wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { costSchema } from './values/schemas.ts';

/** One event in a task's history. For display only, never used for decisions. */
export const storyEventSchema = extensible({
  at: wallMsSchema,
  by: peerIdSchema,
  event: z.string().max(50),
  detail: z.string().max(Limits.reason),
  /** The attempt that the event is about. */
  attempt: z.int().positive().optional(),
  /** The peers that declined or stopped, and why. */
  declined: declineGroupsSchema.optional(),
});
export type StoryEvent = z.infer<typeof storyEventSchema>;

export const rankedAnswerSchema = z.object({ peer: peerIdSchema, answer: bidAnswerSchema });
export type RankedAnswer = z.infer<typeof rankedAnswerSchema>;

/** The metadata that a leader announces along with a committed state. */
export const commitMetadataShape = {
  task: taskIdSchema,
  version: versionSchema,
  leader: peerIdSchema.nullable(),
  /** Why no peer takes the task: empty if no peer has answered, null if the task is not waiting. */
  stalled: declineGroupsSchema.nullable(),
  /** The responses to the last call for bids. Empty if they were already announced. */
  answers: z.array(rankedAnswerSchema).max(Limits.bidsPerStory),
  /** The history events since the last summary. */
  story: z.array(storyEventSchema).max(Limits.storyEventsPerSummary),
};

/** The message that a leader broadcasts after every commit. */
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

/** Orders the states of a task. After a fork, it also decides which copy of the task continues. */
export const stampSchema = z.object({
  /** 2 = done, 1 = ended without a result, 0 = open or running. */
  ended: z.int().min(0).max(2),
  generation: z.object({ number: z.int().nonnegative(), id: generationIdSchema }),
  version: versionSchema,
});
export type Stamp = z.infer<typeof stampSchema>;

export function stampOf(state: TaskState, version: Version): Stamp {
  const { number, id } = state.generation ?? { number: 0, id: originId };
  const ended = state.phase.name === 'done' ? 2 : isTerminal(state) ? 1 : 0;
  return { ended, generation: { number, id }, version };
}

/**
 * Orders stamps. An ended task beats an open task, and a result beats any other end. Then the later generation wins,
 * then the later version. Without a fork, only generation and version decide. After a fork, every peer picks the same
 * copy.
 */
export const compareStamps = (a: Stamp, b: Stamp): number =>
  a.ended - b.ended ||
  a.generation.number - b.generation.number ||
  compareVersions(a.version, b.version) ||
  compareGenerations(a.generation, b.generation);

export const compareMaybeStamps = (a: Stamp | null, b: Stamp | null): number =>
  a === null ? (b === null ? 0 : -1) : b === null ? 1 : compareStamps(a, b);

export const describeStamp = ({ ended, generation, version }: Stamp): string =>
  `${ended}/${generation.number}.${generation.id}/${describeVersion(version)}`;

/** The version of a generation's initial value. It is lower than any version written later. */
export const initialVersion = ({ electorate: [firstElector] }: Pick<Generation, 'electorate'>): Version => ({
  ballot: { number: 0, peer: firstElector as PeerId, incarnation: 0 },
  seq: 0,
});

/** Whether the generation has had a leader. This proves that a majority of its electors had installed it. */
export const hasHadLeader = ({ version }: Pick<Stamp, 'version'>): boolean => version.ballot.number > 0;
