import { basename, dirname, extname, join } from 'node:path';
import { escapeRegExp } from '../../../base/lines.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { withWorkTree } from '../../file-entries.ts';
import { type GitOptions, git } from '../../git.ts';
import { gitList, gitOutputOrNull, readPatch } from '../../git-queries.ts';
import { defaultExcludes } from '../staging/default-excludes.ts';

/** A clone, and a commit to compare its files with. */
export interface CloneComparison {
  readonly clone: string;
  /** The peer's repository that contains the commit. */
  readonly gitDir: string;
  readonly commit: CommitId;
  readonly scratch: string;
  readonly signal: AbortSignal;
}

interface FindUnpublishedOptions extends CloneComparison {
  readonly base: CommitId;
  /** Untracked files that existed before the agent started. They are never reported. */
  readonly preexistingFiles?: ReadonlySet<string>;
}

/**
 * Maximum number of untracked files whose names are searched for in the commit. An agent writes only a few files by
 * hand, so a larger set is assumed to be build output.
 */
const maxHandwrittenFiles = 50;

/**
 * Finds files in the clone that the commit refers to but does not contain, usually because git ignores them. For
 * example, an import of `build.parser` refers to `build/parser.py`. With such a file, tests can pass in this clone and
 * fail in a fresh one.
 *
 * Unchanged code often refers to build output, so build output is reported only if an added line mentions it. An
 * untracked file counts as build output if a source file has the same stem: `dist/app.js` comes from `src/app.ts`.
 */
export async function findUnpublishedFiles(options: FindUnpublishedOptions): Promise<readonly string[]> {
  const { gitDir, base, commit, preexistingFiles = new Set(), signal } = options;
  const indexOptions = indexOptionsOf(options);
  const untrackedPaths = [...(await listUntrackedFiles(options))].filter((path) => !preexistingFiles.has(path));
  if (untrackedPaths.length === 0) return [];
  const words = await readAddedWords(base, commit, { gitDir, signal });
  const isMentionedInDiff = (path: string): boolean => importNamesOf(path).some((name) => words.has(name));
  const sourceStems = new Set((await gitList(['ls-files', '-z'], indexOptions)).map(stemOf));
  const likelyHandwrittenFiles = untrackedPaths.filter(
    (path) => !isMentionedInDiff(path) && dirname(path) !== '.' && !sourceStems.has(stemOf(path)),
  );
  const isMentionedInCommit =
    likelyHandwrittenFiles.length > maxHandwrittenFiles
      ? () => false
      : await createMentionCheck(commit, likelyHandwrittenFiles, { gitDir, signal });
  return untrackedPaths.filter((path) => isMentionedInDiff(path) || isMentionedInCommit(path));
}

const indexOptionsOf = ({ clone, gitDir, scratch, signal }: CloneComparison): GitOptions =>
  withWorkTree({ gitDir, signal }, clone, join(scratch, 'unpublished-index'));

/** Lists the clone's files that the commit does not contain, except those that match `defaultExcludes`. */
export async function listUntrackedFiles(options: CloneComparison): Promise<ReadonlySet<string>> {
  const indexOptions = indexOptionsOf(options);
  await git(['read-tree', options.commit], indexOptions);
  const args = ['ls-files', '--others', '-z', ...defaultExcludes.map((pattern) => `--exclude=${pattern}`)];
  return new Set((await gitList(args, indexOptions)).filter((path) => !path.endsWith('/')));
}

/**
 * Returns a predicate that tells whether any file in the commit mentions a path by its folder and stem. For
 * `build/parser.py`, both `build.parser` and `build/parser` count.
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
/** `src/app.test.ts` → `app` */
const stemOf = (path: string): string => basename(path).split('.')[0] ?? '';

/**
 * Returns the identifiers and file names in the lines added between two commits or trees. A dotted name also yields its
 * parts: `data.json` gives `data.json`, `data` and `json`.
 */
export async function readAddedWords(from: string, to: string, options: GitOptions): Promise<ReadonlySet<string>> {
  const patch = await readPatch(from, to, options);
  const addedLines = patch.split('\n').filter((line) => line.startsWith('+') && !line.startsWith('+++ '));
  const names = addedLines.flatMap((line) => line.match(/[\w.-]+/g) ?? []);
  return new Set(names.flatMap((name) => [name, ...name.split('.')]));
}

/** A file with one of these stems is imported by its folder's name. */
const indexFileStems = new Set(['index', 'main', 'mod', '__init__', '__main__']);

function importNamesOf(path: string): readonly string[] {
  const name = basename(path);
  const stem = basename(path, extname(path));
  return indexFileStems.has(stem) ? [name, basename(dirname(path))] : [name, stem];
}
