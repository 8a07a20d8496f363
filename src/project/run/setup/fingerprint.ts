import { realpathSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter } from 'node:path';
import type { GitIdentity } from '../../../git/commit/commit.ts';
import { readNpmPermissions } from '../../../sandbox/files/registry-settings.ts';
import { findExecutable } from '../../../sandbox/processes/search-path.ts';
import type { ProjectSettings } from '../../settings.ts';
import { recordFormat } from './record.ts';

/**
 * Describes what a setup depends on outside the repository. Native modules and virtual environments work only with the
 * interpreter that they were built for. A setup may also copy from a lent file, so its result must not outlive that.
 * The clone's git config has the identity. npm's version and permissions decide which install scripts have run.
 */
export async function fingerprintSetup(
  { setup, lend }: ProjectSettings,
  sandboxName: string | null,
  { name, email }: GitIdentity,
): Promise<string> {
  const searchPath = (process.env.PATH ?? '').split(delimiter);
  const programs = await Promise.all(
    ['node', 'npm', 'python3', 'ruby'].map((name) => findExecutable(searchPath, name)),
  );
  const lentFiles = Object.values(lend).map((path) => path.replace(/^~(?=\/)/, homedir()));
  const versions = await Promise.all([...programs, ...lentFiles].map((path) => describeFile(path).catch(() => null)));
  const npmPermissions = await readNpmPermissions(homedir(), process.env);
  return JSON.stringify([recordFormat, sandboxName, name, email, setup, lend, versions, npmPermissions]);
}

/** Changes when a program is added to a folder of the PATH, or when the user edits `configFile` or npm's permissions. */
export async function fingerprintTools(configFile: string): Promise<string> {
  const paths = [configFile, ...(process.env.PATH ?? '').split(delimiter)];
  // What the checks have remembered under an older format came from warm builds.
  const versions = await Promise.all(paths.map((path) => describeFile(path).catch(() => null)));
  return JSON.stringify([recordFormat, versions, await readNpmPermissions(homedir(), process.env)]);
}

async function describeFile(path: string | null): Promise<string | null> {
  if (path === null) return null;
  const { size, mtimeMs } = statSync(path);
  return `${realpathSync.native(path)} ${size} ${mtimeMs}`;
}
