import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Places } from '../../sandbox/sandbox.ts';
import { cloneMirror, inClone } from '../clone.ts';
import { foldersIn } from '../folders.ts';
import { git, quietFetch } from '../git.ts';

/** The folders of an agent that only reads. */
export interface Copy {
  readonly cwd: string;
  readonly folder: string;
  readonly sessionDir: string;
  readonly places: Places;
}

export interface CopyRequest {
  readonly root: string;
  /** See `Places`. */
  readonly name: string;
  readonly mirrorDir: string;
  /** The repository with the commit. */
  readonly from: string;
  readonly commit: CommitId;
  readonly signal: AbortSignal;
}

/** Checks a commit out in a clone of its own. */
export async function makeCopy({ root, name, mirrorDir, from, commit, signal }: CopyRequest): Promise<Copy> {
  const { clone, folder, sessionDir } = foldersIn(root);
  for (const one of [folder, sessionDir]) await mkdir(one);
  await cloneMirror(clone, mirrorDir, signal);
  const own = inClone(clone, signal);
  // Only this version of the protocol gives out a commit that has no branch.
  await git(['-c', 'protocol.version=2', ...quietFetch, '--', from, commit], own);
  await git(['checkout', '--quiet', '--detach', commit], own);
  const places = { clone, name, writable: [folder, sessionDir], readable: [mirrorDir], own: join(root, 'sandbox') };
  return { cwd: clone, folder, sessionDir, places };
}
