import { messageOf } from '../../base/exit.ts';
import { spawnJob } from '../../base/supervisor.ts';
import { foundTaskJson } from '../../peer/control/json.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import { endTimeOf } from '../../protocol/state.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import type { Channel } from './channels.ts';
import { type Notice, nextNotice } from './notice.ts';
import { openSentNotifications } from './sent-notifications.ts';

/** Delay before a waiting task triggers a notification. Long enough for a PC to restart. */
const defaultWaitNoticeDelayMs = 60_000;
/** Delay before the first retry of a failed delivery. */
const defaultRetryAfterMs = 30_000;
const maxRetryDurationMs = 10 * 60_000;

/** The notification channels. A null channel is disabled. */
export interface Channels {
  /** Notifies about tasks that were submitted on this PC. */
  readonly desktop: Channel | null;
  /** The user's command or webhook. Notifies about all tasks of the mesh. */
  readonly custom: Channel | null;
}

interface NotifierOptions {
  /** The file that records sent notifications. */
  readonly path: string;
  readonly channels: Channels;
  readonly log: Log;
  /** Returns a task's address on the page, if this peer serves one. */
  readonly pageOf?: (id: TaskId) => string | null;
  /** How long a task must wait for a PC before it triggers a notification. */
  readonly waitNoticeDelayMs?: number;
  readonly retryAfterMs?: number;
}

/** Sends notifications when tasks finish, fail or need the user. Returns a function that stops the notifier. */
export async function startNotifier(
  service: Pick<PeerService, 'self' | 'view' | 'subscribe'>,
  { path, channels, log, ...options }: NotifierOptions,
): Promise<() => void> {
  const sentNotifications = await openSentNotifications(path, Date.now());
  const shutdown = new AbortController();
  const waitTimers = new Map<TaskId, NodeJS.Timeout>();
  let sendQueue = Promise.resolve();

  const send = async (notice: Notice, isSubmittedHere: boolean): Promise<void> => {
    if (shutdown.signal.aborted) return;
    // Persist before sending: after a crash, a missed notification is better than a duplicate.
    await sentNotifications.save().catch((error) => log('warn', 'notify', { reason: messageOf(error) }));
    const { desktop, custom } = channels;
    const [desktopError, customChannelError] = await Promise.all([
      isSubmittedHere ? desktop?.(notice, shutdown.signal) : null,
      custom?.(notice, shutdown.signal),
    ]);
    if (desktopError) log('debug', 'notify', { reason: `no notification on the desktop: ${desktopError}` });
    if (!customChannelError) return;
    log('warn', 'notify', { reason: `"notify" in config.json failed: ${customChannelError}` });
    // Skip the retry if a newer notification about the task has superseded this one.
    const retry = async (): Promise<void> => {
      const retryError =
        sentNotifications.lastSent(notice.task as TaskId) === notice.event
          ? await custom?.(notice, shutdown.signal)
          : null;
      if (retryError) throw new Error(retryError);
    };
    const retryUntil = AbortSignal.any([shutdown.signal, AbortSignal.timeout(maxRetryDurationMs)]);
    setTimeout(
      () => retryUntil.aborted || spawnJob('"notify" in config.json', retry, { retryUntil }),
      options.retryAfterMs ?? defaultRetryAfterMs,
    ).unref();
  };

  const notifyIfDue = (id: TaskId, hasWaited = false): void => {
    const view = service.view();
    const taskView = view.task(id);
    if (taskView === null) return;
    const { body } = taskView.task;
    if (!sentNotifications.isNotifiable(id, endTimeOf(body, taskView.state), Date.now())) return;
    const task = foundTaskJson(view, { type: 'found', view: taskView });
    const notice = nextNotice(task, sentNotifications.lastSent(id), options.pageOf?.(id));
    if (notice === null) return;
    if (notice.event === 'waiting' && !hasWaited) {
      if (!waitTimers.has(id))
        waitTimers.set(id, setTimeout(onWaitElapsed, options.waitNoticeDelayMs ?? defaultWaitNoticeDelayMs, id));
      return;
    }
    sentNotifications.record(id, notice.event);
    const delivery = sendQueue.then(() => send(notice, body.submitter === service.self));
    spawnJob('sending a notification', () => delivery);
    sendQueue = delivery.catch(() => {});
  };
  const onWaitElapsed = (id: TaskId): void => {
    waitTimers.delete(id);
    spawnJob('sending a notification', () => notifyIfDue(id, true));
  };

  const unsubscribe = service.subscribe((event) => {
    if (event.type === 'task') notifyIfDue(event.task);
  });
  for (const { task } of service.view().tasks()) notifyIfDue(task.id);
  return () => {
    unsubscribe();
    for (const timer of waitTimers.values()) clearTimeout(timer);
    shutdown.abort();
  };
}
