import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { tryReadFile, writeAtomically } from '../../peer/home/files.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { type NoticeEvent, NoticeEvents } from './notice.ts';

/** `since` is when the file was created. `told` maps each topic, usually a task id, to the event of its last notification. */
const fileSchema = z.object({ since: z.number(), told: z.record(z.string(), z.enum(NoticeEvents)) });

/**
 * A task that ended longer ago than this triggers no first notification. A PC that was off for days thus sends no
 * backlog.
 */
const maxAgeMs = 24 * 3_600_000;
/** Maximum number of tasks in the file. Must exceed the number of tasks that can end within `maxAgeMs`. */
const maxEntries = 2_000;

/**
 * Opens the file that records each topic's last notification, which prevents duplicates after a restart. If the file is
 * missing or corrupt, tasks that ended before `nowMs` trigger no notification.
 */
export async function openSentNotifications(path: string, nowMs: number) {
  const storedFile = parseJsonAs(fileSchema, (await tryReadFile(path)) ?? '');
  const { since, told: savedEvents } = storedFile ?? { since: nowMs, told: {} };
  /** The last event sent for each topic, newest last. */
  const lastEventByTopic = new Map<string, NoticeEvent>(Object.entries(savedEvents));
  /**
   * Writes the file.
   * @throws HomeError with the code `not-writable`.
   */
  const save = (): Promise<void> =>
    writeAtomically(
      path,
      JSON.stringify({ since, told: Object.fromEntries(lastEventByTopic) } satisfies z.infer<typeof fileSchema>),
    );
  // Ignore a write error here: sending a notification saves again and logs the error.
  if (storedFile === null) await save().catch(() => {});
  return {
    save,
    lastSent: (topic: string): NoticeEvent | null => lastEventByTopic.get(topic) ?? null,
    /** Whether the event is still to be reported. `endedAt` is the end of its task, or null if that has not ended. */
    isDue(topic: string, event: NoticeEvent, endedAt: WallMs | null, atMs: number): boolean {
      const lastEvent = lastEventByTopic.get(topic);
      if (lastEvent !== undefined) return NoticeEvents.indexOf(event) > NoticeEvents.indexOf(lastEvent);
      return endedAt === null || endedAt >= Math.max(since, atMs - maxAgeMs);
    },
    /** Lets the topic be reported again. Returns whether it has been reported. */
    forget: (topic: string): boolean => lastEventByTopic.delete(topic),
    record: (topic: string, event: NoticeEvent): void => void setBounded(lastEventByTopic, topic, event, maxEntries),
  };
}
