import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { z } from 'zod';
import { messageOf } from '../base/exit.ts';
import { parseJsonAs } from '../base/parse-json.ts';
import { every } from '../base/supervisor.ts';
import { tasksJson } from '../peer/control/json.ts';
import type { View } from '../peer/core/view.ts';
import type { Log } from '../peer/driver.ts';
import { tryReadFile, writeAtomically } from '../peer/home/files.ts';
import type { PeerService } from '../peer/service.ts';
import { defaultTiming } from '../protocol/timing.ts';
import type { Tombstone } from '../protocol/tombstone.ts';
import {
  type CostRow,
  costRowSchema,
  dayText,
  endedAttemptCosts,
  mergeByMaxRunCount,
  runningAttemptCosts,
  sumRows,
} from '../view/costs.ts';

const dayMs = 24 * 3_600_000;
const retentionMs = 366 * dayMs;
const saveIntervalMs = 3_600_000;

const ledgerSchema = z.object({
  /** When the ledger was last updated (last "saw" the task list), in epoch ms. */
  seenAt: z.number(),
  /**
   * The [from, to] intervals that the ledger has no data for: this PC was off, and the tasks of that time expired
   * before it came back.
   */
  gaps: z.array(z.tuple([z.number(), z.number()])),
  rows: z.array(costRowSchema),
});
type Ledger = z.infer<typeof ledgerSchema>;

export interface CostLedger extends AsyncDisposable {
  /** Returns the mesh's daily costs for the last year, as far as this PC knows them. */
  rows(): readonly CostRow[];
}

interface CostLedgerOptions {
  readonly path: string;
  readonly log: Log;
  readonly now?: () => number;
}

/**
 * Opens the ledger, which keeps daily totals of the mesh's agent costs for a year. Each PC builds its own ledger from
 * its copy of the tasks, so the totals do not depend on which PCs are online.
 */
export async function openCostLedger(
  service: Pick<PeerService, 'view'>,
  { path, log, now = Date.now }: CostLedgerOptions,
): Promise<CostLedger> {
  let savedText = (await tryReadFile(path)) ?? '';
  let ledger = parseLedger(savedText);
  const update = (): Ledger => {
    ledger = updateLedger(ledger, service.view(), now());
    return ledger;
  };
  const save = async (): Promise<void> => {
    const text = serializeLedger(update());
    if (text === savedText) return;
    await writeAtomically(path, text);
    savedText = text;
  };
  const trySave = (): Promise<void> => save().catch((error) => log('warn', 'costs', { reason: messageOf(error) }));
  const stopSaving = every('saving the costs', saveIntervalMs, save);
  await trySave();
  return {
    rows: () => listCosts(update(), service.view(), now()),
    [Symbol.asyncDispose]: async () => {
      stopSaving();
      await trySave();
    },
  };
}

/** Like `openCostLedger`, but never writes the file. For commands that run while the peer is off. */
export async function readCostLedger(service: Pick<PeerService, 'view'>, path: string): Promise<CostLedger['rows']> {
  const text = (await tryReadFile(path)) ?? '';
  return () => listCosts(updateLedger(parseLedger(text), service.view(), Date.now()), service.view(), Date.now());
}

const listCosts = (ledger: Ledger, view: View, nowMs: number): readonly CostRow[] =>
  sumRows([
    ...ledger.rows,
    ...recoverMissedCosts(ledger, view.tombstones(), nowMs),
    ...runningAttemptCosts(tasksJson(view), nowMs),
  ]);

function updateLedger({ seenAt, gaps, rows }: Ledger, view: View, nowMs: number): Ledger {
  const endedRows = endedAttemptCosts(tasksJson(view));
  const tasksRetainedFrom = nowMs - defaultTiming.endedTaskRetentionMs;
  const firstDay = dayText(nowMs - retentionMs);
  return {
    // Never move backwards: with a dead hardware clock, the time may be months in the past.
    seenAt: Math.max(seenAt, nowMs),
    gaps: seenAt < tasksRetainedFrom ? [...gaps, [seenAt, tasksRetainedFrom]] : gaps,
    rows: mergeByMaxRunCount(rows, endedRows).filter(({ day }) => day >= firstDay),
  };
}

/**
 * Returns the costs of tasks that began and ended within a gap in the ledger. The costs come from the tombstones of the
 * expired tasks, which hold only totals.
 */
function recoverMissedCosts({ gaps }: Ledger, tombstones: readonly Tombstone[], nowMs: number): readonly CostRow[] {
  return tombstones.flatMap(({ createdAt, endedAt, repository, attempts: runs, spentUsd }) => {
    const isMissed = gaps.some(([from, to]) => createdAt >= from && endedAt < to) && endedAt > nowMs - retentionMs;
    if (!isMissed || spentUsd === 0) return [];
    return [{ day: dayText(endedAt), repository, peer: null, agent: null, costUsd: spentUsd, runs, unpriced: 0 }];
  });
}

/**
 * A lower brotli quality than the default. With the default, compressing a large ledger blocks the event loop for
 * seconds, and the peer would lose its leases.
 */
const fastBrotliOptions = { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } };

/**
 * Returns the ledger as brotli-compressed JSON in base64. Rounds costs to a tenth of a cent, which compresses better.
 */
function serializeLedger({ seenAt, gaps, rows }: Ledger): string {
  const roundedRows = rows.map((row) => ({ ...row, costUsd: row.costUsd && Math.round(row.costUsd * 1_000) / 1_000 }));
  const ledger: Ledger = { seenAt, gaps, rows: roundedRows };
  return brotliCompressSync(JSON.stringify(ledger), fastBrotliOptions).toString('base64');
}

/** Parses the ledger file's content. Returns an empty ledger if the content is empty or corrupt. */
function parseLedger(text: string): Ledger {
  let json = '';
  try {
    json = brotliDecompressSync(Buffer.from(text, 'base64')).toString();
  } catch {}
  return parseJsonAs(ledgerSchema, json) ?? { seenAt: 0, gaps: [], rows: [] };
}
