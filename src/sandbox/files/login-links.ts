import { readdirSync, readlinkSync } from 'node:fs';
import { rename, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { LoginNeeds } from '../sandbox.ts';
import { accountFileName } from './login-mounts.ts';
import { isWithin, tryRealpath } from './visible-files.ts';

export interface RestoredLink {
  readonly path: string;
  /** Where its replacement has been moved to. Null if the link was only deleted. */
  readonly keptPath: string | null;
}

/**
 * The links in a login folder, as they were before an agent ran. No mount can protect a link, so a process in the
 * sandbox can replace a linked settings file. The peer and the user's own CLI would then obey that file outside the
 * sandbox.
 */
export class LoginLinks {
  readonly #targetsByPath = new Map<string, string>();
  readonly #writablePaths: readonly string[];

  /** `writablePaths` are the other folders that the agent can write to. */
  constructor(
    { folder, credentialsFileName }: Pick<LoginNeeds, 'folder' | 'credentialsFileName'>,
    writablePaths: readonly string[],
  ) {
    this.#writablePaths = folder === null ? [] : [folder, ...writablePaths];
    if (folder === null) return;
    for (const name of readdirSync(folder)) {
      // A renewed login rightly replaces its link.
      if (name === credentialsFileName || name === accountFileName) continue;
      const target = readLinkOrNull(join(folder, name));
      if (target !== null) this.#targetsByPath.set(join(folder, name), target);
    }
  }

  /** Restores the replaced and the deleted links. Never throws, because the run's outcome must not be lost. */
  async restore(): Promise<readonly RestoredLink[]> {
    const restored: RestoredLink[] = [];
    for (const [path, target] of this.#targetsByPath) {
      if (readLinkOrNull(path) === target || (await this.#leadsOutsideSandbox(path))) continue;
      // The user may have written the replacement, so it is kept.
      const keptPath = `${path}.replaced-${Date.now()}`;
      const isKept = await succeeds(rename(path, keptPath));
      if (await succeeds(symlink(target, path))) restored.push({ path, keptPath: isKept ? keptPath : null });
    }
    return restored;
  }

  /** A dotfile manager may have updated the link while the agent worked. */
  async #leadsOutsideSandbox(path: string): Promise<boolean> {
    const realPath = await tryRealpath(path);
    const writablePaths = await Promise.all(this.#writablePaths.map((one) => tryRealpath(one)));
    return realPath !== path && !writablePaths.some((writable) => isWithin(realPath, writable));
  }
}

function readLinkOrNull(path: string): string | null {
  try {
    return readlinkSync(path);
  } catch {
    return null;
  }
}

const succeeds = (action: Promise<void>): Promise<boolean> =>
  action.then(
    () => true,
    () => false,
  );
