import { mkdir, readdir, rename } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { byText, type TaskId } from '../../protocol/values/ids.ts';
import { removeLeftover, sizeOnDisk } from '../folders.ts';
import { readRecord } from './attempt-record.ts';

/** The folder of an ended attempt whose work exists nowhere else: `work/kept-<task>-<attempt>-<when>`. */
export interface Kept {
  readonly path: string;
  /** Null if its record is missing. */
  readonly task: TaskId | null;
  readonly atMs: number;
}

/** Longer than most holidays. */
const keptForMs = 14 * 24 * 60 * 60_000;

/** Keeps an attempt's folder under another name. Returns its new path. */
export async function keep(workFolder: string, root: string): Promise<string> {
  const path = join(workFolder, `kept-${basename(root)}-${Date.now()}`);
  await mkdir(workFolder, { recursive: true, mode: 0o700 });
  await rename(root, path);
  return path;
}

/** The newest first. */
export async function listKept(workFolder: string): Promise<readonly Kept[]> {
  const names = await readdir(workFolder).catch(() => []);
  const found = names.flatMap((name) => {
    const at = /^kept-.+-(\d{1,16})$/.exec(name)?.[1];
    return at === undefined ? [] : [{ path: join(workFolder, name), atMs: Number(at) }];
  });
  const sorted = found.toSorted((a, b) => b.atMs - a.atMs || byText(a.path, b.path));
  return Promise.all(sorted.map(async (one) => ({ ...one, task: (await readRecord(one.path))?.task ?? null })));
}

/**
 * Removes only folders whose work is published, cancelled or old. `peer doctor` shows how much space the others take.
 */
export async function cleanKept(workFolder: string, isUnwanted: (task: TaskId) => boolean): Promise<void> {
  for (const { path, task, atMs } of await listKept(workFolder)) {
    const isOver = (task !== null && isUnwanted(task)) || Date.now() - atMs >= keptForMs;
    if (isOver) await removeLeftover(path);
  }
}

/** In bytes. */
export const sizeOf = (kept: readonly Kept[]): Promise<number> => sizeOnDisk(kept.map(({ path }) => path));
