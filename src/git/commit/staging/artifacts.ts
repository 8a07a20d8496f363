import { type GitOptions, git } from '../../git.ts';
import { addToIndex, diffTrees, type IndexFile, isGitlink, removeFromIndex } from './index-files.ts';

/**
 * A file that was created, changed or removed by tests or tools, not by the agent: `__pycache__`, a log, a snapshot.
 */
export interface Artifact {
  readonly path: string;
  /** Mode and object id after the tests ran (see `IndexFile.content`). Null if the tests removed the file. */
  readonly left: string | null;
  /** Mode and object id before the tests ran. Null if the file did not exist. */
  readonly before: string | null;
}

/** Artifacts are not published, unless the agent changes them later. */
export interface Artifacts {
  readonly files: readonly Artifact[];
  /** Path of a packfile with the original versions, which may exist nowhere else. Null if there are none. */
  readonly pack: string | null;
}

export const noArtifacts: Artifacts = { files: [], pack: null };

/**
 * Returns the changes between two trees as artifacts. Saves the original versions in a packfile whose path starts with
 * `prefix`.
 */
export async function findArtifacts(from: string, to: string, prefix: string, options: GitOptions): Promise<Artifacts> {
  const files = (await diffTrees(from, to, options))
    // Skip paths that are not valid UTF-8: they cannot be written back to the index.
    .filter(({ path }) => !path.includes('\uFFFD'))
    .map(({ path, before, after: left }) => ({ path, left, before }));
  const ids = files.flatMap(({ before }) =>
    before === null || isGitlink(before) ? [] : [`${before.split(' ')[1]}\n`],
  );
  if (ids.length === 0) return { files, pack: null };
  const packed = await git(['pack-objects', '--quiet', '--end-of-options', prefix], {
    ...options,
    input: ids.join(''),
  });
  return { files, pack: `${prefix}-${packed.stdout.trim()}.pack` };
}

/**
 * Reverts the artifacts in an index that contains `files`. Skips artifacts that the agent has changed since. Returns
 * the files that belong to the agent's work.
 */
export async function revertArtifacts(
  { files: artifacts, pack }: Artifacts,
  files: readonly IndexFile[],
  index: GitOptions,
) {
  const currentContents = new Map(files.map(({ path, content }) => [path, content]));
  const reverted = new Map(
    artifacts.flatMap((artifact) =>
      (currentContents.get(artifact.path) ?? null) === artifact.left ? [[artifact.path, artifact.before]] : [],
    ),
  );
  if (reverted.size === 0) return files;
  if (pack !== null) await git(['index-pack', '--stdin'], { ...index, inputFile: pack });
  const agentFiles = files.filter(({ path }) => !reverted.has(path));
  await removeFromIndex(
    [...reverted.keys()].filter((path) => currentContents.has(path)),
    index,
  );
  const restored = [...reverted].flatMap(([path, content]) => (content === null ? [] : [{ path, content }]));
  // Write the agent's files last, so that they win a conflict.
  if (restored.length > 0) await addToIndex([...restored, ...findPathConflicts(agentFiles, restored)], index);
  return agentFiles;
}

/**
 * Returns the agent's files that conflict with a restored file: one path needs a file where the other needs a folder.
 */
function findPathConflicts(agentFiles: readonly IndexFile[], restored: readonly IndexFile[]): readonly IndexFile[] {
  const paths = new Set(restored.map(({ path }) => path));
  const folders = new Set(restored.flatMap(({ path }) => parentFoldersOf(path)));
  return agentFiles.filter(
    ({ path }) => folders.has(path) || parentFoldersOf(path).some((folder) => paths.has(folder)),
  );
}

/** Returns all parent folders of a path: `a/b/c` → `a`, `a/b`. */
export const parentFoldersOf = (path: string): readonly string[] =>
  [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index));
