import { randomUUID } from 'node:crypto';
import { mkdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { cleanUp } from '../../../base/files/remove.ts';
import { findNestedRepositories } from '../../commit/checks/nested-repositories.ts';
import type { ReadWorkRequest } from '../../commit/import.ts';
import { readWork } from '../../commit/snapshot.ts';
import { findStrandedWork } from '../../commit/stranded-work.ts';
import { attemptPaths, makeReadableForGit } from '../../folders.ts';

export interface UnsavedWorkRequest
  extends Pick<ReadWorkRequest, 'mirrorDir' | 'base' | 'artifacts' | 'submodules' | 'setUpAtMs'> {
  /** The attempt's folder. All processes of the attempt must have exited. */
  readonly root: string;
  /** The git tree id of the most recently saved work. Null if nothing was saved. */
  readonly saved: string | null;
}

const checkTimeoutMs = 60_000;

/** Whether the clone has work that exists nowhere else. Returns true if an error prevents the check. */
export async function hasUnsavedWork({ root, saved: savedTree, ...context }: UnsavedWorkRequest): Promise<boolean> {
  const { clone } = attemptPaths(root);
  await makeReadableForGit([root]);
  if (!(await stat(clone).catch(() => null))?.isDirectory()) return false;
  const scratch = join(root, `look-${randomUUID()}`);
  const publishDir = join(scratch, 'repository.git');
  try {
    await mkdir(scratch);
    const signal = AbortSignal.timeout(checkTimeoutMs);
    const request = { ...context, clone, publishDir, scratch, start: context.base, merged: null, signal };
    const work = await readWork(request);
    if (work.tree !== work.baseTree && work.tree !== savedTree) return true;
    if ((await findNestedRepositories(request, work)).length > 0) return true;
    return (await findStrandedWork(request, work)).length > 0;
  } catch {
    return true;
  } finally {
    await cleanUp(scratch);
  }
}
