import { readWholeFile } from '../../../base/files/regular-file.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import type { FailureReport } from '../../../project/judge/verdict.ts';

/** The lines that a preparing step has written into a tracked file. */
export interface ForeignLines {
  readonly path: string;
  readonly lines: readonly string[];
}

export const linesOf = (text: string | null): readonly string[] =>
  (text ?? '').split(/\r?\n/).filter((line) => /\w/.test(line));

export async function readForeignLines(clone: string, start: Tree, path: string): Promise<ForeignLines> {
  const own = new Set(linesOf(await start.read(path)));
  return { path, lines: linesOf(await readWholeFile(clone, path)).filter((line) => !own.has(line)) };
}

const exitDescription =
  'has lines that a step of CI wrote for the tests: take the file from the base branch, and make only your own change';

export async function findForeignLines(
  files: readonly ForeignLines[],
  change: Tree,
  changedPaths: readonly string[],
): Promise<readonly FailureReport[]> {
  const failures: FailureReport[] = [];
  for (const { path, lines } of files.filter(({ path }) => changedPaths.includes(path))) {
    const output = linesOf(await change.read(path))
      .filter((line) => lines.includes(line))
      .join('\n');
    if (output !== '') failures.push({ command: path, folder: '', exitDescription, output });
  }
  return failures;
}
