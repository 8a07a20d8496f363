import { cp, lstat, mkdtemp, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { cleanUp } from '../../../base/files/remove.ts';

/**
 * A copy of the session folder, made before a new conversation replaces the saved one. The API also rejects requests for
 * reasons that no new conversation cures, such as new terms of use. The old conversation then comes back.
 */
export class SpareSession {
  readonly #sessionDir: string;
  #copyDir: string | null = null;

  constructor(sessionDir: string) {
    this.#sessionDir = sessionDir;
  }

  /** An earlier copy stays. The copy lies beside the session folder, where no sandbox and no checkpoint reaches. */
  async keep(): Promise<void> {
    if (this.#copyDir !== null) return;
    const copyDir = await mkdtemp(`${this.#sessionDir}-spare-`);
    const filter = async (path: string): Promise<boolean> => {
      const stats = await lstat(path);
      return stats.isFile() || stats.isDirectory() || stats.isSymbolicLink();
    };
    try {
      await cp(this.#sessionDir, copyDir, { recursive: true, verbatimSymlinks: true, filter });
      this.#copyDir = copyDir;
    } catch {
      // A full disk or an unreadable file must not keep the agent from going on.
      await cleanUp(copyDir);
    }
  }

  async discard(): Promise<void> {
    if (this.#copyDir !== null) await cleanUp(this.#copyDir);
    this.#copyDir = null;
  }

  /** Does nothing without a copy. The folder itself stays, because a sandbox may have mounted it. */
  async restore(): Promise<void> {
    const [sessionDir, copyDir] = [this.#sessionDir, this.#copyDir];
    if (copyDir === null) return;
    for (const name of await readdir(sessionDir)) await cleanUp(join(sessionDir, name));
    for (const name of await readdir(copyDir)) await rename(join(copyDir, name), join(sessionDir, name));
    await this.discard();
  }
}
