import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readWholeFile } from '../../../base/files/regular-file.ts';
import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import type { Project } from '../../read/projects.ts';
import type { CommandFailure } from '../../results.ts';
import { FailureCollector } from '../output/failures.ts';

/** Matches the inputs of an install that pin its versions. */
const lockFilePattern = /(?:[.-]lock(?:file|\.json|\.yaml)?|shrinkwrap\.json|\bgo\.(?:mod|sum))$/;

/**
 * Runs an install, and undoes what it writes into the project's tracked lock files. Cargo, Bundler and others repair an
 * outdated one without a word, and the checks would then pass on a file that is not published.
 */
export async function guardLockFiles({ tree, ecosystem }: Project, install: () => Promise<CommandFailure | null>) {
  const fileOf = (path: string): string => join(tree.clone, tree.folder, path);
  const read = (path: string) => readWholeFile(tree.clone, join(tree.folder, path));
  const originals = new Map<string, string | null>();
  for (const path of tree.pathsMatching(lockFilePattern))
    if (ecosystem.inputs.test(path)) originals.set(path, await read(path));
  const failure = await install();
  const outdatedLocks: string[] = [];
  for (const [path, original] of originals) {
    const text = await read(path);
    if (original === null || text === null || text === original) continue;
    await rm(fileOf(path));
    await writeFile(fileOf(path), original, { flag: 'wx' });
    outdatedLocks.push(path);
  }
  return { failure, outdatedLocks };
}

/** The failure that the install would report if it were as strict as `npm ci`. */
export const toLockFailure = ({ name }: ProjectCommand, paths: readonly string[]): CommandFailure => ({
  stage: 'install',
  command: name,
  exitDescription: 'has found an outdated lock file: run it, and commit what it writes',
  exitCode: 1,
  tail: paths.join('\n'),
  summary: { ...new FailureCollector().end(), errors: [] },
  obstacle: null,
  missingRoute: null,
});
