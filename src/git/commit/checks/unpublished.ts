import { basename, dirname, extname, join } from 'node:path';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { type GitOptions, git } from '../../git.ts';
import { gitOutputOrNull, splitNul } from '../../git-queries.ts';
import { defaultExcludes } from '../staging/default-excludes.ts';

export interface UnpublishedRequest {
  readonly clone: string;
  /** The peer's repository that contains the commit. */
  readonly gitDir: string;
  readonly scratch: string;
  readonly base: CommitId;
  readonly commit: CommitId;
  /** Files that existed before the agent started. Empty by default. */
  readonly prepared?: ReadonlySet<string>;
  readonly signal: AbortSignal;
}

/** Above this count, the files are assumed to be build output. An agent writes only a few files by hand. */
const maxHandwrittenFiles = 50;

/**
 * Finds files that the commit refers to but does not contain, usually because git ignores them. For example, an import
 * of `build.parser` refers to `build/parser.py`. Tests may pass here because of such files, and fail in a fresh clone.
 *
 * Unchanged files often refer to build output. Such output is not reported if a source file has the same name:
 * `dist/app.js` comes from `src/app.ts`.
 */
export async function findUnpublishedFiles(request: UnpublishedRequest): Promise<readonly string[]> {
  const { gitDir, base, commit, prepared = new Set(), signal } = request;
  const index = indexOptionsOf(request);
  const untracked = [...(await listUntrackedFiles(request))].filter((path) => !prepared.has(path));
  if (untracked.length === 0) return [];
  const words = await addedWords(base, commit, { gitDir, signal });
  const isMentionedInDiff = (path: string): boolean => importNamesOf(path).some((name) => words.has(name));
  const sourceStems = new Set(splitNul((await git(['ls-files', '-z'], index)).stdout).map(stemOf));
  const handwritten = untracked.filter(
    (path) => !isMentionedInDiff(path) && dirname(path) !== '.' && !sourceStems.has(stemOf(path)),
  );
  const isMentionedInCommit =
    handwritten.length > maxHandwrittenFiles
      ? () => false
      : await createMentionCheck(commit, handwritten, { gitDir, signal });
  return untracked.filter((path) => isMentionedInDiff(path) || isMentionedInCommit(path));
}

const indexOptionsOf = ({
  clone,
  gitDir,
  scratch,
  signal,
}: Omit<UnpublishedRequest, 'base' | 'prepared'>): GitOptions => {
  const env = { GIT_WORK_TREE: clone, GIT_INDEX_FILE: join(scratch, 'unpublished-index') };
  return { gitDir, cwd: clone, signal, env };
};

/** Lists the clone's files that the commit does not contain, except those that match `defaultExcludes`. */
export async function listUntrackedFiles(
  request: Omit<UnpublishedRequest, 'base' | 'prepared'>,
): Promise<ReadonlySet<string>> {
  const index = indexOptionsOf(request);
  await git(['read-tree', request.commit], index);
  const args = ['ls-files', '--others', '-z', ...defaultExcludes.map((pattern) => `--exclude=${pattern}`)];
  return new Set(splitNul((await git(args, index)).stdout).filter((path) => !path.endsWith('/')));
}

/**
 * Returns a predicate for the paths that the commit's files mention together with their folder, such as `build.parser`
 * or `build/parser`.
 */
async function createMentionCheck(
  commit: CommitId,
  paths: readonly string[],
  options: GitOptions,
): Promise<(path: string) => boolean> {
  if (paths.length === 0) return () => false;
  const separatorPattern = '[^[:alnum:]_]+([[:alnum:]_]+[^[:alnum:]_]+)?';
  const patterns = paths.map(
    (path) => `${escapeRegExp(basename(dirname(path)))}${separatorPattern}${escapeRegExp(stemOf(path))}`,
  );
  const args = ['grep', '-I', '-h', '-o', '-w', '-E', '-f', '-', commit];
  const lines = (await gitOutputOrNull(args, { ...options, input: `${patterns.join('\n')}\n` })) ?? '';
  const matches = lines.split('\n').filter((text) => text !== '');
  const pairs = new Set(matches.map((text) => firstAndLastWord(text.match(/\w+/g) ?? [])));
  return (path) => pairs.has(firstAndLastWord(`${basename(dirname(path))} ${stemOf(path)}`.match(/\w+/g) ?? []));
}

const firstAndLastWord = (words: readonly string[]): string => `${words[0]} ${words.at(-1)}`;
const escapeRegExp = (text: string): string => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
/** `src/app.test.ts` → `app` */
const stemOf = (path: string): string => basename(path).split('.')[0] ?? '';

/**
 * Returns the names in the lines added between two commits or trees. Includes both whole names, such as `data.json`,
 * and their parts.
 */
export async function addedWords(from: string, to: string, options: GitOptions): Promise<ReadonlySet<string>> {
  // Make git treat files over 1 MiB as binary, which omits their text.
  const sizeLimitArgs = ['-c', 'core.bigFileThreshold=1m'];
  const diffArgs = ['-r', '-p', '--unified=0', '--no-color', '--no-ext-diff', '--no-textconv', '--no-renames'];
  const { stdout: patch } = await git([...sizeLimitArgs, 'diff-tree', ...diffArgs, from, to], options);
  const added = patch.split('\n').filter((line) => line.startsWith('+') && !line.startsWith('+++ '));
  const names = added.flatMap((line) => line.match(/[\w.-]+/g) ?? []);
  return new Set(names.flatMap((name) => [name, ...name.split('.')]));
}

/** A file with one of these stems is imported by its folder's name. */
const indexFileStems = new Set(['index', 'main', 'mod', '__init__', '__main__']);

function importNamesOf(path: string): readonly string[] {
  const name = basename(path);
  const stem = basename(path, extname(path));
  return indexFileStems.has(stem) ? [name, basename(dirname(path))] : [name, stem];
}
