import { join, posix } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { readRegularFile } from '../base/files/regular-file.ts';
import { FileList, type PathFilter, type TrackedFile } from './file-list.ts';

/** Size limit for reading a file. Ample for any manifest. */
const maxFileBytes = 1024 * 1024;

/** Returns null if the file cannot be read. */
export type FileReader = (file: TrackedFile) => Promise<string | null>;

export const readCloneFile = (clone: string, path: string): Promise<string | null> =>
  readRegularFile(join(clone, path), maxFileBytes, clone);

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
    readFile: FileReader = ({ path }) => readCloneFile(clone, path),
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

  /** Reads an untrusted file safely. Returns an empty string if it is missing, too large or not a regular file. */
  async read(path: string): Promise<string> {
    const modeAndId = this.#files.modeAndIdByPath.get(path);
    const text =
      modeAndId === undefined ? null : await this.#readFile({ path: posix.join(this.folder, path), modeAndId });
    return (text ?? '').replace(/^\uFEFF/, '');
  }

  /** Parses a TOML file. Returns an empty object if the file is malformed; the build tool reports that error later. */
  async readToml(path: string): Promise<unknown> {
    return this.read(path)
      .then(parseToml)
      .catch(() => ({}));
  }

  /** Whether the content of any of these files matches the pattern. Only the first 30 files are read. */
  async anyContentMatches(paths: readonly string[], pattern: RegExp, maxFiles = 30): Promise<boolean> {
    const texts = await Promise.all(paths.slice(0, maxFiles).map((path) => this.read(path)));
    return texts.some((text) => pattern.test(text));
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

/** Returns the parent folder, or an empty string for a file in the root. */
export const folderOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')));
