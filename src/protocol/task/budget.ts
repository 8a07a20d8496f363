/**
 * Without `--budget-usd`, billed work stops at a default budget. A task that a person has asked for gets all of it, and
 * shares it with the repairs and review bots' follow-ups that come after it. Only the worker knows whether its agent is
 * billed, so the worker applies this budget. A remainder in `limits.budgetUsd` would also stop a subscription.
 */
import type { TaskBody } from '../record.ts';
import { addUsd, formatUsd, remainingUsd } from '../values/money.ts';
import { noAgentBudgetUsd } from './conflict.ts';

export const defaultBudgetUsd = 15;

/** Returns what earlier tasks have spent of the default budget. Null if a person has asked for this task, as for every retry. */
export const sharedCostOf = ({ round, source }: Pick<TaskBody, 'round' | 'source'>): number | null =>
  round === 1 && source.type === 'pull' ? (source.sharedUsd ?? null) : null;

/** The poller has already taken the earlier tasks out of a budget that is set. */
const countCost = (body: TaskBody, taskCostUsd: number): number =>
  addUsd(taskCostUsd, body.limits.budgetUsd === null ? (sharedCostOf(body) ?? 0) : 0);

export const remainingBudgetOf = (body: TaskBody, taskCostUsd: number): number =>
  remainingUsd(body.limits.budgetUsd ?? defaultBudgetUsd, countCost(body, taskCostUsd));

/** Returns why the task may make no further billed call, or null. */
export function findSpentBudget(body: TaskBody, taskCostUsd: number): string | null {
  if (remainingBudgetOf(body, taskCostUsd) > 0) return null;
  const { budgetUsd } = body.limits;
  const spent = formatUsd(countCost(body, taskCostUsd));
  if (budgetUsd === noAgentBudgetUsd) return 'the budget of its pull request is spent';
  if (budgetUsd !== null) return `its budget of ${formatUsd(budgetUsd)} is spent: ${spent} so far`;
  const period = sharedCostOf(body) ? 'since a person last asked for work or approved a merge' : 'so far';
  return `the default budget of ${formatUsd(defaultBudgetUsd)} is spent: ${spent} ${period}`;
}
