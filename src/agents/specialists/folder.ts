import type { Dirent } from 'node:fs';
import { opendir, realpath, stat } from 'node:fs/promises';
import { basename, extname, join, relative, sep } from 'node:path';
import { oneLine } from '../../base/lines.ts';
import { codeOf } from '../../base/retry.ts';
import { readText, TextError } from '../../base/typed/text-file.ts';
import { byText } from '../../protocol/values/ids.ts';
import { ownFile } from '../../sandbox/processes/own-files.ts';
import { type NoSpecialist, type Parsed, parseSpecialist } from './parse.ts';
import type { FiledSpecialist, SpecialistFolder, SpecialistOrigin, SpecialistProblem } from './specialist.ts';

/** In bytes. A prompt may become a single command-line argument, which Linux limits to 128 KiB. */
export const largestFile = 64 * 1024;
const mostFiles = 1_000;
/** All files and folders that are looked at. A link may lead to a whole disk. */
const mostEntries = 10_000;

/** A folder of specialists, and which files may be read from it. */
interface SpecialistSource {
  readonly folder: string;
  readonly origin: SpecialistOrigin;
  /** Links that lead out of this folder are not followed; null if all links may be followed. */
  readonly root: string | null;
}

export const builtInSpecialists = (): Promise<SpecialistFolder> =>
  readPlace({ folder: ownFile(join(import.meta.dirname, 'builtin')), origin: 'built-in', root: null });

/** The person's own specialists, in the peer's state folder. They may be links to any place. */
export const ownSpecialists = (home: string): Promise<SpecialistFolder> =>
  readPlace({ folder: join(home, 'agents'), origin: 'home', root: null });

/** The specialists of a repository, in a clone or a checkout. Anybody may have written them. */
export const repositorySpecialists = (root: string): Promise<SpecialistFolder> =>
  readPlace({ folder: join(root, '.claude', 'agents'), origin: 'repository', root });

type Filed<Result> = Result & { readonly path: string };

/** Never rejects: an unreadable file becomes a problem in the result. */
async function readPlace(place: SpecialistSource): Promise<SpecialistFolder> {
  const paths: string[] = [];
  const read: (Filed<Parsed | NoSpecialist> | SpecialistProblem)[] = [];
  for await (const found of filesIn(place.folder, place, { folders: new Set(), entries: 0 })) {
    if (typeof found !== 'string') read.push(found);
    else if (paths.push(found) > mostFiles) break;
  }
  const isTooMany = paths.length > mostFiles;
  // A peer does not start with a part of the person's own files, so reading them would only take time.
  const isRead = !isTooMany || place.origin === 'repository';
  for (const path of isRead ? paths.slice(0, mostFiles) : []) read.push(await readFiled(path, place));
  if (isTooMany) read.push(tooMany(place, mostFiles));
  return sorted(read, place.origin);
}

const tooMany = (place: SpecialistSource, most: number): SpecialistProblem => ({
  path: shownAs(place.folder, place),
  line: null,
  message: `more than ${most} files${place.origin === 'repository' ? ': the rest is left out' : ', the limit'}`,
});

/** If two files define the same name, the first one is used. */
function sorted(
  read: readonly (Filed<Parsed | NoSpecialist> | SpecialistProblem)[],
  origin: SpecialistOrigin,
): SpecialistFolder {
  const specialists = new Map<string, FiledSpecialist>();
  const problems: SpecialistProblem[] = [];
  const skipped: SpecialistProblem[] = [];
  for (const one of read) {
    if ('message' in one) problems.push(one);
    else if ('skipped' in one) skipped.push({ ...one.skipped, path: one.path });
    else {
      const twin = specialists.get(one.specialist.name);
      if (twin === undefined) specialists.set(one.specialist.name, filed(one, origin));
      else
        skipped.push({
          path: one.path,
          line: one.nameLine,
          message: `left out: the name ${twin.name} is taken by ${twin.path}`,
        });
    }
  }
  return { specialists: [...specialists.values()], problems, skipped };
}

const filed = ({ specialist, path, doubts }: Filed<Parsed>, origin: SpecialistOrigin): FiledSpecialist => ({
  ...specialist,
  origin,
  path,
  doubts: doubts.map((doubt) => ({ ...doubt, path })),
});

const shownAs = (path: string, { root }: SpecialistSource): string => (root === null ? path : relative(root, path));

/** What was looked at so far. */
interface Walk {
  /** Their real paths: links can lead in circles. */
  readonly folders: Set<string>;
  entries: number;
}

/** Collections have subfolders. Hidden files are those of editors and of git. */
async function* filesIn(
  folder: string,
  place: SpecialistSource,
  walk: Walk,
): AsyncIterable<string | SpecialistProblem> {
  const entries: Dirent[] = [];
  try {
    const real = await within(folder, place.root);
    if (walk.folders.has(real) || walk.entries > mostEntries) return;
    walk.folders.add(real);
    for await (const entry of await opendir(real)) {
      walk.entries += 1;
      if (walk.entries > mostEntries) return yield tooMany(place, mostEntries);
      if (!entry.name.startsWith('.')) entries.push(entry);
    }
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') yield { path: shownAs(folder, place), line: null, message: reasonOf(error) };
    return;
  }
  for (const entry of entries.sort((a, b) => byText(a.name, b.name))) {
    const path = join(folder, entry.name);
    if (await isFolder(entry, path)) yield* filesIn(path, place, walk);
    else if (/\.(?:md|markdown)$/i.test(entry.name)) yield path;
  }
}

const isFolder = async (entry: Dirent, path: string): Promise<boolean> =>
  entry.isDirectory() || (entry.isSymbolicLink() && (await stat(path).catch(() => null))?.isDirectory() === true);

async function readFiled(
  path: string,
  place: SpecialistSource,
): Promise<Filed<Parsed | NoSpecialist> | SpecialistProblem> {
  const shown = shownAs(path, place);
  try {
    const { text, doubt } = await readText(await within(path, place.root), { limit: largestFile });
    const parsed = parseSpecialist(text, basename(path, extname(path)));
    if (doubt === null || !('specialist' in parsed)) return { ...parsed, path: shown };
    return { ...parsed, doubts: [{ line: 1, message: doubt }, ...parsed.doubts], path: shown };
  } catch (error) {
    return { path: shown, line: error instanceof TextError ? error.line : null, message: reasonOf(error) };
  }
}

/** Resolves links. Throws if the path leads out of `root`. */
async function within(path: string, root: string | null): Promise<string> {
  const real = await realpath(path);
  if (root !== null && !real.startsWith((await realpath(root)) + sep)) {
    throw new Error('a link that leads out of the repository');
  }
  return real;
}

/** `EACCES: permission denied`, without the path that Node adds. */
const reasonOf = (error: unknown): string =>
  oneLine(error instanceof Error ? (error.message.split(', ')[0] ?? '') : String(error), 200);
