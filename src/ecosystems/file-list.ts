import { createHash } from 'node:crypto';
import { memoize } from '../base/memoize.ts';

export interface TrackedFile {
  readonly path: string;
  readonly modeAndId: string;
}

/** A regular expression, or a pure function of the path. Pass the same function again to get the earlier result. */
export type PathFilter = Pick<RegExp, 'test'>;

/**
 * Paths and blob ids, and what follows from them alone. A task asks the same questions many times, and each takes a pass
 * over all files. So the answers are kept, and shared by all trees that are made from the same array.
 */
export class FileList {
  static readonly of = memoize((files: readonly TrackedFile[]) => {
    const modeAndIdByPath = new Map<string, string>();
    for (const { path, modeAndId } of files) modeAndIdByPath.set(path, modeAndId);
    return new FileList(modeAndIdByPath);
  });

  readonly modeAndIdByPath: ReadonlyMap<string, string>;
  readonly paths: readonly string[];
  #listsByFolder: ReadonlyMap<string, FileList> | undefined;
  readonly #pathsByPattern = new Map<string, readonly string[]>();
  readonly #pathsByTest = memoize((test: PathFilter['test']) => this.paths.filter((path) => test(path)));

  private constructor(modeAndIdByPath: ReadonlyMap<string, string>) {
    this.modeAndIdByPath = modeAndIdByPath;
    this.paths = [...modeAndIdByPath.keys()];
  }

  /** Returns the files in a folder, with paths that are relative to it. */
  within(folder: string): FileList {
    const [name = '', ...rest] = folder.split('/');
    this.#listsByFolder ??= this.#splitByFolder();
    const list = this.#listsByFolder.get(name) ?? new FileList(new Map());
    return rest.length === 0 ? list : list.within(rest.join('/'));
  }

  /** One pass serves all folders. One for each would take quadratic time in a repository with thousands of packages. */
  #splitByFolder(): ReadonlyMap<string, FileList> {
    const filesByFolder = new Map<string, Map<string, string>>();
    for (const [path, modeAndId] of this.modeAndIdByPath) {
      const end = path.indexOf('/');
      if (end === -1) continue;
      const name = path.slice(0, end);
      filesByFolder.set(name, (filesByFolder.get(name) ?? new Map()).set(path.slice(end + 1), modeAndId));
    }
    return new Map([...filesByFolder].map(([name, files]) => [name, new FileList(files)]));
  }

  filter(filter: PathFilter): readonly string[] {
    if (!(filter instanceof RegExp)) return this.#pathsByTest(filter.test);
    return this.#pathsByPattern.getOrInsertComputed(String(filter), () =>
      this.paths.filter((path) => filter.test(path)),
    );
  }

  /** Takes `paths`, or a result of `filter`. */
  readonly hash = memoize((paths: readonly string[]): string => {
    const hash = createHash('sha256');
    // One update for each file would take three times as long.
    for (let start = 0; start < paths.length; start += 1_000) {
      let text = '';
      for (const path of paths.slice(start, start + 1_000)) text += `${this.modeAndIdByPath.get(path)} ${path}\0`;
      hash.update(text);
    }
    return hash.digest('hex');
  });

  readonly changedSince = memoize((older: FileList): readonly string[] => {
    if (older === this) return [];
    const [now, before] = [this.modeAndIdByPath, older.modeAndIdByPath];
    const changedPaths = this.paths.filter((path) => now.get(path) !== before.get(path));
    const keptCount = now.size - changedPaths.filter((path) => !before.has(path)).length;
    return keptCount === before.size
      ? changedPaths
      : [...changedPaths, ...older.paths.filter((path) => !now.has(path))];
  });
}
