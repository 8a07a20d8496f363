import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readdir, readFile, realpath, rm, stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../../base/exit.ts';
import { writeFileAtomic } from '../../../base/files/atomic.ts';
import { cleanUp } from '../../../base/files/remove.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { maxUnusedMs } from '../../../git/base/bases.ts';
import { groupByDistance, satisfies } from '../../read/tools/versions.ts';
import type { SetupSettings } from '../../settings.ts';
import { findMicromamba, InstallError, type InstallOptions, installTimeoutMs, Micromamba } from './micromamba.ts';

export { InstallError } from './micromamba.ts';

export interface PackageRequest {
  /** Its name on conda-forge. It comes from the peer's tables, never from a repository. */
  readonly name: string;
  /** A semver range, or null for any version. */
  readonly range: string | null;
}

export interface Installation {
  /** A real path. It is all that a sandbox must read to run the programs in its `bin`. */
  readonly prefix: string;
  /** The version of the first package. */
  readonly version: string;
  /** True if that version is outside the range, because none inside can be had. */
  readonly isNearest: boolean;
}

const recordFile = 'installed.json';
const recordSchema = z.object({
  names: z.string(),
  versions: z.record(z.string(), z.string()),
  installedAtMs: z.number(),
  /** The requests for which nothing nearer could be had. */
  nearestTo: z.array(z.string()),
});
type Entry = { readonly dir: string; readonly record: z.infer<typeof recordSchema> };

const unavailableTexts = {
  disabled: 'the setting installTools is off',
  'no-micromamba': 'micromamba is not on the PATH',
};
/** How many release lines to try, if packages exclude each other. */
const maxLineCount = 4;

/** The installs that run in this process, by folder and names. They never reject. */
const runningInstalls = new Map<string, Promise<unknown>>();

const namesOf = (packages: readonly PackageRequest[]): string => packages.map(({ name }) => name).join('+');
const keyOf = (packages: readonly PackageRequest[]): string => JSON.stringify(packages.map(({ range }) => range));

/**
 * The programs that the peer has installed on this PC.
 *
 * 1. Each install gets a new folder, and counts once its record is there. So a kill leaves nothing half usable.
 * 2. The oldest install that fits is used. So paths stay the same, and processes need no lock to agree.
 * 3. Each use touches the folder, and one that is unused expires.
 */
export class Packages {
  readonly #folder: string;
  readonly #isEnabled: boolean;

  constructor(options: { readonly folder: string; readonly isEnabled: boolean }) {
    this.#folder = options.folder;
    this.#isEnabled = options.isEnabled;
  }

  /**
   * Returns a prefix with these packages, and installs it if there is none.
   * @throws InstallError, or the signal's reason.
   */
  async install(packages: readonly PackageRequest[], options: InstallOptions): Promise<Installation> {
    const [first] = packages;
    if (first === undefined) throw new InstallError('no package is named');
    try {
      const { dir, record } = (await this.#find(packages)) ?? (await this.#installInTurn(packages, options));
      await utimes(dir, new Date(), new Date());
      const version = record.versions[first.name] ?? '';
      return { prefix: await realpath(join(dir, 'prefix')), version, isNearest: !satisfies(version, first.range) };
    } catch (error) {
      options.signal.throwIfAborted();
      if (error instanceof InstallError) throw error;
      throw new InstallError(`cannot install ${first.name}: ${messageOf(error)}`);
    }
  }

  /** Removes what has expired, and what killed installs have left. */
  async prune(): Promise<void> {
    for (const dir of await this.#listFolders()) {
      const limitMs = (await readEntry(dir)) === null ? 2 * installTimeoutMs : maxUnusedMs;
      const stats = await stat(dir).catch(() => null);
      if (stats?.isDirectory() && Date.now() - stats.mtimeMs > limitMs) await remove(dir);
    }
  }

  async #listFolders(): Promise<readonly string[]> {
    return (await readdir(this.#folder).catch(() => [])).toSorted().map((name) => join(this.#folder, name));
  }

  async #find(packages: readonly PackageRequest[]): Promise<Entry | undefined> {
    const entries = (await Promise.all((await this.#listFolders()).map(readEntry)))
      .filter((entry) => entry !== null)
      .filter(({ record }) => record.names === namesOf(packages))
      .toSorted((a, b) => a.record.installedAtMs - b.record.installedAtMs);
    const fits = ({ record }: Entry) =>
      packages.every(({ name, range }) => satisfies(record.versions[name] ?? '', range));
    return entries.find(fits) ?? entries.find(({ record }) => record.nearestTo.includes(keyOf(packages)));
  }

  /** Waits for another task's install of the same packages. If that task is stopped, this one takes over. */
  async #installInTurn(packages: readonly PackageRequest[], options: InstallOptions): Promise<Entry> {
    const key = join(this.#folder, namesOf(packages));
    while (runningInstalls.has(key)) {
      options.signal.throwIfAborted();
      options.onProgress(`waiting for another task to install ${packages[0]?.name}`);
      await Promise.race([runningInstalls.get(key), once(AbortSignal.any([options.signal]), 'abort')]);
    }
    const install = this.#find(packages)
      .then((entry) => entry ?? this.#installAnew(packages, options))
      .finally(() => runningInstalls.delete(key));
    runningInstalls.set(key, Promise.allSettled([install]));
    return install;
  }

  async #installAnew(packages: readonly PackageRequest[], options: InstallOptions): Promise<Entry> {
    const program = this.#isEnabled ? await findMicromamba() : null;
    if (program === null) {
      const cause = unavailableTexts[this.#isEnabled ? 'no-micromamba' : 'disabled'];
      throw new InstallError(`cannot install ${packages[0]?.name}, because ${cause}`);
    }
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    await this.prune();
    // Installed files contain their path, so the folder cannot be renamed later.
    const dir = join(await realpath(this.#folder), `${packages[0]?.name}-${randomUUID().slice(0, 8)}`);
    const scratchDir = join(dir, 'scratch');
    try {
      const micromamba = new Micromamba(program, scratchDir, options);
      const versions = await createNearest(micromamba, join(dir, 'prefix'), packages, options);
      await cleanUp(scratchDir);
      // Another process may have been faster, or another request has led to the same versions.
      const twin = await this.#find(packages.map(({ name }) => ({ name, range: versions[name] ?? null })));
      const entry = twin ?? {
        dir,
        record: { names: namesOf(packages), versions, installedAtMs: Date.now(), nearestTo: [] },
      };
      const record = { ...entry.record, nearestTo: [...entry.record.nearestTo, keyOf(packages)] };
      await writeFileAtomic(join(entry.dir, recordFile), JSON.stringify(record));
      return (await this.#find(packages)) ?? entry;
    } finally {
      if ((await readEntry(dir)) === null) await cleanUp(dir);
    }
  }
}

/** Installs the first package in the nearest version that goes with the others. */
async function createNearest(
  micromamba: Micromamba,
  prefix: string,
  packages: readonly PackageRequest[],
  { onProgress }: InstallOptions,
) {
  onProgress(`installing ${packages[0]?.name} from conda-forge, once for this PC`);
  await micromamba.requireNetwork();
  const choicesByPackage = [];
  for (const { name, range } of packages)
    choicesByPackage.push(
      groupByDistance(await micromamba.listVersions(name), range).map((versions) => ({ name, versions })),
    );
  const [ofFirst = [], ...ofOthers] = choicesByPackage;
  const others = ofOthers.flatMap((choices) => choices.slice(0, 1));
  for (const choice of ofFirst.slice(0, maxLineCount))
    if (!(await micromamba.isUnsolvable(prefix, [choice, ...others])))
      return micromamba.create(prefix, [choice, ...others]);
  // This fails, with the solver's explanation for the version that was asked for.
  return micromamba.create(prefix, [...ofFirst.slice(0, 1), ...others]);
}

async function readEntry(dir: string): Promise<Entry | null> {
  const record = parseJsonAs(recordSchema, await readFile(join(dir, recordFile), 'utf8').catch(() => ''));
  return record && { dir, record };
}

/** Removes the record first (1). */
async function remove(dir: string): Promise<void> {
  await rm(join(dir, recordFile), { force: true });
  await cleanUp(dir);
}

/** The tools and servers that this PC has installed, in its state folder. */
export const openPackages = (home: string, { installTools }: Pick<SetupSettings, 'installTools'>): Packages =>
  new Packages({ folder: join(home, 'tools'), isEnabled: installTools });
