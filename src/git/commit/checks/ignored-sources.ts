import { basename, join } from 'node:path';
import { listTreeFiles, withWorkTree } from '../../file-entries.ts';
import { gitList } from '../../git-queries.ts';
import { defaultExcludes, patternToRegExp } from '../staging/default-excludes.ts';
import type { CloneComparison } from './unpublished.ts';

const pathsPerCommand = 200;
const disposableFolderPattern =
  /(?:^|\/)(?:\.?te?mp|\.?scratch|dist|_?build|out|target|obj|coverage|vendor|\.?venv|\.(?:git|cache|next|nuxt|claude|codex))\//;
const privateFilePattern = /^\.env|\.env$|\.local(?:\.|$)|\.(?:log|te?mp|bak|pem|key|db|sqlite3?)$/;
const generatedPatterns = defaultExcludes.map(patternToRegExp);

export const mayBeSource = (path: string): boolean =>
  !path.startsWith('../') &&
  !disposableFolderPattern.test(path) &&
  !privateFilePattern.test(basename(path)) &&
  !generatedPatterns.some((pattern) => pattern.test(path));

/** Returns those of the paths that the clone has, that git ignores, and that the commit lacks. */
export async function keepIgnored(
  paths: readonly string[],
  { clone, gitDir, commit, scratch, signal }: CloneComparison,
): Promise<readonly string[]> {
  const committedPaths = new Set((await listTreeFiles(commit, { gitDir, signal })).map(({ path }) => path));
  const missingPaths = [...new Set(paths)].filter((path) => !committedPaths.has(path));
  const options = withWorkTree({ gitDir, signal }, clone, join(scratch, 'empty-index'));
  const args = ['--literal-pathspecs', 'ls-files', '-z', '--others', '--ignored', '--exclude-standard'];
  const ignored: string[] = [];
  for (let start = 0; start < missingPaths.length; start += pathsPerCommand) {
    const some = missingPaths.slice(start, start + pathsPerCommand);
    ignored.push(...(await gitList([...args, '--', ...some], options)).filter((path) => some.includes(path)));
  }
  return ignored;
}
