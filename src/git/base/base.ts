import { randomUUID } from 'node:crypto';
import { readFileSync, type Stats } from 'node:fs';
import { lstat, mkdir, readdir, readFile, rename, rm, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { writeFileAtomic } from '../../base/files/atomic.ts';
import { exists } from '../../base/files/inspect.ts';
import { copyRegularFile } from '../../base/files/regular-file.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { SecretMatcher } from '../../base/secrets/secret-matcher.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { minSecretLength } from '../../base/secrets/values.ts';
import { spawnJob } from '../../base/supervisor.ts';
import { ecosystems, sharedCacheFolders } from '../../ecosystems/table.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { isWithin } from '../../sandbox/files/visible-files.ts';
import { type FreeSpaceReader, minFreeGibToKeepWarm } from '../disk-space.ts';
import { type GitFileEntry, withWorkTree } from '../file-entries.ts';
import { attemptPaths, moveToTrash, removeFolderInBackground } from '../folders.ts';
import { git } from '../git.ts';
import { joinNul } from '../git-queries.ts';
import {
  bytesOf,
  type FolderRecord,
  hasSameFiles,
  LateFiles,
  rescanEntry,
  restoreFolder,
  scanFolder,
  storeFolder,
  Walk,
} from './file-sync.ts';

const gib = 1024 ** 3;
const maxSearchedBytes = 64 * 1024 ** 2;
export const maxBaseBytes = 4 * gib;
/** From this number of files on, a checkout takes long enough to keep it, even if it has nothing to install or build. */
export const manyFiles = 1_000;

/** The content of `base.json`. The file is absent while the base changes, so a killed peer leaves no partial base. */
const stateSchema = z.object({
  /** Changes with every save that writes something. */
  version: z.string(),
  /** Hash of everything outside the repository that the setup depends on. */
  fingerprint: z.string(),
  commit: commitIdSchema,
  /** The commits of the other repositories that it was built with: see `copiesKeyOf`. */
  copies: z.string().default(''),
  /** False if the clone was too large or private. The base then has only the package managers' caches. */
  hasClone: z.boolean(),
  /** The working copy that the base was last saved from. That working copy's record describes the base. */
  savedFrom: z.int(),
  bytes: z.number(),
  /** The tracked files that the setup has edited. */
  editedPaths: z.array(z.string()).readonly().default([]),
  /** Whether no command has ever run in it, so that its clone equals a fresh one. */
  isPristine: z.boolean().default(false),
  /** From then on, its setup must run again. */
  expiresAtMs: z.number().optional(),
  /** What is installed and built. `src/project` reads and writes it. */
  setup: z.unknown(),
});
export type BaseState = z.infer<typeof stateSchema>;

export interface SaveRequest {
  readonly fingerprint: string;
  readonly commit: CommitId;
  readonly copies?: string;
  readonly editedPaths?: readonly string[];
  readonly setup: unknown;
  readonly expiresAtMs?: number | undefined;
  /** The user's private files in the clone. They stay out of the base, and so does a clone that quotes one. */
  readonly lentFiles: readonly { readonly path: string; readonly privateContent: Buffer | null }[];
  /** Files that are older cannot quote a lent file. */
  readonly lentAtMs?: number;
  /** False if only git has changed the working copy. */
  readonly hasRunCommands: boolean;
  /**
   * Set after steps of a job have run. The base then gets only these files and folders of the clone, and the caches of
   * the home. It keeps its commit, and its `setup` if that is null here.
   */
  readonly onlyPaths?: readonly string[];
  /** The tracked files, and a repository that has them. */
  readonly tracked?: { readonly files: readonly GitFileEntry[]; readonly gitDir: string };
  readonly signal: AbortSignal;
}

/** The folders that a working copy consists of. */
type Part = 'clone' | 'home' | 'others';
const partsOf = ({ copies }: Pick<BaseState, 'copies'>): readonly Part[] =>
  copies === '' ? ['clone', 'home'] : ['clone', 'home', 'others'];
/** `version` is that of the base which the working copy equalled. */
type WorkingCopyRecord = Partial<Record<Part, FolderRecord>> & { readonly version: string };

/**
 * The files of one base, and its working copies:
 *
 *     base.json, index    its state, and git's index of its clone
 *     clone/, home/       the base. Nothing runs here.
 *     others/             its copies of other repositories, if it has any
 *     view-N/             a working copy, while no attempt has it
 *     view-N.json         the record of that copy: see `file-sync.ts`
 *
 * V1. The base is written only by `save`, from a working copy in which only the trusted branch's code has run since
 *     `take`. The setup of an agent's commit goes into another folder, which only that commit uses: see `Bases.lease`.
 *     The tracked files of a large, fresh clone come from the mirror instead, so that the agent need not wait for them.
 * V2. `take` hands out a working copy only after every file in it was compared with the base since other code ran there.
 *
 * Operations run one at a time.
 */
export class BaseFolder {
  /** The numbers of the working copies that attempts have. */
  readonly leasedCopies = new Set<number>();
  /** Whether the disk was too full for the last copy. */
  lacksRoom = false;
  readonly #dir: string;
  readonly #trashDir: string;
  readonly #readFreeBytes: FreeSpaceReader;
  /**
   * The version that each working copy was reset to since its last use. It is not stored, so a crash cannot break V2.
   */
  readonly #cleanWorkingCopies = new Map<number, string>();
  #pendingSaveCount = 0;
  /** The state of a base whose tracked files git is still writing. */
  #unfinishedState: BaseState | null = null;
  #lateWriting = Promise.resolve();
  #lastOperation: Promise<unknown> = Promise.resolve();

  constructor(dir: string, trashDir: string, readFreeBytes: FreeSpaceReader) {
    this.#dir = dir;
    this.#trashDir = trashDir;
    this.#readFreeBytes = readFreeBytes;
  }

  async readState(): Promise<BaseState | null> {
    if (this.#unfinishedState !== null) return this.#unfinishedState;
    return parseJsonAs(stateSchema, await readFile(join(this.#dir, 'base.json'), 'utf8').catch(() => ''));
  }

  /** Waits for a save that has started, during which `readState` finds no state. Waits for no other copy. */
  async readSettledState(): Promise<BaseState | null> {
    const state = this.#pendingSaveCount === 0 ? await this.readState() : null;
    return state ?? this.#runExclusive(() => this.readState());
  }

  /**
   * Returns the disk space of one copy, the working copies, and the time of the last use. That is 0 without a valid
   * base.
   */
  async readUsage(): Promise<{
    readonly bytes: number;
    readonly workingCopies: Set<number>;
    readonly usedAtMs: number;
  }> {
    const state = await this.readState();
    if (state === null) return { bytes: 0, workingCopies: new Set(), usedAtMs: 0 };
    const workingCopies = (await readdir(this.#dir))
      .flatMap((name) => /^view-(\d+)$/.exec(name)?.[1] ?? [])
      .map(Number);
    return { bytes: state.bytes, workingCopies: new Set(workingCopies), usedAtMs: (await lstat(this.#dir)).mtimeMs };
  }

  /**
   * Moves a clean working copy into the attempt's folder `root`, and returns what it holds. Returns null and moves
   * nothing if there is no base. Removes a base that is damaged, or that `isUsable` rejects.
   */
  take(workingCopy: number, root: string, isUsable: (state: BaseState) => Promise<boolean>, signal: AbortSignal) {
    return this.#runExclusive(async (): Promise<BaseState | null> => {
      const state = await this.readState();
      const isReady = state !== null && (await isUsable(state)) && (await this.#reset(workingCopy, state, signal));
      this.#cleanWorkingCopies.delete(workingCopy);
      if (!isReady) {
        signal.throwIfAborted();
        await this.#remove(this.#dir);
        return null;
      }
      const paths = attemptPaths(root);
      await mkdir(dirname(paths.home), { recursive: true, mode: 0o700 });
      for (const part of partsOf(state)) await rename(join(this.#workingCopyDir(workingCopy), part), paths[part]);
      await copyRegularFile(join(this.#dir, 'index'), paths.workingCopyIndex, Infinity);
      await utimes(this.#dir, new Date(), new Date());
      return state;
    });
  }

  /**
   * Makes the working copy in `root` the base, unless another working copy was saved since `taken`. Returns the new
   * state.
   */
  save(
    workingCopy: number,
    root: string,
    taken: BaseState | null,
    request: SaveRequest,
  ): Promise<BaseState | undefined> {
    this.#pendingSaveCount += 1;
    return this.#runExclusive(() => this.#save(workingCopy, root, taken, request)).finally(() => {
      this.#pendingSaveCount -= 1;
    });
  }

  async #save(
    workingCopy: number,
    root: string,
    taken: BaseState | null,
    request: SaveRequest,
  ): Promise<BaseState | undefined> {
    const hasChangedSinceTake = (await this.readState())?.version !== taken?.version;
    if (hasChangedSinceTake) return;
    const { copies = '', hasRunCommands, onlyPaths, tracked, signal } = request;
    const previous = taken === null ? undefined : await this.#readRecord(workingCopy);
    const canAddPaths = previous && taken?.hasClone && taken.copies === copies;
    if (onlyPaths && !canAddPaths) return;

    const paths = attemptPaths(root);
    const walk = new Walk(signal, !hasRunCommands);
    const saved = factsToSave(request, taken);
    const isLate = taken === null && saved.isPristine && tracked !== undefined && tracked.files.length >= manyFiles;
    const late = new LateFiles(isLate ? tracked.files.map(({ path }) => `${paths.clone}/${path}`) : []);
    const { record, hasClone } = await scanWorkingCopy(paths, previous, request, walk, late);
    if (onlyPaths && !hasClone) return;
    const facts = { ...saved, hasClone };
    // With a new version, every other working copy would be compared with the base once more.
    if (taken !== null && previous?.version === taken.version && addsNothing(record, previous, facts, taken))
      return taken;

    const bytes = totalBytesOf([record.home, record.clone, record.others]);
    if (bytes > maxBaseBytes) {
      // Old versions of packages accumulate. The next setup then starts with empty caches.
      await this.#remove(this.#dir);
      return;
    }
    if (!(await this.#hasRoomFor(bytes - (taken?.bytes ?? 0)))) return;

    if (previous === undefined) await this.#remove(this.#dir);
    await rm(join(this.#dir, 'base.json'), { force: true });
    for (const part of partsOf({ copies })) {
      const pair = { workingCopy: paths[part], base: join(this.#dir, part) };
      await storeFolder(pair, requirePart(record, part), previous?.[part], walk, late);
    }
    if (!onlyPaths) await copyRegularFile(paths.workingCopyIndex, join(this.#dir, 'index'), Infinity);
    // This also lets the clock move on before other code runs in the working copy.
    await this.#writeRecord(workingCopy, record);
    const state: BaseState = { ...facts, version: record.version, savedFrom: workingCopy, bytes };
    if (isLate) {
      this.#unfinishedState = state;
      const writing = this.#writeLateFiles(late, tracked.gitDir, record, state);
      this.#lateWriting = writing.catch(() => {});
      spawnJob('keeping a warm checkout', () => writing);
    } else await writeFileAtomic(join(this.#dir, 'base.json'), JSON.stringify(state));
    return state;
  }

  /** No signal stops this, because the next task would have no base. */
  async #writeLateFiles(late: LateFiles, gitDir: string, record: WorkingCopyRecord, state: BaseState): Promise<void> {
    try {
      const options = withWorkTree({ gitDir }, join(this.#dir, 'clone'), join(this.#dir, 'index'));
      await git(['checkout-index', '-z', '--stdin'], { ...options, input: joinNul(late.skippedPaths) });
      await late.complete(new Walk(new AbortController().signal, true));
      await this.#writeRecord(state.savedFrom, record);
      await writeFileAtomic(join(this.#dir, 'base.json'), JSON.stringify(state));
    } finally {
      this.#unfinishedState = null;
    }
  }

  /** Moves a working copy back from `root`, where no process may be left. Does nothing if there is no base. */
  async giveBack(workingCopy: number, root: string): Promise<void> {
    this.#cleanWorkingCopies.delete(workingCopy);
    const state = await this.readState();
    if (state === null) return;
    await mkdir(this.#workingCopyDir(workingCopy), { recursive: true, mode: 0o700 });
    for (const part of partsOf(state))
      await rename(attemptPaths(root)[part], join(this.#workingCopyDir(workingCopy), part));
  }

  /** Resets a working copy ahead of its next use. */
  prepare(workingCopy: number, signal: AbortSignal): Promise<void> {
    return this.#runExclusive(async () => {
      const state = await this.readState();
      if (state === null || this.#cleanWorkingCopies.get(workingCopy) === state.version) return;
      if (!(await this.#reset(workingCopy, state, signal))) await this.#remove(this.#dir);
    }).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
  }

  /** Resolves when the space is free. */
  async removeUnlessLeased(): Promise<void> {
    if (this.leasedCopies.size > 0) return;
    const remove = await this.#runExclusive(async () =>
      this.leasedCopies.size === 0 && (await exists(this.#dir)) ? moveToTrash(this.#dir, this.#trashDir) : null,
    );
    await remove?.();
  }

  /**
   * Returns whether it has removed the working copy. The working copy's record stays, because it may describe the base.
   */
  removeWorkingCopyUnlessLeased(workingCopy: number): Promise<boolean> {
    return this.#runExclusive(async () => {
      if (this.leasedCopies.has(workingCopy) || !(await exists(this.#workingCopyDir(workingCopy)))) return false;
      const { mtime } = await lstat(this.#dir);
      this.#cleanWorkingCopies.delete(workingCopy);
      await this.#remove(this.#workingCopyDir(workingCopy));
      // The folder's time is that of the last use.
      await utimes(this.#dir, mtime, mtime);
      return true;
    });
  }

  /** Resolves when the operations that have started are over. */
  async settle(): Promise<void> {
    await this.#lastOperation;
  }

  /** Returns false if the base is damaged, or if the disk has no room for another copy. */
  async #reset(workingCopy: number, state: BaseState, signal: AbortSignal): Promise<boolean> {
    const workingCopyDir = this.#workingCopyDir(workingCopy);
    const tryRestore = async (isClean: boolean): Promise<boolean> => {
      const current = await this.#readRecord(workingCopy);
      const wanted = current?.version === state.version ? current : await this.#readRecord(state.savedFrom);
      const hasCopy = await exists(join(workingCopyDir, 'clone'));
      if (wanted === undefined || !(hasCopy || (await this.#hasRoomFor(state.bytes)))) return false;
      await mkdir(workingCopyDir, { recursive: true, mode: 0o700 });
      const walk = new Walk(signal, isClean);
      const record: WorkingCopyRecord = { version: state.version };
      for (const part of partsOf(state)) {
        const pair = { workingCopy: join(workingCopyDir, part), base: join(this.#dir, part) };
        record[part] = await restoreFolder(pair, requirePart(wanted, part), current?.[part], walk);
      }
      if (walk.hasCheckedFiles) await this.#writeRecord(workingCopy, record);
      this.#cleanWorkingCopies.set(workingCopy, state.version);
      return true;
    };
    // The working copy may be beyond repair, for example if it has another user's files. A new copy fails only for the
    // base.
    return tryRestore(this.#cleanWorkingCopies.delete(workingCopy))
      .catch(async () => {
        signal.throwIfAborted();
        await this.#remove(workingCopyDir);
        return tryRestore(false);
      })
      .catch(() => {
        signal.throwIfAborted();
        return false;
      });
  }

  /** The record is not validated, because it is large. A malformed one makes the reset throw. */
  #readRecord(workingCopy: number): Promise<WorkingCopyRecord | undefined> {
    return readFile(`${this.#workingCopyDir(workingCopy)}.json`, 'utf8')
      .then((text): WorkingCopyRecord => JSON.parse(text))
      .catch(() => undefined);
  }

  /**
   * Writes the record, and waits until the file system's clock has moved on. It ticks every 4 ms on Linux, and every
   * second on HFS+. A write within the same tick would keep the recorded ctime.
   */
  async #writeRecord(workingCopy: number, record: WorkingCopyRecord): Promise<void> {
    const file = `${this.#workingCopyDir(workingCopy)}.json`;
    await writeFileAtomic(file, JSON.stringify(record), { tempPath: `${file}.new` });
    const { ctimeMs } = await lstat(file);
    for (let waitMs = 2; waitMs <= 2_048; waitMs *= 2) {
      await delay(waitMs);
      await utimes(file, new Date(), new Date());
      if ((await lstat(file)).ctimeMs > ctimeMs) return;
    }
    throw new Error('the disk does not record when files change');
  }

  async #hasRoomFor(bytes: number): Promise<boolean> {
    await mkdir(dirname(this.#dir), { recursive: true, mode: 0o700 });
    this.lacksRoom = (await this.#readFreeBytes(dirname(this.#dir))) < minFreeGibToKeepWarm * gib + bytes;
    return !this.lacksRoom;
  }

  async #remove(folder: string): Promise<void> {
    if (await exists(folder)) await removeFolderInBackground(folder, this.#trashDir);
  }

  #workingCopyDir(workingCopy: number): string {
    return join(this.#dir, `view-${workingCopy}`);
  }

  #runExclusive<T>(action: () => Promise<T>): Promise<T> {
    const result = this.#lastOperation.then(action);
    this.#lastOperation = result.catch(() => {}).then(() => this.#lateWriting);
    return result;
  }
}

/** Records what the base would keep of a working copy. `hasClone` is false if the clone is too large or private. */
async function scanWorkingCopy(
  paths: Readonly<Record<Part, string>>,
  previous: WorkingCopyRecord | undefined,
  request: SaveRequest,
  walk: Walk,
  late: LateFiles,
): Promise<{ readonly record: WorkingCopyRecord; readonly hasClone: boolean }> {
  const { copies = '', lentFiles, onlyPaths } = request;
  const lentPaths = new Set(lentFiles.map(({ path }) => join(paths.clone, path)));
  const isLentCopy = createCopyCheck(request);
  let hasLentCopy = false;
  const isShareable = (path: string, stats: Stats): boolean => {
    late.onScanned(path, stats);
    if (lentPaths.has(path)) return false;
    const isCopy = isLentCopy(path, stats);
    hasLentCopy ||= isCopy;
    return !isCopy;
  };
  const isCache = (path: string, stats: Stats) =>
    isCacheEntry(path.slice(paths.home.length + 1), stats.isDirectory()) && isShareable(path, stats);
  const scanUnlessKept = (part: Part) =>
    (onlyPaths && previous?.[part]) ?? scanFolder(paths[part], previous?.[part], isShareable, walk);

  await mkdir(paths.home, { recursive: true, mode: 0o700 });
  const home = await scanFolder(paths.home, previous?.home, isCache, walk);
  let clone = await scanUnlessKept('clone');
  for (const path of onlyPaths ?? []) clone = await rescanEntry(paths.clone, clone, path.split('/'), isShareable, walk);
  const others = copies === '' ? undefined : await scanUnlessKept('others');

  const hasClone = !hasLentCopy && totalBytesOf([home, clone, others]) <= maxBaseBytes;
  const keep = (folder: FolderRecord) => (hasClone ? folder : { ...folder, ctimeMs: 0, files: [], folders: [] });
  const record = { version: randomUUID(), home, clone: keep(clone), ...(others && { others: keep(others) }) };
  return { record, hasClone };
}

/** A save with `onlyPaths` keeps the commit of the base that was `taken`. */
function factsToSave(request: SaveRequest, taken: BaseState | null) {
  const { fingerprint, copies = '', lentFiles, hasRunCommands, onlyPaths } = request;
  const { commit, editedPaths = [], expiresAtMs } = (onlyPaths && taken) ?? request;
  const setup = onlyPaths ? (request.setup ?? taken?.setup) : request.setup;
  const isPristine = !hasRunCommands && lentFiles.length === 0 && (taken?.isPristine ?? true);
  return { fingerprint, commit, copies, editedPaths, isPristine, expiresAtMs, setup };
}

function addsNothing(
  record: WorkingCopyRecord,
  previous: WorkingCopyRecord,
  facts: Partial<BaseState>,
  taken: BaseState,
): boolean {
  const asStored = (state: object): unknown => JSON.parse(JSON.stringify(state));
  return (
    isDeepStrictEqual(asStored({ ...taken, ...facts }), asStored(taken)) &&
    partsOf(taken).every((part) => hasSameFiles(record[part], previous[part]))
  );
}

function requirePart(record: WorkingCopyRecord, part: Part): FolderRecord {
  const folder = record[part];
  if (folder === undefined) throw new Error(`the record of the working copy lacks \`${part}\``);
  return folder;
}

const totalBytesOf = (folders: readonly (FolderRecord | undefined)[]): number =>
  folders.reduce((sum, folder) => sum + (folder ? bytesOf(folder) : 0), 0);

const cacheFolders = [...sharedCacheFolders, ...ecosystems.flatMap(({ homeCaches = [] }) => homeCaches)];

const unpackedCacheFolders = sharedCacheFolders.flatMap((folder) =>
  ecosystems.flatMap(({ unpackedCaches = [] }) => unpackedCaches.map((name) => `${folder}/${name}`)),
);

/** Whether a base keeps this entry of a sandbox's home. A symlink in place of a cache folder could point anywhere. */
const isCacheEntry = (path: string, isFolder: boolean): boolean =>
  !unpackedCacheFolders.includes(path) &&
  cacheFolders.some((folder) => path.startsWith(`${folder}/`) || (isFolder && isWithin(folder, path)));

/** Returns a test for whether a file contains a lent file, or one of its secrets. */
function createCopyCheck({ lentFiles, lentAtMs = 0 }: SaveRequest): (path: string, stats: Stats) => boolean {
  const contents = lentFiles.flatMap(({ privateContent }) => privateContent?.toString('latin1') ?? []);
  const texts = [
    ...contents,
    ...contents.flatMap((content) => secrets.findInFileChunk(content).map(({ text }) => text)),
  ];
  // A matcher needs 8 characters. A shorter file counts only as a whole.
  const matcher = new SecretMatcher(
    texts.filter((text) => text.length >= minSecretLength).map((text) => ({ name: '', text })),
  );
  return (path, stats) => {
    if (texts.length === 0 || !stats.isFile() || stats.ctimeMs < lentAtMs || stats.size > maxSearchedBytes)
      return false;
    const text = readFileSync(path, 'latin1');
    const [match] = matcher.findAll(text, Number.POSITIVE_INFINITY);
    return match !== undefined || contents.includes(text);
  };
}
