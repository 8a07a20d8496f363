import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { z } from 'zod';
import { messageOf } from '../base/exit.ts';
import { parseJsonAs } from '../base/parse-json.ts';
import { every } from '../base/supervisor.ts';
import { tasksJson } from '../peer/control/json.ts';
import type { Log } from '../peer/driver.ts';
import { tryReadFile, writeAtomically } from '../peer/home/files.ts';
import type { PeerService } from '../peer/service.ts';
import { defaultTiming } from '../protocol/timing.ts';
import type { Tombstone } from '../protocol/tombstone.ts';
import {
  type CostRow,
  costRowSchema,
  dayText,
  endedCosts,
  mergeByMaximum,
  runningCosts,
  sumRows,
} from '../view/costs.ts';

const dayMs = 24 * 3_600_000;
const retentionMs = 366 * dayMs;
const saveIntervalMs = 3_600_000;

const ledgerSchema = z.object({
  /** When this PC last read the mesh's tasks. */
  seenAt: z.number(),
  /** The [from, to] intervals in which this PC missed tasks, because it was off for longer than tasks are retained. */
  gaps: z.array(z.tuple([z.number(), z.number()])),
  rows: z.array(costRowSchema),
});
type Ledger = z.infer<typeof ledgerSchema>;

export interface CostLedger extends AsyncDisposable {
  /** Returns the mesh's daily costs for the last year, as far as this PC knows them. */
  rows(): readonly CostRow[];
}

interface Options {
  readonly path: string;
  readonly log: Log;
  readonly now?: () => number;
}

/**
 * Opens the ledger that retains the mesh's agent costs for a year. Each PC computes daily totals from its own copy of
 * the tasks before they expire, so the result does not depend on which PCs are online.
 */
export async function openCostLedger(
  service: Pick<PeerService, 'view'>,
  { path, log, now = Date.now }: Options,
): Promise<CostLedger> {
  let savedText = (await tryReadFile(path)) ?? '';
  let ledger = parseLedger(savedText);
  const refresh = (): readonly CostRow[] => {
    const tasks = tasksJson(service.view());
    const nowMs = now();
    ledger = updateLedger(ledger, endedCosts(tasks), nowMs);
    return runningCosts(tasks, nowMs);
  };
  const save = async (): Promise<void> => {
    refresh();
    const text = serializeLedger(ledger);
    if (text === savedText) return;
    await writeAtomically(path, text);
    savedText = text;
  };
  const trySave = (): Promise<void> => save().catch((error) => log('warn', 'costs', { reason: messageOf(error) }));
  const stopSaving = every('saving the costs', saveIntervalMs, save);
  await trySave();
  return {
    rows: () => {
      const runningRows = refresh();
      return sumRows([...ledger.rows, ...missedCosts(ledger, service.view().tombstones(), now()), ...runningRows]);
    },
    [Symbol.asyncDispose]: async () => {
      stopSaving();
      await trySave();
    },
  };
}

function updateLedger({ seenAt, gaps, rows }: Ledger, endedRows: readonly CostRow[], nowMs: number): Ledger {
  const tasksRetainedFrom = nowMs - defaultTiming.keepFinishedMs;
  const firstDay = dayText(nowMs - retentionMs);
  return {
    // Never move backwards: with a dead hardware clock, the time may be months in the past.
    seenAt: Math.max(seenAt, nowMs),
    gaps: seenAt < tasksRetainedFrom ? [...gaps, [seenAt, tasksRetainedFrom]] : gaps,
    rows: mergeByMaximum(rows, endedRows).filter(({ day }) => day >= firstDay),
  };
}

/** Recovers costs from tombstones for tasks that began and ended within a gap. Only their totals are available. */
function missedCosts({ gaps }: Ledger, tombstones: readonly Tombstone[], nowMs: number): readonly CostRow[] {
  return tombstones.flatMap(({ createdAt, endedAt, repository, attempts: runs, spentUsd }) => {
    const isMissed = gaps.some(([from, to]) => createdAt >= from && endedAt < to) && endedAt > nowMs - retentionMs;
    if (!isMissed || spentUsd === 0) return [];
    return [{ day: dayText(endedAt), repository, peer: null, agent: null, costUsd: spentUsd, runs, unpriced: 0 }];
  });
}

/**
 * At the default quality, brotli blocks the event loop for seconds on a busy year, and the peer would lose its leases.
 */
const fastBrotliOptions = { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } };

/** Compresses the ledger. Rounds costs to a tenth of a cent, which is precise enough and compresses well. */
function serializeLedger({ seenAt, gaps, rows }: Ledger): string {
  const roundedRows = rows.map((row) => ({ ...row, costUsd: row.costUsd && Math.round(row.costUsd * 1_000) / 1_000 }));
  const ledger: Ledger = { seenAt, gaps, rows: roundedRows };
  return brotliCompressSync(JSON.stringify(ledger), fastBrotliOptions).toString('base64');
}

/** Parses the ledger file. Returns an empty ledger if the file is missing or corrupt, to be refilled from the tasks. */
function parseLedger(text: string): Ledger {
  let json = '';
  try {
    json = brotliDecompressSync(Buffer.from(text, 'base64')).toString();
  } catch {}
  return parseJsonAs(ledgerSchema, json) ?? { seenAt: 0, gaps: [], rows: [] };
}
