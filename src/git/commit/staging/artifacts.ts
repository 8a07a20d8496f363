import { addToIndex, blobIdOf, diffTrees, type GitFileEntry, isGitlink, removeFromIndex } from '../../file-entries.ts';
import { type GitOptions, git } from '../../git.ts';

/** A file that the setup has created, changed or removed, such as a lock file. */
export interface Artifact {
  readonly path: string;
  /** `<mode> <object id>` of the file as the setup left it. Null if the setup removed the file. */
  readonly left: string | null;
  /** `<mode> <object id>` of the file before the setup. Null if the file did not exist. */
  readonly before: string | null;
}

/** A set of artifacts. An artifact is not published unless the agent changes the file later. */
export interface Artifacts {
  readonly files: readonly Artifact[];
  /** Path of a packfile with the files' `before` versions, which may exist nowhere else. Null if there are none. */
  readonly pack: string | null;
}

export const noArtifacts: Artifacts = { files: [], pack: null };

/**
 * Returns the changes between two trees as artifacts. Saves the original versions in a packfile whose path starts with
 * `packPathPrefix`.
 */
export async function findArtifacts(
  from: string,
  to: string,
  packPathPrefix: string,
  options: GitOptions,
): Promise<Artifacts> {
  const files = (await diffTrees(from, to, options))
    // Skip paths that are not valid UTF-8: they cannot be written back to the index.
    .filter(({ path }) => !path.includes('\uFFFD'))
    .map(({ path, before, after: left }) => ({ path, left, before }));
  const ids = files.flatMap(({ before }) => (before === null || isGitlink(before) ? [] : [`${blobIdOf(before)}\n`]));
  if (ids.length === 0) return { files, pack: null };
  const packed = await git(['pack-objects', '--quiet', '--end-of-options', packPathPrefix], {
    ...options,
    input: ids.join(''),
  });
  return { files, pack: `${packPathPrefix}-${packed.stdout.trim()}.pack` };
}

/**
 * Restores each artifact's original version in the index, unless the agent has changed the file since. `files` are the
 * current index entries. Returns the entries that were not reverted.
 */
export async function revertArtifacts(
  { files: artifacts, pack }: Artifacts,
  files: readonly GitFileEntry[],
  indexOptions: GitOptions,
) {
  if (artifacts.length === 0) return files;
  const modeAndIdByPath = new Map(files.map(({ path, modeAndId }) => [path, modeAndId]));
  const originalByPath = new Map(
    artifacts.flatMap((artifact) =>
      (modeAndIdByPath.get(artifact.path) ?? null) === artifact.left ? [[artifact.path, artifact.before]] : [],
    ),
  );
  if (originalByPath.size === 0) return files;
  if (pack !== null) await git(['index-pack', '--stdin'], { ...indexOptions, inputFile: pack });
  const agentFiles = files.filter(({ path }) => !originalByPath.has(path));
  await removeFromIndex(
    [...originalByPath.keys()].filter((path) => modeAndIdByPath.has(path)),
    indexOptions,
  );
  const restoredFiles = [...originalByPath].flatMap(([path, originalModeAndId]) =>
    originalModeAndId === null ? [] : [{ path, modeAndId: originalModeAndId }],
  );
  // Add the agent's files last, so that they replace any restored file whose path conflicts with theirs.
  if (restoredFiles.length > 0)
    await addToIndex([...restoredFiles, ...findPathConflicts(agentFiles, restoredFiles)], indexOptions);
  return agentFiles;
}

/**
 * Returns the agent's files that conflict with a restored file: one path needs a file where the other needs a folder.
 */
function findPathConflicts(
  agentFiles: readonly GitFileEntry[],
  restoredFiles: readonly GitFileEntry[],
): readonly GitFileEntry[] {
  const paths = new Set(restoredFiles.map(({ path }) => path));
  const folders = new Set(restoredFiles.flatMap(({ path }) => parentFoldersOf(path)));
  return agentFiles.filter(
    ({ path }) => folders.has(path) || parentFoldersOf(path).some((folder) => paths.has(folder)),
  );
}

/** Returns all parent folders of a path: `a/b/c` → `a`, `a/b`. */
export const parentFoldersOf = (path: string): readonly string[] =>
  [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index));
