import { existsSync } from 'node:fs';
import { mkdir, symlink } from 'node:fs/promises';
import { machine } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { codeOf } from '../../../base/retry.ts';
import { isLinux } from '../../../base/systems/linux.ts';
import { findExecutable } from '../../../sandbox/processes/search-path.ts';
import type { Variables } from '../../pipeline.ts';
import type { Tool } from '../../read/tools/table.ts';

/** What a command needs to run some tools. */
export interface Activation {
  readonly binFolders: readonly string[];
  readonly variables: Variables;
  readonly readablePaths: readonly string[];
}

type Link = readonly [name: string, target: string];

export const homeVariableOf = ({ home }: Tool, folder: string): Variables => (home ? { [home.variable]: folder } : {});

/** Makes an installed package usable without conda's activation scripts, which expect a prefix that they may write to. */
export async function activate(tool: Tool, prefix: string): Promise<Activation> {
  const bin = join(prefix, 'bin');
  const linksDir = join(prefix, 'links');
  const programLinks = (tool.onlyPrograms ?? []).map((name): Link => [name, join(bin, name)]);
  const links = [...programLinks, ...(tool.callsCompilers ? await findCompilerLinks() : [])];
  await createLinks(linksDir, links);
  await createLinks(
    prefix,
    Object.entries(tool.links ?? {}).map(([name, target]) => [name, join(prefix, target)]),
  );
  // Java 8 lies directly in its package.
  const home = [join(prefix, tool.home?.inPackage ?? '')].find(existsSync) ?? prefix;
  return {
    binFolders: [...(tool.onlyPrograms ? [] : [bin]), ...(links.length === 0 ? [] : [linksDir])],
    variables: { ...homeVariableOf(tool, home), ...tool.variables?.(prefix) },
    readablePaths: [prefix],
  };
}

export async function createLinks(folder: string, links: readonly Link[]): Promise<void> {
  for (const [name, target] of links) {
    if (existsSync(join(folder, name)) || !existsSync(target)) continue;
    await mkdir(dirname(join(folder, name)), { recursive: true });
    // Another task may be faster.
    await symlink(target, join(folder, name)).catch((error) => codeOf(error) === 'EEXIST' || Promise.reject(error));
  }
}

const compilerPrograms = [
  'cc',
  'c++',
  'cpp',
  'gcc',
  'g++',
  'ar',
  'gcc-ar',
  'ranlib',
  'gcc-ranlib',
  'nm',
  'ld',
  'as',
  'strip',
  'pkg-config',
];

/** Gives the PC's compilers the names of conda's, which are large, and would not find the PC's libraries. */
async function findCompilerLinks(): Promise<readonly Link[]> {
  if (!isLinux) return [];
  const folders = (process.env.PATH ?? '').split(delimiter);
  const files = await Promise.all(compilerPrograms.map((name) => findExecutable(folders, name)));
  return compilerPrograms.flatMap((name, index): readonly Link[] =>
    files[index] ? [[`${machine()}-conda-linux-gnu-${name}`, files[index]]] : [],
  );
}
