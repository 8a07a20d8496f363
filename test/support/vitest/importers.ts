import { posix } from 'node:path';

/**
 * Returns the changed files, and the files that import one of them, directly or through other files of `sources`.
 * `sources` maps each file's path to its text.
 */
export function withImporters(changed: readonly string[], sources: ReadonlyMap<string, string>): ReadonlySet<string> {
  const imports = [...sources].flatMap(([file, text]) =>
    [...text.matchAll(/\b(?:from |import[ (])'(\.[^']+)'/g)].map(([, path = '']) => ({
      file,
      target: posix.join(posix.dirname(file), path),
    })),
  );
  const importsByTarget = Map.groupBy(imports, ({ target }) => target);
  const reached = new Set(changed);
  // The loop also visits the files that it adds.
  for (const target of reached) {
    for (const { file } of importsByTarget.get(target) ?? []) reached.add(file);
  }
  return reached;
}
