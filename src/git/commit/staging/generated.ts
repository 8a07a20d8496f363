import { basename, dirname } from 'node:path';

/**
 * Files that mark their folder as generated:
 *
 * - `CACHEDIR.TAG` (https://bford.info/cachedir), for caches and build output such as Cargo's `target`,
 * - `pyvenv.cfg`, for Python virtual environments.
 */
const markerFiles = ['CACHEDIR.TAG', 'pyvenv.cfg'];

/** Returns the folders that contain a marker file and no tracked file. */
export function findGeneratedFolders(paths: readonly string[], trackedPaths: readonly string[]): readonly string[] {
  // Do not trust a marker name that the project itself commits. A backup tool, for example, may have a `CACHEDIR.TAG`
  // as test data.
  const folders = markerFiles.flatMap((marker) => {
    const isMarker = (path: string): boolean => path.endsWith(marker) && basename(path) === marker;
    const markers = paths.filter(isMarker);
    return markers.length === 0 || trackedPaths.some(isMarker) ? [] : markers.map((path) => dirname(path));
  });
  return [...new Set(folders)].filter(
    (folder) => folder !== '.' && !trackedPaths.some((path) => path.startsWith(`${folder}/`)),
  );
}

export const isInAnyFolder = (folders: readonly string[], path: string): boolean =>
  folders.some((folder) => path.startsWith(`${folder}/`));
