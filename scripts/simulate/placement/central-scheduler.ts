/**
 * The oracle for placement: one scheduler that sees all PCs and tasks at once, without faults, and without any
 * time for its own decisions. It follows the
 * rules of docs/guides/placement.md, and shares no code with the bidder. Like the mesh, it does not know how long a task
 * will take, so its schedule is not the shortest possible one.
 */
import { checksShare } from '../../../test/sim/forge/checks.ts';
import type { Pc, TaskHistory } from '../../../test/sim/result.ts';

export type PlannedTask = Pick<
  TaskHistory,
  'submittedMs' | 'workMs' | 'forgeMs' | 'specialty' | 'isSpecialtyRequired' | 'priority'
>;

/** The time for which a task has used a slot of a PC. */
export interface Booking {
  readonly pc: string;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The first booking is that of the agent. */
export interface Placement {
  readonly task: PlannedTask;
  readonly bookings: readonly Booking[];
  readonly isVerified: boolean;
}

interface Waiting {
  readonly task: PlannedTask;
  readonly readyMs: number;
  readonly bookings: readonly Booking[];
}

interface Candidate {
  readonly waiting: Waiting;
  readonly pc: Pc;
  readonly freeSlots: number;
}

const hourMs = 3_600_000;

export function scheduleCentrally(tasks: readonly PlannedTask[], pcs: readonly Pc[]): readonly Placement[] {
  const queue = new Set<Waiting>(tasks.map((task) => ({ task, readyMs: task.submittedMs, bookings: [] })));
  const placements: Placement[] = [];
  let running: readonly Booking[] = [];
  for (let nowMs = 0; nowMs < Infinity;) {
    running = running.filter(({ untilMs }) => untilMs > nowMs);
    const ready = [...queue].filter(({ readyMs }) => readyMs <= nowMs);
    const chosen = choose(ready, pcs, running);
    if (chosen === undefined) {
      const times = [...running.map(({ untilMs }) => untilMs), ...[...queue].map(({ readyMs }) => readyMs)];
      nowMs = times.reduce((next, atMs) => (atMs > nowMs ? Math.min(next, atMs) : next), Infinity);
      continue;
    }
    const { waiting, pc } = chosen;
    const { task } = waiting;
    const mustMove = !isFit(pc) && pcs.some((other) => isFit(other) && mayTake(other, task));
    const workMs = (task.workMs * (needsOnlyTests(waiting) ? checksShare : 1)) / pc.speed;
    const durationMs = workMs + (mustMove ? 0 : task.forgeMs);
    const booking = { pc: pc.name, fromMs: nowMs, untilMs: nowMs + durationMs };
    const bookings = [...waiting.bookings, booking];
    running = [...running, booking];
    queue.delete(waiting);
    if (mustMove) queue.add({ task, readyMs: booking.untilMs, bookings });
    else placements.push({ task, bookings, isVerified: pc.lacks !== 'tests' });
  }
  return placements;
}

/** Each free PC wants the first task of its own queue. The most urgent of these tasks goes to the best PC that wants it. */
function choose(ready: readonly Waiting[], pcs: readonly Pc[], running: readonly Booking[]): Candidate | undefined {
  const candidates = pcs.flatMap((pc) => {
    const freeSlots = pc.capacity - running.filter((booking) => booking.pc === pc.name).length;
    const possible = ready.filter((one) => mayTake(pc, one.task) && (isFit(pc) || !needsOnlyTests(one)));
    const waiting = freeSlots > 0 ? leastOf(possible, (one) => queueKeyOf(one, pc)) : undefined;
    return waiting === undefined ? [] : [{ waiting, pc, freeSlots }];
  });
  return leastOf(candidates, ({ waiting, pc, freeSlots }) => [
    ...queueKeyOf(waiting, null),
    isFit(pc) ? 0 : 1,
    isSpecialist(pc, waiting.task) ? 0 : pc.specialties.includes('general') ? 1 : 2,
    -freeSlots,
    -pc.speed,
  ]);
}

function queueKeyOf(waiting: Waiting, pc: Pc | null): readonly number[] {
  const { priority, submittedMs, specialty } = waiting.task;
  const headStartMs = pc !== null && specialty !== 'general' && isSpecialist(pc, waiting.task) ? hourMs : 0;
  return [['high', 'normal', 'low'].indexOf(priority), needsOnlyTests(waiting) ? 0 : 1, submittedMs - headStartMs];
}

/** Returns the item with the lexicographically least key. */
function leastOf<T>(items: readonly T[], keyOf: (item: T) => readonly number[]): T | undefined {
  const isLess = (a: readonly number[], b: readonly number[]): boolean =>
    (a.map((value, index) => value - (b[index] ?? 0)).find((difference) => difference !== 0) ?? 0) < 0;
  return items.length === 0
    ? undefined
    : items.reduce((least, item) => (isLess(keyOf(item), keyOf(least)) ? item : least));
}

const isFit = ({ lacks }: Pc): boolean => lacks !== 'tests' && lacks !== 'job';
const needsOnlyTests = ({ bookings }: Waiting): boolean => bookings.length > 0;
const mayTake = (pc: Pc, task: PlannedTask): boolean => !task.isSpecialtyRequired || isSpecialist(pc, task);

export const isSpecialist = ({ specialties }: Pc, { specialty }: PlannedTask): boolean =>
  specialty !== null && specialties.includes(specialty);
