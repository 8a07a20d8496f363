/** Checks compile the repository's C and C++ from the start. ccache makes that quick, and its keys are the content. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Tree } from '../../../ecosystems/tree.ts';
import { findExecutable } from '../../../sandbox/processes/search-path.ts';
import { type Activation, createLinks } from './activate.ts';
import type { InstallOptions } from './micromamba.ts';
import type { Packages } from './packages.ts';

const compilerNames = ['cc', 'c++', 'gcc', 'g++', 'clang', 'clang++'];

/** Where packages of ccache keep links with the compilers' names: Arch, Debian, Fedora, and Homebrew on Arm and Intel. */
const linkFolders = [
  '/usr/lib/ccache/bin',
  '/usr/lib/ccache',
  '/usr/lib64/ccache',
  '/opt/homebrew/opt/ccache/libexec',
  '/usr/local/opt/ccache/libexec',
];

export const compilesC = (tree: Tree): boolean =>
  tree.pathsMatching(/\.(?:c|cc|cpp|cxx)$/).length > 0 &&
  tree.pathsMatching(/(?:^|\/)(?:CMakeLists\.txt|(?:GNUm|m|M)akefile|meson\.build|configure\.ac)$/).length > 0;

/** Puts ccache before this PC's compilers. Returns null if there is no compiler, or if ccache cannot be had. */
export async function provideCcache(
  packages: Pick<Packages, 'install'>,
  options: InstallOptions,
): Promise<Activation | null> {
  const searchPath = (process.env.PATH ?? '').split(delimiter);
  const files = await Promise.all(compilerNames.map((name) => findExecutable(searchPath, name)));
  const names = compilerNames.filter((_, index) => files[index] !== null);
  if (names.length === 0) return null;
  // The direct mode misses a new header that shadows an old one.
  const variables = { CCACHE_NODIRECT: '1' };
  const ownFolder = linkFolders.find((folder) => names.some((name) => existsSync(join(folder, name))));
  if (ownFolder !== undefined) return { binFolders: [ownFolder], variables, readablePaths: [] };
  try {
    const { prefix } = await packages.install([{ name: 'ccache', range: null }], options);
    const folder = join(prefix, 'links');
    await createLinks(
      folder,
      names.map((name) => [name, join(prefix, 'bin', 'ccache')]),
    );
    return { binFolders: [folder], variables, readablePaths: [prefix] };
  } catch {
    options.signal.throwIfAborted();
    return null;
  }
}
