import { isInForeignFolder } from '../../ecosystems/folders.ts';
import { ecosystems, isManifestOf, isTestFile } from '../../ecosystems/table.ts';
import { isManifest } from '../../git/manifests.ts';
import type { NotableChanges } from '../../protocol/result-details.ts';
import { isProse } from '../pipeline.ts';

/** An install reads these too, but CMake's files change with every new source file. */
const buildFilePattern = /CMakeLists\.txt$|\.cmake$/;
const migrationPattern =
  /(?:^|\/)(?:migrations|db\/(?:migrate|migration|changelog)|alembic\/versions)\/|(?:^|\/)drizzle\/.*\.sql$/i;
const instructionsPattern =
  /(?:^|\/)(?:(?:AGENTS|CLAUDE|GEMINI)(?:\.\w+)?\.md$|copilot-instructions\.md$|\.cursorrules$|\.mcp\.json$|\.(?:agents|claude|codex|cursor)\/)|\.instructions\.md$|^\.peer\/.*\.md$/;

const matchers: Readonly<Record<keyof NotableChanges, (path: string) => boolean>> = {
  dependencies: (path) =>
    ecosystems.some((ecosystem) => isManifestOf(ecosystem, path)) &&
    !buildFilePattern.test(path) &&
    !isInForeignFolder(path),
  migrations: (path) => migrationPattern.test(path) && !isProse(path) && !isTestFile(path),
  instructions: (path) => instructionsPattern.test(path),
};

/** Finds the files whose effects passing tests say little about. Returns null if the change has none. */
export function findNotableChanges(changedPaths: readonly string[]): NotableChanges | null {
  const entries = Object.entries(matchers).flatMap(([kind, matches]) => {
    const paths = changedPaths.filter(matches);
    // People read the manifest, and its lock file often sorts before it.
    const first = paths.find(isManifest) ?? paths[0];
    return paths.length === 0 ? [] : [[kind, { first, count: paths.length }]];
  });
  return entries.length === 0 ? null : Object.fromEntries(entries);
}
