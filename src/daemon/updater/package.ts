import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { failedError, usageError } from '../../base/exit.ts';
import { syncToDisk } from '../../base/files/atomic.ts';
import { hashFile } from '../../base/files/inspect.ts';
import { cleanUp } from '../../base/files/remove.ts';
import { lastLine } from '../../base/lines.ts';
import { parseJson } from '../../base/parse-json.ts';
import { findNodeExecutable } from '../../base/processes/node-executable.ts';
import { run } from '../../base/processes/run.ts';
import type { Home } from '../../peer/home/home.ts';
import { cliPathOf, type VersionChoice } from './version-choice.ts';

/** Maximum size of a package tarball. The real package is about 4 MB. */
export const maxPackageBytes = 64 * 1024 ** 2;
/** Timeout for each external command, such as `tar`. Generous enough for a slow PC. */
const commandTimeoutMs = 60_000;

/** A runnable version of issue-mesh. */
export interface PackageVersion {
  /** The SHA-256 of the package tarball. */
  readonly hash: string;
  readonly version: string;
}

/** An earlier version could misread the store, and for example run a task without its plan. */
const oldestVersion = '0.14.0';

const packageJsonSchema = z.object({ name: z.literal('issue-mesh'), version: z.string().max(50) });

export const tarballPathOf = ({ programs }: Pick<Home, 'programs'>, hash: string): string =>
  join(programs, hash, 'package.tgz');

/**
 * Returns a package's version and hash without running any of its code.
 * @throws CliError if the file is not a usable issue-mesh package.
 */
export async function inspectPackage(tarball: string): Promise<PackageVersion> {
  if ((await stat(tarball)).size > maxPackageBytes)
    throw usageError(`${tarball} has more than ${maxPackageBytes / 1024 ** 2} MiB`);
  const { stdout } = await run('tar', ['-xzOf', tarball, 'package/package.json'], { timeoutMs: commandTimeoutMs });
  const packageJson = packageJsonSchema.safeParse(parseJson(stdout)).data;
  if (packageJson === undefined)
    throw usageError('this is not a package of issue-mesh: `npm pack` in its checkout makes one');
  if (packageJson.version.localeCompare(oldestVersion, 'en', { numeric: true }) < 0)
    throw usageError(
      `version ${packageJson.version} could misread this PC's tasks: use a package of ${oldestVersion} or later`,
    );
  return { hash: await hashFile(tarball), version: packageJson.version };
}

/**
 * Unpacks a package into the state folder, and checks that it runs with this PC's Node. Deletes all other unpacked
 * versions, except the active version, the version on trial and the rollback version.
 * @throws CliError if the package is invalid or does not run.
 */
export async function addVersion(
  home: Home,
  tarball: string,
  { current, trial, probation }: VersionChoice,
): Promise<PackageVersion> {
  const packageVersion = await inspectPackage(tarball);
  const hashesInUse = [packageVersion.hash, current, trial?.program, probation?.previous];
  await mkdir(home.programs, { recursive: true, mode: 0o700 });
  for (const name of await readdir(home.programs))
    if (/^[0-9a-f]{64}/.test(name) && !hashesInUse.includes(name)) await cleanUp(join(home.programs, name));
  if (!existsSync(join(home.programs, packageVersion.hash))) await unpack(home, tarball, packageVersion);
  return packageVersion;
}

async function unpack(home: Home, tarball: string, { hash, version }: PackageVersion): Promise<void> {
  const stagingName = `${hash}.new`;
  const stagingFolder = join(home.programs, stagingName);
  try {
    await mkdir(stagingFolder, { mode: 0o700 });
    await copyFile(tarball, tarballPathOf(home, stagingName));
    await runOrThrow(['tar', '-xzf', 'package.tgz'], stagingFolder, `${tarball} is not an npm package`);
    const reportedVersion = await runOrThrow(
      [findNodeExecutable(), cliPathOf(home, stagingName), '--version'],
      stagingFolder,
      `version ${version} does not start`,
    );
    if (reportedVersion !== version)
      throw usageError(`the package says that it is version ${version}, and its program ${reportedVersion}`);
    // Flush to disk before the rename, so a partially written version never replaces a working one.
    await run('sync', [], { timeoutMs: commandTimeoutMs });
    await rename(stagingFolder, join(home.programs, hash));
    await syncToDisk(home.programs);
  } finally {
    await cleanUp(stagingFolder);
  }
}

/**
 * Runs a command and returns its stdout.
 * @throws CliError with the last line of stderr.
 */
async function runOrThrow(command: readonly string[], cwd: string, errorPrefix: string): Promise<string> {
  const [file = '', ...args] = command;
  const { failed, stdout, stderr, reason } = await run(file, args, { cwd, timeoutMs: commandTimeoutMs });
  if (!failed) return stdout;
  throw failedError(`${errorPrefix}: ${lastLine(stderr) || reason}`);
}
