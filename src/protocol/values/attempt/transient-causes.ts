// Apart from `causes.ts`, because shell completion must not load zod.
import type { Cause } from '../../causes.ts';

/** The causes that hold an agent back, and end without a user's help. */
export const transientAgentCauses: readonly Cause['code'][] = [
  'usage-limit',
  'model-limit',
  'api-down',
  'daily-budget',
  'mesh-budget',
  'off-hours',
];
