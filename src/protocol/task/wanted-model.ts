import { specialistOf } from '../stored/requires.ts';
import type { Draft } from './draft.ts';

/** Returns the model that bids must consider: the task's own, or that of the specialist that a person has named. */
export const wantedModelOf = (draft: Pick<Draft, 'model' | 'requires'>): string | null =>
  draft.model ?? specialistOf(draft)?.model ?? null;

/** Returns the model that a handed-over conversation keeps with this agent. Null if the task asks for a model itself. */
export const handoverModelOf = (
  { model, handoverModel }: Pick<Draft, 'model' | 'handoverModel'>,
  agent: string,
): string | null => (model === undefined && handoverModel?.agent === agent ? handoverModel.name : null);

/** A reviewer does not continue the conversation that was handed over, so it keeps its own model. */
export const withoutHandoverModel = <T extends { readonly body: Pick<Draft, 'handoverModel'> }>(task: T): T => ({
  ...task,
  body: { ...task.body, handoverModel: undefined },
});
