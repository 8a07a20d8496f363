import { open, realpath, stat } from 'node:fs/promises';
import { basename, delimiter, dirname, join } from 'node:path';
import { run } from '../../../base/run.ts';
import { isProgram, programIn } from '../../../sandbox/processes/search-path.ts';
import type { Unusable } from '../executor.ts';
import type { Product } from './version.ts';

/** An agent's CLI as installed on this PC. */
export interface AgentProgram {
  /** An absolute path without symbolic links. */
  readonly file: string;
  /** Absolute paths that the CLI needs to run: its own folder and, for a script, its package and Node. */
  readonly readable: readonly string[];
}

/** Where to look for a CLI. */
export interface ProgramPlace {
  /** The file that a person has chosen; null to search the PATH. */
  readonly path: string | null;
  readonly searchPath: string;
}

export async function findProgram(
  { name, program, variable, install }: Product,
  { path, searchPath }: ProgramPlace,
): Promise<AgentProgram | Unusable> {
  const found = path ?? (await programIn(searchPath.split(delimiter), program));
  const file = found === null ? null : await programBehind(found, program, searchPath);
  if (file === null || !(await isProgram(file))) {
    const problem = path === null ? `no \`${program}\` on the PATH` : `no program at ${variable}=${path}`;
    return { problem, fixes: [`install ${name}`], how: install };
  }
  return { file, readable: [dirname(file), ...(await scriptPlaces(file, searchPath))] };
}

/**
 * Version managers put links and scripts on the PATH that choose a version by the folder and settings of their caller. In
 * a clone that may be another one than the person's, or none. So the manager is asked for the program itself. Null if
 * there is none.
 */
async function programBehind(found: string, program: string, searchPath: string): Promise<string | null> {
  const file = await realpath(found).catch(() => null);
  if (file === null || !(await isProgram(file))) return null;
  const manager = await managerOf(file, searchPath);
  if (manager === null) return file;
  // Otherwise mise may ask the network for newer versions.
  const env = { ...process.env, PATH: searchPath, MISE_OFFLINE: '1' };
  const { failed, stdout } = await run(manager, ['which', program], { cwd: dirname(found), env });
  return failed ? null : realpath(stdout.trim()).catch(() => null);
}

/** The version manager that a link leads to, or that a script calls; null for a program. */
async function managerOf(file: string, searchPath: string): Promise<string | null> {
  if (basename(file) === 'mise') return file;
  if (basename(file) === 'volta-shim') return join(dirname(file), 'volta');
  return /^# asdf-plugin: /m.test(await beginning(file)) ? programIn(searchPath.split(delimiter), 'asdf') : null;
}

/** Most installations are a single binary. A script also needs the rest of its package and its interpreter. */
async function scriptPlaces(file: string, searchPath: string): Promise<readonly string[]> {
  const [, interpreter] = /^#!\S*?([\w.-]+)(?:\s+([\w.-]+))?\s*\n/.exec(await beginning(file)) ?? [];
  if (interpreter === undefined) return [];
  const node = await programIn(searchPath.split(delimiter), 'node');
  const places = [await packageOf(dirname(file)), node, node === null ? null : await realpath(node)];
  return places.filter((place) => place !== null);
}

async function beginning(file: string): Promise<string> {
  const handle = await open(file);
  try {
    const { buffer, bytesRead } = await handle.read({ buffer: Buffer.alloc(256), position: 0 });
    return buffer.toString('latin1', 0, bytesRead);
  } finally {
    await handle.close();
  }
}

async function packageOf(folder: string): Promise<string | null> {
  const isThere = await stat(join(folder, 'package.json')).catch(() => null);
  if (isThere !== null) return folder;
  return dirname(folder) === folder ? null : packageOf(dirname(folder));
}
