import { z } from 'zod';
import { parseAs } from '../../base/parse-json.ts';
import { readIfIntact, writeAtomically } from '../../peer/home/files.ts';
import type { TaskId, WallMs } from '../../protocol/values/ids.ts';
import { keepNewest } from '../../protocol/values/keep-newest.ts';
import { type NoticeEvent, NoticeEvents } from './notice.ts';

const fileSchema = z.object({ since: z.number(), told: z.record(z.string(), z.enum(NoticeEvents)) });

/** Tasks that ended longer ago are not news: a PC that was off for days stays silent about them. */
const newsMs = 24 * 3_600_000;
/** A mesh ends fewer tasks than this in that time. */
const maxKept = 2_000;

/**
 * What people were told about each task, in a file, so that a restart repeats nothing. If the file is missing or damaged,
 * this counts as the first start of this PC. Tasks that ended before that are not news.
 */
export async function openTold(path: string, nowMs: number) {
  const saved = parseAs(fileSchema, (await readIfIntact(path)) ?? '');
  const { since, told: before } = saved ?? { since: nowMs, told: {} };
  /** Newest last. */
  const told = new Map<string, NoticeEvent>(Object.entries(before));
  /** @throws HomeError `not-writable`. */
  const save = (): Promise<void> =>
    writeAtomically(
      path,
      JSON.stringify({ since, told: Object.fromEntries(told) } satisfies z.infer<typeof fileSchema>),
    );
  // If that fails, the first notice tries again and logs why.
  if (saved === null) await save().catch(() => {});
  return {
    save,
    last: (task: TaskId): NoticeEvent | null => told.get(task) ?? null,
    /** `endedAt` is null for a task that has not ended. */
    isNews: (task: TaskId, endedAt: WallMs | null, atMs: number): boolean =>
      endedAt === null || told.has(task) || endedAt >= Math.max(since, atMs - newsMs),
    note: (task: TaskId, event: NoticeEvent): void => void keepNewest(told, task, event, maxKept),
  };
}
