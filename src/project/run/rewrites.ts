/** Notices the tracked files that a step changes. What is checked must be what is published. */
import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { hashFile, isInsideClone } from '../../base/files/inspect.ts';
import { ecosystems, isTestFile } from '../../ecosystems/table.ts';

/** Remembers the content of the change's files, and returns a function that lists those rewritten since. */
export async function watchFiles(clone: string, paths: readonly string[]): Promise<() => Promise<readonly string[]>> {
  const hashOf = async (path: string): Promise<string | null> => {
    const file = join(clone, path);
    const isFile = (await lstat(file).catch(() => null))?.isFile() && (await isInsideClone(clone, file));
    return isFile ? hashFile(file).catch(() => null) : null;
  };
  const hashAll = async () => {
    const hashes: (string | null)[] = [];
    for (const path of paths) hashes.push(await hashOf(path));
    return hashes;
  };
  const before = await hashAll();
  return async () => {
    const after = await hashAll();
    return paths.filter((_, index) => before[index] !== after[index]);
  };
}

/**
 * Runs git with an index of the files as they were before the step. A copied working copy has other inodes and ctimes.
 */
const gitIn = (stepDir: string): string =>
  `GIT_INDEX_FILE=${shellQuote(`${stepDir}/index`)} git -c core.checkStat=minimal -c core.trustCtime=false`;

/** Lists the tracked files that `line` changes in `changed`, and gives the person's lent files their content back. */
export function guardLine(line: string, stepDir: string, lentPaths: readonly string[]): string {
  const [dir, git] = [shellQuote(stepDir), gitIn(stepDir)];
  const lentFiles = lentPaths.map((path) => shellQuote(`./${path}`));
  return [
    `mkdir -p ${dir}`,
    `{ cp -p .git/index ${dir}/index && ${git} add --update; } 2> /dev/null`,
    ...lentFiles.map((file, index) => `cp -p ${file} ${dir}/lent-${index}`),
    `(${line}\n)`,
    'code=$?',
    ...lentFiles.map((file, index) => `mv -f ${dir}/lent-${index} ${file}`),
    `${git} -c core.fileMode=false diff --name-only --ignore-submodules -z 2> /dev/null > ${dir}/changed`,
    'exit $code',
  ].join('\n');
}

/** A step may overwrite settings, and a migration dumps its schema. With other code, the tests would not see the commit. */
export const decidesTests = (path: string): boolean =>
  !/(?:^|\/)db\/\w*schema\.rb$/.test(path) &&
  (isTestFile(path) || ecosystems.some(({ sources, inputs }) => sources.test(path) || inputs.test(path)));

/** A command line has a limit. */
const pathsPerLine = 200;

/** Returns the lines that undo what a guarded line has done to these files. */
export const listRestoreLines = (stepDir: string, paths: readonly string[]): readonly string[] =>
  [...Map.groupBy(paths, (_, index) => Math.floor(index / pathsPerLine)).values()].map(
    (some) => `${gitIn(stepDir)} checkout-index --force -- ${some.map(shellQuote).join(' ')}`,
  );
