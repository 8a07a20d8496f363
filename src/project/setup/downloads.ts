import { createHash, randomUUID } from 'node:crypto';
import { mkdir, readdir, realpath, rename, stat, utimes, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { run } from '../../base/run.ts';
import { removeFolder, sizeOnDisk } from '../../git/folders.ts';
import type { FreeBytes } from '../../git/space.ts';
import { type Repository, repositoryText } from '../../protocol/record.ts';

/** Where package managers keep what they download, in a home. These folders hold no settings and no logins. */
const folders = [
  ...['.npm/_cacache', '.cache', '.local/share/pnpm', '.yarn/berry', '.bun/install/cache', '.bundle/cache'],
  ...['.cargo/registry', '.cargo/git', 'go/pkg/mod', '.m2/repository', '.gradle/caches', '.nuget/packages'],
];

const gib = 1024 ** 3;
const maxBytes = { repository: 2 * gib, all: 10 * gib };
const keptForMs = 30 * 24 * 60 * 60_000;
/** Space that must be left on the disk. */
const leastFreeBytes = 5 * gib;
/** A cache that has grown by less is not copied again. */
const leastNews = 0.02;
/** Copies of hundreds of thousands of small files take minutes. */
const copyMs = 10 * 60_000;

/**
 * What package managers have downloaded, for each repository: `downloads/<id>` in the peer's home.
 *
 * npm checks what it reads from its cache. But pnpm, cargo and Go trust theirs: whoever can write there decides what they
 * install. So no repository sees the cache of another, and an attempt works with a copy, which ends with its home.
 */
export class Downloads {
  readonly #folder: string;
  /** Emptied at every start of the peer. */
  readonly #scratch: string;
  readonly #freeBytes: FreeBytes;
  /** The last operation on each cache. */
  readonly #busy = new Map<string, Promise<void>>();

  constructor(home: string, freeBytes: FreeBytes) {
    this.#folder = join(home, 'downloads');
    this.#scratch = join(home, 'tmp');
    this.#freeBytes = freeBytes;
  }

  /** Copies them into the new home of a sandbox. */
  async restore(repository: Repository, home: string): Promise<void> {
    await keepStoreIn(home);
    await this.#alone(idOf(repository), async (cache) => {
      const now = new Date();
      await utimes(cache, now, now);
      await copyAll(cache, home);
    });
  }

  /**
   * Keeps what a setup has downloaded, if that is news. Call it before an agent has used the home, and only if the setup
   * ran the repository's own code: all later tasks get the files.
   */
  async keep(repository: Repository, home: string): Promise<void> {
    let isNew = false;
    await this.#alone(idOf(repository), async (cache) => {
      const [kept, found] = [await sizeOf(cache), await sizeOf(home)];
      // Old versions pile up. The next setup starts afresh.
      if (found > maxBytes.repository) return removeFolder(cache);
      if (found <= kept * (1 + leastNews)) return;
      const next = join(this.#scratch, randomUUID());
      await mkdir(next, { recursive: true, mode: 0o700 });
      if ((await this.#freeBytes(next)) < leastFreeBytes + found) return removeFolder(next);
      await copyAll(home, next);
      await removeFolder(cache);
      await mkdir(this.#folder, { recursive: true, mode: 0o700 });
      await rename(next, cache);
      isNew = true;
    });
    if (isNew) await this.prune();
  }

  /** Removes the caches that have not been used for long, and the oldest until the rest fits. */
  async prune(): Promise<void> {
    const names = await readdir(this.#folder).catch(() => []);
    const all: { readonly name: string; readonly bytes: number; readonly atMs: number }[] = [];
    for (const name of names) {
      const path = join(this.#folder, name);
      const found = await stat(path).catch(() => null);
      if (found !== null) all.push({ name, bytes: await sizeOf(path), atMs: found.mtimeMs });
    }
    let left = maxBytes.all;
    for (const { name, bytes, atMs } of all.toSorted((a, b) => b.atMs - a.atMs)) {
      left -= bytes;
      if (left < 0 || Date.now() - atMs > keptForMs) await this.#alone(name, removeFolder);
    }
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

/**
 * pnpm keeps its store beside the project if that is on another disk than the home, as it seems in a sandbox. Versions
 * before 11 read the first file.
 */
async function keepStoreIn(home: string): Promise<void> {
  const folder = join(home, '.config', 'pnpm');
  const store = join(homedir(), '.local', 'share', 'pnpm', 'store');
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, 'rc'), `store-dir=${store}\n`);
  await writeFile(join(folder, 'config.yaml'), `storeDir: ${JSON.stringify(store)}\n`);
}

const idOf = (repository: Repository): string => {
  const name = repositoryText(repository);
  const text = repository.type === 'github' ? name.toLowerCase() : name;
  return createHash('sha256').update(text).digest('hex').slice(0, 32);
};

/** The folders in a home that are really there: a setup can leave links to any place in it. */
async function foldersIn(home: string): Promise<readonly string[]> {
  const root = await realpath(home).catch(() => null);
  if (root === null) return [];
  const real = await Promise.all(folders.map((name) => realpath(join(root, name)).catch(() => null)));
  return folders.filter((name, i) => real[i] === join(root, name));
}

async function copyAll(from: string, to: string): Promise<void> {
  for (const name of await foldersIn(from)) {
    const target = join(to, name);
    await mkdir(dirname(target), { recursive: true });
    // Copies links as they are. On file systems that can, the copies share their space.
    const copied = await run('cp', ['-a', '--', join(from, name), target], { timeoutMs: copyMs });
    // Some package managers take half a package for a whole one.
    if (copied.failed) await removeFolder(target);
  }
}

const sizeOf = async (home: string): Promise<number> =>
  sizeOnDisk((await foldersIn(home)).map((name) => join(home, name)));
