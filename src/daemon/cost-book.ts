import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { z } from 'zod';
import { messageOf } from '../base/exit.ts';
import { parseAs } from '../base/parse-json.ts';
import { every } from '../base/supervisor.ts';
import {
  type CostRow,
  costRowSchema,
  dayText,
  endedCosts,
  mergeByMaximum,
  runningCosts,
  summed,
} from '../facts/costs.ts';
import { tasksJson } from '../peer/control/json.ts';
import type { Log } from '../peer/driver.ts';
import { readIfIntact, writeAtomically } from '../peer/home/files.ts';
import type { PeerService } from '../peer/service.ts';
import { defaultTiming } from '../protocol/timing.ts';
import type { Tombstone } from '../protocol/tombstone.ts';

const dayMs = 24 * 3_600_000;
const keptMs = 366 * dayMs;
const everyMs = 3_600_000;

const bookSchema = z.object({
  /** When this PC last looked at the tasks of the mesh. */
  seenAt: z.number(),
  /** From when to when it missed tasks, because it was off for longer than these are kept. */
  gaps: z.array(z.tuple([z.number(), z.number()])),
  rows: z.array(costRowSchema),
});
type Book = z.infer<typeof bookSchema>;

export interface CostBook extends AsyncDisposable {
  /** All costs of the mesh that this PC knows, by day, for a year. */
  rows(): readonly CostRow[];
}

interface Options {
  readonly path: string;
  readonly log: Log;
  readonly now?: () => number;
}

/**
 * Remembers for a year what the mesh's agents have cost. Each PC reads that from the tasks, which it has anyway, and
 * adds up the days before these are removed. So it does not matter which PCs are on.
 */
export async function openCostBook(
  service: Pick<PeerService, 'view'>,
  { path, log, now = Date.now }: Options,
): Promise<CostBook> {
  let saved = (await readIfIntact(path)) ?? '';
  let book = parsed(saved);
  const look = (): readonly CostRow[] => {
    const [tasks, nowMs] = [tasksJson(service.view()), now()];
    book = updated(book, endedCosts(tasks), nowMs);
    return runningCosts(tasks, nowMs);
  };
  const save = async (): Promise<void> => {
    look();
    const text = packed(book);
    if (text === saved) return;
    await writeAtomically(path, text);
    saved = text;
  };
  const trySave = (): Promise<void> => save().catch((error) => log('warn', 'costs', { reason: messageOf(error) }));
  const stop = every('saving the costs', everyMs, save);
  await trySave();
  return {
    rows: () => {
      const running = look();
      return summed([...book.rows, ...missed(book, service.view().tombstones(), now()), ...running]);
    },
    [Symbol.asyncDispose]: async () => {
      stop();
      await trySave();
    },
  };
}

function updated({ seenAt, gaps, rows }: Book, ended: readonly CostRow[], nowMs: number): Book {
  const [keptFrom, firstDay] = [nowMs - defaultTiming.keepFinishedMs, dayText(nowMs - keptMs)];
  return {
    // With a dead hardware clock, the time may be months in the past.
    seenAt: Math.max(seenAt, nowMs),
    gaps: seenAt < keptFrom ? [...gaps, [seenAt, keptFrom]] : gaps,
    rows: mergeByMaximum(rows, ended).filter(({ day }) => day >= firstDay),
  };
}

/** Of tasks that began and ended in a gap, their totals are still known. */
function missed({ gaps }: Book, tombstones: readonly Tombstone[], nowMs: number): readonly CostRow[] {
  return tombstones.flatMap(({ createdAt, endedAt, repository, attempts: runs, spentUsd }) => {
    const isMissed = gaps.some(([from, to]) => createdAt >= from && endedAt < to) && endedAt > nowMs - keptMs;
    if (!isMissed || spentUsd === 0) return [];
    return [{ day: dayText(endedAt), repository, peer: null, agent: null, costUsd: spentUsd, runs, unpriced: 0 }];
  });
}

/** By default, brotli takes seconds for a busy year. The peer would answer nobody meanwhile, and lose its leases. */
const quick = { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } };

/** A tenth of a cent is exact enough for a year, and compresses well. */
function packed({ seenAt, gaps, rows }: Book): string {
  const short = rows.map((row) => ({ ...row, costUsd: row.costUsd && Math.round(row.costUsd * 1_000) / 1_000 }));
  const book: Book = { seenAt, gaps, rows: short };
  return brotliCompressSync(JSON.stringify(book), quick).toString('base64');
}

/** If the file is missing or damaged, the book begins anew with what the tasks say. */
function parsed(text: string): Book {
  let json = '';
  try {
    json = brotliDecompressSync(Buffer.from(text, 'base64')).toString();
  } catch {}
  return parseAs(bookSchema, json) ?? { seenAt: 0, gaps: [], rows: [] };
}
