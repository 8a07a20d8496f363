import { posix } from 'node:path';

/**
 * Returns the tests that belong to the changed files. `test/` mirrors `src/`, so a file's tests are those of the nearest
 * folder that has any: `src/watch/follow-up/plan/a.ts` selects all of `test/watch/` if `test/watch/follow-up/` has none.
 * A changed test selects only itself.
 */
export function selectAffected(changed: readonly string[], tests: readonly string[]): readonly string[] {
  const nearest = (folder: string): readonly string[] => {
    if (!folder.startsWith('test/')) return [];
    const found = tests.filter((test) => test.startsWith(`${folder}/`));
    return found.length > 0 ? found : nearest(posix.dirname(folder));
  };
  const selected = new Set(
    changed.flatMap((file) =>
      file.endsWith('.test.ts') ? [file] : nearest(posix.dirname(file.replace(/^src\/|^(?=scripts\/)/, 'test/'))),
    ),
  );
  return tests.filter((test) => selected.has(test));
}
