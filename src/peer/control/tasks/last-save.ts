import { setTimeout as sleep } from 'node:timers/promises';
import type { TaskId, TaskKey } from '../../../protocol/values/ids.ts';
import { failedSaveHint } from '../../../view/text/task-text.ts';
import { isStop } from '../../core/tasks/rounds.ts';
import { newestWorkOf } from '../../core/tasks/saved-work.ts';
import type { PeerService } from '../../service.ts';
import { waitUntil } from '../../wait-until.ts';
import { ControlError } from '../errors.ts';

/** A client gives up on a request after 30 s. */
const saveTimeoutMs = 15_000;
const pollIntervalMs = 200;
/** A worker closes the log first, and announces its checkpoint then. */
const announcementTimeoutMs = 1_000;
/** No log is this long, so the reply has no text. */
const pastEndOfLog = 2 ** 30;

/**
 * If the last round of `key` was cancelled while an agent worked, waits until its PC has saved the files. Returns what
 * the user should know about the work that a retry then gets.
 *
 * @throws ControlError if that PC is still saving, because a retry would miss the last edits.
 */
export async function awaitLastSave(
  service: PeerService,
  key: TaskKey,
  timeoutMs = saveTimeoutMs,
): Promise<readonly string[]> {
  const rounds = service.view().rounds(key);
  const lastRound = Math.max(...rounds.map(({ round }) => round));
  const id = rounds.find(({ round, end }) => round === lastRound && isStop(end))?.task;
  const view = id && service.view().task(id);
  const attempt = view?.state.attempts.at(-1);
  if (!view || attempt?.outcome?.type !== 'stopped') return [];
  const { task } = view;
  const readView = () => service.view().task(task.id) ?? view;
  const isAnnounced = (): boolean => readView().salvaged?.saved.checkpoint.attempt === attempt.number;
  if (isAnnounced()) return [];
  const deadline = performance.now() + timeoutMs;
  // A worker that has nothing new to save announces nothing, so only its log tells that it has finished.
  let log = await readLogState(service, task.id);
  while (log === 'open' && !isAnnounced()) {
    if (performance.now() >= deadline)
      throw new ControlError('conflict', "the cancelled task's PC is still saving its files: try again in a moment");
    await sleep(pollIntervalMs);
    log = await readLogState(service, task.id);
  }
  if (log === 'closed') await waitUntil(service, isAnnounced, announcementTimeoutMs);
  if (isAnnounced()) return [];
  const start = newestWorkOf(readView()) === null ? 'starts from scratch' : 'continues from the save before the cancel';
  return [`no files were saved after the cancel, so the agent ${start}. ${failedSaveHint(task.id)}.`];
}

/** The log is `unavailable` if the worker does not answer. */
async function readLogState(service: PeerService, task: TaskId): Promise<'open' | 'closed' | 'unavailable'> {
  const chunk = await service.readLog({ task, attempt: null, offset: pastEndOfLog, limitBytes: 1 });
  if (!('end' in chunk)) return 'unavailable';
  return chunk.end ? 'closed' : 'open';
}
