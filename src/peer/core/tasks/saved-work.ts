import type { SavedWork, UnsavedWork } from '../../../protocol/checkpoint.ts';
import { generationOf } from '../../../protocol/generation.ts';
import { handoverOf } from '../../../protocol/record.ts';
import { isTerminal, type TaskState } from '../../../protocol/state.ts';
import type { Timing } from '../../../protocol/timing.ts';
import { type TaskId, type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { Step } from '../step/step.ts';
import { type Catalogue, type CatalogueEntry, hasPublishedSession } from './catalogue.ts';
import { fateOf, roundOf } from './rounds.ts';

/**
 * Returns the work that the next attempt continues from: the task's own checkpoint, else the previous round's, else the
 * work that a user handed over.
 */
export function savedWorkOf({ task, state }: Pick<CatalogueEntry, 'task' | 'state'>): SavedWork | null {
  const { checkpoint, attempts } = state;
  if (checkpoint === null) return task.body.savedWork ?? handedOverWork({ task, state });
  const worker = attempts.find(({ number }) => number === checkpoint.attempt)?.worker;
  const holders = new Set([...generationOf(task, state).electorate, ...(worker === undefined ? [] : [worker])]);
  return { task: task.id, checkpoint, holders: [...holders] };
}

function handedOverWork({ task, state }: Pick<CatalogueEntry, 'task' | 'state'>): SavedWork | null {
  const checkpoint = handoverOf(task.body);
  const holders = new Set([...generationOf(task, state).electorate, task.body.submitter]);
  return checkpoint && { task: task.id, checkpoint, holders: [...holders] };
}

/**
 * Returns the work that the last failed attempt left in its folder because it could not be saved completely. Returns
 * null if a later attempt saved a checkpoint, or if only publishing remains.
 */
export function unsavedWorkOf({ task, state }: Pick<CatalogueEntry, 'task' | 'state'>): UnsavedWork | null {
  if (savedWorkOf({ task, state })?.checkpoint.finished) return null;
  const candidates = state.attempts.flatMap(({ number, worker, outcome }) =>
    outcome?.type === 'failed' && outcome.keptIn !== undefined && number >= (state.checkpoint?.attempt ?? 0)
      ? [{ task: task.id, peer: worker }]
      : [],
  );
  return candidates.at(-1) ?? (state.checkpoint === null ? (task.body.unsavedWork ?? null) : null);
}

/**
 * Whether copies of the task's saved work may still exist. In all other states they are deleted as soon as the task
 * ends.
 */
export const mayHaveSavedWork = (state: TaskState): boolean =>
  !isTerminal(state) || state.phase.name === 'failed' || hasPublishedSession(state);

/** Returns the time when the copies of an ended task's saved work expire. */
export const workExpiryOf = (
  { state }: Pick<CatalogueEntry, 'state'>,
  { keepWorkMs }: Pick<Timing, 'keepWorkMs'>,
): WallMs => wallMs((state.attempts.at(-1)?.endedAt ?? 0) + keepWorkMs);

/**
 * Whether a peer should keep its copies of the task's saved work. It keeps them while any round of the key is open, and
 * for `keepWorkMs` after the last round failed. Once the key has a result or is cancelled, they are no longer needed.
 */
export function shouldKeepWork(id: TaskId, catalogue: Catalogue, step: Pick<Step, 'wallMs'>, timing: Timing): boolean {
  const entry = catalogue.get(id);
  if (entry === undefined) return false;
  const keyEntries = catalogue.withKey(entry.task.body.key);
  const rounds = keyEntries.map(({ task, state }) => roundOf(task, state));
  if (fateOf(roundOf(entry.task, entry.state), rounds) === 'settled') return false;
  return keyEntries.some((other) => !isTerminal(other.state) || step.wallMs < workExpiryOf(other, timing));
}
