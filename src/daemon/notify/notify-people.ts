import { messageOf } from '../../base/exit.ts';
import { spawn } from '../../base/supervisor.ts';
import { knownJson } from '../../peer/control/json.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import { endTimeOf } from '../../protocol/state.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import type { Channel } from './channels.ts';
import { type Notice, noticeOf } from './notice.ts';
import { openTold } from './told.ts';

/** Long enough for a PC to restart. */
const waitingMs = 60_000;
/** When a notice that could not be delivered is first sent again, and when it is given up. */
const retryAfterMs = 30_000;
const retryForMs = 10 * 60_000;

/** Null: switched off. */
export interface Channels {
  /** For the tasks that were submitted on this PC. */
  readonly desktop: Channel | null;
  /** For all tasks of the mesh. */
  readonly own: Channel | null;
}

interface Options {
  /** The file that stores what people were told. */
  readonly path: string;
  readonly channels: Channels;
  readonly log: Log;
  /** How long a task must have waited for a PC. */
  readonly waitingMs?: number;
  readonly retryAfterMs?: number;
}

/** Tells people when a task needs them. Returns a function that stops it. */
export async function notifyPeople(
  service: Pick<PeerService, 'self' | 'view' | 'subscribe'>,
  { path, channels, log, ...options }: Options,
): Promise<() => void> {
  const told = await openTold(path, Date.now());
  const ending = new AbortController();
  const waiting = new Map<TaskId, NodeJS.Timeout>();
  let last = Promise.resolve();

  const tell = async (notice: Notice, isOurs: boolean): Promise<void> => {
    if (ending.signal.aborted) return;
    // Saved before the notice is sent: after a crash, a missing notice is better than a repeated one.
    await told.save().catch((error) => log('warn', 'notify', { reason: messageOf(error) }));
    const { desktop, own } = channels;
    const [noDesktop, failure] = await Promise.all([
      isOurs ? desktop?.(notice, ending.signal) : null,
      own?.(notice, ending.signal),
    ]);
    if (noDesktop) log('debug', 'notify', { reason: `no notification on the desktop: ${noDesktop}` });
    if (!failure) return;
    log('warn', 'notify', { reason: `"notify" in config.json failed: ${failure}` });
    // A newer notice about the task replaces this one.
    const again = async (): Promise<void> => {
      const trouble = told.last(notice.task as TaskId) === notice.event ? await own?.(notice, ending.signal) : null;
      if (trouble) throw new Error(trouble);
    };
    const retryUntil = AbortSignal.any([ending.signal, AbortSignal.timeout(retryForMs)]);
    setTimeout(
      () => retryUntil.aborted || spawn('"notify" in config.json', again, { retryUntil }),
      options.retryAfterMs ?? retryAfterMs,
    ).unref();
  };

  const consider = (id: TaskId, hasWaited = false): void => {
    const view = service.view();
    const found = view.task(id);
    if (found === null) return;
    const { body } = found.task;
    if (!told.isNews(id, endTimeOf(body, found.state), Date.now())) return;
    const notice = noticeOf(knownJson(view, { type: 'found', view: found }), told.last(id));
    if (notice === null) return;
    if (notice.event === 'waiting' && !hasWaited) {
      if (!waiting.has(id)) waiting.set(id, setTimeout(afterWaiting, options.waitingMs ?? waitingMs, id));
      return;
    }
    told.note(id, notice.event);
    const sent = last.then(() => tell(notice, body.submitter === service.self));
    spawn('sending a notification', () => sent);
    last = sent.catch(() => {});
  };
  const afterWaiting = (id: TaskId): void => {
    waiting.delete(id);
    spawn('sending a notification', () => consider(id, true));
  };

  const unsubscribe = service.subscribe((event) => {
    if (event.type === 'task') consider(event.task);
  });
  for (const { task } of service.view().tasks()) consider(task.id);
  return () => {
    unsubscribe();
    for (const timer of waiting.values()) clearTimeout(timer);
    ending.abort();
  };
}
