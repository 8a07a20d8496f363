import { posix } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { readWholeFile } from '../base/files/regular-file.ts';
import { FileList, type PathFilter, type TrackedFile } from './file-list.ts';

/** Returns null if there is no such regular file. */
export type FileReader = (file: TrackedFile) => Promise<string | null>;

/** The tracked files of a clone, or of one of its folders. Paths are relative to that folder. */
export class Tree {
  readonly clone: string;
  /** Relative to the clone. Empty for the root. */
  readonly folder: string;
  readonly #files: FileList;
  readonly #root: Tree;
  readonly #readFile: FileReader;

  private constructor(clone: string, folder: string, files: FileList, root: Tree | FileReader) {
    this.clone = clone;
    this.folder = folder;
    this.#files = files;
    this.#root = root instanceof Tree ? root : this;
    this.#readFile = root instanceof Tree ? root.#readFile : root;
  }

  /** By default, the contents are those in the clone. */
  static of(
    clone: string,
    files: readonly TrackedFile[],
    readFile: FileReader = ({ path }) => readWholeFile(clone, path),
  ): Tree {
    return new Tree(clone, '', FileList.of(files), readFile);
  }

  get root(): Tree {
    return this.#root;
  }

  get paths(): readonly string[] {
    return this.#files.paths;
  }

  subtree(folder: string): Tree {
    if (folder === '') return this;
    return new Tree(this.clone, posix.join(this.folder, folder), this.#files.within(folder), this.#root);
  }

  /** Whether at least one of the paths is tracked. */
  has(...paths: readonly string[]): boolean {
    return paths.some((path) => this.#files.modeAndIdByPath.has(path));
  }

  pathsMatching(filter: PathFilter): readonly string[] {
    return this.#files.filter(filter);
  }

  /** Reads an untrusted file safely. Returns an empty string if it is missing or not a regular file. @throws LimitError */
  async read(path: string): Promise<string> {
    const modeAndId = this.#files.modeAndIdByPath.get(path);
    const text =
      modeAndId === undefined ? null : await this.#readFile({ path: posix.join(this.folder, path), modeAndId });
    return (text ?? '').replace(/^\uFEFF/, '');
  }

  /** Parses a TOML file. Returns an empty object if the file is malformed; the build tool reports that error later. */
  async readToml(path: string): Promise<unknown> {
    const text = await this.read(path);
    try {
      return parseToml(text);
    } catch {
      return {};
    }
  }

  /** Whether the content of any of these files matches the pattern. It holds one file at a time, and skips links. */
  async anyContentMatches(paths: readonly string[], pattern: RegExp): Promise<boolean> {
    for (const path of paths)
      if (!this.#files.modeAndIdByPath.get(path)?.startsWith('120000 ') && pattern.test(await this.read(path)))
        return true;
    return false;
  }

  /** Returns a hash of the paths and contents of the files that match the filter, or else of all. */
  hash(filter?: PathFilter): string {
    return this.#files.hash(filter === undefined ? this.paths : this.pathsMatching(filter));
  }

  changedSince(olderTree: Tree): readonly string[] {
    return this.#files.changedSince(olderTree.#files);
  }
}

export const isInFolder = (path: string, folder: string): boolean => folder === '' || path.startsWith(`${folder}/`);

/** Returns the folders around a path, the innermost first, and the root last. */
export const foldersAround = (path: string): readonly string[] =>
  path === '' ? [] : [folderOf(path), ...foldersAround(folderOf(path))];

/** Returns the parent folder, or an empty string for a file in the root. */
export const folderOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')));
