import { rm, writeFile } from 'node:fs/promises';

/**
 * Writes a file in a folder that an agent could write to. It first removes whatever is at the path, because that may be
 * a link to one of the person's files. Call it only while no process of the agent is running.
 */
export async function writeFresh(path: string, text: string): Promise<void> {
  await rm(path, { recursive: true, force: true });
  await writeFile(path, text, { flag: 'wx' });
}
