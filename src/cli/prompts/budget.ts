import { defaultBudgetUsd } from '../../protocol/task/budget.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import type { PeerJson } from '../../view/peer-json.ts';
import type { TaskJson } from '../../view/task-json.ts';

/** Says what the agent that continues `task` may spend. Null if no budget is set, and no PC's agent uses an API key. */
export function describeNextBudget({ budgetUsd }: TaskJson, peers: readonly PeerJson[]): string | null {
  if (budgetUsd !== null) return `The agent may spend up to ${formatUsd(budgetUsd)} more.`;
  const isBilled = peers.some(({ agents }) => agents.some(({ paidBy }) => paidBy === 'api-key'));
  return isBilled ? `With an API key, the agent may spend up to ${formatUsd(defaultBudgetUsd)} more.` : null;
}
