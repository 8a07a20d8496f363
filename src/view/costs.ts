import { z } from 'zod';
import { peerIdSchema } from '../protocol/values/ids.ts';
import { addUsd, remainingUsd } from '../protocol/values/money.ts';
import { costUsd, type TaskJson } from './task-json.ts';
import { isUnstarted } from './task-text.ts';

/**
 * The agent costs for one day, repository, PC and agent. Every PC knows all tasks, so any PC can compute the costs of
 * the whole mesh.
 */

export const costRowSchema = z.object({
  /** The UTC day. An attempt counts towards the day on which it ended. */
  day: z.iso.date(),
  repository: z.string(),
  /** Null if the PC is no longer known. */
  peer: peerIdSchema.nullable(),
  agent: z.string().nullable(),
  /** Null if no run has a price, as with a subscription plan. */
  costUsd,
  runs: z.int().nonnegative(),
  /** The number of runs without a price. */
  unpriced: z.int().nonnegative(),
});
export type CostRow = z.infer<typeof costRowSchema>;

export const costsJsonSchema = z.object({
  costs: z.array(costRowSchema),
  /** PC names by peer id. */
  names: z.record(z.string(), z.string()),
});
export type CostsJson = z.infer<typeof costsJsonSchema>;

/** An inclusive date range. */
export const costsQuerySchema = z.object({ from: z.iso.date().optional(), to: z.iso.date().optional() });

export const dayText = (atMs: number): string => new Date(atMs).toISOString().slice(0, 10);

/**
 * Returns an attempt's cost rows. A review is attributed to the reviewing PC and agent. A running attempt without a
 * cost does not count as unpriced, because it may not have reported one yet.
 */
function attemptRows({ repository }: TaskJson, attempt: TaskJson['attempts'][number], day: string): readonly CostRow[] {
  const { worker, agent, costUsd: total, endedAt, review } = attempt;
  const row = (peer: CostRow['peer'], agentName: string | null, usd: number | null): CostRow => ({
    day,
    repository,
    peer,
    agent: agentName,
    costUsd: usd,
    runs: 1,
    unpriced: usd === null && endedAt !== null ? 1 : 0,
  });
  if (review === undefined) return [row(worker, agent, total)];
  const workerUsd = remainingUsd(total ?? 0, review.costUsd) || null;
  return [row(worker, agent, workerUsd), row(review.peer ?? worker, review.agent, review.costUsd)];
}

/** Returns the costs of ended attempts. These figures are final. */
export const endedCosts = (tasks: Iterable<TaskJson>): readonly CostRow[] =>
  sumRows(
    [...tasks].flatMap((task) =>
      task.attempts.flatMap((attempt) =>
        attempt.endedAt === null || isUnstarted(attempt)
          ? []
          : attemptRows(task, attempt, attempt.endedAt.slice(0, 10)),
      ),
    ),
  );

/** Returns the costs that running attempts have reported so far. */
export const runningCosts = (tasks: Iterable<TaskJson>, nowMs: number): readonly CostRow[] =>
  [...tasks].flatMap((task) =>
    task.attempts.flatMap((attempt) => (attempt.endedAt === null ? attemptRows(task, attempt, dayText(nowMs)) : [])),
  );

export const allCosts = (tasks: readonly TaskJson[], nowMs: number): readonly CostRow[] =>
  sumRows([...endedCosts(tasks), ...runningCosts(tasks, nowMs)]);

type RowKey = (row: CostRow) => string;

/** Sums the rows that share a key. The default key is the day, repository, PC and agent. */
export function sumRows(
  rows: readonly CostRow[],
  keyOf: RowKey = ({ day, repository, peer, agent }) => JSON.stringify([day, repository, peer, agent]),
): readonly CostRow[] {
  return [...Map.groupBy(rows, keyOf).values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : [others.reduce(addRows, first)],
  );
}

const addRows = (a: CostRow, b: CostRow): CostRow => ({
  ...a,
  costUsd: a.costUsd === null || b.costUsd === null ? (a.costUsd ?? b.costUsd) : addUsd(a.costUsd, b.costUsd),
  runs: a.runs + b.runs,
  unpriced: a.unpriced + b.unpriced,
});

const countRuns = (rows: readonly CostRow[] = []): number => rows.reduce((sum, { runs }) => sum + runs, 0);

/**
 * Merges two sets of rows by taking, for each day, the set with more runs. A day's run count only grows until its tasks
 * are pruned, so nothing is counted twice or lost.
 */
export function mergeByMaximum(storedRows: readonly CostRow[], currentRows: readonly CostRow[]): readonly CostRow[] {
  const [storedByDay, currentByDay] = [storedRows, currentRows].map((rows) => Map.groupBy(rows, ({ day }) => day));
  const days = new Set([...(storedByDay?.keys() ?? []), ...(currentByDay?.keys() ?? [])]);
  return [...days].toSorted().flatMap((day) => {
    const stored = storedByDay?.get(day) ?? [];
    const current = currentByDay?.get(day) ?? [];
    return countRuns(current) >= countRuns(stored) ? current : stored;
  });
}
