import { realpathSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter } from 'node:path';
import { findExecutable } from '../../../sandbox/processes/search-path.ts';
import type { ProjectSettings } from '../../settings.ts';

/**
 * Describes what a setup depends on outside the repository. Native modules and virtual environments work only with the
 * interpreter that they were built for. A setup may also copy from a lent file, so its result must not outlive that.
 */
export async function fingerprintSetup({ setup, lend }: ProjectSettings): Promise<string> {
  const searchPath = (process.env.PATH ?? '').split(delimiter);
  const programs = await Promise.all(['node', 'python3', 'ruby'].map((name) => findExecutable(searchPath, name)));
  const lentFiles = Object.values(lend).map((path) => path.replace(/^~(?=\/)/, homedir()));
  const versions = await Promise.all([...programs, ...lentFiles].map((path) => describeFile(path).catch(() => null)));
  return JSON.stringify([setup, lend, versions]);
}

/** Changes when a program is added to a folder of the PATH, or when the user edits the settings in `configFile`. */
export async function fingerprintTools(configFile: string): Promise<string> {
  const paths = [configFile, ...(process.env.PATH ?? '').split(delimiter)];
  return JSON.stringify(await Promise.all(paths.map((path) => describeFile(path).catch(() => null))));
}

async function describeFile(path: string | null): Promise<string | null> {
  if (path === null) return null;
  const { size, mtimeMs } = statSync(path);
  return `${realpathSync.native(path)} ${size} ${mtimeMs}`;
}
