import { z } from 'zod';
import { formatRepository, type Task } from './record.ts';
import { endTimeOf, type TaskState, type TerminalPhase, terminalPhaseOf, terminalPhaseSchema } from './state.ts';
import { type Stamp, stampSchema } from './summary.ts';
import { extensible } from './values/bounds.ts';
import { compareStrings, peerIdSchema, taskIdSchema, taskKeySchema, wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { Priorities } from './values/names.ts';
import { openEnum } from './values/newer.ts';
import { totalCostSchema } from './values/schemas.ts';

const truncatedTextSchema = z.string().max(Limits.tombstoneText);

/**
 * The remaining record of a pruned task: its key and round, how it ended, and its last stamp, which is compared with
 * later updates.
 */
export const tombstoneSchema = extensible({
  task: taskIdSchema,
  key: taskKeySchema,
  round: z.int().positive(),
  title: truncatedTextSchema,
  repository: truncatedTextSchema,
  priority: openEnum(Priorities),
  submitter: peerIdSchema,
  createdAt: wallMsSchema,
  /** By the last leader's clock. */
  endedAt: wallMsSchema,
  /** The number of attempts started, and their total cost. */
  attempts: z.int().nonnegative(),
  spentUsd: totalCostSchema,
  stamp: stampSchema,
  end: terminalPhaseSchema,
});
export type Tombstone = Readonly<z.infer<typeof tombstoneSchema>>;

/** The fields that do not depend on how the task ended. */
type TombstoneHead = Pick<
  Tombstone,
  'task' | 'key' | 'round' | 'title' | 'repository' | 'priority' | 'submitter' | 'createdAt'
>;

const tombstoneHeadOf = ({ id, body }: Task): TombstoneHead => ({
  task: id,
  key: body.key,
  round: body.round,
  title: body.title.slice(0, Limits.tombstoneText),
  repository: formatRepository(body.repository).slice(0, Limits.tombstoneText),
  priority: body.priority,
  submitter: body.submitter,
  createdAt: body.createdAt,
});

/** Creates the tombstone of a task. Returns null if the task has not ended. */
export const tombstoneOf = (task: Task, state: TaskState, stamp: Stamp): Tombstone | null =>
  buildTombstone(tombstoneHeadOf(task), state, stamp);

/**
 * Builds a tombstone from its head and a task state, such as a later update. Returns null if that state is not
 * terminal.
 */
export function buildTombstone(head: TombstoneHead, state: TaskState, stamp: Stamp): Tombstone | null {
  const end = terminalPhaseOf(state);
  const endedAt = endTimeOf(head, state);
  if (end === null || endedAt === null) return null;
  const { attemptsStarted: attempts, spentUsd } = state;
  return { ...head, endedAt, attempts, spentUsd, stamp, end: truncateReason(end) };
}

const truncateReason = (end: TerminalPhase): TerminalPhase =>
  end.name === 'done' ? end : { ...end, reason: end.reason.slice(0, Limits.tombstoneText) };

/** Sorts older tasks first, so that every peer drops the same tombstones. */
export const compareTombstones = (a: Tombstone, b: Tombstone): number =>
  a.createdAt - b.createdAt || compareStrings(a.task, b.task);
