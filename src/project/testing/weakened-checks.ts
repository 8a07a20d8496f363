import { posix } from 'node:path';
import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { skipMarkerPattern } from '../../git/commit/checks/weakened-tests.ts';
import type { Check, CheckRun } from './check.ts';

/** Reads a file of one commit. Returns null if it has no such file. */
export type ReadFile = (path: string) => Promise<string | null>;

export interface ChangeText {
  readonly changedPaths: readonly string[];
  /** The change as a unified diff. */
  readonly patch: string;
  readonly readBefore: ReadFile;
  readonly readAfter: ReadFile;
}

const testPattern =
  /^\s*(?:(?:it|test)(?:\.each|\.concurrent)? ?[(`'"]|(?:async )?def test|func Test|#\[(?:\w+::)?test\b|@(?:Parameterized)?Test\b|TEST(?:_F|_CASE)?\()/;
const testFilePattern = /(?:^|[/._-])(?:tests?|specs?)[/._-]|Tests?\.\w+$/;

/**
 * `script`: a script that the check runs has lost a command. `tests`: the change seems to delete or skip more tests than it
 * adds. `manifest`: the output has no count of tests, and the change has edited a file that could switch them off. In the
 * last two cases, the number of tests that pass on the base decides if it is known.
 */
export type Weakening = 'script' | 'tests' | 'manifest';

/** Returns how the change may have weakened the checks that have not failed, by check id. */
export async function findWeakenings(
  runs: readonly CheckRun[],
  change: ChangeText,
): Promise<ReadonlyMap<string, Weakening>> {
  const hasFewerTests = countAddedTests(change.patch) < 0;
  const weakenings = new Map<string, Weakening>();
  for (const { check, type, tests } of runs) {
    if (type !== 'passed' && type !== 'no-tests') continue;
    const runsTests = check.kind === 'test' || check.isRequired;
    const isManifest = (path: string) => check.project?.ecosystem.markerFilePattern.test(posix.basename(path));
    if (await hasReplacedScript(check, change)) weakenings.set(check.id, 'script');
    else if (runsTests && hasFewerTests) weakenings.set(check.id, 'tests');
    else if (runsTests && tests === null && change.changedPaths.some(isManifest)) weakenings.set(check.id, 'manifest');
  }
  return weakenings;
}

/** Counts tests, or test files if their tests have no known form. */
function countAddedTests(patch: string): number {
  let [tests, files, path] = [0, 0, ''];
  for (const line of patch.split('\n')) {
    const sign = line.startsWith('+') ? 1 : line.startsWith('-') ? -1 : 0;
    const text = line.slice(1, 500);
    if (line.startsWith('diff --git ')) path = line;
    else if (/^(?:new|deleted) file mode/.test(line) && testFilePattern.test(path)) files += line[0] === 'n' ? 1 : -1;
    tests += sign * (Number(testPattern.test(text)) - Number(skipMarkerPattern.test(text)));
  }
  return tests === 0 ? files : tests;
}

const manifestSchema = z.object({ scripts: z.record(z.string(), z.string()) });

/** For each kind of file that gives commands a name, reads the commands by name. */
const scriptReaders: Readonly<Record<string, (text: string) => ReadonlyMap<string, string>>> = {
  'package.json': (text) => new Map(Object.entries(parseJsonAs(manifestSchema, text.trim())?.scripts ?? {})),
  Makefile: (text) =>
    new Map(
      [...text.matchAll(/^([\w-]+) *:(?!=)(.*(?:\r?\n\t.*)*)/gm)].map(([, name = '', rule = '']) => [name, rule]),
    ),
};

/** Whether a script that the check runs, also through other scripts, has lost a command or ignores more errors. */
async function hasReplacedScript({ command }: Check, change: ChangeText): Promise<boolean> {
  for (const [file, readScripts] of Object.entries(scriptReaders)) {
    const path = posix.join(command.folder, file);
    if (!change.changedPaths.includes(path)) continue;
    const before = readScripts((await change.readBefore(path)) ?? '');
    const after = readScripts((await change.readAfter(path)) ?? '');
    // A Set iterator also visits elements added during the loop.
    const names = new Set(wordsOf(command.promptLine || command.name));
    for (const name of names) {
      const [oldScript, newScript = ''] = [before.get(name), after.get(name)];
      if (oldScript === undefined) continue;
      const isKept = oldScript.split(/&&|\n/).every((part) => newScript.includes(part.trim()));
      if (!isKept || newScript.split(/\|\||;/).length > oldScript.split(/\|\||;/).length) return true;
      for (const word of wordsOf(oldScript)) names.add(word);
    }
  }
  return false;
}

const wordsOf = (script: string): readonly string[] => script.match(/[\w:-]+/g) ?? [];
