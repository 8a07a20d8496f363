import type { Pc, RunResult, TaskHistory } from '../../../test/sim/result.ts';
import { isSpecialist, type Placement, scheduleCentrally } from './central-scheduler.ts';

/** How well the PCs were used, by the mesh or by the central scheduler. */
export interface Schedule {
  /** From the first submission to the last end. */
  readonly makespanMs: number;
  readonly meanWaitMs: number;
  /** From submission to start. Only the priorities that occurred. */
  readonly meanWaitMsByPriority: Readonly<Record<string, number>>;
  /** The share of what all slots could have done until then that was useful work. */
  readonly utilisation: number;
  /** Of the tasks for which a PC is the specialist, the share that started on such a PC. Null without such tasks. */
  readonly specialistShare: number | null;
  readonly verifiedShare: number;
  readonly pcs: readonly PcLoad[];
}

export interface PcLoad {
  readonly name: string;
  /** How many tasks started on this PC, and how many of those had one of its specialties. */
  readonly tasks: number;
  readonly ownTasks: number;
  /** The share of its slots' time that was in use. */
  readonly busyShare: number;
}

/** Returns null if no task was completed. Only for those can the mesh and the central scheduler be compared. */
export function compareSchedules({
  tasks,
  pcs,
  virtualMs,
}: RunResult): { readonly actual: Schedule; readonly ideal: Schedule } | null {
  const completed = tasks.filter(
    ({ attempts, state }) => attempts.length > 0 && (state === 'done' || state === 'failed'),
  );
  if (completed.length === 0 || pcs.length === 0) return null;
  const actual = completed.map((task) => toPlacement(task, virtualMs));
  return { actual: scheduleOf(actual, pcs), ideal: scheduleOf(scheduleCentrally(completed, pcs), pcs) };
}

const toPlacement = (task: TaskHistory, virtualMs: number): Placement => ({
  task,
  bookings: task.attempts.map(({ worker, startedMs, endedMs }) => ({
    pc: worker,
    fromMs: startedMs,
    untilMs: endedMs ?? task.endedMs ?? virtualMs,
  })),
  isVerified: task.isVerified,
});

function scheduleOf(placements: readonly Placement[], pcs: readonly Pc[]): Schedule {
  const allBookings = placements.flatMap(({ bookings }) => bookings);
  const firstMs = placements.reduce((first, { task }) => Math.min(first, task.submittedMs), Infinity);
  const makespanMs = allBookings.reduce((last, { untilMs }) => Math.max(last, untilMs), firstMs) - firstMs;
  const loads = pcs.map((pc): PcLoad => {
    const started = placements.filter(({ bookings }) => bookings[0]?.pc === pc.name);
    const busyMs = sum(allBookings.map((booking) => (booking.pc === pc.name ? booking.untilMs - booking.fromMs : 0)));
    return {
      name: pc.name,
      tasks: started.length,
      ownTasks: started.filter(({ task }) => isSpecialist(pc, task)).length,
      busyShare: share(busyMs, pc.capacity * makespanMs),
    };
  });
  const specialistTaskCount = placements.filter(({ task }) => pcs.some((pc) => isSpecialist(pc, task))).length;
  const byPriority = [...Map.groupBy(placements, ({ task }) => task.priority)];
  const throughput = sum(pcs.map(({ capacity, speed }) => capacity * speed));
  return {
    makespanMs,
    meanWaitMs: meanWaitMsOf(placements),
    meanWaitMsByPriority: Object.fromEntries(byPriority.map(([priority, some]) => [priority, meanWaitMsOf(some)])),
    utilisation: share(sum(placements.map(({ task }) => task.workMs)), throughput * makespanMs),
    specialistShare:
      specialistTaskCount === 0 ? null : sum(loads.map(({ ownTasks }) => ownTasks)) / specialistTaskCount,
    verifiedShare: share(placements.filter(({ isVerified }) => isVerified).length, placements.length),
    pcs: loads,
  };
}

const meanWaitMsOf = (placements: readonly Placement[]): number =>
  share(sum(placements.map(({ task, bookings }) => (bookings[0]?.fromMs ?? 0) - task.submittedMs)), placements.length);

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
const share = (part: number, whole: number): number => (whole === 0 ? 0 : part / whole);
