import type { SavedWork, UnsavedWork } from '../../../protocol/checkpoint.ts';
import { generationOf } from '../../../protocol/generation.ts';
import { handoverOf } from '../../../protocol/record.ts';
import { isTerminal, type TaskState } from '../../../protocol/state.ts';
import type { Timing } from '../../../protocol/timing.ts';
import { type TaskId, type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { Step } from '../step/step.ts';
import { type Catalogue, type Entry, hasPublishedSession } from './catalogue.ts';
import { fateOf, roundOf } from './rounds.ts';

/** What the next attempt continues from: the task's own saved work, else that of the round before, else a person's. */
export function savedWorkOf({ task, state }: Pick<Entry, 'task' | 'state'>): SavedWork | null {
  const { checkpoint, attempts } = state;
  if (checkpoint === null) return task.body.savedWork ?? handedOverWork({ task, state });
  const worker = attempts.find(({ number }) => number === checkpoint.attempt)?.worker;
  const holders = new Set([...generationOf(task, state).electorate, ...(worker === undefined ? [] : [worker])]);
  return { task: task.id, checkpoint, holders: [...holders] };
}

function handedOverWork({ task, state }: Pick<Entry, 'task' | 'state'>): SavedWork | null {
  const checkpoint = handoverOf(task.body);
  const holders = new Set([...generationOf(task, state).electorate, task.body.submitter]);
  return checkpoint && { task: task.id, checkpoint, holders: [...holders] };
}

/**
 * The work that the last failed attempt left in a folder because not all of it could be saved. Null if a later attempt
 * has saved its own, or if only publishing is left.
 */
export function unsavedWorkOf({ task, state }: Pick<Entry, 'task' | 'state'>): UnsavedWork | null {
  if (savedWorkOf({ task, state })?.checkpoint.finished) return null;
  const left = state.attempts.flatMap(({ number, worker, outcome }) =>
    outcome?.type === 'failed' && outcome.keptIn !== undefined && number >= (state.checkpoint?.attempt ?? 0)
      ? [{ task: task.id, peer: worker }]
      : [],
  );
  return left.at(-1) ?? (state.checkpoint === null ? (task.body.unsavedWork ?? null) : null);
}

/** Whether there may still be copies of the task's saved work. The others are removed as soon as the task ends. */
export const isWorkLeft = (state: TaskState): boolean =>
  !isTerminal(state) || state.phase.name === 'failed' || hasPublishedSession(state);

/** When the copies of an ended task's saved work are removed at the latest. */
export const keptUntil = ({ state }: Pick<Entry, 'state'>, { keepWorkMs }: Pick<Timing, 'keepWorkMs'>): WallMs =>
  wallMs((state.attempts.at(-1)?.endedAt ?? 0) + keepWorkMs);

/**
 * Whether a peer keeps its copies of the task's saved work: while the task or a later round is open, and for
 * `keepWorkMs` after the last of them failed. Once the key has a result or was cancelled, nobody continues from it.
 */
export function isWorkKept(id: TaskId, catalogue: Catalogue, step: Pick<Step, 'wallMs'>, timing: Timing): boolean {
  const entry = catalogue.get(id);
  if (entry === undefined) return false;
  const ofKey = catalogue.withKey(entry.task.body.key);
  const rounds = ofKey.map(({ task, state }) => roundOf(task, state));
  if (fateOf(roundOf(entry.task, entry.state), rounds) === 'settled') return false;
  return ofKey.some((one) => !isTerminal(one.state) || step.wallMs < keptUntil(one, timing));
}
