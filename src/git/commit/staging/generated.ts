import { basename, dirname } from 'node:path';

/**
 * Files by which a tool says that it can make the whole folder again: https://bford.info/cachedir for caches and build
 * output such as Cargo's `target`, and Python's virtual environments. Others write a `.gitignore` with `*`, which git
 * follows anyway.
 */
const marks = ['CACHEDIR.TAG', 'pyvenv.cfg'];

/** The folders that a tool has made since, none of which has a tracked file. */
export function generatedFolders(paths: readonly string[], tracked: readonly string[]): readonly string[] {
  // A project that commits such marks works with them, for example a backup program.
  const telling = marks.filter((mark) => !tracked.some((path) => basename(path) === mark));
  const folders = paths.flatMap((path) => (telling.includes(basename(path)) ? [dirname(path)] : []));
  return [...new Set(folders)].filter(
    (folder) => folder !== '.' && !tracked.some((path) => path.startsWith(`${folder}/`)),
  );
}

export const isIn = (folders: readonly string[], path: string): boolean =>
  folders.some((folder) => path.startsWith(`${folder}/`));
