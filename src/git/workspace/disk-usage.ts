import { realpath, writeFile } from 'node:fs/promises';
import { join, sep } from 'node:path';
import { cleanUp } from '../../base/files/remove.ts';
import { readWorktrees } from '../clone-refs.ts';
import { copyIndex } from '../commit/staging/agent-index.ts';
import { writeDefaultExcludes } from '../commit/staging/default-excludes.ts';
import { listIndexFiles, withWorkTree } from '../file-entries.ts';
import { attemptPaths, makeReadableForGit, sizeOfNewerFiles, sizeOnDisk, withTempDir } from '../folders.ts';
import { git } from '../git.ts';
import { gitList } from '../git-queries.ts';
import type { WorkspaceContext } from './workspace-context.ts';

/** On a full disk, smaller ignored files and folders stay, because they free little. */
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

  /**
   * Deletes the files and folders of the clone that git ignores, from `minBytes` up. A worktree is often in an ignored
   * folder, and may hold work, so it loses only its own ignored files. The agent's processes must have ended.
   */
  async freeIgnoredFiles(minBytes = minFreedBytes): Promise<void> {
    const clone = await realpath(this.#paths.clone);
    await makeReadableForGit([clone]);
    const worktrees = await listWorktreesIn(clone);
    for (const folder of [clone, ...worktrees])
      for (const path of await this.#listIgnored(folder)) {
        const absolutePath = join(folder, path);
        if (worktrees.some((worktree) => `${worktree}${sep}`.startsWith(absolutePath))) continue;
        if (minBytes === 0 || (await sizeOnDisk([absolutePath])) >= minBytes) await cleanUp(absolutePath);
      }
  }

  /** An ignored folder is one entry. A file of the agent's index is never listed, because it would be published. */
  #listIgnored(folder: string): Promise<readonly string[]> {
    const { root, mirror, point } = this.#context;
    return withTempDir(root, 'ignored-', async (scratch) => {
      const repository = { gitDir: mirror.dir, signal: AbortSignal.timeout(listTimeoutMs) };
      const options = withWorkTree(repository, folder, join(scratch, 'index'));
      const agentFiles = await copyIndex({ clone: folder, scratch }, options);
      if (agentFiles === null) await git(['read-tree', point.base], options);
      await writeDefaultExcludes(scratch, agentFiles ?? (await listIndexFiles(options)));
      // Unlike `--exclude`, this yields to a `!` rule of the repository.
      const excludes = ['--exclude-standard', `--exclude-from=${join(scratch, 'info', 'exclude')}`];
      return gitList(['ls-files', '-z', '--others', '--ignored', '--directory', ...excludes], options);
    });
  }
}

/** The agent controls these paths, so each is resolved: a link must not lead the deletion out of the clone. */
async function listWorktreesIn(clone: string): Promise<readonly string[]> {
  const folders = (await readWorktrees(clone)).map(({ folder }) => realpath(folder).catch(() => ''));
  return (await Promise.all(folders)).filter((folder) => folder.startsWith(`${clone}${sep}`));
}
