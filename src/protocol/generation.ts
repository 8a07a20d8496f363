import { z } from 'zod';
import { compareStrings, type GenerationId, generationIdSchema, type PeerId, peerIdSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';

/**
 * One electorate of a task, together with the register that it stores. A task starts in the origin generation, which
 * its record names. As PCs join and leave, the leader moves the task to a new generation. A `forced` generation was
 * created without a majority of the previous generation: by the survivor of two PCs, or by a user's `adopt`. Two
 * competing forced generations are a fork.
 */
export const generationSchema = z.object({
  /** 0 is the origin generation, which is sent as null. */
  number: z.int().positive(),
  id: generationIdSchema,
  electorate: z.array(peerIdSchema).min(1).max(Limits.electors).readonly(),
  forced: z.boolean(),
});
export type Generation = Readonly<z.infer<typeof generationSchema>>;

export const originId = 'origin' as GenerationId;

export const originGenerationOf = (task: {
  readonly body: { readonly electorate: readonly PeerId[] };
}): Generation => ({
  number: 0,
  id: originId,
  electorate: task.body.electorate,
  forced: false,
});

/** The generation in which a state was written. */
export const generationOf = (
  task: Parameters<typeof originGenerationOf>[0],
  state: { readonly generation: Generation | null },
): Generation => state.generation ?? originGenerationOf(task);

/** Orders generations by number. In a fork, two generations have the same number and are ordered by id. */
export const compareGenerations = (
  a: Pick<Generation, 'number' | 'id'>,
  b: Pick<Generation, 'number' | 'id'>,
): number => a.number - b.number || compareStrings(a.id, b.id);
