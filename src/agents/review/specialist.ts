import { familyOf } from '../../protocol/values/attempt/model-family.ts';
import type { Executor } from '../executors/executor.ts';
import { vendorOf } from '../executors/registry.ts';
import type { ModelSelectionOptions } from '../specialists/model.ts';
import { defaultSpecialist, type Specialist } from '../specialists/specialist.ts';

/** The settings of the PC that runs the review. */
export type ReviewSettings = Pick<ModelSelectionOptions, 'model' | 'effort'>;

/**
 * The PC's `model` was chosen for the agent that writes the code. The reviewer is often another agent, so it gets that
 * model only if the name is known to be its vendor's.
 */
export function createReviewerSpecialist(executor: Executor, { model, effort }: ReviewSettings): Specialist {
  const family = familyOf(model);
  return {
    ...defaultSpecialist,
    name: 'reviewer',
    description: 'Reads the change of another agent',
    tools: ['Read', 'Glob', 'Grep', 'Bash'],
    model: family !== null && family.vendor === vendorOf(executor) ? model : null,
    ...(effort && { effort }),
  };
}
