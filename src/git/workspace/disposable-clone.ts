import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { AttemptPaths } from '../../sandbox/sandbox.ts';
import { cloneGitOptions, cloneMirror } from '../clone.ts';
import { attemptPaths } from '../folders.ts';
import { git, quietFetchArgs } from '../git.ts';

/** The folders of an agent that only reads the code, such as a reviewer. */
export interface DisposableClone {
  readonly cwd: string;
  readonly folder: string;
  readonly sessionDir: string;
  readonly places: AttemptPaths;
}

export interface DisposableCloneRequest {
  readonly root: string;
  /** The repository's name. A sandbox mounts the clone at `/code/<name>`. */
  readonly name: string;
  readonly mirrorDir: string;
  /** The repository that contains the commit. */
  readonly from: string;
  readonly commit: CommitId;
  readonly signal: AbortSignal;
}

/** Checks out a commit in a separate, disposable clone. */
export async function createDisposableClone({
  root,
  name,
  mirrorDir,
  from,
  commit,
  signal,
}: DisposableCloneRequest): Promise<DisposableClone> {
  const { clone, folder, sessionDir } = attemptPaths(root);
  for (const dir of [folder, sessionDir]) await mkdir(dir);
  await cloneMirror(clone, mirrorDir, signal);
  const options = cloneGitOptions(clone, signal);
  // Only protocol version 2 can fetch a commit that is on no branch.
  await git(['-c', 'protocol.version=2', ...quietFetchArgs, '--', from, commit], options);
  await git(['checkout', '--quiet', '--detach', commit], options);
  const places = {
    clone,
    name,
    writable: [folder, sessionDir],
    readable: [mirrorDir],
    stateDir: join(root, 'sandbox'),
  };
  return { cwd: clone, folder, sessionDir, places };
}
