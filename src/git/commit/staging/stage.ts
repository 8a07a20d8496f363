import { join } from 'node:path';
import { readPlainFile } from '../../../base/files/plain-file.ts';
import { type GitOptions, git } from '../../git.ts';
import { holds, line, separated } from '../../git-answers.ts';
import { readHead } from '../clone-refs.ts';
import { inPublish, type WorkRequest } from '../import.ts';
import type { BranchHistory, Staged } from '../work.ts';
import { clearFlags, type IndexBase, stagedModes, takeIndex } from './agent-index.ts';
import { takeCaseRenames } from './case-renames.ts';
import { writtenInUtf8 } from './encodings.ts';
import { trustExactTimes, trustFiles } from './exact-times.ts';
import { generatedFolders, isIn } from './generated.ts';
import { linksToIgnore } from './ignored-links.ts';
import {
  filesInTree,
  type IndexFile,
  isGitlink,
  removeFiles,
  type StagedFile,
  stagedFilesIn,
  writeFiles,
} from './index-files.ts';
import { ignoreNeverWork } from './never-work.ts';

/** Larger than any file of patterns. */
const maxExcludeBytes = 1024 ** 2;

/**
 * Stages what `git add --all` would stage in the clone, but in the peer's own index. This index starts as a copy of the
 * agent's, so it includes the removals, modes and additions that the agent has staged.
 */
export async function stage(
  request: WorkRequest,
  start: IndexBase & { readonly history: BranchHistory },
  env: Record<string, string>,
): Promise<Staged> {
  const { clone, scratch, base } = request;
  const index: GitOptions = {
    ...inPublish(request),
    cwd: clone,
    env: { ...env, GIT_WORK_TREE: clone, GIT_INDEX_FILE: join(scratch, 'index') },
  };
  const inBase = request.files ?? (await filesInTree(base, inPublish(request)));
  const excluded = await readPlainFile(join(clone, '.git', 'info', 'exclude'), maxExcludeBytes);
  const tracked = inBase.map(({ path }) => path);
  await ignoreNeverWork(request.publishDir, tracked, excluded ?? '');
  const before = await takeCaseRenames(request, await takeIndex(request, start, inBase, index), index);
  const absent = await clearFlags(clone, before, index);
  const modes = await stagedModes(before, inBase, index);
  const submodules = await submodulesIn(inBase, start.history, inPublish(request));
  await takeCheckedOut(submodules, inBase, request);
  const inUtf8 = await writtenInUtf8(request, inBase, index);
  const own = inUtf8.map(({ path }) => path);
  const indexFile = join(scratch, 'index');
  await trustExactTimes(indexFile, clone, base.length / 2);
  const repositories = await addAll(before, submodules, tracked, own, index);
  await trustFiles(indexFile);
  await writeFiles([...modes, ...inUtf8], index);
  const added = await stagedFilesIn(index);
  const { files, nested } = await setGitlinks(added, submodules, repositories, request, index);
  const gone = new Set([
    ...removedFromIndex(before, files, inBase),
    ...(await linksToIgnore(request, newLinks(files, inBase))),
  ]);
  await removeFiles([...gone], index);
  return {
    index,
    inBase,
    files: files.filter(({ path }) => !gone.has(path)),
    nested,
    unresolved: unresolvedIn(before, files),
    notInClone: [...absent, ...modes.map(({ path }) => path), ...own],
  };
}

/** A large file goes into a pack at once. Otherwise it would be compressed here, and again when its object is packed. */
const largeFilesPacked = ['-c', 'core.bigFileThreshold=1m', '-c', 'pack.compression=1'];

/**
 * Stages everything except submodules, what tools have generated, `others`, and repositories that the agent has created.
 * Returns the folders of the latter.
 */
async function addAll(
  before: readonly IndexFile[],
  submodules: ReadonlyMap<string, string>,
  tracked: readonly string[],
  others: readonly string[],
  index: GitOptions,
) {
  const links = before.filter(({ content }) => isGitlink(content)).map(({ path }) => path);
  // What the agent added as a repository may be a plain folder by now.
  await removeFiles(
    links.filter((path) => !submodules.has(path)),
    index,
  );
  const untracked = separated((await git(['ls-files', '--others', '--exclude-standard', '-z'], index)).stdout);
  const staged = before.map(({ path }) => path);
  const generated = generatedFolders([...untracked, ...staged], tracked);
  await removeFiles(
    staged.filter((path) => isIn(generated, path)),
    index,
  );
  // git lists a folder with a repository of its own with a slash at the end, and not its files.
  const repositories = untracked.flatMap((path) =>
    path.endsWith('/') && !isIn(generated, path) ? [path.slice(0, -1)] : [],
  );
  // Leave out submodules: git would run inside them, with settings that the agent could write.
  const except = new Set([...links.filter((path) => submodules.has(path)), ...repositories, ...generated, ...others]);
  const excluded = [...except].map((path) => `:(exclude,top,literal)${path}`);
  await git([...largeFilesPacked, 'add', '--all', '--', '.', ...excluded], index);
  return repositories;
}

/** The commits of the submodules. After a merge, a commit is the other side's if only that side has changed it. */
async function submodulesIn(inBase: readonly IndexFile[], { parents }: BranchHistory, options: GitOptions) {
  const [base, ...others] = parents;
  const submodules = gitlinksIn(inBase);
  for (const merged of others) {
    const theirs = gitlinksIn(await filesInTree(merged, options));
    const ancestor = await line(['merge-base', base, merged], options).catch(() => merged);
    const before = gitlinksIn(await filesInTree(ancestor, options));
    for (const path of new Set([...submodules.keys(), ...theirs.keys()])) {
      if (submodules.get(path) !== before.get(path)) continue;
      const content = theirs.get(path);
      if (content === undefined) submodules.delete(path);
      else submodules.set(path, content);
    }
  }
  return submodules;
}

const gitlinksIn = (files: readonly IndexFile[]): Map<string, string> =>
  new Map(files.flatMap(({ path, content }) => (isGitlink(content) ? [[path, content]] : [])));

/** Takes the commits that the agent has checked out in submodules, if their servers have these commits. */
async function takeCheckedOut(submodules: Map<string, string>, inBase: readonly IndexFile[], request: WorkRequest) {
  const before = gitlinksIn(inBase);
  for (const [path, gitDir] of request.submodules) {
    const { commit } = await readHead(join(request.clone, path));
    const content = `160000 ${commit}`;
    if (commit === null || !submodules.has(path) || content === before.get(path)) continue;
    if (await holds(['cat-file', '-e', commit], { gitDir, signal: request.signal })) submodules.set(path, content);
  }
}

/**
 * Sets submodules to these commits, because nobody else could fetch one that the agent made. Any other repository was
 * created by the agent or by tests. It gets an entry with an arbitrary commit, so that those of tests can be recognized
 * as artifacts.
 */
async function setGitlinks(
  added: readonly IndexFile[],
  known: ReadonlyMap<string, string>,
  repositories: readonly string[],
  { base }: WorkRequest,
  index: GitOptions,
) {
  const found = added.filter(({ content }) => isGitlink(content));
  const paths = [...new Set([...found.map(({ path }) => path), ...repositories])];
  if (paths.length === 0) return { files: added, nested: [] };
  const links = paths.map((path) => ({ path, content: known.get(path) ?? `160000 ${base}` }));
  await writeFiles(links, index);
  const files = [...added.filter(({ content }) => !isGitlink(content)), ...links];
  return { files, nested: links.filter(({ path }) => !known.has(path)) };
}

/** Files that the agent removed with `git rm --cached`. They are unchanged in the clone, but missing from its index. */
function removedFromIndex(
  before: readonly IndexFile[],
  files: readonly IndexFile[],
  inBase: readonly IndexFile[],
): readonly string[] {
  const [kept, now] = [new Set(before.map(({ path }) => path)), contentsOf(files)];
  return inBase.flatMap(({ path, content }) =>
    !kept.has(path) && !isGitlink(content) && now.get(path) === content ? [path] : [],
  );
}

function newLinks(files: readonly IndexFile[], inBase: readonly IndexFile[]): readonly string[] {
  const known = new Set(inBase.map(({ path }) => path));
  return files.flatMap(({ path, content }) => (content.startsWith('120000 ') && !known.has(path) ? [path] : []));
}

function unresolvedIn(before: readonly StagedFile[], files: readonly IndexFile[]): readonly string[] {
  const now = contentsOf(files);
  const sides = before.filter(({ stage, path, content }) => stage > 1 && now.get(path) === content);
  return [...new Set(sides.map(({ path }) => path))];
}

const contentsOf = (files: readonly IndexFile[]): ReadonlyMap<string, string> =>
  new Map(files.map(({ path, content }) => [path, content]));
