import { homedir } from 'node:os';
import { basename } from 'node:path';
import { defaultRegistryHosts } from '../../../sandbox/network/registries.ts';
import type { GitOptions } from '../../git.ts';
import { gitOutputOrNull, splitNul } from '../../git-queries.ts';
import { lockFileNames } from '../staging/lock-files.ts';
import type { Work } from '../work.ts';

/**
 * Finds the lock files into which a package manager has written a registry of this PC's settings. Others may not reach
 * it. A registry that the repository itself names is the project's own.
 */
export async function findLocksWithMirror(
  { tree, baseTree }: Pick<Work, 'tree' | 'baseTree'>,
  changedPaths: readonly string[],
  options: GitOptions,
): Promise<readonly string[]> {
  const lockFiles = changedPaths.filter((path) => lockFileNames.has(basename(path)));
  if (lockFiles.length === 0) return [];
  // Its parsers are slow to load.
  const { readRegistrySettings } = await import('../../../sandbox/files/registry-settings.ts');
  const hosts = (await readRegistrySettings(homedir(), process.env)).hosts.map((host) =>
    host.replace(/:(?:80|443)$/, ''),
  );
  const found: string[] = [];
  for (const host of hosts.filter((one) => !defaultRegistryHosts.includes(one))) {
    const paths = await findFilesWith(`//${host}`, tree, options);
    const isOnlyInLocks = paths.length > 0 && paths.every((path) => lockFiles.includes(path));
    if (isOnlyInLocks && (await findFilesWith(`//${host}`, baseTree, options)).length === 0) found.push(...paths);
  }
  return [...new Set(found)];
}

async function findFilesWith(text: string, tree: string, options: GitOptions): Promise<readonly string[]> {
  const output = await gitOutputOrNull(['grep', '-l', '-z', '-F', '-e', text, tree], options);
  return splitNul(output ?? '').map((name) => name.slice(`${tree}:`.length));
}
