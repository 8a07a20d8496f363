/**
 * A package manager writes the registry of this PC's settings into lock files, and sometimes into the manifest. Others may
 * not reach that registry. One that the repository named before the change is the project's own.
 */
import { homedir } from 'node:os';
import { basename } from 'node:path';
import { escapeRegExp } from '../../../base/lines.ts';
import { publicRegistryHosts } from '../../../sandbox/network/registries.ts';
import { pathsChangedFromAllParents } from '../../file-entries.ts';
import type { GitOptions } from '../../git.ts';
import { gitOutputOrNull, splitNul } from '../../git-queries.ts';
import { lockFileNames } from '../staging/lock-files.ts';
import type { CommittedWork, Work } from '../work.ts';

/** A search of more files than this reads the whole tree, because a command line has a limit. */
const maxSearchedPaths = 200;

async function listOwnRegistries(): Promise<readonly URL[]> {
  // Its parsers are slow to load.
  const { readRegistrySettings } = await import('../../../sandbox/files/registry-settings.ts');
  const { urls } = await readRegistrySettings(homedir(), process.env);
  return urls.map((url) => new URL(url)).filter(({ host }) => !publicRegistryHosts.includes(host));
}

/** Finds the changed lock files that are alone in naming a registry. Any address on its host counts, such as an archive's. */
export async function findLocksWithMirror(
  { tree, baseTree }: Pick<Work, 'tree' | 'baseTree'>,
  changedPaths: readonly string[],
  options: GitOptions,
): Promise<readonly string[]> {
  const lockFiles = changedPaths.filter((path) => lockFileNames.has(basename(path)));
  if (lockFiles.length === 0) return [];
  const found: string[] = [];
  for (const host of new Set((await listOwnRegistries()).map((url) => url.host))) {
    const paths = await findFilesWith(host, tree, options);
    const isOnlyInLocks = paths.length > 0 && paths.every((path) => lockFiles.includes(path));
    if (isOnlyInLocks && (await findFilesWith(host, baseTree, options)).length === 0) found.push(...paths);
  }
  return [...new Set(found)];
}

/** Finds the files in which a change is the first to name a registry's URL. Its host may have other uses, as `github.com` has. */
export async function findFilesWithMirror(
  { commit, parents }: CommittedWork,
  options: GitOptions,
): Promise<readonly string[]> {
  const addresses = (await listOwnRegistries()).map(({ host, pathname }) => host + pathname.replace(/\/$/, ''));
  const changedPaths = addresses.length === 0 ? [] : await pathsChangedFromAllParents(parents, commit, options);
  if (changedPaths.length === 0) return [];
  const found: string[] = [];
  for (const address of new Set(addresses)) {
    const paths = await findFilesWith(
      address,
      commit,
      options,
      changedPaths.length > maxSearchedPaths ? [] : changedPaths,
    );
    let isNew = paths.length > 0;
    for (const parent of parents) isNew &&= (await findFilesWith(address, parent, options)).length === 0;
    if (isNew) found.push(...paths);
  }
  return [...new Set(found)];
}

/** `address` is a URL without its scheme. Without `paths`, all files are searched. */
async function findFilesWith(address: string, tree: string, options: GitOptions, paths: readonly string[] = []) {
  const pattern = `//${escapeRegExp(address)}([^[:alnum:].-]|\\.[^[:alnum:]]|\\.?$)`;
  const args = ['--literal-pathspecs', 'grep', '-l', '-z', '-E', '-e', pattern, tree, '--', ...paths];
  return splitNul((await gitOutputOrNull(args, options)) ?? '').map((name) => name.slice(`${tree}:`.length));
}
