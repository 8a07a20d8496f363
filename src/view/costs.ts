import { z } from 'zod';
import { peerIdSchema } from '../protocol/values/ids.ts';
import { addUsd, remainingUsd } from '../protocol/values/money.ts';
import { costUsdSchema, type TaskJson } from './task-json.ts';
import { wasRefusedBeforeStart } from './text/task-text.ts';

/**
 * The cost of one agent on one PC, for one repository and day. Every PC knows all tasks, so any PC can compute the
 * costs of the whole mesh.
 */

export const costRowSchema = z.object({
  /** The UTC day on which the attempts ended. */
  day: z.iso.date(),
  repository: z.string(),
  /** The PC that ran the agent. Null if unknown, as for a pruned task. */
  peer: peerIdSchema.nullable(),
  agent: z.string().nullable(),
  /** Total cost. Null if no run has a price, as with a subscription plan. */
  costUsd: costUsdSchema,
  /** The number of agent runs. An attempt and its review each count as one run. */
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
 * Returns an attempt's cost rows. A review gets a separate row, for the reviewing PC and agent. A running attempt never
 * counts as unpriced, because it may still report a cost.
 */
function attemptRows({ repository }: TaskJson, attempt: TaskJson['attempts'][number], day: string): readonly CostRow[] {
  const { worker, agent, costUsd: totalUsd, endedAt, review } = attempt;
  const createRow = (peer: CostRow['peer'], agentName: string | null, usd: number | null): CostRow => ({
    day,
    repository,
    peer,
    agent: agentName,
    costUsd: usd,
    runs: 1,
    unpriced: usd === null && endedAt !== null ? 1 : 0,
  });
  if (review === undefined) return [createRow(worker, agent, totalUsd)];
  const workerUsd = remainingUsd(totalUsd ?? 0, review.costUsd) || null;
  return [createRow(worker, agent, workerUsd), createRow(review.peer ?? worker, review.agent, review.costUsd)];
}

/** Returns the costs of ended attempts. These figures are final. */
export const endedAttemptCosts = (tasks: Iterable<TaskJson>): readonly CostRow[] =>
  sumRows(
    [...tasks].flatMap((task) =>
      task.attempts.flatMap((attempt) =>
        attempt.endedAt === null || wasRefusedBeforeStart(attempt)
          ? []
          : attemptRows(task, attempt, attempt.endedAt.slice(0, 10)),
      ),
    ),
  );

export const runningAttemptCosts = (tasks: Iterable<TaskJson>, nowMs: number): readonly CostRow[] =>
  [...tasks].flatMap((task) =>
    task.attempts.flatMap((attempt) => (attempt.endedAt === null ? attemptRows(task, attempt, dayText(nowMs)) : [])),
  );

export const allCosts = (tasks: readonly TaskJson[], nowMs: number): readonly CostRow[] =>
  sumRows([...endedAttemptCosts(tasks), ...runningAttemptCosts(tasks, nowMs)]);

type RowKeyFunction = (row: CostRow) => string;

/** Sums the rows that share a key. The default key is the day, repository, PC and agent. */
export function sumRows(
  rows: readonly CostRow[],
  keyOf: RowKeyFunction = ({ day, repository, peer, agent }) => JSON.stringify([day, repository, peer, agent]),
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
 * Merges stored and current rows. For each day, takes the set of rows that has more runs. A day's run count only grows
 * until its tasks are pruned, so nothing is counted twice or lost.
 */
export function mergeByMaxRunCount(
  storedRows: readonly CostRow[],
  currentRows: readonly CostRow[],
): readonly CostRow[] {
  const [storedByDay, currentByDay] = [storedRows, currentRows].map((rows) => Map.groupBy(rows, ({ day }) => day));
  const days = new Set([...(storedByDay?.keys() ?? []), ...(currentByDay?.keys() ?? [])]);
  return [...days].toSorted().flatMap((day) => {
    const storedDayRows = storedByDay?.get(day) ?? [];
    const currentDayRows = currentByDay?.get(day) ?? [];
    return countRuns(currentDayRows) >= countRuns(storedDayRows) ? currentDayRows : storedDayRows;
  });
}
