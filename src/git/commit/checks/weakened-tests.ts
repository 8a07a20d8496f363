import type { CommitId } from '../../../protocol/values/ids.ts';
import { type GitOptions, git } from '../../git.ts';
import { differences } from '../staging/index-files.ts';

/** What the usual test runners call a test: `a.test.ts`, `test_a.py`, `a_test.go`, `a_spec.rb`, or a file below `tests/`. */
const testFile = /(?:^|\/)(?:tests?|__tests__|spec)\/|(?:^|\/)test_[^/]*$|[._-](?:test|spec)s?\.[^/]*$|Tests?\.\w+$/;
export const isTest = (path: string): boolean => testFile.test(path);

/** What makes a runner leave a test out, or run no other. */
const skipped =
  /\b(?:it|test|describe|context)\.(?:skip|only|todo)\b|\bx(?:it|describe|test)\(|@(?:Ignore|Disabled|unittest\.skip|pytest\.mark\.skip)|\bt\.Skip(?:Now)?\(|#\[ignore/;

/** Each costs a process. */
const mostRead = 50;

export interface WeakenedTests {
  readonly deleted: readonly string[];
  readonly skipped: readonly string[];
}

/** The test files that a commit deletes, or in which it newly leaves tests out. Reviewers should know. */
export async function weakenedTests(from: CommitId, to: CommitId, options: GitOptions): Promise<WeakenedTests> {
  const all = await differences(from, to, options, ['--find-renames', '--diff-filter=DM']);
  const tests = all.filter(({ path }) => isTest(path));
  const deleted = tests.flatMap(({ path, after }) => (after === null ? [path] : []));
  const changed = tests.flatMap(({ path, after }) => (after === null ? [] : [path]));
  const hasSkips = async (path: string): Promise<boolean> => {
    const { stdout } = await git(['diff-tree', '-p', '--unified=0', from, to, '--', `:(literal)${path}`], options);
    const count = (sign: string): number =>
      stdout.split('\n').filter((line) => line.startsWith(sign) && skipped.test(line)).length;
    return count('+') > count('-');
  };
  const found = await Promise.all(
    changed.slice(0, mostRead).map(async (path) => ((await hasSkips(path)) ? [path] : [])),
  );
  return { deleted, skipped: found.flat() };
}
