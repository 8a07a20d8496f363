import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { removeFolder } from '../../../base/files/remove.ts';

/**
 * Creates the CLI's home for one launch. The name is always the same, because the conversation names files in it. The
 * content is new, because the agent may have left links or settings there.
 */
export async function createLaunchFolder(parent: string, name: string): Promise<string> {
  const folder = join(parent, name);
  await removeFolder(folder);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  return folder;
}
