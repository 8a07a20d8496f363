import { createHash } from 'node:crypto';
import { join, posix } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { readPlainFile } from '../base/files/plain-file.ts';
import type { IndexFile } from '../git/commit/staging/index-files.ts';
import { isInside } from '../git/folders.ts';

/** Larger than any manifest. */
const maxBytes = 1024 * 1024;

/** The tracked files of a clone, or of one of its folders. Paths are relative to that folder. */
export class Tree {
  readonly clone: string;
  /** Relative to the clone; empty for its top. */
  readonly folder: string;
  /** Path → mode and object id. */
  readonly #files: ReadonlyMap<string, string>;
  readonly #top: Tree;

  private constructor(clone: string, folder: string, files: ReadonlyMap<string, string>, top: Tree | null) {
    this.clone = clone;
    this.folder = folder;
    this.#files = files;
    this.#top = top ?? this;
  }

  static of(clone: string, files: readonly IndexFile[]): Tree {
    return new Tree(clone, '', new Map(files.map(({ path, content }) => [path, content])), null);
  }

  get top(): Tree {
    return this.#top;
  }

  get paths(): readonly string[] {
    return [...this.#files.keys()];
  }

  below(folder: string): Tree {
    if (folder === '') return this;
    const files = new Map<string, string>();
    for (const [path, content] of this.#files)
      if (isBelow(path, folder)) files.set(path.slice(folder.length + 1), content);
    return new Tree(this.clone, posix.join(this.folder, folder), files, this.#top);
  }

  has(...paths: readonly string[]): boolean {
    return paths.some((path) => this.#files.has(path));
  }

  matching(pattern: RegExp): readonly string[] {
    return this.paths.filter((path) => pattern.test(path));
  }

  /** A stranger or an agent may have written the file. Empty if it is missing, too large or not a plain file. */
  async read(path: string): Promise<string> {
    const file = join(this.clone, this.folder, path);
    if (!this.has(path) || !(await isInside(this.clone, file))) return '';
    return ((await readPlainFile(file, maxBytes)) ?? '').replace(/^\uFEFF/, '');
  }

  /** Empty for a malformed file. The tool that owns it reports what is wrong. */
  async readToml(path: string): Promise<unknown> {
    return this.read(path)
      .then(parseToml)
      .catch(() => ({}));
  }

  /** Whether one of the first 30 of these files contains the pattern. */
  async contains(paths: readonly string[], pattern: RegExp): Promise<boolean> {
    const texts = await Promise.all(paths.slice(0, 30).map((path) => this.read(path)));
    return texts.some((text) => pattern.test(text));
  }

  /** Changes whenever a matching file does. */
  hash(pattern = /^/): string {
    const hash = createHash('sha256');
    for (const [path, content] of this.#files) if (pattern.test(path)) hash.update(`${content} ${path}\0`);
    return hash.digest('hex');
  }

  changedSince(before: Tree): readonly string[] {
    const all = new Set([...this.#files.keys(), ...before.#files.keys()]);
    return [...all].filter((path) => this.#files.get(path) !== before.#files.get(path));
  }
}

export const isBelow = (path: string, folder: string): boolean => folder === '' || path.startsWith(`${folder}/`);

/** Empty for a file at the top. */
export const folderOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')));
