/** Lists, compares and edits the file entries of trees and indexes. */
import { join } from 'node:path';
import { setBounded } from '../protocol/values/set-bounded.ts';
import { type GitOptions, git } from './git.ts';
import { gitList, joinNul, readAttribute } from './git-queries.ts';

/** A file entry in a git index or tree. */
export interface GitFileEntry {
  readonly path: string;
  /** Mode and object id, separated by a space: `100644 <id>`. */
  readonly modeAndId: string;
}

export const blobIdOf = (modeAndId: string): string => modeAndId.split(' ')[1] ?? '';

export const isAttributesFile = ({ path }: { readonly path: string }): boolean =>
  path === '.gitattributes' || path.endsWith('/.gitattributes');

/** Whether the entry is a commit of another repository, such as a submodule. */
export const isGitlink = (modeAndId: string): boolean => modeAndId.startsWith('160000 ');

export const isSymlink = (modeAndId: string): boolean => modeAndId.startsWith('120000 ');

/**
 * An entry of a git index. `stage` is normally 0. A path with an unresolved conflict has up to three entries: stage 1
 * is the common ancestor, and stages 2 and 3 are the two sides.
 */
export interface StagedFile extends GitFileEntry {
  readonly stage: number;
  /**
   * The status tag from `git ls-files -v`: usually `H`, `S` for `--skip-worktree`, lowercase for `--assume-unchanged`.
   */
  readonly statusTag: string;
}

/** Returns the options for running git on a folder's files, with a repository and an index of the peer. */
export const withWorkTree = (options: GitOptions, folder: string, indexFile: string): GitOptions => ({
  ...options,
  cwd: folder,
  env: { ...options.env, GIT_WORK_TREE: folder, GIT_INDEX_FILE: indexFile },
});

export async function listIndexFiles(indexOptions: GitOptions): Promise<readonly StagedFile[]> {
  const { stdout } = await git(['ls-files', '--stage', '-v', '-z'], indexOptions);
  // Each entry is `H <mode> <id> <stage>\t<path>`.
  return parseEntries(stdout, (start, tab, path) => ({
    path,
    modeAndId: stdout.slice(start + 2, tab - 2),
    stage: Number(stdout[tab - 1]),
    statusTag: stdout[start] ?? '',
  }));
}

/** Tasks that follow each other get the same array, and so share all that was computed from it. */
const immutableListings = new Map<string, readonly GitFileEntry[]>();
const maxListings = 4;
/** A large listing takes tens of megabytes, which an idle peer should not keep. */
const listingLifetimeMs = 60_000;

export async function listTreeFiles(tree: string, options: GitOptions): Promise<readonly GitFileEntry[]> {
  const key = `${options.gitDir} ${tree}`;
  const known = options.isImmutable ? immutableListings.get(key) : undefined;
  if (known !== undefined) return known;
  const { stdout } = await git(['ls-tree', '-r', '-z', '--full-tree', tree], options);
  // Each entry is `<mode> <type> <id>\t<path>`, and a mode has six digits.
  const files = parseEntries(stdout, (start, tab, path) => ({
    path,
    modeAndId: stdout.slice(start, start + 7) + stdout.slice(stdout.indexOf(' ', start + 7) + 1, tab),
  }));
  if (options.isImmutable) {
    setBounded(immutableListings, key, files, maxListings);
    setTimeout(() => immutableListings.delete(key), listingLifetimeMs).unref();
  }
  return files;
}

/** Parses without a regular expression or `split`, because a repository may have 500,000 files. */
function parseEntries<Entry>(output: string, toEntry: (start: number, tab: number, path: string) => Entry): Entry[] {
  const entries: Entry[] = [];
  for (let start = 0, end = output.indexOf('\0'); end >= 0; start = end + 1, end = output.indexOf('\0', start)) {
    const tab = output.indexOf('\t', start);
    entries.push(toEntry(start, tab, output.slice(tab + 1, end)));
  }
  return entries;
}

/** Lists the files that differ from the index. Never runs git in a submodule, whose config an agent may have written. */
export const listModifiedFiles = (indexOptions: GitOptions): Promise<readonly string[]> =>
  gitList(['diff-files', '--name-only', '--ignore-submodules=all', '-z'], indexOptions);

/** Lists the files that are neither in the index nor ignored. A nested repository appears as `folder/`. */
export const listNewFiles = (indexOptions: GitOptions): Promise<readonly string[]> =>
  gitList(['ls-files', '--others', '--exclude-standard', '-z'], indexOptions);

/** Updates the index's record of unchanged files. Ignores the exit code, which is 1 if a file has changed. */
export const refreshIndex = (indexOptions: GitOptions): Promise<unknown> =>
  git(['update-index', '-q', '--ignore-submodules', '--refresh', '--force-write-index'], indexOptions).catch(() => {});

export async function addToIndex(files: readonly GitFileEntry[], indexOptions: GitOptions): Promise<void> {
  if (files.length === 0) return;
  const input = files.map(({ path, modeAndId }) => `${modeAndId}\t${path}\0`).join('');
  await git(['update-index', '-z', '--index-info'], { ...indexOptions, input });
}

export async function removeFromIndex(paths: readonly string[], indexOptions: GitOptions): Promise<void> {
  if (paths.length === 0) return;
  await git(['update-index', '--force-remove', '-z', '--stdin'], { ...indexOptions, input: joinNul(paths) });
}

/**
 * A file that differs between two trees. `before` and `after` are `<mode> <object id>`, or null if that tree lacks the
 * file.
 */
export interface TreeDiffEntry {
  readonly path: string;
  readonly before: string | null;
  readonly after: string | null;
}

export async function diffTrees(
  from: string,
  to: string,
  options: GitOptions,
  extraArgs: readonly string[] = ['--no-renames'],
): Promise<readonly TreeDiffEntry[]> {
  const { stdout } = await git(['diff-tree', '-r', '-z', '--raw', '--no-abbrev', ...extraArgs, from, to], options);
  // Fields alternate between `:<mode> <mode> <id> <id> M` and the path.
  const fields = stdout.split('\0');
  return fields.flatMap((path, i) => {
    const [, modeBefore, modeAfter, before, after] = (i % 2 === 1 ? fields[i - 1] : undefined)?.split(/[: ]/) ?? [];
    return after === undefined
      ? []
      : [{ path, before: toModeAndId(modeBefore, before), after: toModeAndId(modeAfter, after) }];
  });
}

const toModeAndId = (mode = '', id = ''): string | null => (mode === '000000' ? null : `${mode} ${id}`);

/** Maps each path to the value that the tree's `.gitattributes` files give an attribute. */
export async function readTreeAttribute(
  tree: string,
  name: string,
  paths: readonly string[],
  { scratch, ...options }: GitOptions & { readonly scratch: string },
): Promise<ReadonlyMap<string, string>> {
  if (paths.length === 0) return new Map();
  const indexOptions = { ...options, env: { GIT_INDEX_FILE: join(scratch, 'attributes-index') } };
  await git(['read-tree', tree], indexOptions);
  return readAttribute(name, paths, indexOptions, ['--cached']);
}

/** Returns those of the paths for which the tree's `.gitattributes` files give an attribute this value. */
export async function filterByAttribute(
  tree: string,
  [name, value]: readonly [name: string, value: string],
  paths: readonly string[],
  options: GitOptions & { readonly scratch: string },
): Promise<readonly string[]> {
  const values = await readTreeAttribute(tree, name, paths, options);
  return paths.filter((path) => values.get(path) === value);
}

/** Returns the paths that differ between two commits or trees. */
export const changedPaths = async (from: string, to: string, options: GitOptions): Promise<readonly string[]> =>
  (await diffTrees(from, to, options)).map(({ path }) => path);

/** Returns how `commit` differs from its first parent, without the changes that only come from a merged branch. */
export async function diffFromAllParents(
  [first = '', ...merged]: readonly string[],
  commit: string,
  options: GitOptions,
): Promise<readonly TreeDiffEntry[]> {
  const others = await Promise.all(merged.map(async (parent) => new Set(await changedPaths(parent, commit, options))));
  return (await diffTrees(first, commit, options)).filter(({ path }) => others.every((paths) => paths.has(path)));
}

export const pathsChangedFromAllParents = async (parents: readonly string[], commit: string, options: GitOptions) =>
  (await diffFromAllParents(parents, commit, options)).map(({ path }) => path);
