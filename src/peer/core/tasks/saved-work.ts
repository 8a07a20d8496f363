import type { SalvagedWork, SavedWork, UnsavedWork } from '../../../protocol/checkpoint.ts';
import { generationOf } from '../../../protocol/coordination/generation.ts';
import { isDuplicate, isTerminal, type TaskState, terminalPhaseOf } from '../../../protocol/state.ts';
import { handoverOf } from '../../../protocol/task/source.ts';
import type { Timing } from '../../../protocol/timing.ts';
import { type TaskId, type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Step } from '../step/step.ts';
import { type Catalogue, type CatalogueEntry, hasResumableSession } from './catalogue.ts';
import { hasOwnEnd, isStop, retentionStatusOf, roundOf } from './rounds.ts';

type WorkSources = Pick<CatalogueEntry, 'task' | 'state' | 'salvaged'>;

/** Returns the salvaged work, unless the task has got further by itself (C7). */
export function salvagedWorkOf({ task, state, salvaged }: WorkSources): SalvagedWork | null {
  const { checkpoint, publication, attempts } = state;
  if (salvaged === undefined || publication !== null || checkpoint?.finished) return null;
  if (checkpoint === null) return salvaged;
  // A restarted PC reports its task's last checkpoint only after an election, which may be after the duplicate's end.
  const isFromDuplicate = salvaged.saved.task !== task.id && !isTerminal(state);
  if (isFromDuplicate && checkpoint.at < salvaged.saved.checkpoint.at) return salvaged;
  // Clocks differ, so any other new checkpoint wins, unless its PC has found the work claimed.
  const outcome = attempts.find(({ number }) => number === checkpoint.attempt)?.outcome;
  const isReplaceable = checkpoint.blob === salvaged.replaces || outcome?.type === 'refused';
  const isOlder = checkpoint.at < salvaged.asOf && checkpoint.blob !== salvaged.saved.checkpoint.blob;
  return isReplaceable && isOlder ? salvaged : null;
}

/** Returns the work that a retry or a person continues from. */
export const newestWorkOf = (entry: WorkSources): SavedWork | null =>
  salvagedWorkOf(entry)?.saved ?? savedWorkOf(entry);

/**
 * Returns the work that the next attempt continues from. Prefers the task's own checkpoint, then the previous round's
 * checkpoint, then the work that a user handed over.
 */
export function savedWorkOf({ task, state }: Pick<CatalogueEntry, 'task' | 'state'>): SavedWork | null {
  const { checkpoint, attempts } = state;
  if (checkpoint === null) return task.body.savedWork ?? handedOverWork({ task, state });
  const worker = attempts.find(({ number }) => number === checkpoint.attempt)?.worker;
  const { electorate, forced } = generationOf(task, state);
  // A takeover leaves electors behind that may have the only reachable copy later.
  const holders = new Set([electorate, worker ?? [], forced ? task.body.electorate : []].flat());
  return { task: task.id, checkpoint, holders: [...holders].slice(0, Limits.electors + 1) };
}

function handedOverWork({ task, state }: Pick<CatalogueEntry, 'task' | 'state'>): SavedWork | null {
  const checkpoint = handoverOf(task.body);
  const holders = new Set([...generationOf(task, state).electorate, task.body.submitter]);
  return checkpoint && { task: task.id, checkpoint, holders: [...holders] };
}

/**
 * Returns the location of work that a failed attempt could not checkpoint and left in its workspace. Returns null if a
 * later attempt saved a checkpoint, or if only publishing remains.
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

/** Whether copies of the task's saved work may still exist. Those of published work remain only for its session. */
export const mayHaveSavedWork = (state: TaskState): boolean =>
  state.phase.name !== 'done' || hasResumableSession(state);

/** Returns the time when the copies of an ended task's saved work expire. */
export function workExpiryOf(
  { state }: Pick<CatalogueEntry, 'state'>,
  { savedWorkRetentionMs }: Pick<Timing, 'savedWorkRetentionMs'>,
): WallMs {
  const endedAt = isStop(terminalPhaseOf(state)) ? state.endedAt : state.attempts.at(-1)?.endedAt;
  return wallMs((endedAt ?? 0) + savedWorkRetentionMs);
}

/** Whether the task was cancelled with work that `peer checkout` or `peer retry` can still get. */
export const hasStoppedWork = (entry: WorkSources, now: Pick<Step, 'wallMs'>, timing: Timing): boolean =>
  isStop(terminalPhaseOf(entry.state)) && newestWorkOf(entry) !== null && now.wallMs < workExpiryOf(entry, timing);

/**
 * Whether a peer should keep its copies of the task's saved work. The copies stay while the task or a retry is open,
 * and for `savedWorkRetentionMs` after the last failure or a stop. Once the task or a retry is done, they can go.
 */
export function shouldKeepWork(id: TaskId, catalogue: Catalogue, step: Pick<Step, 'wallMs'>, timing: Timing): boolean {
  const entry = catalogue.get(id);
  if (entry === undefined) return false;
  const entriesWithSameKey = catalogue.findByKey(entry.task.body.key);
  const isCurrent = (other: CatalogueEntry): boolean =>
    !isTerminal(other.state) || step.wallMs < workExpiryOf(other, timing);
  if (isStop(terminalPhaseOf(entry.state))) {
    // A worker may still be saving the first checkpoint.
    const mayHaveWork = entry.state.attempts.length > 0 || newestWorkOf(entry) !== null;
    const retries = entriesWithSameKey.filter(
      ({ task, state }) => task.body.savedWork?.task === id && state.phase.name !== 'done',
    );
    return mayHaveWork && [entry, ...retries].some(isCurrent);
  }
  if (isDuplicate(terminalPhaseOf(entry.state))) {
    const survivor =
      catalogue.findOpenTaskOf(entry.task.body) ??
      entriesWithSameKey.find((other) => hasOwnEnd(other.state) && salvagedWorkOf(other)?.saved.task === id);
    return survivor !== undefined && shouldKeepWork(survivor.task.id, catalogue, step, timing);
  }
  const rounds = entriesWithSameKey.map(({ task, state }) => roundOf(task, state));
  if (retentionStatusOf(roundOf(entry.task, entry.state), rounds) === 'settled') return false;
  return entriesWithSameKey.some(isCurrent);
}
