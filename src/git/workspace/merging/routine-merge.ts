/**
 * Resolves the two kinds of conflict that need no judgement: new entries in a change log, and a file that the base branch
 * marks with `merge=union`, which GitHub ignores. In other files, people often do not want both sides.
 */
import { isUtf8 } from 'node:buffer';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { addToIndex, blobIdOf, diffTrees, filterByAttribute, type GitFileEntry } from '../../file-entries.ts';
import { type GitOptions, git } from '../../git.ts';
import { findMergeBase, gitBytes, gitOutput, gitOutputStart } from '../../git-queries.ts';
import { isChangeLog, keepsEntries, mergeChangeLog, type Versions } from './change-log.ts';

/** The merge that a clone's files hold at the start of an attempt. */
export interface StartingMerge {
  readonly conflicts: readonly string[];
  /** The files whose conflicts the peer has resolved. `conflicts` are the remaining ones. */
  readonly resolvedPaths?: readonly string[];
  /** Whether the merge is complete, and can be published without a look by an agent. */
  readonly isRoutine: boolean;
}

export const noMerge: StartingMerge = { conflicts: [], isRoutine: false };

const maxFileBytes = 8 * 1024 ** 2;

type Options = GitOptions & { readonly scratch: string };

interface ConflictingMerge extends Pick<StartingMerge, 'conflicts'> {
  readonly ours: CommitId;
  readonly theirs: CommitId;
  /** For a shallow repository, in which git cannot find it. */
  readonly mergeBase?: CommitId;
}

interface ResolvedFile {
  readonly path: string;
  readonly mode: string;
  readonly text: string;
}

/** Completes git's merge of `theirs` into `ours` as far as possible, in a clone that no agent has touched. */
export async function resolveRoutineConflicts(merge: ConflictingMerge, options: Options): Promise<StartingMerge> {
  const { files, ...rest } = await planRoutineMerge(merge, options);
  for (const file of files) {
    await addToIndex([await storeResolvedFile(file, options)], options);
    await git(['checkout-index', '--force', '--index', '--', file.path], options);
  }
  return rest;
}

export async function storeResolvedFile(
  { path, mode, text }: ResolvedFile,
  options: GitOptions,
): Promise<GitFileEntry> {
  const id = await gitOutput(['hash-object', '-w', '--no-filters', '--stdin'], { ...options, input: text });
  return { path, modeAndId: `${mode} ${id}` };
}

/** Returns the files that need no judgement, and the conflicts that remain. Changes no repository. */
export async function planRoutineMerge(
  { ours, theirs, mergeBase, conflicts }: ConflictingMerge,
  options: Options,
): Promise<StartingMerge & { readonly files: readonly ResolvedFile[] }> {
  const files: ResolvedFile[] = [];
  const ancestor = mergeBase ?? (await findMergeBase(ours, theirs, options));
  if (ancestor === null) return { files, conflicts, isRoutine: false };
  const theirFiles = new Map((await diffTrees(ancestor, theirs, options)).map(({ path, after }) => [path, after]));
  const shared = (await diffTrees(ancestor, ours, options)).filter(({ path }) => theirFiles.has(path));
  const paths = shared.map(({ path }) => path);
  const unions = new Set(await filterByAttribute(theirs, ['merge', 'union'], paths, options));
  // git has merged with the attributes of the pull request, which must not choose how its conflicts are resolved.
  const ownUnions = await filterByAttribute(ours, ['merge', 'union'], paths, options);
  const doubtful = new Set(ownUnions.filter((path) => !unions.has(path)));
  const unresolved = new Set(conflicts);
  for (const { path, before, after } of shared) {
    if (!isChangeLog(path) && !(unions.has(path) && unresolved.has(path))) continue;
    const versions = await readVersions([before, after, theirFiles.get(path) ?? null], options);
    const text = versions && (await mergeText(path, versions, unions.has(path) || !unresolved.has(path), options));
    if (text === null) doubtful.add(path);
    else {
      files.push({ path, mode: modeOf(after) ?? '100644', text });
      unresolved.delete(path);
    }
  }
  // A forge ignores `merge=union`, so it reports a conflict where git has found none.
  const resolvedPaths = conflicts.length === 0 ? ownUnions : conflicts.filter((path) => !unresolved.has(path));
  return { files, resolvedPaths, conflicts: [...unresolved], isRoutine: unresolved.size + doubtful.size === 0 };
}

const modeOf = (modeAndId: string | null | undefined): string | undefined => modeAndId?.split(' ')[0];

/** Returns null unless all three are text files with the same mode. */
async function readVersions(entries: readonly (string | null)[], options: Options): Promise<Versions | null> {
  const texts: string[] = [];
  for (const entry of entries) {
    if (!entry?.startsWith('100') || modeOf(entry) !== modeOf(entries[0])) return null;
    const { bytes } = await gitOutputStart(['cat-file', 'blob', blobIdOf(entry)], options, maxFileBytes);
    if (bytes.length >= maxFileBytes || bytes.includes(0) || !isUtf8(bytes)) return null;
    texts.push(bytes.toString());
  }
  const [ancestor = '', ours = '', theirs = ''] = texts;
  return { ancestor, ours, theirs };
}

/** Returns null if the file needs judgement. */
async function mergeText(
  path: string,
  versions: Versions,
  mayUnite: boolean,
  options: Options,
): Promise<string | null> {
  const changeLog = isChangeLog(path) ? mergeChangeLog(versions) : null;
  if (changeLog !== null || !mayUnite) return changeLog;
  const sides = ['ours', 'ancestor', 'theirs'] as const;
  for (const side of sides) await writeFile(join(options.scratch, side), versions[side]);
  const files = sides.map((side) => join(options.scratch, side));
  const united = (await gitBytes(['merge-file', '--union', '--stdout', ...files], options)).toString();
  return !isChangeLog(path) || keepsEntries(versions, united) ? united : null;
}
