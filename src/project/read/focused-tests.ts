/** One `it.only` switches off the other tests. Counts need not show that: the change may add more tests than it hides. */
import { isInForeignFolder } from '../../ecosystems/folders.ts';
import { isTestFile } from '../../ecosystems/table.ts';
import type { Tree } from '../../ecosystems/tree.ts';

/** `marks` sees `""` in place of each string and comment. A closing quote is optional, so that the search is linear. */
const languages = [
  {
    files: /\.[cm]?[jt]sx?$/,
    texts: /\\.|\/\/.*|\/\*[\s\S]*?(?:\*\/|$)|'(?:\\.|[^\\'\n])*'?|"(?:\\.|[^\\"\n])*"?|`(?:\\[\s\S]|[^\\`])*`?/g,
    marks:
      /\b(?:it|test|describe)\.only\b|(?:\.only|(?<![\w.])f(?:it|describe))\(\s*"",\s*(?:async\b|function\b|\(|\w+ =>)|"",\s*\{\s*only: ?true\s*\},/g,
  },
  {
    files: /_spec\.rb$/,
    texts: /#.*|'(?:\\.|[^\\'\n])*'?|"(?:\\.|[^\\"\n])*"?/g,
    marks: /^[ \t]*f(?:it|describe|context) \S+ do\b|, (?::focus|focus: true) do\b/gm,
  },
];

async function countMarks(tree: Tree, path: string): Promise<number> {
  const language = languages.find(({ files }) => files.test(path));
  if (language === undefined || !tree.has(path)) return 0;
  return (await tree.read(path)).replaceAll(language.texts, '""').match(language.marks)?.length ?? 0;
}

/** Returns the test files to which a change adds such a mark. A mark that only moves to another file is not new. */
export async function findFocusedFiles(start: Tree, change: Tree, changedPaths: readonly string[]) {
  const testPaths = changedPaths.filter((one) => isTestFile(one) && !isInForeignFolder(one));
  const counts = new Map<string, number>();
  for (const path of testPaths) counts.set(path, await countMarks(change, path));
  // Each old text costs a git process, and most changes have no mark.
  if ([...counts.values()].every((count) => count === 0)) return [];
  const paths: string[] = [];
  let totalGain = 0;
  for (const [path, count] of counts) {
    const gain = count - (await countMarks(start, path));
    if (gain > 0) paths.push(path);
    totalGain += gain;
  }
  return totalGain > 0 ? paths : [];
}
