import { z } from 'zod';
import { peerIdSchema } from '../protocol/values/ids.ts';
import { addUsd, remainingUsd } from '../protocol/values/money.ts';
import { isRecheck } from '../protocol/values/task-key.ts';
import { listStartedAttempts } from './task/attempts.ts';
import { costUsdSchema, type TaskJson } from './task-json.ts';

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
  /** The part of `costUsd` that went into other people's pull requests. Absent if none did. */
  othersUsd: z.number().nonnegative().optional(),
  /** The number of agent runs. A repair of failing checks and a review each count as another run. */
  runs: z.int().nonnegative(),
  /** The number of runs without a price. */
  unpriced: z.int().nonnegative(),
});
export type CostRow = z.infer<typeof costRowSchema>;

/** The pull requests that one agent has opened in one repository on one day, by their present state. */
export const outcomeRowSchema = z.object({
  /** The UTC day on which they were opened. */
  day: z.iso.date(),
  repository: z.string(),
  /** The agent that opened them. Null if unknown. */
  agent: z.string().nullable(),
  merged: z.int().nonnegative(),
  /** Closed without a merge. */
  closed: z.int().nonnegative(),
  open: z.int().nonnegative(),
  /** Still open when the mesh stopped following them, after two weeks. */
  unknown: z.int().nonnegative(),
});
export type OutcomeRow = z.infer<typeof outcomeRowSchema>;

export const costsJsonSchema = z.object({
  costs: z.array(costRowSchema),
  /** The first day for which this PC knows all costs. Absent if it has missed none. */
  knownFrom: z.iso.date().optional(),
  /** What became of the mesh's pull requests. */
  outcomes: z.array(outcomeRowSchema),
  /** The same for other people's pull requests that the mesh has tested or repaired, by the day of its first result. */
  othersOutcomes: z.array(outcomeRowSchema).optional(),
  /** The first day for which this PC knows all pull requests. Absent if it has missed none. */
  outcomesFrom: z.iso.date().optional(),
  /** PC names by peer id. */
  names: z.record(z.string(), z.string()),
});
export type CostsJson = z.infer<typeof costsJsonSchema>;
export type Costs = Omit<CostsJson, 'names'>;

/** An inclusive date range. */
export const costsQuerySchema = z.object({ from: z.iso.date().optional(), to: z.iso.date().optional() });

export const dayText = (atMs: number): string => new Date(atMs).toISOString().slice(0, 10);

/**
 * Returns an attempt's cost rows. A review gets a separate row, for the reviewing PC and agent. A running attempt never
 * counts as unpriced, because it may still report a cost.
 */
function attemptRows({ repository }: TaskJson, attempt: TaskJson['attempts'][number], day: string): readonly CostRow[] {
  const { worker, agent, costUsd: totalUsd, endedAt, review, noTurn, runs: workerRuns = 1 } = attempt;
  const createRow = (peer: CostRow['peer'], agentName: string | null, usd: number | null, runs = 1): CostRow => ({
    day,
    repository,
    peer,
    agent: agentName,
    costUsd: usd,
    runs,
    unpriced: usd === null && endedAt !== null ? runs : 0,
  });
  const workerUsd = review === undefined ? totalUsd : remainingUsd(totalUsd ?? 0, review.costUsd) || null;
  return [
    ...(noTurn && !workerUsd ? [] : [createRow(worker, agent, workerUsd, workerRuns)]),
    ...(review === undefined ? [] : [createRow(review.peer ?? worker, review.agent, review.costUsd)]),
  ];
}

/** Returns the costs of all agents' attempts. One that still runs counts for today. A recheck runs no agent. */
export const allCosts = (
  tasks: readonly TaskJson[],
  nowMs: number,
  isOnOthersPull: (key: string) => boolean = () => false,
): readonly CostRow[] =>
  sumRows(
    tasks
      .filter((task) => !isRecheck(task))
      .flatMap((task) => {
        const rows = listStartedAttempts(task).flatMap((attempt) =>
          attemptRows(task, attempt, attempt.endedAt?.slice(0, 10) ?? dayText(nowMs)),
        );
        return [...rows, ...discardedRows(task)].map((row) => (isOnOthersPull(task.key) ? chargeToOthers(row) : row));
      }),
  );

interface AgentUse extends Pick<CostRow, 'costUsd' | 'runs' | 'unpriced'> {
  /** How long the attempts with an agent took, including their setup and checks. */
  readonly ms: number;
  readonly tokens: number;
}

/** Sums what the agents of these tasks have used on `days`, or ever. Returns null if none has run. */
export function agentUseOf(
  tasks: readonly TaskJson[],
  nowMs: number,
  days?: readonly [from: string, to: string],
): AgentUse | null {
  const uses = tasks
    .filter((task) => !isRecheck(task))
    .flatMap((task) =>
      listStartedAttempts(task).map((attempt) => {
        const endMs = attempt.endedAt === null ? nowMs : Date.parse(attempt.endedAt);
        const day = dayText(endMs);
        const rows = days === undefined || (day >= days[0] && day <= days[1]) ? attemptRows(task, attempt, day) : [];
        return { rows, ms: Math.max(0, endMs - Date.parse(attempt.startedAt)), tokens: attempt.tokens ?? 0 };
      }),
    )
    .filter(({ rows }) => rows.length > 0);
  const rows = uses.flatMap((use) => use.rows);
  const [total] = sumRows(rows, () => '');
  const sumOf = (key: 'ms' | 'tokens'): number => uses.reduce((sum, use) => sum + use[key], 0);
  return total === undefined ? null : { ...total, ms: sumOf('ms'), tokens: sumOf('tokens') };
}

const discardedRows = ({ repository, discardedCosts = [] }: TaskJson): readonly CostRow[] =>
  discardedCosts.map(({ at, worker, agent, costUsd }) => ({
    day: at.slice(0, 10),
    repository,
    peer: worker,
    agent,
    costUsd,
    runs: 0,
    unpriced: 0,
  }));

export const chargeToOthers = (row: CostRow): CostRow => (row.costUsd ? { ...row, othersUsd: row.costUsd } : row);

type RowKeyFunction = (row: CostRow) => string;

export const rowKeyOf: RowKeyFunction = ({ day, repository, peer, agent }) =>
  JSON.stringify([day, repository, peer, agent]);

/** Sums the rows that share a key. The default key is the day, repository, PC and agent. */
export function sumRows(rows: readonly CostRow[], keyOf: RowKeyFunction = rowKeyOf): readonly CostRow[] {
  return [...Map.groupBy(rows, keyOf).values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : [others.reduce(addRows, first)],
  );
}

const addRows = (a: CostRow, b: CostRow): CostRow => ({
  ...a,
  costUsd: a.costUsd === null || b.costUsd === null ? (a.costUsd ?? b.costUsd) : addUsd(a.costUsd, b.costUsd),
  ...(b.othersUsd !== undefined && { othersUsd: addUsd(a.othersUsd ?? 0, b.othersUsd) }),
  runs: a.runs + b.runs,
  unpriced: a.unpriced + b.unpriced,
});
