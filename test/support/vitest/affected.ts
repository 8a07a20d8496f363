import { posix } from 'node:path';

/** The end-to-end tests are sorted by what people do. So each folder of `src/` names the folders of `test/` that cover it. */
const endToEndFolders: Readonly<Record<string, readonly string[]>> = {
  agents: ['e2e/agents', 'e2e/handover', 'e2e/security'],
  base: ['e2e/agents', 'e2e/security'],
  cli: ['e2e/status', 'e2e/handover', 'e2e/forge', 'e2e/review'],
  'cli/update': ['e2e/versions'],
  daemon: ['e2e/mesh', 'e2e/forge', 'chaos'],
  'daemon/updater': ['e2e/versions'],
  ecosystems: ['e2e/agents'],
  election: ['e2e/mesh', 'chaos'],
  forge: ['e2e/forge', 'e2e/live'],
  git: ['e2e/agents', 'e2e/handover'],
  page: ['e2e/status'],
  peer: ['e2e/mesh', 'e2e/security', 'e2e/versions', 'chaos', 'fuzz'],
  project: ['e2e/agents'],
  protocol: ['e2e/mesh', 'e2e/versions', 'fuzz'],
  sandbox: ['e2e/agents', 'e2e/security'],
  view: ['e2e/status', 'e2e/forge', 'e2e/review'],
  watch: ['e2e/forge', 'e2e/review', 'e2e/live'],
};

/**
 * Returns the tests that belong to the changed files. `test/` mirrors `src/`, so a file's tests are those of the nearest
 * folder that has any: `src/watch/follow-up/plan/a.ts` selects all of `test/watch/` if `test/watch/follow-up/` has none.
 * A source file also selects the end-to-end tests of its folder. A changed test selects only itself.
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
  const endToEnd = Object.entries(endToEndFolders)
    .filter(([folder]) => changed.some((file) => file.startsWith(`src/${folder}/`)))
    .flatMap(([, folders]) => folders);
  return tests.filter((test) => selected.has(test) || endToEnd.some((folder) => test.startsWith(`test/${folder}/`)));
}
