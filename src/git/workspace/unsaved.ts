import { mkdtemp, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { WorkRequest } from '../commit/import.ts';
import { openRepositories } from '../commit/repositories.ts';
import { readWork } from '../commit/snapshot.ts';
import { workElsewhere } from '../commit/work-problem.ts';
import { foldersIn, makeReadable, removeFolder } from '../folders.ts';

export interface WorkPlace extends Pick<WorkRequest, 'mirrorDir' | 'base' | 'artifacts' | 'submodules'> {
  /** An attempt's folder. No process runs in it any more. */
  readonly root: string;
  /** The tree of the last checkpoint. */
  readonly saved: string | null;
}

const lookMs = 60_000;

/** Whether the clone has work that exists nowhere else. True if that cannot be determined. */
export async function hasUnsavedWork({ root, saved, ...place }: WorkPlace): Promise<boolean> {
  const { clone } = foldersIn(root);
  await makeReadable(root);
  if (!(await stat(clone).catch(() => null))?.isDirectory()) return false;
  const scratch = await mkdtemp(join(root, 'look-'));
  const publishDir = join(scratch, 'repository.git');
  try {
    const signal = AbortSignal.timeout(lookMs);
    const request = { ...place, clone, publishDir, scratch, start: place.base, merged: null, signal };
    const work = await readWork(request);
    if (work.tree !== work.baseTree && work.tree !== saved) return true;
    const { nested, outside } = await openRepositories(request, work);
    if (nested.length > 0 || outside.length > 0) return true;
    return (await workElsewhere(request, work)).length > 0;
  } catch {
    return true;
  } finally {
    await removeFolder(scratch);
  }
}
