/** Reads some files of a commit as git has them, together with what their links lead to. */
import { mkdir } from 'node:fs/promises';
import { join, posix } from 'node:path';
import {
  addToIndex,
  blobIdOf,
  type GitFileEntry,
  isGitlink,
  isSymlink,
  listTreeFiles,
  withWorkTree,
} from './file-entries.ts';
import { type GitOptions, git } from './git.ts';
import { gitOutput } from './git-queries.ts';

/** A link such as `a -> a/b` leads to ever longer paths. */
const maxFollowedPaths = 1_000;

export const isAtOrBelow = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`);

export interface ReachedFiles {
  readonly files: readonly GitFileEntry[];
  /** The requested paths, and those that links lead to. The commit may lack them. */
  readonly paths: readonly string[];
}

export class CommitFiles {
  readonly files: readonly GitFileEntry[];
  readonly #options: GitOptions;
  readonly #submodules: ReadonlyMap<string, string>;

  /** `submodules` maps the paths of the submodules that a search may enter to their mirrors. */
  constructor(
    files: readonly GitFileEntry[],
    options: GitOptions,
    submodules: ReadonlyMap<string, string> = new Map(),
  ) {
    this.files = files;
    this.#submodules = submodules;
    const objectDirs = [...submodules.values()].map((mirrorDir) => JSON.stringify(join(mirrorDir, 'objects')));
    this.#options = { ...options, env: { GIT_ALTERNATE_OBJECT_DIRECTORIES: objectDirs.join(':') } };
  }

  withSubmodules(mirrorDirsByPath: ReadonlyMap<string, string>): CommitFiles {
    return new CommitFiles(this.files, this.#options, mirrorDirsByPath);
  }

  read({ modeAndId }: GitFileEntry): Promise<string> {
    return gitOutput(['cat-file', 'blob', blobIdOf(modeAndId)], this.#options);
  }

  /** Returns the files at or below the paths, the links on the way, and the files that those links lead to. */
  async reach(requestedPaths: readonly string[]): Promise<ReachedFiles> {
    const paths = new Set(requestedPaths);
    const reached = new Set<GitFileEntry>();
    let { files } = this;
    for (const path of paths) {
      const isRelated = (file: GitFileEntry) => isAtOrBelow(file.path, path) || isAtOrBelow(path, file.path);
      files = await this.#enterSubmodules(files, isRelated);
      for (const file of files.filter(isRelated)) {
        reached.add(file);
        if (!isSymlink(file.modeAndId) || paths.size >= requestedPaths.length + maxFollowedPaths) continue;
        const target = resolveInCommit(file.path, posix.join(await this.read(file), path.slice(file.path.length)));
        if (target !== null) paths.add(target);
      }
    }
    return { files: [...reached], paths: [...paths] };
  }

  async #enterSubmodules(
    files: readonly GitFileEntry[],
    isWanted: (file: GitFileEntry) => boolean,
  ): Promise<readonly GitFileEntry[]> {
    const gitlink = files.find(
      (file) => isGitlink(file.modeAndId) && this.#submodules.has(file.path) && isWanted(file),
    );
    if (gitlink === undefined) return files;
    // The work may have pointed the submodule at another repository, which lacks this commit.
    const inner = await listTreeFiles(blobIdOf(gitlink.modeAndId), this.#options).catch(() => []);
    const prefixed = inner.map((file) => ({ ...file, path: `${gitlink.path}/${file.path}` }));
    return this.#enterSubmodules([...files.filter((file) => file !== gitlink), ...prefixed], isWanted);
  }

  /** Writes the files below `scratch`, an empty folder of the peer, and returns their root. */
  async checkOut(files: readonly GitFileEntry[], scratch: string): Promise<string> {
    const root = join(scratch, 'files');
    await mkdir(root);
    if (files.length === 0) return root;
    const indexOptions = withWorkTree(this.#options, root, join(scratch, 'index'));
    await addToIndex(files, indexOptions);
    await git(['checkout-index', '--all'], indexOptions);
    return root;
  }
}

/** Returns the path that a file means by `reference`. Null unless that path lies below the repository's root. */
export function resolveInCommit(file: string, reference: string): string | null {
  const path = posix.join(posix.dirname(file), reference).replace(/\/$/, '');
  return posix.isAbsolute(reference) || path === '.' || isAtOrBelow(path, '..') ? null : path;
}
