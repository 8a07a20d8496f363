import type { Draft } from './draft.ts';

/** Whether the task asks for nothing but the repair of a conflict. The worker may then need no agent. */
export const onlyResolvesConflict = ({ source, answers = [] }: Pick<Draft, 'source' | 'answers'>): boolean =>
  source.type === 'pull' && source.why === 'conflict' && answers.length === 0;

/**
 * The budget of such a task if its pull request has none left. A budget must be positive, and `remainingUsd` rounds this
 * one to 0, so that no PC starts an agent.
 */
export const noAgentBudgetUsd = 1e-7;
