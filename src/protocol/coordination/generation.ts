import { z } from 'zod';
import { compareStrings } from '../values/compare-strings.ts';
import { type GenerationId, generationIdSchema, type PeerId, peerIdSchema } from '../values/ids.ts';
import { Limits } from '../values/limits.ts';

/**
 * A generation is one set of electors: the peers that replicate a task's state and elect its leader. A task starts in
 * the origin generation, whose electors are listed in the task record. As PCs join and leave, the leader moves the task
 * to a new generation.
 */
export const generationSchema = z.object({
  /** Starts at 1. The origin generation has the number 0, but is sent as null instead of as this object. */
  number: z.int().positive(),
  id: generationIdSchema,
  electorate: z.array(peerIdSchema).min(1).max(Limits.electors).readonly(),
  /**
   * Whether the generation was created without a majority of the previous electors. This happens when one of two PCs is
   * lost, or when a user runs `peer adopt`. Two forced generations can compete, which forks the task.
   */
  forced: z.boolean(),
});
export type Generation = Readonly<z.infer<typeof generationSchema>>;

export const originGenerationId = 'origin' as GenerationId;

export const originGenerationOf = (task: {
  readonly body: { readonly electorate: readonly PeerId[] };
}): Generation => ({
  number: 0,
  id: originGenerationId,
  electorate: task.body.electorate,
  forced: false,
});

export const generationOf = (
  task: Parameters<typeof originGenerationOf>[0],
  state: { readonly generation: Generation | null },
): Generation => state.generation ?? originGenerationOf(task);

/**
 * Orders generations by number. Two competing forced generations (a fork) can have the same number, so the id breaks
 * ties.
 */
export const compareGenerations = (
  a: Pick<Generation, 'number' | 'id'>,
  b: Pick<Generation, 'number' | 'id'>,
): number => a.number - b.number || compareStrings(a.id, b.id);
