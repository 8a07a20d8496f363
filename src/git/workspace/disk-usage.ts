import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cleanUp } from '../../base/files/remove.ts';
import { defaultExcludes } from '../commit/staging/default-excludes.ts';
import { withWorkTree } from '../file-entries.ts';
import { attemptPaths, makeReadableForGit, sizeOfNewerFiles, sizeOnDisk, withTempDir } from '../folders.ts';
import { git } from '../git.ts';
import { gitList } from '../git-queries.ts';
import type { WorkspaceContext } from './workspace-context.ts';

/** Smaller ignored files and folders stay: they free little, and the agent may have added one with `git add --force`. */
const minFreedBytes = 10 * 1024 ** 2;
const listTimeoutMs = 60_000;

/** Measures and reduces the disk space that an attempt's folder takes. */
export class DiskUsage {
  readonly #context: WorkspaceContext;
  readonly #paths: ReturnType<typeof attemptPaths>;

  constructor(context: WorkspaceContext) {
    this.#context = context;
    this.#paths = attemptPaths(context.root);
  }

  measureBytes(): Promise<number> {
    return sizeOnDisk([this.#context.root]);
  }

  /** Sets the time from which growth is measured. It reads no file, so it costs nothing while the disk has room. */
  resetGrowth(): Promise<void> {
    return writeFile(this.#paths.growthMarker, String(Date.now()));
  }

  /** The folder includes the sandbox's home and its temporary files. */
  measureFolderGrowthBytes(): Promise<number> {
    return sizeOfNewerFiles(this.#context.root, this.#paths.growthMarker);
  }

  measureCloneGrowthBytes(): Promise<number> {
    return sizeOfNewerFiles(this.#paths.clone, this.#paths.growthMarker);
  }

  /** Deletes the large files and folders of the clone that git ignores. The agent's processes must have ended. */
  async freeIgnoredFiles(): Promise<void> {
    const { clone } = this.#paths;
    await makeReadableForGit([clone]);
    for (const path of await this.#listIgnored()) {
      const absolutePath = join(clone, path);
      if ((await sizeOnDisk([absolutePath])) >= minFreedBytes) await cleanUp(absolutePath);
    }
  }

  /** An ignored folder is one entry. Files of the base commit are never listed, even if a pattern matches them. */
  #listIgnored(): Promise<readonly string[]> {
    const { root, mirror, point } = this.#context;
    return withTempDir(root, 'ignored-', async (scratch) => {
      const repository = { gitDir: mirror.dir, signal: AbortSignal.timeout(listTimeoutMs) };
      const options = withWorkTree(repository, this.#paths.clone, join(scratch, 'index'));
      await git(['read-tree', point.base], options);
      const excludes = ['--exclude-standard', ...defaultExcludes.map((pattern) => `--exclude=${pattern}`)];
      return gitList(['ls-files', '-z', '--others', '--ignored', '--directory', ...excludes], options);
    });
  }
}
