import { closeSync, fstatSync, lstatSync, mkdirSync, openSync, realpathSync, unlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { lstatOrNull } from './inspect.ts';

/** A folder in which the peer writes files while an untrusted agent runs, which may replace the folder with a symlink. */
export class SharedFolder {
  readonly #realPath: string;

  /** Call it while no agent runs. The parent of `path` must exist. */
  constructor(path: string) {
    this.#realPath = join(realpathSync(dirname(path)), basename(path));
  }

  /** Replaces the file. Returns false if that fails, or if the path leads out of the folder. */
  write(name: string, content: string | Uint8Array): boolean {
    const folder = this.#realPath;
    const path = join(folder, name);
    try {
      if (lstatOrNull(folder) === null) mkdirSync(folder);
      if (realpathSync(folder) !== folder) return false;
      if (lstatOrNull(path) !== null) unlinkSync(path);
      const fd = openSync(path, 'wx');
      try {
        // The folder may have been replaced since the first look.
        const isInside = realpathSync(path) === path && lstatSync(path).ino === fstatSync(fd).ino;
        if (isInside) writeFileSync(fd, content);
        return isInside;
      } finally {
        closeSync(fd);
      }
    } catch {
      return false;
    }
  }
}
