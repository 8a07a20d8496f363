import type { Dirent } from 'node:fs';
import { opendir, realpath } from 'node:fs/promises';
import { basename, extname, join, relative, sep } from 'node:path';
import { isFolder } from '../../base/files/inspect.ts';
import { oneLine } from '../../base/lines.ts';
import { codeOf } from '../../base/retry.ts';
import { readText, TextError } from '../../base/user-input/text-file.ts';
import type { CommitFiles } from '../../git/commit-files.ts';
import { withTempDir } from '../../git/folders.ts';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import { resolveInstalledFile } from '../../sandbox/processes/install-snapshot.ts';
import { type ParsedSpecialist, parseSpecialist, type SkippedSpecialistFile } from './parse.ts';
import {
  type LoadedSpecialist,
  noSpecialists,
  type SpecialistOrigin,
  type SpecialistProblem,
  type SpecialistReadResult,
} from './specialist.ts';

/**
 * Maximum size of a specialist file. The prompt may be passed as one command-line argument, which Linux limits to 128
 * KiB.
 */
export const maxSpecialistFileBytes = 64 * 1024;
export const maxFiles = 1_000;
/** Maximum number of directory entries to visit. A symlink could otherwise lead the walk across a whole disk. */
const maxEntries = 10_000;

interface SpecialistSource {
  readonly folder: string;
  readonly origin: SpecialistOrigin;
  /** The folder that symlinks must stay within. Null if symlinks may point anywhere. */
  readonly symlinkRoot: string | null;
}

export const readBuiltInSpecialists = (): Promise<SpecialistReadResult> =>
  readSource({
    folder: resolveInstalledFile(join(import.meta.dirname, 'builtin')),
    origin: 'built-in',
    symlinkRoot: null,
  });

/** Reads the user's specialists from the peer's state folder. Symlinks may point anywhere. */
export const readUserSpecialists = (home: string): Promise<SpecialistReadResult> =>
  readSource({ folder: join(home, 'agents'), origin: 'home', symlinkRoot: null });

const repositoryFolder = '.claude/agents';

/** Reads the specialists of a commit. A specialist chooses the model, so no task takes one from an agent's files. */
export async function readCommitSpecialists(commit: CommitFiles, scratchParent: string): Promise<SpecialistReadResult> {
  const { files } = await commit.reach([repositoryFolder]);
  if (files.length === 0) return noSpecialists;
  return withTempDir(scratchParent, 'specialists-', async (scratch) =>
    readRepositorySpecialists(await commit.checkOut(files, scratch)),
  );
}

/** Reads a repository's specialists from a checkout. These files are untrusted. */
export const readRepositorySpecialists = (root: string): Promise<SpecialistReadResult> =>
  readSource({ folder: join(root, repositoryFolder), origin: 'repository', symlinkRoot: root });

type WithPath<Result> = Result & { readonly path: string };

/** Reads all specialist files of a source. Never rejects: an unreadable file is reported as a problem in the result. */
async function readSource(source: SpecialistSource): Promise<SpecialistReadResult> {
  const paths: string[] = [];
  const results: (WithPath<ParsedSpecialist | SkippedSpecialistFile> | SpecialistProblem)[] = [];
  for await (const pathOrProblem of walkMarkdownFiles(source.folder, source, {
    visitedFolders: new Set(),
    entryCount: 0,
  })) {
    if (typeof pathOrProblem !== 'string') results.push(pathOrProblem);
    else if (paths.push(pathOrProblem) > maxFiles) break;
  }
  const hasTooManyFiles = paths.length > maxFiles;
  // If the user's folder has too many files, the start fails anyway, so do not read them.
  const shouldRead = !hasTooManyFiles || source.origin === 'repository';
  for (const path of shouldRead ? paths.slice(0, maxFiles) : []) results.push(await readSpecialistFile(path, source));
  if (hasTooManyFiles) results.push(tooManyFilesProblem(source, maxFiles));
  return groupResults(results, source.origin);
}

const tooManyFilesProblem = (source: SpecialistSource, limit: number): SpecialistProblem => ({
  path: toDisplayPath(source.folder, source),
  line: null,
  message: `more than ${limit} files${source.origin === 'repository' ? ': the rest is left out' : ', the limit'}`,
});

/**
 * Sorts the parse results into specialists, problems and skipped files. If two files define the same name, the first
 * wins.
 */
function groupResults(
  results: readonly (WithPath<ParsedSpecialist | SkippedSpecialistFile> | SpecialistProblem)[],
  origin: SpecialistOrigin,
): SpecialistReadResult {
  const specialists = new Map<string, LoadedSpecialist>();
  const problems: SpecialistProblem[] = [];
  const skipped: SpecialistProblem[] = [];
  for (const result of results) {
    if ('message' in result) problems.push(result);
    else if ('skipped' in result) skipped.push({ ...result.skipped, path: result.path });
    else {
      const existing = specialists.get(result.specialist.name);
      if (existing === undefined) specialists.set(result.specialist.name, toLoadedSpecialist(result, origin));
      else
        skipped.push({
          path: result.path,
          line: result.nameLine,
          message: `left out: the name ${existing.name} is taken by ${existing.path}`,
        });
    }
  }
  return { specialists: [...specialists.values()], problems, skippedFiles: skipped };
}

const toLoadedSpecialist = (
  { specialist, path, warnings }: WithPath<ParsedSpecialist>,
  origin: SpecialistOrigin,
): LoadedSpecialist => ({
  ...specialist,
  origin,
  path,
  warnings: warnings.map((warning) => ({ ...warning, path })),
});

const toDisplayPath = (path: string, { symlinkRoot }: SpecialistSource): string =>
  symlinkRoot === null ? path : relative(symlinkRoot, path);

interface WalkState {
  /** Real paths of the visited folders, to detect symlink cycles. */
  readonly visitedFolders: Set<string>;
  entryCount: number;
}

/** Recursively yields the paths of Markdown files, and a problem for each unreadable folder. Skips hidden files. */
async function* walkMarkdownFiles(
  folder: string,
  source: SpecialistSource,
  walk: WalkState,
): AsyncIterable<string | SpecialistProblem> {
  const entries: Dirent[] = [];
  try {
    const realPath = await resolveWithin(folder, source.symlinkRoot);
    if (walk.visitedFolders.has(realPath) || walk.entryCount > maxEntries) return;
    walk.visitedFolders.add(realPath);
    for await (const entry of await opendir(realPath)) {
      walk.entryCount += 1;
      if (walk.entryCount > maxEntries) return yield tooManyFilesProblem(source, maxEntries);
      if (!entry.name.startsWith('.')) entries.push(entry);
    }
  } catch (error) {
    if (codeOf(error) !== 'ENOENT')
      yield { path: toDisplayPath(folder, source), line: null, message: shortErrorMessage(error) };
    return;
  }
  for (const entry of entries.sort((a, b) => compareStrings(a.name, b.name))) {
    const path = join(folder, entry.name);
    if (isFolder(path)) yield* walkMarkdownFiles(path, source, walk);
    else if (/\.(?:md|markdown)$/i.test(entry.name)) yield path;
  }
}

async function readSpecialistFile(
  path: string,
  source: SpecialistSource,
): Promise<WithPath<ParsedSpecialist | SkippedSpecialistFile> | SpecialistProblem> {
  const displayPath = toDisplayPath(path, source);
  try {
    const text = await readText(await resolveWithin(path, source.symlinkRoot), { maxBytes: maxSpecialistFileBytes });
    return { ...parseSpecialist(text, basename(path, extname(path))), path: displayPath };
  } catch (error) {
    return {
      path: displayPath,
      line: error instanceof TextError ? error.line : null,
      message: shortErrorMessage(error),
    };
  }
}

/** Resolves symlinks. Throws if the real path is outside `root`. */
async function resolveWithin(path: string, root: string | null): Promise<string> {
  const realPath = await realpath(path);
  if (root !== null && !realPath.startsWith((await realpath(root)) + sep)) {
    throw new Error('a link that leads out of the repository');
  }
  return realPath;
}

/** Returns a message such as `EACCES: permission denied`, without the path that Node appends. */
const shortErrorMessage = (error: unknown): string =>
  oneLine(error instanceof Error ? (error.message.split(', ')[0] ?? '') : String(error), 200);
