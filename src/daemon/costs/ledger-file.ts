import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { messageOf } from '../../base/exit.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { every } from '../../base/supervisor.ts';
import type { Log } from '../../peer/driver.ts';
import { tryReadFile, writeAtomically } from '../../peer/home/files.ts';
import { endTimeOf } from '../../protocol/state.ts';
import { defaultTiming } from '../../protocol/timing.ts';
import { dayMs } from '../../protocol/values/durations.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type Costs, dayText } from '../../view/costs.ts';
import {
  emptyLedger,
  findLatestDay,
  type Ledger,
  type LedgerView,
  ledgerSchema,
  listCosts,
  updateLedger,
} from './ledger.ts';

const saveIntervalMs = 3_600_000;

export interface CostLedger extends AsyncDisposable {
  /** Returns the mesh's daily costs for the last year, as far as this PC knows them. */
  read(): Costs;
}

interface CostLedgerOptions {
  readonly path: string;
  readonly log: Log;
  readonly now?: () => number;
}

interface TaskSource {
  view(): LedgerView;
}

/**
 * Opens the ledger, which keeps daily totals of the mesh's agent costs for a year. Each PC builds its own ledger from
 * its copy of the tasks, so the totals do not depend on which PCs are online.
 */
export async function openCostLedger(
  service: TaskSource,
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
    read: () => listCosts(update(), service.view(), now()),
    [Symbol.asyncDispose]: async () => {
      stopSaving();
      await trySave();
    },
  };
}

/**
 * Like `openCostLedger`, but never writes the file. For commands that run while the peer is off. Other PCs send them no
 * tombstones, so `isFromMesh` admits that the tasks are missing which were pruned since the last update.
 */
export async function readCostLedger(service: TaskSource, path: string, isFromMesh: boolean) {
  const stored = parseLedger((await tryReadFile(path)) ?? '');
  return (): Costs => {
    const [view, nowMs] = [service.view(), Date.now()];
    const costs = listCosts(updateLedger(stored, view, nowMs), view, nowMs);
    const prunedUntil = isFromMesh ? findPrunedUntil(view, nowMs) : 0;
    if (prunedUntil <= stored.seenAt) return costs;
    const knownFrom = dayText(prunedUntil + dayMs);
    return { ...costs, knownFrom, outcomesFrom: findLatestDay(knownFrom, costs.outcomesFrom) };
  };
}

/** Returns the time before which an ended task may have been pruned. */
function findPrunedUntil(view: LedgerView, nowMs: number): number {
  const endTimes = view.tasks().flatMap(({ task, state }) => endTimeOf(task.body, state) ?? []);
  const oldestKeptAt = endTimes.sort((a, b) => b - a)[Limits.endedTasks - 1] ?? 0;
  return Math.max(oldestKeptAt, nowMs - defaultTiming.endedTaskRetentionMs);
}

/**
 * A lower brotli quality than the default. With the default, compressing a large ledger blocks the event loop for
 * seconds, and the peer would lose its leases.
 */
const fastBrotliOptions = { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } };

/**
 * Returns the ledger as brotli-compressed JSON in base64. Rounds the costs of days whose tasks are pruned to a tenth of a
 * cent, which compresses better.
 */
function serializeLedger(ledger: Ledger): string {
  const firstExactDay = dayText(ledger.seenAt - defaultTiming.endedTaskRetentionMs);
  const rows = ledger.rows.map((row) =>
    row.day >= firstExactDay ? row : { ...row, costUsd: row.costUsd && Math.round(row.costUsd * 1_000) / 1_000 },
  );
  return brotliCompressSync(JSON.stringify({ ...ledger, rows }), fastBrotliOptions).toString('base64');
}

/** Parses the ledger file's content. Returns an empty ledger if the content is empty or corrupt. */
function parseLedger(text: string): Ledger {
  let json = '';
  try {
    json = brotliDecompressSync(Buffer.from(text, 'base64')).toString();
  } catch {}
  return parseJsonAs(ledgerSchema, json) ?? emptyLedger;
}
