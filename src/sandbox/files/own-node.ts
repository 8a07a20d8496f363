import { realpath } from 'node:fs/promises';
import { isAbsolute, normalize } from 'node:path';
import { nodeProgram } from '../../base/node-program.ts';
import { isOfTheSystem } from './system-files.ts';
import { bound, type Mount } from './visible-files.ts';

/**
 * Mounts the Node program that runs this peer at its real path, with the libraries that it loads from outside the
 * system's folders. Node from conda or Homebrew brings its own libraries, and finds them relative to itself.
 */
export async function nodeMounts(libraries: readonly string[] = loadedLibraries()): Promise<readonly Mount[]> {
  // A native module belongs to this peer. An update may have removed its file.
  const own = libraries.filter((path) => isAbsolute(path) && !path.endsWith('.node')).map(normalize);
  const files = [await realpath(nodeProgram()), ...own].filter((path) => !isOfTheSystem(path));
  return (await Promise.all(files.map((path) => bound('read-only', path)))).flat();
}

/** The paths are as the dynamic linker found them, so they may contain `..`. */
function loadedLibraries(): readonly string[] {
  // Without this, the report looks up the name of every connected host. The types do not know it yet.
  Object.assign(process.report, { excludeNetwork: true });
  const { sharedObjects } = process.report.getReport() as { readonly sharedObjects: readonly string[] };
  return sharedObjects;
}
