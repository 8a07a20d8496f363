/**
 * Remembers that this PC has lost its store, until the data is back. Watches are named, but not restored: without its
 * tasks, the peer would start the issues of the last two weeks again.
 */

import { z } from 'zod';
import { lstatOrNull, readFileOrEmpty } from '../../base/files/inspect.ts';
import { cleanUp } from '../../base/files/remove.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import type { LostStoreProblem } from '../problems.ts';
import { writeAtomically } from './files.ts';
import type { Home } from './home.ts';

const namesSchema = z.array(z.string());
const lossSchema = z.object({ cause: z.string(), repositories: namesSchema, lastWriteAt: z.number().optional() });

/** Returns null if the file is missing or damaged. */
const readJson = <T>(path: string, schema: z.ZodType<T>): T | null => parseJsonAs(schema, readFileOrEmpty(path));

export function readStoreLoss({ storeLoss: file }: Home): readonly LostStoreProblem[] {
  const loss = readJson(file, lossSchema);
  return loss === null ? [] : [{ type: 'store-lost', cause: loss.cause, repositories: loss.repositories, file }];
}

/** Returns when the store was last written, if the repository's watch was lost with it. No task is newer than that. */
export function findWatchGapStart(home: Home, repository: string): number | undefined {
  const loss = readJson(home.storeLoss, lossSchema);
  return loss?.repositories.includes(repository) ? loss?.lastWriteAt : undefined;
}

/** @throws HomeError */
export async function recordStoreLoss(home: Home, cause: string): Promise<void> {
  const stillMissing = readJson(home.storeLoss, lossSchema)?.repositories ?? [];
  const repositories = [...new Set([...stillMissing, ...(readJson(home.watchedNames, namesSchema) ?? [])])];
  const lastWriteAt = Math.ceil(lstatOrNull(`${home.store}.writes`)?.mtimeMs ?? Date.now());
  await writeAtomically(home.storeLoss, JSON.stringify({ cause, repositories, lastWriteAt }));
}

/**
 * Saves the names of the watched repositories, and strikes them from a recorded loss. The loss is over when none is
 * missing, and another PC or the user has brought something back.
 * @throws HomeError
 */
export async function recordWatches(home: Home, watched: readonly string[], seesOtherPc: boolean): Promise<void> {
  if (`${readJson(home.watchedNames, namesSchema) ?? []}` !== `${watched}`)
    await writeAtomically(home.watchedNames, JSON.stringify(watched));
  const loss = readJson(home.storeLoss, lossSchema);
  if (loss === null) return;
  const repositories = loss.repositories.filter((name) => !watched.includes(name));
  if (repositories.length === 0 && (watched.length > 0 || seesOtherPc)) await cleanUp(home.storeLoss);
  else if (repositories.length < loss.repositories.length)
    await writeAtomically(home.storeLoss, JSON.stringify({ ...loss, repositories }));
}
