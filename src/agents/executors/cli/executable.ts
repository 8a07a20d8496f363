import { realpath, stat } from 'node:fs/promises';
import { basename, delimiter, dirname, join } from 'node:path';
import { readFileHead } from '../../../base/files/inspect.ts';
import { run } from '../../../base/processes/run.ts';
import { findExecutable, isExecutable } from '../../../sandbox/processes/search-path.ts';
import type { UnusableReason } from '../executor.ts';
import type { CliProduct } from './version.ts';

export interface AgentExecutable {
  /** An absolute path without symbolic links. */
  readonly file: string;
  /**
   * The absolute paths that the sandbox must let the CLI read. Includes the CLI's folder. For a script, also includes
   * its package folder and the Node executable.
   */
  readonly readablePaths: readonly string[];
}

export interface ExecutableLocation {
  /** The executable that the user has configured, or null to search the PATH. */
  readonly path: string | null;
  readonly searchPath: string;
}

export async function findAgentExecutable(
  { name, executableName, pathVariable, installCommand }: CliProduct,
  { path, searchPath }: ExecutableLocation,
): Promise<AgentExecutable | UnusableReason> {
  const candidate = path ?? (await findExecutable(searchPath.split(delimiter), executableName));
  const file = candidate === null ? null : await resolveShim(candidate, executableName, searchPath);
  if (file === null || !(await isExecutable(file))) {
    const problem = path === null ? `no \`${executableName}\` on the PATH` : `no program at ${pathVariable}=${path}`;
    return { problem, fixes: [`install ${name}`], fixCommand: installCommand };
  }
  return { file, readablePaths: [dirname(file), ...(await findScriptPaths(file, searchPath))] };
}

/**
 * Resolves symlinks and version manager shims (mise, Volta, asdf) to the real executable. Returns null if there is
 * none. A shim picks a version by the working directory, so inside a clone it might not run the version that the user
 * normally runs.
 */
async function resolveShim(candidate: string, executableName: string, searchPath: string): Promise<string | null> {
  const file = await realpath(candidate).catch(() => null);
  if (file === null || !(await isExecutable(file))) return null;
  const manager = await findVersionManager(file, searchPath);
  if (manager === null) return file;
  // Without MISE_OFFLINE, mise may check the network for newer versions.
  const env = { ...process.env, PATH: searchPath, MISE_OFFLINE: '1' };
  const { failed, stdout } = await run(manager, ['which', executableName], { cwd: dirname(candidate), env });
  return failed ? null : realpath(stdout.trim()).catch(() => null);
}

/** Returns the version manager behind a shim, or null if `file` is not a shim. */
async function findVersionManager(file: string, searchPath: string): Promise<string | null> {
  if (basename(file) === 'mise') return file;
  if (basename(file) === 'volta-shim') return join(dirname(file), 'volta');
  return /^# asdf-plugin: /m.test(await readFileHead(file))
    ? findExecutable(searchPath.split(delimiter), 'asdf')
    : null;
}

/** Returns the extra paths that a script needs: its package and its interpreter. Returns none for a binary. */
async function findScriptPaths(file: string, searchPath: string): Promise<readonly string[]> {
  const [, interpreter] = /^#!\S*?([\w.-]+)(?:\s+([\w.-]+))?\s*\n/.exec(await readFileHead(file)) ?? [];
  if (interpreter === undefined) return [];
  const node = await findExecutable(searchPath.split(delimiter), 'node');
  const paths = [await findPackageRoot(dirname(file)), node, node === null ? null : await realpath(node)];
  return paths.filter((path) => path !== null);
}

async function findPackageRoot(folder: string): Promise<string | null> {
  const manifestStats = await stat(join(folder, 'package.json')).catch(() => null);
  if (manifestStats !== null) return folder;
  return dirname(folder) === folder ? null : findPackageRoot(dirname(folder));
}
