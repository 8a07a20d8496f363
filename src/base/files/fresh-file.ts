import { writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { lstatOrNull } from './inspect.ts';

/**
 * Writes a file in a folder that an untrusted agent could write to. Deletes any existing entry first, because it could
 * be a symlink to a user's file. Call this only while no agent process is running.
 */
export async function writeFreshFile(path: string, text: string, mode = 0o666): Promise<void> {
  if (lstatOrNull(path) !== null) await rm(path, { recursive: true, force: true });
  writeFileSync(path, text, { flag: 'wx', mode });
}
