import { type GitOptions, git } from '../../git.ts';
import { differences, type IndexFile, isGitlink, removeFiles, writeFiles } from './index-files.ts';

/**
 * A file that was created, changed or removed by tests or tools, not by the agent: `__pycache__`, a log, a snapshot.
 */
export interface Artifact {
  readonly path: string;
  /** The version that the tests left, like `IndexFile.content`; null if they removed the file. */
  readonly left: string | null;
  /** The version before that; null if there was no file. */
  readonly before: string | null;
}

/** Artifacts are not published, unless the agent changes them later. */
export interface Artifacts {
  readonly files: readonly Artifact[];
  /** A pack with the earlier versions of the files, which may exist nowhere else; null if there are none. */
  readonly pack: string | null;
}

export const noArtifacts: Artifacts = { files: [], pack: null };

/** What changed between two trees. The earlier versions go into a pack whose name begins with `prefix`. */
export async function findArtifacts(from: string, to: string, prefix: string, options: GitOptions): Promise<Artifacts> {
  const files = (await differences(from, to, options))
    // A name that is not UTF-8 could not be written back.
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
 * Restores the earlier versions in an index that contains `files`, except for artifacts that the agent has changed
 * since. Returns the agent's files.
 */
export async function undoArtifacts(
  { files: artifacts, pack }: Artifacts,
  files: readonly IndexFile[],
  index: GitOptions,
) {
  const now = new Map(files.map(({ path, content }) => [path, content]));
  const undone = new Map(
    artifacts.flatMap((one) => ((now.get(one.path) ?? null) === one.left ? [[one.path, one.before]] : [])),
  );
  if (undone.size === 0) return files;
  if (pack !== null) await git(['index-pack', '--stdin'], { ...index, inputFile: pack });
  const work = files.filter(({ path }) => !undone.has(path));
  await removeFiles(
    [...undone.keys()].filter((path) => now.has(path)),
    index,
  );
  const back = [...undone].flatMap(([path, content]) => (content === null ? [] : [{ path, content }]));
  // The agent's work comes last, so it replaces what it conflicts with.
  if (back.length > 0) await writeFiles([...back, ...inTheWay(work, back)], index);
  return work;
}

/** The agent's files that conflict with a restored one: one path needs a file where the other needs a folder. */
function inTheWay(work: readonly IndexFile[], back: readonly IndexFile[]): readonly IndexFile[] {
  const paths = new Set(back.map(({ path }) => path));
  const folders = new Set(back.flatMap(({ path }) => foldersOf(path)));
  return work.filter(({ path }) => folders.has(path) || foldersOf(path).some((folder) => paths.has(folder)));
}

/** `a/b/c` → `a`, `a/b`. */
export const foldersOf = (path: string): readonly string[] =>
  [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index));
