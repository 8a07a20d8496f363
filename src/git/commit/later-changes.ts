import { diffFromAllParents } from '../file-entries.ts';
import { findLeaks } from './checks/leaks.ts';
import { publishGitOptions } from './import.ts';
import { borrowObjects } from './objects.ts';
import { commitWorkInProgress, readWork } from './snapshot.ts';
import { readPatchOf } from './stranded-work.ts';
import type { SnapshotRequest } from './work.ts';

export interface LaterChanges {
  readonly paths: readonly string[];
  /** For `git apply`. Null if the files contain a secret. */
  readonly patch: string | null;
}

/** Returns how the clone's files differ from an earlier commit in `gitDir`, apart from files that only a merge has changed. */
export async function readLaterChanges(request: SnapshotRequest, since: string, gitDir: string): Promise<LaterChanges> {
  const { publishDir, scratch, lentFiles, signal } = request;
  const { commit, parents } = await commitWorkInProgress(request, await readWork(request), false);
  const options = { ...publishGitOptions(request), env: await borrowObjects(gitDir, scratch) };
  const paths = (await diffFromAllParents([since, ...parents.slice(1)], commit, options)).map(({ path }) => path);
  if (paths.length === 0) return { paths, patch: '' };
  const leaks = await findLeaks([commit], { gitDir: publishDir, remoteCommits: parents, lentFiles, signal });
  return { paths, patch: leaks.length > 0 ? null : await readPatchOf([since, commit], paths, options) };
}
