import { freeDiskBytes } from '../base/files/inspect.ts';
import type { Environment } from '../base/process-context.ts';
import { minFreeBytesForPeer } from '../peer/home/files.ts';
import { locateHome } from '../peer/home/home.ts';
import { formatProblem, type Problem } from '../peer/problems.ts';

/** A peer cannot run on a full disk, so the advice to start one would not help. Returns null if there is room. */
export async function findFullDisk(env: Environment): Promise<Problem | null> {
  const { folder } = locateHome(env);
  const freeBytes = await freeDiskBytes(folder).catch(() => Infinity);
  return freeBytes < minFreeBytesForPeer ? { type: 'disk-full', folder } : null;
}

export async function describeFullDisk(env: Environment): Promise<string | null> {
  const problem = await findFullDisk(env);
  return problem && formatProblem(problem);
}
