import { existsSync, statSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import { run } from '../../base/run.ts';
import type { Context } from '../context.ts';

/** Generous, because npm may have to build a checkout first. */
const packTimeoutMs = 600_000;

/**
 * Resolves `source` (a file, a folder or an npm registry version) to the path of a tarball. `folder` is an empty folder
 * for npm's output.
 * @throws CliError
 */
export async function resolveTarball(context: Context, source: string, folder: string): Promise<string> {
  const path = resolve(context.cwd, source);
  if (/^(?:@[\w.-]+\/)?[\w.-]+@[\w.^~-]+$/.test(source) && !existsSync(path)) return npmPack(context, [source], folder);
  if (!existsSync(path)) throw usageError(`there is no file or folder ${path}: name a package of issue-mesh`);
  if (statSync(path).isFile()) return path;
  if (!statSync(path).isDirectory()) throw usageError(`${path} is not a regular file: name a package of issue-mesh`);
  // A checkout needs its build scripts. An unpacked package is already built, and cannot be built again.
  return npmPack(context, existsSync(join(path, 'src', 'cli.ts')) ? [path] : ['--ignore-scripts', path], folder);
}

async function npmPack({ env, cwd }: Context, args: readonly string[], folder: string): Promise<string> {
  // Disable retries: with them, npm keeps the user waiting for over a minute before it reports a network failure.
  const npmArgs = ['pack', '--fetch-retries=0', '--pack-destination', folder, ...args];
  const { failed, stderr, reason } = await run('npm', npmArgs, { cwd, env, timeoutMs: packTimeoutMs });
  // Find the tarball on disk, because npm's output differs between versions.
  const file = (await readdir(folder)).find((name) => name.endsWith('.tgz'));
  if (!failed && file !== undefined) return join(folder, file);
  const npmError = /^npm error (?!(?:code|errno|syscall) )(?:notarget |network )?(.+)/m.exec(stderr)?.[1] ?? reason;
  throw new CliError(
    ExitCodes.failed,
    `npm cannot get ${args.at(-1)} (${npmError}): name the file of a package instead`,
  );
}
