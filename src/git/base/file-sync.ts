import * as fs from 'node:fs';
import { copyFile } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { removeFolder } from '../../base/files/remove.ts';

/**
 * Copies only what differs between a base and a working copy of it, in either direction.
 *
 * A file of the working copy is unchanged if it has the recorded inode and ctime. Every write, rename, link and change
 * of mode updates the ctime, and no process can set it. The size exposes files that a power failure has emptied.
 *
 * The calls are synchronous, because a promise costs several times as much as an `lstat`. `Walk` keeps the peer
 * responsive meanwhile.
 */

/** A file or symlink. A tuple, because a record has hundreds of thousands. `baseCtimeMs` is 0 until the base has it. */
type FileRecord = [name: string, inode: number, ctimeMs: number, size: number, baseCtimeMs: number];

/** A folder of a working copy, at a time when it equalled the base. */
export interface FolderRecord {
  readonly name: string;
  readonly inode: number;
  /** 0 if the working copy had more entries than the base, so that a restore lists the folder and removes them. */
  readonly ctimeMs: number;
  readonly mtimeMs: number;
  readonly mode: number;
  readonly files: readonly FileRecord[];
  readonly folders: readonly FolderRecord[];
}

/** The same folder in a working copy and in its base. */
export interface FolderPair {
  readonly workingCopy: string;
  readonly base: string;
}

/** A reset runs while the result is published, and delays each of those hundreds of steps by this much. */
const maxBusyMs = 1;
/** Larger files are copied off the main thread. */
const maxSyncCopyBytes = 1024 ** 2;
const ownerRights = 0o700;
const diskBlockBytes = 4096;

export class Walk {
  /**
   * Whether to skip the files of a folder whose ctime is unchanged. That finds files that were added, removed or
   * replaced, but not a write into a file. Never set it if other code than git has run in the working copy.
   */
  readonly checksOnlyFolders: boolean;
  /** Whether a restore has looked at files, so that the working copy's record may have changed. */
  hasCheckedFiles = false;
  readonly #signal: AbortSignal;
  #pausesAt = performance.now() + maxBusyMs;

  constructor(signal: AbortSignal, checksOnlyFolders: boolean) {
    this.#signal = signal;
    this.checksOnlyFolders = checksOnlyFolders;
  }

  get shouldPause(): boolean {
    return performance.now() > this.#pausesAt;
  }

  async pause(): Promise<void> {
    await nextTurn();
    this.#signal.throwIfAborted();
    this.#pausesAt = performance.now() + maxBusyMs;
  }
}

/** Records a folder of a working copy. Leaves out pipes, sockets, and what `accepts` rejects. */
export async function scanFolder(
  path: string,
  previous: FolderRecord | undefined,
  accepts: (path: string, stats: fs.Stats) => boolean,
  walk: Walk,
): Promise<FolderRecord> {
  if (walk.shouldPause) await walk.pause();
  const folderStats = fs.lstatSync(path);
  if (!folderStats.isDirectory()) throw new Error(`${path} is not a folder`);
  const folders: FolderRecord[] = [];
  if (walk.checksOnlyFolders && isSameFolder(folderStats, previous)) {
    for (const folder of previous.folders)
      folders.push(await scanFolder(`${path}/${folder.name}`, folder, accepts, walk));
    return { ...previous, folders };
  }
  const known = entriesOf(previous);
  const files: FileRecord[] = [];
  const names = listFolder(path);
  for (const name of names) {
    if (walk.shouldPause) await walk.pause();
    const child = `${path}/${name}`;
    const stats = fs.lstatSync(child);
    const file = known.files.get(name);
    if (!accepts(child, stats)) continue;
    if (stats.isDirectory()) folders.push(await scanFolder(child, known.folders.get(name), accepts, walk));
    else if (isSameFile(stats, file)) files.push(file);
    else if (stats.isFile() || stats.isSymbolicLink()) files.push([name, stats.ino, stats.ctimeMs, stats.size, 0]);
  }
  const record = toFolderRecord(path, folderStats, files, folders);
  return files.length + folders.length === names.length ? record : { ...record, ctimeMs: 0 };
}

/** Records one file or folder below `path` anew. The rest of the record stays, so a restore undoes all other changes. */
export async function rescanEntry(
  path: string,
  record: FolderRecord,
  [name = '', ...rest]: readonly string[],
  accepts: (path: string, stats: fs.Stats) => boolean,
  walk: Walk,
): Promise<FolderRecord> {
  const child = `${path}/${name}`;
  const stats = lstatOrUndefined(child);
  const known = record.folders.find((folder) => folder.name === name);
  const knownFile = record.files.find(([fileName]) => fileName === name);
  if (stats?.isFile() || stats?.isSymbolicLink()) {
    if (rest.length > 0 || known || isSameFile(stats, knownFile) || !accepts(child, stats)) return record;
    const file: FileRecord = [name, stats.ino, stats.ctimeMs, stats.size, 0];
    return { ...record, ctimeMs: 0, files: [...record.files.filter((one) => one !== knownFile), file] };
  }
  if (!stats?.isDirectory() || knownFile) return record;
  const folder =
    rest.length === 0
      ? await scanFolder(child, known, accepts, walk)
      : known && (await rescanEntry(child, known, rest, accepts, walk));
  return folder
    ? { ...record, ctimeMs: 0, folders: [...record.folders.filter((one) => one !== known), folder] }
    : record;
}

/** Whether a folder that was scanned against `previous` has just the files that the base has already. */
export function hasSameFiles(record: FolderRecord | undefined, previous: FolderRecord | undefined): boolean {
  if (record === previous) return true;
  if (record === undefined || previous === undefined || record.mode !== previous.mode) return false;
  if (record.files.length !== previous.files.length || record.folders.length !== previous.folders.length) return false;
  const known = foldersOf(previous);
  return (
    record.files.every(([, , , , baseCtimeMs]) => baseCtimeMs !== 0) &&
    record.folders.every((folder) => hasSameFiles(folder, known.get(folder.name)))
  );
}

/** Estimates the disk space that a copy of the folder takes. */
export const bytesOf = ({ files, folders }: FolderRecord): number =>
  files.reduce((sum, [, , , size]) => sum + Math.ceil(size / diskBlockBytes) * diskBlockBytes, diskBlockBytes) +
  folders.reduce((sum, folder) => sum + bytesOf(folder), 0);

/** Files that another program writes into the base, after `storeFolder` has made their folders. */
export class LateFiles {
  /** Null until the scan has met the file. */
  readonly #mtimes: Map<string, number | null>;
  readonly #skipped: { readonly path: string; readonly mtimeMs: number; readonly file: FileRecord }[] = [];

  /** `paths` are those in the working copy. */
  constructor(paths: readonly string[]) {
    this.#mtimes = new Map(paths.map((path) => [path, null]));
  }

  /** Saves a second `lstat` of each file, for which the agent would wait. */
  onScanned(path: string, { mtimeMs }: fs.Stats): void {
    if (this.#mtimes.has(path)) this.#mtimes.set(path, mtimeMs);
  }

  get skippedPaths(): readonly string[] {
    return this.#skipped.map(({ path }) => path);
  }

  trySkip({ workingCopy, base }: FolderPair, file: FileRecord): boolean {
    const mtimeMs = this.#mtimes.get(workingCopy) ?? null;
    if (mtimeMs !== null) this.#skipped.push({ path: base, mtimeMs, file });
    return mtimeMs !== null;
  }

  /** Gives the written files the times of the working copy's, and completes its record. */
  async complete(walk: Walk): Promise<void> {
    for (const { path, mtimeMs, file } of this.#skipped) {
      if (walk.shouldPause) await walk.pause();
      fs.lutimesSync(path, mtimeMs / 1_000, mtimeMs / 1_000);
      file[4] = fs.lstatSync(path).ctimeMs;
    }
  }
}

/**
 * Makes the base equal to a working copy that was just scanned, and completes `record`. `previous` describes the base.
 */
export async function storeFolder(
  pair: FolderPair,
  record: FolderRecord,
  previous: FolderRecord | undefined,
  walk: Walk,
  late: LateFiles,
): Promise<void> {
  if (previous === undefined) fs.mkdirSync(pair.base, { recursive: true, mode: ownerRights });
  if (record.files !== previous?.files) {
    const kept = entriesOf(record);
    for (const [name] of previous?.files ?? []) {
      if (walk.shouldPause) await walk.pause();
      if (!kept.files.get(name)?.[4]) fs.rmSync(`${pair.base}/${name}`, { force: true });
    }
    for (const { name } of previous?.folders ?? [])
      if (!kept.folders.has(name)) await removeFolder(`${pair.base}/${name}`);
    for (const file of record.files.filter(([, , , , baseCtimeMs]) => baseCtimeMs === 0)) {
      if (walk.shouldPause) await walk.pause();
      const { workingCopy, base } = childOf(pair, file[0]);
      if (late.trySkip({ workingCopy, base }, file)) continue;
      file[4] = (await copy(workingCopy, fs.lstatSync(workingCopy), base)).ctimeMs;
    }
  }
  const previousFolders = foldersOf(previous);
  for (const folder of record.folders)
    await storeFolder(childOf(pair, folder.name), folder, previousFolders.get(folder.name), walk, late);
}

/**
 * Makes a working copy equal to the base, and returns its new record. `wanted` describes the base, and `current` is the
 * working copy's last record. Never follows a symlink, and never writes into a file that exists.
 *
 * @throws if a file that the working copy needs is missing from the base, or has changed there.
 */
export async function restoreFolder(
  pair: FolderPair,
  wanted: FolderRecord,
  current: FolderRecord | undefined,
  walk: Walk,
): Promise<FolderRecord> {
  if (walk.shouldPause) await walk.pause();
  let stats = lstatOrUndefined(pair.workingCopy);
  const hasSameNames = wanted === current && stats !== undefined && isSameFolder(stats, current);
  const checksFiles = !hasSameNames || !walk.checksOnlyFolders;
  if (!stats?.isDirectory()) {
    if (stats !== undefined) fs.unlinkSync(pair.workingCopy);
    fs.mkdirSync(pair.workingCopy, ownerRights);
  } else if (checksFiles && (stats.mode & ownerRights) !== ownerRights) fs.chmodSync(pair.workingCopy, ownerRights);
  if (!hasSameNames) {
    const { files, folders } = entriesOf(wanted);
    for (const name of listFolder(pair.workingCopy))
      if (!files.has(name) && !folders.has(name)) await removeFolder(`${pair.workingCopy}/${name}`);
  }
  const files = checksFiles ? await restoreFiles(pair, wanted, current, walk) : wanted.files;
  const currentFolders = foldersOf(current);
  const folders: FolderRecord[] = [];
  for (const folder of wanted.folders)
    folders.push(await restoreFolder(childOf(pair, folder.name), folder, currentFolders.get(folder.name), walk));
  if (!checksFiles) return { ...wanted, folders };
  walk.hasCheckedFiles = true;
  stats = fs.lstatSync(pair.workingCopy);
  if (stats.mode !== wanted.mode || Math.abs(stats.mtimeMs - wanted.mtimeMs) >= 1) {
    fs.chmodSync(pair.workingCopy, wanted.mode);
    fs.utimesSync(pair.workingCopy, stats.atime, wanted.mtimeMs / 1_000);
    stats = fs.lstatSync(pair.workingCopy);
  }
  return { ...toFolderRecord(pair.workingCopy, stats, files, folders), mtimeMs: wanted.mtimeMs };
}

async function restoreFiles(pair: FolderPair, wanted: FolderRecord, current: FolderRecord | undefined, walk: Walk) {
  const currentFiles = wanted === current ? null : entriesOf(current).files;
  const files: FileRecord[] = [];
  for (const wantedFile of wanted.files) {
    if (walk.shouldPause) await walk.pause();
    const [name, , , size, baseCtimeMs] = wantedFile;
    const { workingCopy, base } = childOf(pair, name);
    const file = currentFiles === null ? wantedFile : currentFiles.get(name);
    const stats = lstatOrUndefined(workingCopy);
    if (stats !== undefined && isSameFile(stats, file) && file[4] === baseCtimeMs) {
      files.push(file);
      continue;
    }
    const baseStats = fs.lstatSync(base);
    if (baseStats.ctimeMs !== baseCtimeMs || baseStats.size !== size) throw new Error(`${base} has changed`);
    if (stats?.isDirectory()) await removeFolder(workingCopy);
    else if (stats !== undefined) fs.unlinkSync(workingCopy);
    const { ino, ctimeMs } = await copy(base, baseStats, workingCopy);
    files.push([name, ino, ctimeMs, size, baseCtimeMs]);
  }
  return files;
}

/** Copies a file or symlink with its mtime, on which build tools rely. Returns the stats of the copy. */
async function copy(from: string, stats: fs.Stats, to: string): Promise<fs.Stats> {
  const flags = fs.constants.COPYFILE_EXCL | fs.constants.COPYFILE_FICLONE;
  if (stats.isSymbolicLink()) fs.symlinkSync(fs.readlinkSync(from, 'buffer'), to);
  else if (stats.size > maxSyncCopyBytes) await copyFile(from, to, flags);
  else fs.copyFileSync(from, to, flags);
  fs.lutimesSync(to, stats.atime, stats.mtimeMs / 1_000);
  return fs.lstatSync(to);
}

/** @throws if a name is not valid UTF-8: a path built from it would name another file, and the real one would stay. */
function listFolder(path: string): readonly string[] {
  const names = fs.readdirSync(path);
  if (names.some((name) => name.includes('\uFFFD'))) throw new Error(`${path} has a name that is not UTF-8`);
  return names;
}

const lstatOrUndefined = (path: string) => fs.lstatSync(path, { throwIfNoEntry: false });

const isSameFile = ({ ino, ctimeMs, size }: fs.Stats, file: FileRecord | undefined): file is FileRecord =>
  file?.[1] === ino && file[2] === ctimeMs && file[3] === size;

const isSameFolder = ({ ino, ctimeMs }: fs.Stats, folder: FolderRecord | undefined): folder is FolderRecord =>
  folder?.inode === ino && folder.ctimeMs === ctimeMs;

const childOf = ({ workingCopy, base }: FolderPair, name: string): FolderPair => ({
  workingCopy: `${workingCopy}/${name}`,
  base: `${base}/${name}`,
});

const foldersOf = (record: FolderRecord | undefined) => new Map(record?.folders.map((folder) => [folder.name, folder]));

const entriesOf = (record: FolderRecord | undefined) => ({
  files: new Map(record?.files.map((file) => [file[0], file])),
  folders: foldersOf(record),
});

function toFolderRecord(
  path: string,
  { ino, ctimeMs, mtimeMs, mode }: fs.Stats,
  files: readonly FileRecord[],
  folders: readonly FolderRecord[],
): FolderRecord {
  return { name: path.slice(path.lastIndexOf('/') + 1), inode: ino, ctimeMs, mtimeMs, mode, files, folders };
}
