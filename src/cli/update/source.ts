import { existsSync, statSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import { run } from '../../base/run.ts';
import type { Context } from '../context.ts';

/** npm may have to build a checkout first. */
const patienceMs = 600_000;

/**
 * The package that a person names: a file, a folder, or a version in the npm registry. `folder` is empty, and npm may
 * put the package there. Returns the path of a tarball.
 * @throws CliError
 */
export async function tarballOf(context: Context, source: string, folder: string): Promise<string> {
  const path = resolve(context.cwd, source);
  if (/^(?:@[\w.-]+\/)?[\w.-]+@[\w.^~-]+$/.test(source) && !existsSync(path)) return packed(context, [source], folder);
  if (!existsSync(path)) throw usageError(`there is no file or folder ${path}: name a package of issue-mesh`);
  if (statSync(path).isFile()) return path;
  if (!statSync(path).isDirectory()) throw usageError(`${path} is not a regular file: name a package of issue-mesh`);
  // A checkout is built first. A package that was unpacked is ready, and cannot be built.
  return packed(context, existsSync(join(path, 'src', 'cli.ts')) ? [path] : ['--ignore-scripts', path], folder);
}

async function packed({ env, cwd }: Context, args: readonly string[], folder: string): Promise<string> {
  // A person waits for this. With retries, npm takes more than a minute to say that it has no connection.
  const words = ['pack', '--fetch-retries=0', '--pack-destination', folder, ...args];
  const { failed, stderr, reason } = await run('npm', words, { cwd, env, timeoutMs: patienceMs });
  // What npm prints depends on its version.
  const file = (await readdir(folder)).find((name) => name.endsWith('.tgz'));
  if (!failed && file !== undefined) return join(folder, file);
  const why = /^npm error (?!(?:code|errno|syscall) )(?:notarget |network )?(.+)/m.exec(stderr)?.[1] ?? reason;
  throw new CliError(ExitCodes.failed, `npm cannot get ${args.at(-1)} (${why}): name the file of a package instead`);
}
