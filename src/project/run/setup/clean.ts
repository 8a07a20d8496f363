/**
 * The rule behind "Verified": third-party code stays, and everything that was made from the repository's own code is
 * made again. So this module lists what stays, and all else is removed.
 */

import { join, posix } from 'node:path';
import { globInside } from '../../../base/files/glob.ts';
import { listEntries } from '../../../base/files/inspect.ts';
import { ecosystems, sharedCacheFolders } from '../../../ecosystems/table.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { type Discard, removePaths } from '../../../git/base/clean.ts';
import type { WorkingCopy } from '../../../git/base/working-copy.ts';
import type { Project } from '../../read/projects.ts';
import { browsersFolder } from './browsers.ts';
import { listPackagePaths, toUntracked } from './outputs.ts';
import type { Install, SetupRecord } from './record.ts';

/** Returns what the warm checkout remembers afterwards. `alsoKept` is for the agent, who may keep more than a check. */
export async function cleanWorkingCopy(
  workingCopy: Pick<WorkingCopy, 'clean'>,
  tree: Tree,
  projects: readonly Project[],
  record: SetupRecord,
  alsoKept: readonly string[] = [],
): Promise<SetupRecord> {
  const installs = Object.entries(record.installs);
  const compiled = await Promise.all(projects.map(listCompiledPackages));
  const packagePaths = installs.flatMap(([, one]) => [...one.packagePaths, ...(one.generated?.paths ?? [])]);
  await workingCopy.clean?.([...packagePaths, ...compiled.flat(), ...record.customPaths, ...alsoKept]);
  await removePaths(
    tree.clone,
    installs.flatMap(([, { ownPaths }]) => ownPaths),
  );
  const toCleaned = (install: Install): Install => ({ ...install, ownPaths: [], isRefreshed: false });
  const cleaned = Object.fromEntries(installs.map(([id, install]) => [id, toCleaned(install)]));
  return { ...record, installs: cleaned, built: [], prepared: {} };
}

/** Whether `cleanView` leaves the packages as a new install would. */
export const survivesCleaning = ({ hasEditedPackages, generated }: Install, tree: Tree): boolean =>
  !hasEditedPackages && (generated === undefined || generated.treeHash === tree.hash());

/** Deletes the untracked packages of these installs, of those that share a folder with them, and of failed ones. */
export async function removeInstalls(
  root: Tree,
  projects: readonly Project[],
  record: SetupRecord,
  removed: readonly Install[],
  discard: Discard,
): Promise<SetupRecord> {
  const paths = new Set(removed.flatMap(({ packagePaths }) => packagePaths));
  const isKept = (one: Install): boolean => !removed.includes(one) && !one.packagePaths.some((path) => paths.has(path));
  const installs = Object.fromEntries(Object.entries(record.installs).filter(([, one]) => isKept(one)));
  const lacking = projects.filter(({ id, install }) => install !== null && !(id in installs));
  for (const path of lacking.flatMap(listPackagePaths)) paths.add(path);
  const keptPaths = [...record.customPaths, ...Object.values(installs).flatMap(({ packagePaths }) => packagePaths)];
  if (paths.size > 0) await removePaths(root.clone, toUntracked(root, [...paths]), keptPaths, discard);
  return { ...record, installs };
}

async function listCompiledPackages({ ecosystem, tree }: Project): Promise<readonly string[]> {
  return ((await ecosystem.listCompiledPackages?.(tree)) ?? []).map((path) => posix.join(tree.folder, path));
}

/** Removes what third-party install scripts have generated from the repository's code, such as Prisma's client. */
export async function removeGeneratedFiles({ ecosystem, tree }: Project, packagePaths: readonly string[]) {
  const { ownInstalledFiles } = ecosystem;
  if (ownInstalledFiles === undefined) return;
  const generated = packagePaths.flatMap((folder) =>
    globInside(tree.clone, folder, ownInstalledFiles).map((path) => `${folder}/${path}`),
  );
  await removePaths(tree.clone, generated);
}

const knownCaches = sharedCacheFolders.flatMap((folder) =>
  ecosystems.flatMap(({ sharedCaches = [] }) => sharedCaches.map((name) => `${folder}/${name}`)),
);

/** Lists the entries of the shared cache folders that belong to no known tool, relative to the sandbox's home. */
export const listUnknownCaches = (home: string): readonly string[] =>
  sharedCacheFolders
    .flatMap((folder) => listEntries(join(home, folder)).map(({ name }) => `${folder}/${name}`))
    .filter((path) => path !== browsersFolder && !knownCaches.includes(path));

/** Leaves the caches of known tools, and the installs' own parts. `home` belongs to a sandbox, and is never the user's. */
export async function cleanHome(home: string, { installs }: SetupRecord): Promise<void> {
  const keptPaths = Object.values(installs).flatMap(({ homePaths }) => homePaths);
  await removePaths(home, listUnknownCaches(home), keptPaths);
  await removePaths(
    home,
    ecosystems.flatMap(({ findOwnHomeFiles }) => findOwnHomeFiles?.(home) ?? []),
  );
}
