import { z } from 'zod';
import { peerIdSchema } from '../protocol/values/ids.ts';
import { addUsd, leftUsd } from '../protocol/values/money.ts';
import { costUsd, type TaskJson } from './task-json.ts';
import { isUnbegun } from './task-text.ts';

/** What agents have cost. Every PC knows all tasks of the mesh, so each of them can tell this for all. */

export const costRowSchema = z.object({
  /** In UTC. An attempt counts for the day on which it ended. */
  day: z.iso.date(),
  repository: z.string(),
  /** Null if it is not known any more. */
  peer: peerIdSchema.nullable(),
  agent: z.string().nullable(),
  /** Null if none of the runs has a price, as with a plan. */
  costUsd,
  runs: z.int().nonnegative(),
  /** The runs without a price. */
  unpriced: z.int().nonnegative(),
});
export type CostRow = z.infer<typeof costRowSchema>;

export const costsJsonSchema = z.object({
  costs: z.array(costRowSchema),
  /** The names of the PCs, by id. */
  names: z.record(z.string(), z.string()),
});
export type CostsJson = z.infer<typeof costsJsonSchema>;

/** Both days are included. */
export const costsQuerySchema = z.object({ from: z.iso.date().optional(), to: z.iso.date().optional() });

export const dayText = (atMs: number): string => new Date(atMs).toISOString().slice(0, 10);

/** A review counts for the PC and agent that made it. An agent that has just started has reported no cost yet. */
function runRows({ repository }: TaskJson, attempt: TaskJson['attempts'][number], day: string): readonly CostRow[] {
  const { worker, agent, costUsd: total, endedAt, review } = attempt;
  const row = (peer: CostRow['peer'], by: string | null, usd: number | null): CostRow => ({
    day,
    repository,
    peer,
    agent: by,
    costUsd: usd,
    runs: 1,
    unpriced: usd === null && endedAt !== null ? 1 : 0,
  });
  if (review === undefined) return [row(worker, agent, total)];
  const ownUsd = leftUsd(total ?? 0, review.costUsd) || null;
  return [row(worker, agent, ownUsd), row(review.peer ?? worker, review.agent, review.costUsd)];
}

/** Of the attempts that have ended. These figures do not change any more. */
export const endedCosts = (tasks: Iterable<TaskJson>): readonly CostRow[] =>
  summed(
    [...tasks].flatMap((task) =>
      task.attempts.flatMap((one) =>
        one.endedAt === null || isUnbegun(one) ? [] : runRows(task, one, one.endedAt.slice(0, 10)),
      ),
    ),
  );

/** Of the attempts under way, as far as their agents have reported it. */
export const runningCosts = (tasks: Iterable<TaskJson>, nowMs: number): readonly CostRow[] =>
  [...tasks].flatMap((task) =>
    task.attempts.flatMap((one) => (one.endedAt === null ? runRows(task, one, dayText(nowMs)) : [])),
  );

export const knownCosts = (tasks: readonly TaskJson[], nowMs: number): readonly CostRow[] =>
  summed([...endedCosts(tasks), ...runningCosts(tasks, nowMs)]);

type Key = (row: CostRow) => string;

/** One row for all with the same key; by default, for the same day, repository, PC and agent. */
export function summed(
  rows: readonly CostRow[],
  keyOf: Key = ({ day, repository, peer, agent }) => JSON.stringify([day, repository, peer, agent]),
): readonly CostRow[] {
  return [...Map.groupBy(rows, keyOf).values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : [others.reduce(add, first)],
  );
}

const add = (a: CostRow, b: CostRow): CostRow => ({
  ...a,
  costUsd: a.costUsd === null || b.costUsd === null ? (a.costUsd ?? b.costUsd) : addUsd(a.costUsd, b.costUsd),
  runs: a.runs + b.runs,
  unpriced: a.unpriced + b.unpriced,
});

const runsIn = (rows: readonly CostRow[] = []): number => rows.reduce((sum, { runs }) => sum + runs, 0);

/**
 * Of each day, the version with more runs. The runs of a day only become more until its tasks are removed, so this counts
 * nothing twice and forgets nothing.
 */
export function mergeByMaximum(known: readonly CostRow[], seen: readonly CostRow[]): readonly CostRow[] {
  const [before, now] = [known, seen].map((rows) => Map.groupBy(rows, ({ day }) => day));
  const days = new Set([...(before?.keys() ?? []), ...(now?.keys() ?? [])]);
  return [...days].toSorted().flatMap((day) => {
    const [old, fresh] = [before?.get(day) ?? [], now?.get(day) ?? []];
    return runsIn(fresh) >= runsIn(old) ? fresh : old;
  });
}
