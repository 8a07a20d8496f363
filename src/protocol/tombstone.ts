import { z } from 'zod';
import type { Task } from './record.ts';
import { type Resolution, ResolutionStates } from './resolution.ts';
import {
  endTimeOf,
  priorityOf,
  type TaskState,
  type TerminalPhase,
  terminalPhaseOf,
  terminalPhaseSchema,
} from './state.ts';
import { type Stamp, stampSchema } from './summary.ts';
import { formatRepository } from './task/repository.ts';
import { extensible } from './values/bounds.ts';
import { compareStrings } from './values/compare-strings.ts';
import { peerIdSchema, taskIdSchema, taskKeySchema, wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { Priorities } from './values/names.ts';
import { openEnum } from './values/newer.ts';
import { totalCostSchema } from './values/schemas.ts';

const truncatedTextSchema = z.string().max(Limits.tombstoneText);

/** The short record that replaces an old task after it is pruned. */
export const tombstoneSchema = extensible({
  task: taskIdSchema,
  key: taskKeySchema,
  round: z.int().positive(),
  title: truncatedTextSchema,
  repository: truncatedTextSchema,
  priority: openEnum(Priorities),
  submitter: peerIdSchema,
  createdAt: wallMsSchema,
  /** When the task ended, according to its last leader's clock. */
  endedAt: wallMsSchema,
  attempts: z.int().nonnegative(),
  spentUsd: totalCostSchema,
  /** Identifies the task's last known state, so that a peer can tell whether an incoming update is newer. */
  stamp: stampSchema,
  /** How the task ended: done, failed or cancelled. */
  end: terminalPhaseSchema,
  /** What people did with the result. Absent if nothing is known, or if an older version pruned the task. */
  resolution: z.enum(ResolutionStates).optional().catch(undefined),
  /** The agent that has run all attempts. Absent if there were several, or if an older version pruned the task. */
  agent: z.string().max(Limits.tombstoneText).optional().catch(undefined),
});
export type Tombstone = Readonly<z.infer<typeof tombstoneSchema>>;

/** The tombstone fields that come from the task record and do not depend on how the task ended. */
type TombstoneRecordFields = Pick<
  Tombstone,
  'task' | 'key' | 'round' | 'title' | 'repository' | 'priority' | 'submitter' | 'createdAt'
>;

const recordFieldsOf = ({ id, body }: Task): TombstoneRecordFields => ({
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
export function tombstoneOf(
  task: Task,
  state: TaskState,
  stamp: Stamp,
  resolution: Resolution | null = null,
): Tombstone | null {
  const tombstone = buildTombstone(recordFieldsOf(task), state, stamp);
  return tombstone && resolution ? { ...tombstone, resolution: resolution.state } : tombstone;
}

/**
 * Builds a tombstone from the record's fields and a task state. Returns null if the task has not ended in that state.
 */
export function buildTombstone(recordFields: TombstoneRecordFields, state: TaskState, stamp: Stamp): Tombstone | null {
  const terminalPhase = terminalPhaseOf(state);
  const endedAt = endTimeOf(recordFields, state);
  if (terminalPhase === null || endedAt === null) return null;
  const { attemptsStarted: attempts, spentUsd } = state;
  const agent = findOnlyAgent(state);
  const end = truncateReason(terminalPhase);
  const priority = priorityOf(recordFields, state);
  return { ...recordFields, priority, endedAt, attempts, spentUsd, stamp, end, ...(agent !== undefined && { agent }) };
}

/** A PC that was off books the whole cost on this agent, so a reviewing agent counts too. */
function findOnlyAgent({ attempts }: TaskState): string | undefined {
  const agents = new Set(
    attempts.flatMap(({ agent, noTurn, review }) => [noTurn ? [] : (agent ?? []), review?.agent ?? []].flat()),
  );
  return agents.size === 1 ? [...agents][0] : undefined;
}

const truncateReason = (phase: TerminalPhase): TerminalPhase =>
  phase.name === 'done' ? phase : { ...phase, reason: phase.reason.slice(0, Limits.tombstoneText) };

/** Sorts older tasks first. The order is the same on every peer, so all peers drop the same tombstones at the limit. */
export const compareTombstones = (a: Tombstone, b: Tombstone): number =>
  a.createdAt - b.createdAt || compareStrings(a.task, b.task);
