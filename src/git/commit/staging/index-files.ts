import { join } from 'node:path';
import { type GitOptions, git } from '../../git.ts';
import { joined, separated } from '../../git-answers.ts';

/** A file of an index or a tree. */
export interface IndexFile {
  readonly path: string;
  /** Its mode and object id. */
  readonly content: string;
}

/** Whether the entry is a commit of another repository, such as a submodule. */
export const isGitlink = (content: string): boolean => content.startsWith('160000 ');

/**
 * An entry of an index. Normally its stage is 0. A path with an unresolved conflict has up to three entries: stage 1 is
 * the common ancestor, and 2 and 3 are the two sides.
 */
export interface StagedFile extends IndexFile {
  readonly stage: number;
  /** git's letter for its state: usually `H`, `S` for `--skip-worktree`, and in lower case for `--assume-unchanged`. */
  readonly tag: string;
}

export async function stagedFilesIn(index: GitOptions): Promise<readonly StagedFile[]> {
  const { stdout } = await git(['ls-files', '--stage', '-v', '-z'], index);
  return stdout.split('\0').flatMap((entry) => {
    const [, tag = '', content, stage, path] = /^(\w) (\d+ [0-9a-f]+) (\d)\t(.*)$/s.exec(entry) ?? [];
    return content === undefined || path === undefined ? [] : [{ path, content, stage: Number(stage), tag }];
  });
}

export async function filesInTree(tree: string, options: GitOptions): Promise<readonly IndexFile[]> {
  const { stdout } = await git(['ls-tree', '-r', '-z', '--full-tree', tree], options);
  return stdout.split('\0').flatMap((entry) => {
    const [, mode, id, path] = /^(\d+) \w+ ([0-9a-f]+)\t(.*)$/s.exec(entry) ?? [];
    return mode === undefined || path === undefined ? [] : [{ path, content: `${mode} ${id}` }];
  });
}

export async function writeFiles(files: readonly IndexFile[], index: GitOptions): Promise<void> {
  if (files.length === 0) return;
  const input = files.map(({ path, content }) => `${content}\t${path}\0`).join('');
  await git(['update-index', '-z', '--index-info'], { ...index, input });
}

export async function removeFiles(paths: readonly string[], index: GitOptions): Promise<void> {
  if (paths.length === 0) return;
  await git(['update-index', '--force-remove', '-z', '--stdin'], { ...index, input: joined(paths) });
}

/** A file of two trees. The contents are as in `IndexFile`, and null where the file is missing. */
export interface Difference {
  readonly path: string;
  readonly before: string | null;
  readonly after: string | null;
}

export async function differences(
  from: string,
  to: string,
  options: GitOptions,
  more: readonly string[] = ['--no-renames'],
): Promise<readonly Difference[]> {
  const { stdout } = await git(['diff-tree', '-r', '-z', '--raw', '--no-abbrev', ...more, from, to], options);
  // `:<mode> <mode> <id> <id> M`, then the path.
  const fields = stdout.split('\0');
  return fields.flatMap((path, i) => {
    const [, modeBefore, modeAfter, before, after] = (i % 2 === 1 ? fields[i - 1] : undefined)?.split(/[: ]/) ?? [];
    return after === undefined
      ? []
      : [{ path, before: contentOf(modeBefore, before), after: contentOf(modeAfter, after) }];
  });
}

const contentOf = (mode = '', id = ''): string | null => (mode === '000000' ? null : `${mode} ${id}`);

/** The value that the tree's `.gitattributes` files give to an attribute, for each path. */
export async function attributeIn(
  tree: string,
  name: string,
  paths: readonly string[],
  { scratch, ...options }: GitOptions & { readonly scratch: string },
): Promise<readonly string[]> {
  const index = { ...options, env: { GIT_INDEX_FILE: join(scratch, 'attributes-index') } };
  await git(['read-tree', tree], index);
  const args = ['check-attr', '--cached', '-z', '--stdin', name];
  // The path, the name and the value.
  return (await git(args, { ...index, input: joined(paths) })).stdout.split('\0').filter((_, i) => i % 3 === 2);
}

/** The files that differ between two commits or trees. */
export const changedPaths = async (
  from: string,
  to: string,
  options: GitOptions,
  among: readonly string[] = [],
): Promise<readonly string[]> =>
  separated(
    (await git(['diff-tree', '-r', '--name-only', '--no-renames', '-z', from, to, '--', ...among], options)).stdout,
  );

/** The files that differ from those of every parent. The others come from a merged branch. */
export async function ownChanges(
  parents: readonly string[],
  commit: string,
  options: GitOptions,
  among: readonly string[] = [],
): Promise<readonly string[]> {
  const changes = await Promise.all(parents.map((parent) => changedPaths(parent, commit, options, among)));
  const [first = [], ...others] = changes;
  return first.filter((path) => others.every((paths) => paths.includes(path)));
}
