import { createHash, randomUUID } from 'node:crypto';
import { lstat, mkdir, readdir, readFile, realpath, rename, stat, utimes, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { parseAs } from '../../base/parse-json.ts';
import { run } from '../../base/run.ts';
import { isInside, removeFolder, sizeOnDisk } from '../../git/folders.ts';
import type { FreeBytes } from '../../git/space.ts';
import { type Repository, repositoryText } from '../../protocol/record.ts';

/** Where package managers and compilers keep their caches, in a home. These folders hold no settings and no logins. */
const cacheFolders = [
  ...['.npm/_cacache', '.cache', '.local/share/pnpm', '.yarn/berry', '.bun/install/cache', '.bundle/cache'],
  ...[
    '.cargo/registry',
    '.cargo/git',
    'go/pkg/mod',
    '.m2/repository',
    '.m2/wrapper',
    '.gradle/caches',
    '.gradle/wrapper',
  ],
  ...['.nuget/packages', '.mix', '.hex/packages', '.local/share/uv/python'],
];

const gib = 1024 ** 3;
const maxBytes = { repository: 4 * gib, all: 20 * gib };
const keptForMs = 30 * 24 * 60 * 60_000;
/** Space that must be left on the disk. */
const leastFreeBytes = 5 * gib;
/** Caches that have grown by less are not copied again. */
const leastGrowth = 0.02;
/** Copies of hundreds of thousands of small files take minutes. */
const copyMs = 10 * 60_000;

const entrySchema = z.object({
  /** A hash of all that `outputs` depend on. Null if only the caches of the home are kept. */
  key: z.string().nullable(),
  /** A hash of all tracked files. */
  sources: z.string(),
  /** What the setup has added to the clone. */
  outputs: z.array(z.string()),
  /** How many fallbacks each project has needed. */
  fallbacks: z.record(z.string(), z.int()),
  bytes: z.number(),
});
export type WarmEntry = z.infer<typeof entrySchema>;

/** The folders of an attempt that no agent has touched yet. */
export interface Fresh {
  readonly home: string;
  readonly clone: string;
}

/**
 * The result of the last setup of each repository, in `downloads/<id>` of the peer's home.
 *
 * `original` is never handed out. An attempt takes the `spare` copy by renaming it, so it waits for no copy and gets plain
 * folders. The next spare is made while the agent works. Nothing goes back, and no repository sees the files of another:
 * pnpm, cargo and Go trust their caches, so whoever can write there decides what they install.
 */
export class WarmCache {
  readonly #folder: string;
  /** Emptied at every start of the peer. */
  readonly #scratch: string;
  readonly #freeBytes: FreeBytes;
  /** The last operation on each cache. */
  readonly #busy = new Map<string, Promise<void>>();
  readonly #closed = new AbortController();

  constructor(home: string, freeBytes: FreeBytes) {
    this.#folder = join(home, 'downloads');
    this.#scratch = join(home, 'tmp');
    this.#freeBytes = freeBytes;
  }

  /** Puts the caches into the home. If the key fits, also puts the outputs into the clone, and returns their entry. */
  async restore(repository: Repository, key: string | null, to: Fresh): Promise<WarmEntry | null> {
    let restored: WarmEntry | null = null;
    await this.#alone(idOf(repository), async (cache) => {
      const entry = await entryIn(cache);
      if (entry === null) return;
      await utimes(cache, new Date(), new Date());
      await this.#makeSpare(cache, entry);
      // From here on, a crash must not leave a part of it as the spare.
      const taken = join(cache, 'taken');
      await removeFolder(taken);
      await rename(join(cache, 'spare'), taken);
      await moveAll(await cachesIn(join(taken, 'home')), join(taken, 'home'), to.home);
      if (key === null || entry.key !== key) return;
      await moveAll(entry.outputs, join(taken, 'clone'), to.clone);
      restored = entry;
    });
    return restored;
  }

  /** Call it before an agent has started, and only if the setup ran the repository's own code: all later tasks get it. */
  async keep(repository: Repository, entry: Omit<WarmEntry, 'bytes'>, from: Fresh): Promise<void> {
    await this.#alone(idOf(repository), async (cache) => {
      const caches = await cachesIn(from.home);
      const cacheBytes = await sizeOnDisk(caches.map((name) => join(from.home, name)));
      // Old versions pile up. The next setup starts afresh.
      if (cacheBytes > maxBytes.repository) return removeFolder(cache);
      const bytes = cacheBytes + (await sizeOnDisk(entry.outputs.map((path) => join(from.clone, path))));
      const kept =
        bytes > maxBytes.repository ? { ...entry, key: null, outputs: [], bytes: cacheBytes } : { ...entry, bytes };
      const before = await entryIn(cache);
      if (kept.key === null && kept.bytes <= (before?.bytes ?? 0) * (1 + leastGrowth)) return;
      await this.#create(cache, kept.bytes, async (next) => {
        await this.#copy(caches, from.home, join(next, 'original', 'home'));
        await this.#copy(kept.outputs, from.clone, join(next, 'original', 'clone'));
        await writeFile(join(next, 'entry.json'), JSON.stringify(kept));
      });
    });
  }

  /** Makes the spare for the next attempt in the background, and frees space. */
  refillLater(repository: Repository): void {
    this.#refill(repository).catch(() => {});
  }

  async #refill(repository: Repository): Promise<void> {
    await this.#alone(idOf(repository), async (cache) => {
      const entry = await entryIn(cache);
      await removeFolder(join(cache, 'taken'));
      if (entry !== null) await this.#makeSpare(cache, entry);
    });
    await this.prune();
  }

  /** Removes the caches that have not been used for long, and the oldest until the rest fits. Never throws. */
  async prune(): Promise<void> {
    const all: { readonly name: string; readonly bytes: number; readonly atMs: number }[] = [];
    for (const name of await readdir(this.#folder).catch(() => [])) {
      const path = join(this.#folder, name);
      const [found, entry] = [await stat(path).catch(() => null), await entryIn(path)];
      // A folder without an entry is one of an older version.
      if (found !== null) all.push({ name, bytes: 2 * (entry?.bytes ?? 0), atMs: entry === null ? 0 : found.mtimeMs });
    }
    let left = maxBytes.all;
    for (const { name, bytes, atMs } of all.toSorted((a, b) => b.atMs - a.atMs)) {
      left -= bytes;
      if (left < 0 || Date.now() - atMs > keptForMs) await this.#alone(name, removeFolder);
    }
  }

  /** Stops copies that are under way. */
  async close(): Promise<void> {
    this.#closed.abort();
    await Promise.all(this.#busy.values());
  }

  async #makeSpare(cache: string, { bytes }: WarmEntry): Promise<void> {
    const spare = join(cache, 'spare');
    if (!(await exists(spare)))
      await this.#create(spare, bytes, (next) => this.#copy(['home', 'clone'], join(cache, 'original'), next));
  }

  /** Replaces a folder with a complete new one: some package managers take half a package for a whole one. */
  async #create(folder: string, bytes: number, fill: (next: string) => Promise<void>): Promise<void> {
    const next = join(this.#scratch, randomUUID());
    await mkdir(next, { recursive: true, mode: 0o700 });
    try {
      if ((await this.#freeBytes(next)) < leastFreeBytes + bytes) return;
      await fill(next);
      await removeFolder(folder);
      await mkdir(dirname(folder), { recursive: true, mode: 0o700 });
      await rename(next, folder);
    } finally {
      await removeFolder(next);
    }
  }

  /** Copies links as they are. On file systems that can, the copies share their space. */
  async #copy(paths: readonly string[], from: string, to: string): Promise<void> {
    await mkdir(to, { recursive: true });
    if (paths.length === 0) return;
    const options = { cwd: from, timeoutMs: copyMs, signal: this.#closed.signal };
    const { failed, stderr } = await run('nice', ['cp', '-a', '--parents', '--', ...paths, to], options);
    if (failed) throw new Error(stderr);
  }

  /** Runs one operation at a time on a cache. A cache only saves time, so an error has no other effect. */
  async #alone(id: string, action: (cache: string) => Promise<void>): Promise<void> {
    const before = this.#busy.get(id);
    const done = (async () => {
      await before;
      await action(join(this.#folder, id)).catch(() => {});
    })();
    this.#busy.set(id, done);
    await done;
    if (this.#busy.get(id) === done) this.#busy.delete(id);
  }
}

const idOf = (repository: Repository): string => {
  const name = repositoryText(repository);
  const text = repository.type === 'github' ? name.toLowerCase() : name;
  return createHash('sha256').update(text).digest('hex').slice(0, 24);
};

const entryIn = async (cache: string): Promise<WarmEntry | null> =>
  parseAs(entrySchema, await readFile(join(cache, 'entry.json'), 'utf8').catch(() => ''));

const exists = async (path: string): Promise<boolean> => (await lstat(path).catch(() => null)) !== null;

/** The folders in a home that are really there: a setup can leave links to any place in it. */
async function cachesIn(home: string): Promise<readonly string[]> {
  const root = await realpath(home).catch(() => null);
  if (root === null) return [];
  const real = await Promise.all(cacheFolders.map((name) => realpath(join(root, name)).catch(() => null)));
  return cacheFolders.filter((name, i) => real[i] === join(root, name));
}

/** A later commit may have a file or a link in the place of one of them. */
async function moveAll(paths: readonly string[], from: string, to: string): Promise<void> {
  await mkdir(to, { recursive: true, mode: 0o700 });
  for (const path of paths) {
    const target = join(to, path);
    if ((await exists(target)) || !(await isInside(to, dirname(target)))) continue;
    await mkdir(dirname(target), { recursive: true });
    await rename(join(from, path), target);
  }
}
