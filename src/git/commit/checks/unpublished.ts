import { basename, dirname, extname, join } from 'node:path';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { type GitOptions, git } from '../../git.ts';
import { found, separated } from '../../git-answers.ts';
import { neverWork } from '../staging/never-work.ts';

export interface UnpublishedRequest {
  readonly clone: string;
  /** The peer's repository that has the commit. */
  readonly gitDir: string;
  readonly scratch: string;
  readonly base: CommitId;
  readonly commit: CommitId;
  /** What was there before the agent started. Default: nothing. */
  readonly prepared?: ReadonlySet<string>;
  readonly signal: AbortSignal;
}

/** An agent writes few files by hand; a build leaves hundreds. */
const mostByHand = 50;

/**
 * Finds files that the commit refers to but does not contain, mostly because git ignores them. For example, an import
 * of `build.parser` refers to `build/parser.py`. Tests may pass with these files here and fail in a fresh clone.
 *
 * Files that the agent has not changed often refer to the output of a build. Such output is left out if a source file
 * has the same name: `dist/app.js` comes from `src/app.ts`.
 */
export async function unpublishedFiles(request: UnpublishedRequest): Promise<readonly string[]> {
  const { gitDir, base, commit, prepared = new Set(), signal } = request;
  const index = indexOf(request);
  const others = [...(await othersIn(request))].filter((path) => !prepared.has(path));
  if (others.length === 0) return [];
  const words = await addedWords(base, commit, { gitDir, signal });
  const isInChanges = (path: string): boolean => namesOf(path).some((name) => words.has(name));
  const sources = new Set(separated((await git(['ls-files', '-z'], index)).stdout).map(stemOf));
  const byHand = others.filter((path) => !isInChanges(path) && dirname(path) !== '.' && !sources.has(stemOf(path)));
  const isInFiles = byHand.length > mostByHand ? () => false : await namedIn(commit, byHand, { gitDir, signal });
  return others.filter((path) => isInChanges(path) || isInFiles(path));
}

const indexOf = ({ clone, gitDir, scratch, signal }: Omit<UnpublishedRequest, 'base' | 'prepared'>): GitOptions => {
  const env = { GIT_WORK_TREE: clone, GIT_INDEX_FILE: join(scratch, 'unpublished-index') };
  return { gitDir, cwd: clone, signal, env };
};

/** The files in the clone that the commit does not contain, without those that are never work. */
export async function othersIn(request: Omit<UnpublishedRequest, 'base' | 'prepared'>): Promise<ReadonlySet<string>> {
  const index = indexOf(request);
  await git(['read-tree', request.commit], index);
  const args = ['ls-files', '--others', '-z', ...neverWork.map((pattern) => `--exclude=${pattern}`)];
  return new Set(separated((await git(args, index)).stdout).filter((path) => !path.endsWith('/')));
}

/**
 * Finds the paths to which the commit's files refer together with the folder, such as `build.parser` or `build/parser`.
 */
async function namedIn(
  commit: CommitId,
  paths: readonly string[],
  options: GitOptions,
): Promise<(path: string) => boolean> {
  if (paths.length === 0) return () => false;
  const between = '[^[:alnum:]_]+([[:alnum:]_]+[^[:alnum:]_]+)?';
  const patterns = paths.map((path) => `${escaped(basename(dirname(path)))}${between}${escaped(stemOf(path))}`);
  const args = ['grep', '-I', '-h', '-o', '-w', '-E', '-f', '-', commit];
  const lines = (await found(args, { ...options, input: `${patterns.join('\n')}\n` })) ?? '';
  const texts = lines.split('\n').filter((text) => text !== '');
  const pairs = new Set(texts.map((text) => pairOf(text.match(/\w+/g) ?? [])));
  return (path) => pairs.has(pairOf(`${basename(dirname(path))} ${stemOf(path)}`.match(/\w+/g) ?? []));
}

const pairOf = (words: readonly string[]): string => `${words[0]} ${words.at(-1)}`;
const escaped = (text: string): string => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
/** `src/app.test.ts` → `app` */
const stemOf = (path: string): string => basename(path).split('.')[0] ?? '';

/** The names in the lines that were added between two commits or trees: whole ones such as `data.json`, and their parts. */
export async function addedWords(from: string, to: string, options: GitOptions): Promise<ReadonlySet<string>> {
  // git leaves out the text of files over 1 MiB.
  const small = ['-c', 'core.bigFileThreshold=1m'];
  const plain = ['-r', '-p', '--unified=0', '--no-color', '--no-ext-diff', '--no-textconv', '--no-renames'];
  const { stdout: patch } = await git([...small, 'diff-tree', ...plain, from, to], options);
  const added = patch.split('\n').filter((line) => line.startsWith('+') && !line.startsWith('+++ '));
  const names = added.flatMap((line) => line.match(/[\w.-]+/g) ?? []);
  return new Set(names.flatMap((name) => [name, ...name.split('.')]));
}

/** A file with one of these names is imported by the name of its folder. */
const stemsOfFolders = new Set(['index', 'main', 'mod', '__init__', '__main__']);

function namesOf(path: string): readonly string[] {
  const name = basename(path);
  const stem = basename(path, extname(path));
  return stemsOfFolders.has(stem) ? [name, basename(dirname(path))] : [name, stem];
}
