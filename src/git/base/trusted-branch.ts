import { isAbsolute, join } from 'node:path';
import { exists } from '../../base/files/inspect.ts';
import { copiesKeyOf, type OtherRepository } from '../clone/other-repositories.ts';
import { type GitFileEntry, isGitlink } from '../file-entries.ts';
import type { GitRemote } from '../git.ts';
import { readRemoteBranches } from '../remote/branches.ts';
import type { Mirror } from '../remote/mirror.ts';
import type { BaseKey } from './bases.ts';

/** A repository that has just been fetched, and what the task may read beside it. */
export interface FetchedRepository {
  readonly mirror: Mirror;
  readonly remote: GitRemote;
  readonly others: readonly OtherRepository[];
  /** The files of the branch that the attempt starts from. */
  readonly tipFiles: readonly GitFileEntry[];
}

/** Names the base of a branch. Returns null if the branch cannot be trusted. */
export function nameBase(fetched: FetchedRepository, branch: string, setupFingerprint: string): BaseKey | null {
  const { mirror, remote, others, tipFiles } = fetched;
  const tip = mirror.branches.get(branch);
  // These names hold an agent's work.
  if (tip === undefined || /^(?:peer|task)\//.test(branch)) return null;
  // A base, with its caches, must not outlive the right to read what the task may read.
  const limitsSubmodules = remote.findSubmoduleProblem && tipFiles.some(({ modeAndId }) => isGitlink(modeAndId));
  const access = [...others.map(({ id }) => `with ${id}`).sort(), ...(limitsSubmodules ? ['public'] : [])];
  const fingerprint = [setupFingerprint, ...access].join('\n');
  return { mirrorDir: mirror.dir, branch, tip, fingerprint, copies: copiesKeyOf(others) };
}

/**
 * A person's folder may have a contributor's branch checked out, so its `HEAD` is the last resort. `startBranch` is null
 * if the mirror was fetched at the remote's `HEAD`.
 */
export async function findDefaultBranch(
  { mirror: { base, branches }, remote }: FetchedRepository,
  startBranch: string | null,
  signal: AbortSignal,
): Promise<string | null | undefined> {
  if (remote.defaultBranch !== undefined) return remote.defaultBranch;
  const isCheckout = isAbsolute(remote.url) && (await exists(join(remote.url, '.git')));
  if (!isCheckout && startBranch === null) return base.branch;
  const found = await readRemoteBranches(remote, signal).catch(() => null);
  if (found === null || !isCheckout) return found?.defaultBranch;
  return found.originDefaultBranch ?? ['main', 'master'].find((name) => branches.has(name)) ?? found.defaultBranch;
}
