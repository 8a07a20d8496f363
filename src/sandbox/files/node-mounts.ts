import { isAbsolute, normalize } from 'node:path';
import { resolveNodePath } from '../processes/node-path.ts';
import type { Mount } from './mount.ts';
import { isSystemPath } from './system-files.ts';
import { bindMounts } from './visible-files.ts';

let loadedLibraries: readonly string[] | undefined;

/**
 * Returns mounts for the Node executable that runs this peer and for its non-system libraries, at their real paths.
 * Node from conda or Homebrew ships its own libraries and finds them relative to itself.
 */
export async function nodeMounts(libraries: readonly string[] = listLoadedLibraries()): Promise<readonly Mount[]> {
  // Skip native addons: only the peer needs them, and an update may have removed their files.
  const nodeLibraries = libraries.filter((path) => isAbsolute(path) && !path.endsWith('.node')).map(normalize);
  const files = [resolveNodePath(), ...nodeLibraries].filter((path) => !isSystemPath(path));
  return (await Promise.all(files.map((path) => bindMounts('read-only', path)))).flat();
}

/** Lists this process's shared libraries. The paths come from the dynamic linker and may contain `..`. */
function listLoadedLibraries(): readonly string[] {
  if (loadedLibraries !== undefined) return loadedLibraries;
  // Without `excludeNetwork`, `getReport` does a reverse DNS lookup for every open connection. Node's type declarations
  // lack this option.
  Object.assign(process.report, { excludeNetwork: true });
  const { sharedObjects } = process.report.getReport() as { readonly sharedObjects: readonly string[] };
  loadedLibraries = sharedObjects;
  return sharedObjects;
}
