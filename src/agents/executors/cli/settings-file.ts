import { writeFile } from 'node:fs/promises';

/**
 * Creates the settings file of a CLI's login folder, unless it exists. The sandbox can mask only existing files, and a
 * settings file that an agent has added could run a program when the user next starts the CLI.
 */
export async function reserveSettingsFile(file: string, emptySettings: string): Promise<void> {
  // Where the peer cannot create the file, an agent cannot either.
  await writeFile(file, emptySettings, { flag: 'wx', mode: 0o600 }).catch(() => {});
}
