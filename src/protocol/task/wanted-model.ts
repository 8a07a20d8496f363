import type { Draft } from './draft.ts';

/** Returns the model that bids must consider: the task's own, or that of the specialist that a person has named. */
export const wantedModelOf = ({ model, requires }: Pick<Draft, 'model' | 'requires'>): string | null =>
  model ?? requires.specialist?.model ?? null;
