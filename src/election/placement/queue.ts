/** The order of the waiting tasks, and those of them that a free PC bids for. */
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import { priorityRank } from '../../protocol/values/names.ts';
import { specialtyMatch } from './score.ts';

export interface QueuedTask {
  readonly id: string;
  readonly priority: string;
  readonly createdAt: number;
  readonly specialties: readonly string[];
  /** Whether the work is finished, and waits for another PC to test it. */
  readonly isMoved: boolean;
  /** Whether a person has replied to the task's work, or the task is a follow-up on a pull request. */
  readonly continuesWork: boolean;
  /**
   * Set while the task may be the cause of an outage on this PC: the time of its last server error. Such a task goes
   * behind all others, because only another task can show whether the API works.
   */
  readonly deferredAt?: number;
}

/** On a PC, a task of its own specialty counts as this much older. */
export const specialistHeadStartMs = 3_600_000;

const isOwn = ({ specialties }: QueuedTask, offered: readonly string[]): boolean =>
  specialties.some((specialty) => specialty !== 'general' && offered.includes(specialty));

/**
 * Returns the order in which a PC with these specialties starts tasks: by priority, then moved work, then replies
 * and follow-ups, then the oldest. Waiting never raises a priority. Screens pass no specialties.
 */
export function queueOrderOf(specialties: readonly string[] = []): (a: QueuedTask, b: QueuedTask) => number {
  const waitsSince = (task: QueuedTask): number =>
    task.createdAt - (isOwn(task, specialties) ? specialistHeadStartMs : 0);
  return (a, b) =>
    (a.deferredAt ?? 0) - (b.deferredAt ?? 0) ||
    priorityRank(b.priority) - priorityRank(a.priority) ||
    Number(b.isMoved) - Number(a.isMoved) ||
    Number(b.continuesWork) - Number(a.continuesWork) ||
    waitsSince(a) - waitsSince(b) ||
    compareStrings(a.id, b.id);
}

export interface FreePc {
  readonly specialties: readonly string[];
  readonly freeSlots: number;
}

export interface ShortlistInput<Task extends QueuedTask, Pc extends FreePc> {
  readonly tasks: readonly Task[];
  readonly self: FreePc;
  /** The other PCs that advertise a free slot. */
  readonly others: readonly Pc[];
  readonly mayBid: (task: Task) => boolean;
  readonly mayOtherBid: (pc: Pc, task: Task) => boolean;
  /** A task that cannot start takes no share of a slot, so that it does not block the tasks behind it. */
  readonly isStuck: (task: Task) => boolean;
}

/** Free capacity below this value is a rounding error and counts as zero. */
const slotEpsilon = 1e-6;

/**
 * Returns the tasks that a PC bids for now, in its queue order.
 *
 * If n PCs compete for a task, each wins it with probability 1/n, so a bid uses 1/n of a slot. So three equal PCs bid for
 * the first three tasks. With more bids than slots, a later task could win the slot that an earlier task needs. Too few
 * bids only cost a moment, because every assignment makes the free PCs bid again.
 */
export function shortlist<Task extends QueuedTask, Pc extends FreePc>(
  input: ShortlistInput<Task, Pc>,
): readonly Task[] {
  const { tasks, self, others, mayBid, mayOtherBid, isStuck } = input;
  const compare = queueOrderOf(self.specialties);
  const preferredBy = cached((specialties) =>
    tasks.filter((task) => isOwn(task, specialties) && !isOwn(task, self.specialties)),
  );
  const competesFor = (task: Task, other: Pc): boolean => {
    const isWeaker =
      specialtyMatch(task.specialties, other.specialties) < specialtyMatch(task.specialties, self.specialties);
    if (isWeaker || !mayOtherBid(other, task)) return false;
    const compareThere = queueOrderOf(other.specialties);
    const overtaking = preferredBy(other.specialties).filter(
      (one) => compareThere(one, task) < 0 && compare(one, task) > 0,
    );
    return overtaking.length < other.freeSlots;
  };
  const chosen: Task[] = [];
  let { freeSlots } = self;
  for (const task of tasks.toSorted(compare)) {
    if (freeSlots < slotEpsilon) break;
    if (!mayBid(task)) continue;
    const share = isStuck(task) ? 0 : 1 / (1 + others.filter((other) => competesFor(task, other)).length);
    if (share > freeSlots + slotEpsilon) break;
    freeSlots -= share;
    chosen.push(task);
  }
  return chosen;
}

function cached<T>(compute: (specialties: readonly string[]) => T): (specialties: readonly string[]) => T {
  const results = new Map<string, T>();
  return (specialties) => {
    const result = results.get(specialties.join()) ?? compute(specialties);
    results.set(specialties.join(), result);
    return result;
  };
}
