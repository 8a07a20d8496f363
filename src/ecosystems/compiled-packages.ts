/**
 * Some tools put third-party packages and the repository's own output into one folder. These functions list the
 * third-party part, relative to the project. A layout that they do not know only costs a new build.
 */

import { basename, dirname, join } from 'node:path';
import { globInside } from '../base/files/glob.ts';
import { readWholeFile } from '../base/files/regular-file.ts';
import type { Tree } from './tree.ts';

export const globInProject = (project: Tree, patterns: readonly string[]): readonly string[] =>
  globInside(project.clone, project.folder, patterns);

/** A package of `Cargo.lock` without a `source` is a member of the workspace, or a path dependency. */
async function readThirdPartyCrates(project: Tree): Promise<ReadonlySet<string>> {
  const { clone, folder } = project;
  const lock = (await readWholeFile(clone, join(folder, 'Cargo.lock'))) ?? '';
  const { thirdParty = [], own = [] } = Object.groupBy(lock.split(/^\[\[package\]\]/m).slice(1), (entry) =>
    /^source = /m.test(entry.split(/^\[/m)[0] ?? '') ? 'thirdParty' : 'own',
  );
  const namesOf = (entries: readonly string[]) => entries.flatMap((entry) => /^name = "(.+)"/m.exec(entry)?.[1] ?? []);
  const ownNames = namesOf(own);
  return new Set(namesOf(thirdParty).filter((name) => !ownNames.includes(name)));
}

/**
 * Cargo 1.100 keeps each unit that it compiles in `build/PACKAGE/HASH`. In earlier versions, a unit has a folder
 * `.fingerprint/PACKAGE-HASH`. Its files in `deps` and `build` have the same hash, but the name of its library, which may
 * differ from that of the package.
 */
export async function listCompiledCrates(project: Tree): Promise<readonly string[]> {
  const crates = await readThirdPartyCrates(project);
  // `target/debug`, and `target/TRIPLE/debug` for cross builds.
  const units = globInProject(project, ['target/{*,*/*}/{.fingerprint,build,deps}/*']);
  const hashOf = (path: string): string | undefined => /-([0-9a-f]{16})(?:\.|$)/.exec(basename(path))?.[1];
  const thirdPartyHashes = new Set(
    units
      .filter((path) => basename(dirname(path)) === '.fingerprint')
      .filter((path) => crates.has(basename(path).replace(/-[0-9a-f]{16}$/, '')))
      .flatMap((path) => hashOf(path) ?? []),
  );
  const isThirdPartyFolder = (path: string): boolean =>
    basename(dirname(path)) === 'build' && crates.has(basename(path));
  const compiled = units.filter((path) => isThirdPartyFolder(path) || thirdPartyHashes.has(hashOf(path) ?? ''));
  return ['target/CACHEDIR.TAG', 'target/.rustc_info.json', ...compiled];
}

/** Mix compiles each application into `_build/ENV/lib/NAME`. It has fetched those that are in `deps`. */
export async function listCompiledMixDependencies(project: Tree): Promise<readonly string[]> {
  const fetched = new Set(globInProject(project, ['deps/*']).map((path) => basename(path)));
  return globInProject(project, ['_build/*/lib/*']).filter((path) => fetched.has(basename(path)));
}

/** FetchContent's stamps tell CMake whether the sources are those that the project asks for. They miss a new patch. */
export async function listFetchedCMakeSources(project: Tree, buildFolder: string): Promise<readonly string[]> {
  const scripts = await Promise.all(
    project.pathsMatching(/CMakeLists\.txt$|\.cmake$/).map((path) => project.read(path)),
  );
  if (scripts.some((script) => /^[^#\n]*\bPATCH_COMMAND\b(?!\s+"")/m.test(script))) return [];
  return globInProject(project, [`${buildFolder}/_deps/*-{src,subbuild}`, `${buildFolder}/CMakeFiles/fc-{stamp,tmp}`]);
}
