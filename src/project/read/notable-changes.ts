import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { isInForeignFolder } from '../../ecosystems/folders.ts';
import { ecosystems, isManifestOf, isTestFile } from '../../ecosystems/table.ts';
import type { Tree } from '../../ecosystems/tree.ts';
import { isManifest } from '../../git/commit/staging/manifests.ts';
import type { NotableChanges } from '../../protocol/result-details.ts';
import { isProse } from '../pipeline.ts';

/** An install reads these too, but CMake's files change with every new source file. */
const buildFilePattern = /CMakeLists\.txt$|\.cmake$/;
const migrationPattern =
  /(?:^|\/)(?:migrations|db\/(?:migrate|migration|changelog)|alembic\/versions)\/|(?:^|\/)drizzle\/.*\.sql$/i;
/** The files from which agents take instructions, hooks and servers. */
export const instructionsPattern =
  /(?:^|\/)(?:(?:AGENTS|CLAUDE|GEMINI)(?:\.\w+)?\.md$|copilot-instructions\.md$|\.cursorrules$|\.mcp\.json$|opencode\.jsonc?$|\.(?:agents|claude|codex|cursor|opencode)\/|\.github\/(?:agents|hooks|skills)\/)|\.instructions\.md$|^\.peer\/.*\.md$/;

const matchers: Readonly<Record<keyof NotableChanges, (path: string) => boolean>> = {
  dependencies: (path) =>
    ecosystems.some((ecosystem) => isManifestOf(ecosystem, path)) &&
    !buildFilePattern.test(path) &&
    !isInForeignFolder(path),
  migrations: (path) => migrationPattern.test(path) && !isProse(path) && !isTestFile(path),
  instructions: (path) => instructionsPattern.test(path),
};

/** These manifests also hold scripts, entry points and settings. Any other manifest counts as a whole. */
const jsonManifestPattern = /(?:^|\/)(?:package|composer)\.json$/;
const tomlManifestPattern = /(?:^|\/)(?:Cargo|pyproject)\.toml$/;
const dependencyKeyPattern =
  /dependenc|^(?:requires?(?:-dev)?|overrides|resolutions|catalogs?|patch|replace|sources?|index|repositories)$/i;

/** Returns the parts of a parsed manifest that name packages, or say where they come from. */
function listDependencyFields(value: unknown, path: readonly string[] = []): readonly unknown[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, field]) => {
    if (key === 'scripts') return [];
    if (!dependencyKeyPattern.test(key)) return listDependencyFields(field, [...path, key]);
    return Object.keys(field ?? {}).length === 0 ? [] : [[...path, key, field]];
  });
}

/** Leaves out the manifests in which the change touches no dependency, such as one that only gets a script. */
export async function withoutOtherManifestEdits(
  start: Tree,
  change: Tree,
  changedPaths: readonly string[],
): Promise<readonly string[]> {
  const kept: string[] = [];
  for (const path of changedPaths) {
    const isToml = tomlManifestPattern.test(path);
    const read = async (tree: Tree) =>
      listDependencyFields(isToml ? await tree.readToml(path) : parseJsonAs(z.unknown(), await tree.read(path)));
    const isKnown = isToml || jsonManifestPattern.test(path);
    if (!isKnown || !isDeepStrictEqual(await read(start), await read(change))) kept.push(path);
  }
  return kept;
}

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
