import { existsSync, statSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { failedError, usageError } from '../../base/exit.ts';
import { run } from '../../base/processes/run.ts';
import type { Context } from '../context.ts';

/** Timeout for `npm pack`. It is long because npm may have to build a source checkout first. */
const packTimeoutMs = 600_000;

/**
 * Resolves `source` (a file, a folder or an npm registry version) to the path of a tarball. `outputFolder` must be
 * empty.
 * @throws CliError
 */
export async function resolveTarball(context: Context, source: string, outputFolder: string): Promise<string> {
  const path = resolve(context.cwd, source);
  if (/^(?:@[\w.-]+\/)?[\w.-]+@[\w.^~-]+$/.test(source) && !existsSync(path))
    return npmPack(context, [source], outputFolder);
  if (!existsSync(path)) throw usageError(`there is no file or folder ${path}: pass the path of an issue-mesh package`);
  if (statSync(path).isFile()) return path;
  if (!statSync(path).isDirectory())
    throw usageError(`${path} is not a regular file: pass the path of an issue-mesh package`);
  // Run npm's scripts only for a source checkout, which must be built. An unpacked package is already built and has no
  // sources.
  return npmPack(context, existsSync(join(path, 'src', 'cli.ts')) ? [path] : ['--ignore-scripts', path], outputFolder);
}

async function npmPack({ env, cwd }: Context, args: readonly string[], outputFolder: string): Promise<string> {
  // Disable retries: with them, npm keeps the user waiting for over a minute before it reports a network failure.
  const npmArgs = ['pack', '--fetch-retries=0', '--pack-destination', outputFolder, ...args];
  const { failed, stderr, reason } = await run('npm', npmArgs, { cwd, env, timeoutMs: packTimeoutMs });
  // Find the tarball on disk, because npm's output differs between versions.
  const file = (await readdir(outputFolder)).find((name) => name.endsWith('.tgz'));
  if (!failed && file !== undefined) return join(outputFolder, file);
  const npmError = /^npm error (?!(?:code|errno|syscall) )(?:notarget |network )?(.+)/m.exec(stderr)?.[1] ?? reason;
  throw failedError(`npm cannot get ${args.at(-1)} (${npmError}): pass the path of a package file instead`);
}
