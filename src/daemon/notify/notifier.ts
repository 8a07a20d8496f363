import PQueue from 'p-queue';
import { messageOf } from '../../base/exit.ts';
import { spawnJob } from '../../base/supervisor.ts';
import { tasksJson } from '../../peer/control/json.ts';
import type { Log } from '../../peer/driver.ts';
import { findSetting } from '../../peer/home/settings/table.ts';
import type { PeerService } from '../../peer/service.ts';
import { activePhase, endTimeOf } from '../../protocol/state.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { findLastingRefusal } from '../../view/task/api-refusals.ts';
import { piecesOfWork, type Work } from '../../view/work.ts';
import type { Channel } from './channels.ts';
import { type News, type Notice, newsOf, outageTopic, toNotice } from './notice.ts';
import { openSentNotifications } from './sent-notifications.ts';

/** Tasks change in bursts, as when a PC catches up. One look at all work covers a burst. */
const settleMs = 200;
/** How long a state that may pass must last. Long enough for a PC to restart, and for a follow-up to start. */
const defaultWaitNoticeDelayMs = 60_000;
/** Delay before the first retry of a failed delivery. */
const defaultRetryAfterMs = 30_000;
const maxRetryDurationMs = 10 * 60_000;

interface NotifierOptions {
  /** The file that records sent notifications. */
  readonly path: string;
  readonly channels: readonly Channel[];
  readonly log: Log;
  /** Returns a task's address on the page, if this peer serves one. */
  readonly pageOf?: (id: TaskId) => string | null;
  /** Returns the account of this PC on the forge. */
  readonly fetchLogin?: () => Promise<string>;
  readonly waitNoticeDelayMs?: number;
  readonly retryAfterMs?: number;
}

/** A channel that is on by default, as the desktop is on a server, may fail without anybody missing it. */
const isOptional = ({ setting }: Channel): boolean => findSetting(setting)?.default !== undefined;

/** Other channels tell only about the work that began on this PC. */
const coversAllTasks = ({ setting }: Channel): boolean => findSetting(setting)?.reach === 'all-tasks';

const nameOf = ({ setting }: Channel): string => `"${setting}" in config.json`;

/** Returns whether the notification was delivered. */
async function deliverOrLog(channel: Channel, notice: Notice, signal: AbortSignal, log: Log): Promise<boolean> {
  const error = await channel.deliver(notice, signal);
  if (error) log(isOptional(channel) ? 'debug' : 'warn', 'notify', { reason: `${nameOf(channel)} failed: ${error}` });
  return !error;
}

/** Sends a notification about this PC itself, without a retry. */
export async function sendOnce(channels: readonly Channel[], notice: Notice, log: Log): Promise<void> {
  const { signal } = new AbortController();
  await Promise.all(channels.map((channel) => deliverOrLog(channel, notice, signal, log)));
}

/** Sends notifications when work is ready, has ended or needs the user. Returns a function that stops the notifier. */
export async function startNotifier(
  service: Pick<PeerService, 'self' | 'view' | 'subscribe'>,
  { path, channels, log, ...options }: NotifierOptions,
): Promise<() => void> {
  const sentNotifications = await openSentNotifications(path, Date.now());
  const shutdown = new AbortController();
  const timers = new Map<string | null, NodeJS.Timeout>();
  const sendQueue = new PQueue({ concurrency: 1 });
  const save = () => sentNotifications.save().catch((error) => log('warn', 'notify', { reason: messageOf(error) }));

  /** Whether the person who asked for the work has merged or closed it. The forge names them only for a watched issue. */
  const isOwnDoing = async ({ origin, current }: Work): Promise<boolean> => {
    const by = current.resolution?.by;
    return by != null && by === (origin.trigger?.by ?? (await options.fetchLogin?.().catch(() => null)));
  };

  const send = async (work: Work, news: News, isRepeat: boolean): Promise<void> => {
    if (shutdown.signal.aborted) return;
    // Persist before sending: after a crash, a missed notification is better than a duplicate.
    await save();
    if (isRepeat || (await isOwnDoing(work))) return;
    const notice = toNotice(work, news, options.pageOf?.(work.current.id) ?? null);
    const sendThrough = async (channel: Channel): Promise<void> => {
      const isDelivered = await deliverOrLog(channel, notice, shutdown.signal, log);
      if (!isDelivered && !isOptional(channel)) retryLater(channel, notice, news.topic);
    };
    const isOwnWork = work.origin.submitter === service.self;
    await Promise.all(channels.filter((channel) => isOwnWork || coversAllTasks(channel)).map(sendThrough));
  };

  const retryLater = (channel: Channel, notice: Notice, topic: string): void => {
    // Skip the retry if a newer notification on its topic has superseded this one.
    const retry = async (): Promise<void> => {
      const retryError =
        sentNotifications.lastSent(topic) === notice.event ? await channel.deliver(notice, shutdown.signal) : null;
      if (retryError) throw new Error(retryError);
    };
    const retryUntil = AbortSignal.any([shutdown.signal, AbortSignal.timeout(maxRetryDurationMs)]);
    setTimeout(
      () => retryUntil.aborted || spawnJob(nameOf(channel), retry, { retryUntil }),
      options.retryAfterMs ?? defaultRetryAfterMs,
    ).unref();
  };

  /** Sends what is due. The state `lastingTopic` was already there a while ago. */
  const notify = (lastingTopic: string | null): void => {
    const view = service.view();
    const pieces = piecesOfWork(tasksJson(view)).map((work) => ({ work, news: newsOf(work) }));
    const isOutageOver = pieces.every(({ work }) => findLastingRefusal(work.current) === null);
    if (isOutageOver && sentNotifications.forget(outageTopic))
      spawnJob('saving the sent notifications', () => sendQueue.add(save));
    const wasTold = (cause: string): boolean =>
      pieces.some(({ news }) => news?.sharedCause === cause && sentNotifications.lastSent(news.topic) !== null);
    for (const { work, news } of pieces) {
      const step = news && view.task(news.step.id);
      if (news === null || step === null) continue;
      const { topic, event } = news;
      // CI may turn red days after the last step.
      const endedAt = news.mayPass ? null : endTimeOf(step.task.body, step.state);
      if (!sentNotifications.isDue(topic, event, endedAt, Date.now())) continue;
      if (news.mayPass && topic !== lastingTopic) {
        notifyAfter(options.waitNoticeDelayMs ?? defaultWaitNoticeDelayMs, topic);
        continue;
      }
      const isRepeat = news.sharedCause !== undefined && wasTold(news.sharedCause);
      sentNotifications.record(topic, event);
      spawnJob('sending a notification', () => sendQueue.add(() => send(work, news, isRepeat)));
    }
  };
  const notifyAfter = (delayMs: number, topic: string | null): void => {
    const onElapsed = (): void => {
      timers.delete(topic);
      spawnJob('sending a notification', () => notify(topic));
    };
    if (!timers.has(topic)) timers.set(topic, setTimeout(onElapsed, delayMs));
  };

  const unsubscribe = service.subscribe((event) => {
    const state = event.type === 'task' ? service.view().task(event.task)?.state : undefined;
    // A running agent reports every few seconds, and none of that is news.
    if (state !== undefined && activePhase(state) === null) notifyAfter(settleMs, null);
  });
  notify(null);
  return () => {
    unsubscribe();
    for (const timer of timers.values()) clearTimeout(timer);
    shutdown.abort();
  };
}
