/**
 * The daily totals of the mesh's costs. Tasks are pruned and their tombstones evicted, so each task is added once, when
 * this PC first sees that it has ended. Pure.
 */

import { z } from 'zod';
import { tasksJson } from '../../peer/control/json.ts';
import type { View } from '../../peer/core/view.ts';
import { taskIdOf } from '../../protocol/record.ts';
import type { Tombstone } from '../../protocol/tombstone.ts';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import { dayMs } from '../../protocol/values/durations.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import {
  allCosts,
  type CostRow,
  type Costs,
  chargeToOthers,
  costRowSchema,
  dayText,
  rowKeyOf,
  sumRows,
} from '../../view/costs.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { isEnded } from '../../view/text/task-text.ts';
import { countOutcomes, createOthersPullTest, pullRowSchema, updateOthersPulls, updatePulls } from './outcomes.ts';

export const retentionMs = 366 * dayMs;
/** Of a task's id. With 6,000 known tasks, about one task in 700,000 looks as if it had been added. */
const idDigits = 8;

const intervalsSchema = z.array(z.tuple([z.number(), z.number()]));

export const ledgerSchema = z.object({
  rows: z.array(costRowSchema),
  /** The ids of the tasks in `rows` that a peer may still have, by the day of their submission. Older versions omit it. */
  added: z.record(z.string(), z.array(z.string())).optional(),
  /** The first day that is complete, if tasks were forgotten before this PC saw them. */
  knownFrom: z.iso.date().optional(),
  /** The mesh's pull requests. Older versions omit them. */
  pulls: z.array(pullRowSchema).optional(),
  /** Other people's pull requests. Older versions omit them. */
  othersPulls: z.array(pullRowSchema).optional(),
  /** The first day for which `pulls` is complete, if tasks were forgotten before this version first ran. */
  pullsFrom: z.iso.date().optional(),
  /** The time of the last update. */
  seenAt: z.number(),
  /** The times for which an older version has no rows. It read their costs from the tombstones. */
  gaps: intervalsSchema,
  /** `seenAt` and `gaps` as an older version has left them. What ended within that time is in `rows`, without an id. */
  imported: z.object({ seenAt: z.number(), gaps: intervalsSchema }).optional(),
});
export type Ledger = z.infer<typeof ledgerSchema>;

export const emptyLedger: Ledger = { rows: [], added: {}, seenAt: 0, gaps: [] };

export type LedgerView = Pick<
  View,
  | 'tasks'
  | 'rounds'
  | 'peers'
  | 'watches'
  | 'unfitPcs'
  | 'absentPcsOffering'
  | 'repositories'
  | 'tombstones'
  | 'forgottenUntil'
>;

/** Adds the tasks that have ended since the last update. */
export function updateLedger(stored: Ledger, view: LedgerView, nowMs: number): Ledger {
  const tasks = tasksJson(view)
    .filter((task) => isEnded(task) && !isRecheck(task))
    .flatMap(splitOffDiscardedCosts);
  const tombstones = view.tombstones().filter((tombstone) => !isRecheck(tombstone));
  const ledger = stored.added === undefined ? importLedger(stored, tasks, tombstones) : stored;
  const addedIds = new Set(Object.values(ledger.added ?? {}).flat());
  const isNew = (id: string): boolean => !addedIds.has(id.slice(0, idDigits));
  const newTasks = tasks.filter(({ id }) => isNew(id));
  const newTombstones = tombstones.filter(({ task, endedAt }) => isNew(task) && !isImported(ledger, endedAt));
  const pulls = updatePulls(stored.pulls ?? [], view);
  const isOnOthersPull = createOthersPullTest(pulls, view);
  const rows = sumRows([
    ...ledger.rows,
    ...allCosts(withoutImported(ledger, newTasks), nowMs, isOnOthersPull),
    ...newTombstones.flatMap((one) =>
      isOnOthersPull(one.key) ? tombstoneCosts(one).map(chargeToOthers) : tombstoneCosts(one),
    ),
  ]);
  const firstDay = dayText(nowMs - retentionMs);
  const forgottenUntil = view.forgottenUntil();
  // If even the oldest task that the mesh remembers is news, older ones have come and gone unseen.
  const oldestAt = Math.min(...tombstones.map(({ createdAt }) => createdAt));
  const hasMissedTasks = forgottenUntil > 0 && newTombstones.some(({ createdAt }) => createdAt === oldestAt);
  const known = [
    ...tasks.map(({ id, createdAt }) => ({ id, day: createdAt.slice(0, 10) })),
    ...tombstones.map(({ task, createdAt }) => ({ id: task, day: dayText(createdAt) })),
  ];
  return {
    ...ledger,
    rows: rows.filter(({ day }) => day >= firstDay).sort((a, b) => a.day.localeCompare(b.day)),
    added: keepIds(ledger.added ?? {}, known, dayText(forgottenUntil)),
    ...(hasMissedTasks && { knownFrom: dayText(forgottenUntil + dayMs) }),
    pulls: pulls.filter(({ day }) => day >= firstDay),
    othersPulls: updateOthersPulls(stored.othersPulls ?? [], view, isOnOthersPull).filter(({ day }) => day >= firstDay),
    ...(stored.pulls === undefined && forgottenUntil > 0 && { pullsFrom: dayText(forgottenUntil + dayMs) }),
    // Never move backwards: with a dead hardware clock, the time may be months in the past.
    seenAt: Math.max(ledger.seenAt, nowMs),
  };
}

/** Returns the costs of an updated ledger, with those of the tasks that go on. */
export function listCosts(ledger: Ledger, view: LedgerView, nowMs: number): Costs {
  const openTasks = tasksJson(view).filter((task) => !isEnded(task));
  const { knownFrom, pullsFrom, pulls = [], othersPulls = [] } = ledger;
  const costs = sumRows([
    ...ledger.rows,
    ...allCosts(withoutImported(ledger, openTasks), nowMs, createOthersPullTest(pulls, view)),
  ]);
  const outcomesFrom = findLatestDay(knownFrom, pullsFrom);
  return {
    // Each PC's ledger has the order in which that PC has heard of the tasks.
    costs: costs.toSorted((a, b) => compareStrings(rowKeyOf(a), rowKeyOf(b))),
    ...(knownFrom !== undefined && { knownFrom }),
    outcomes: countOutcomes(pulls, nowMs),
    ...(othersPulls.length > 0 && { othersOutcomes: countOutcomes(othersPulls, nowMs) }),
    ...(outcomesFrom !== undefined && { outcomesFrom }),
  };
}

export function findLatestDay(...days: readonly (string | undefined)[]): string | undefined {
  return days
    .filter((day) => day !== undefined)
    .sort()
    .at(-1);
}

/** A task that this PC lacks, as after a crash, may come back from another PC, unless it is older than `firstDay`. */
function keepIds(
  added: Readonly<Record<string, readonly string[]>>,
  known: readonly { readonly id: string; readonly day: string }[],
  firstDay: string,
): Record<string, string[]> {
  const idsByDay = new Map(
    Object.entries(added).flatMap(([day, ids]) => (day < firstDay ? [] : [[day, new Set(ids)]])),
  );
  for (const { id, day } of known) idsByDay.set(day, (idsByDay.get(day) ?? new Set()).add(id.slice(0, idDigits)));
  return Object.fromEntries([...idsByDay].map(([day, ids]) => [day, [...ids].sort()]));
}

/** A task is added once, but a discarded cost may arrive days after the task's end. So each gets an id of its own. */
const splitOffDiscardedCosts = ({ discardedCosts = [], ...task }: TaskJson): readonly TaskJson[] => [
  task,
  ...discardedCosts.map((cost) => {
    const id = taskIdOf(Buffer.from(`${task.id} ${cost.worker} ${cost.attempt}`));
    return { ...task, id, attempts: [], discardedCosts: [cost] };
  }),
];

/** A tombstone has only the task's total, and its agent if there was only one. */
function tombstoneCosts({ endedAt, repository, attempts: runs, spentUsd, agent }: Tombstone): readonly CostRow[] {
  const row = { day: dayText(endedAt), repository, peer: null, agent: agent ?? null, runs };
  return runs === 0 ? [] : [{ ...row, costUsd: spentUsd || null, unpriced: spentUsd === 0 ? runs : 0 }];
}

const isImported = ({ imported }: Ledger, endedAt: number): boolean =>
  imported !== undefined &&
  endedAt <= imported.seenAt &&
  !imported.gaps.some(([from, to]) => endedAt > from && endedAt < to);

const withoutImported = (ledger: Ledger, tasks: readonly TaskJson[]): readonly TaskJson[] =>
  tasks.map((task) => ({
    ...task,
    attempts: task.attempts.filter(({ endedAt }) => endedAt === null || !isImported(ledger, Date.parse(endedAt))),
  }));

/**
 * Takes over the ledger of an older version, which missed the tasks that were pruned early. A day gets the costs that
 * are known now if they are higher. Only with one attempt does a tombstone say on which day its cost arose.
 */
function importLedger({ rows, seenAt, gaps }: Ledger, tasks: readonly TaskJson[], tombstones: readonly Tombstone[]) {
  const ledger: Ledger = { ...emptyLedger, seenAt, imported: { seenAt, gaps } };
  const seenTasks = tasks.map((task) => ({
    ...task,
    attempts: task.attempts.filter(({ endedAt }) => endedAt !== null && isImported(ledger, Date.parse(endedAt))),
  }));
  const seenTombstones = tombstones.filter(({ attempts, endedAt }) => attempts === 1 && isImported(ledger, endedAt));
  const knownRows = sumRows([...allCosts(seenTasks, seenAt), ...seenTombstones.flatMap(tombstoneCosts)]);
  const [storedByDay, knownByDay] = [Map.groupBy(rows, ({ day }) => day), Map.groupBy(knownRows, ({ day }) => day)];
  const centsOf = (dayRows: readonly CostRow[] = []): number =>
    100 * dayRows.reduce((sum, { costUsd }) => sum + (costUsd ?? 0), 0);
  // The stored costs are rounded, so a day whose tasks are all still here takes theirs.
  const keysOf = (dayRows: readonly CostRow[] = []): string =>
    dayRows
      .map(({ repository, peer, agent, runs }) => JSON.stringify([repository, peer, agent, runs]))
      .sort()
      .join();
  const corrected = [...knownByDay].filter(([day, known]) => {
    const stored = storedByDay.get(day);
    return keysOf(known) === keysOf(stored) || centsOf(known) >= centsOf(stored) + 1;
  });
  return { ...ledger, rows: [...new Map([...storedByDay, ...corrected]).values()].flat() };
}
