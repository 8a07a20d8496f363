import { readdir } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { readFileHead } from '../base/files/inspect.ts';
import { run } from '../base/run.ts';
import type { Tree } from '../ecosystems/tree.ts';
import type { Obstacle } from '../protocol/causes.ts';
import { findExecutable, isExecutable } from '../sandbox/processes/search-path.ts';
import { type Sandbox, withConfine } from '../sandbox/sandbox.ts';

/** The local installations of the language versions that a repository pins, for example in `.nvmrc`. */
export interface Toolchain {
  readonly binFolders: readonly string[];
  /** The pinned versions that are not installed, by the name of their ecosystem. */
  readonly missingVersions: ReadonlyMap<string, Obstacle>;
}

interface Language {
  readonly ecosystem: string;
  readonly executable: string;
  readonly versionFiles: readonly string[];
  /** Regex alternatives for the language's name in `.tool-versions`. */
  readonly toolNamePattern: string;
  /** Version manager folders, relative to the home folder, with one subfolder per version. */
  readonly installRoots: readonly string[];
}

const languages: readonly Language[] = [
  {
    ecosystem: 'JavaScript',
    executable: 'node',
    versionFiles: ['.nvmrc', '.node-version'],
    toolNamePattern: 'node|nodejs',
    installRoots: [
      '.nvm/versions/node',
      '.local/share/fnm/node-versions',
      '.local/share/mise/installs/node',
      '.asdf/installs/nodejs',
      '.nodenv/versions',
      '.volta/tools/image/node',
    ],
  },
  {
    ecosystem: 'Python',
    executable: 'python3',
    versionFiles: ['.python-version'],
    toolNamePattern: 'python',
    installRoots: [
      '.pyenv/versions',
      '.local/share/mise/installs/python',
      '.asdf/installs/python',
      '.local/share/uv/python',
    ],
  },
  {
    ecosystem: 'Ruby',
    executable: 'ruby',
    versionFiles: ['.ruby-version'],
    toolNamePattern: 'ruby',
    installRoots: [
      '.rbenv/versions',
      '.rubies',
      '.rvm/rubies',
      '.local/share/mise/installs/ruby',
      '.asdf/installs/ruby',
    ],
  },
];

/**
 * Extracts the version from text such as `v24.1`, `ruby-3.3.0` or `cpython-3.12.4-linux`. Returns undefined for an
 * alias such as `lts/*`.
 */
const parseVersion = (text: string): string | undefined =>
  /^(?:[a-z]+[- ])?v?(\d+(?:\.\d+){0,2})/i.exec(text.trim())?.[1];

/**
 * Finds the installations of the pinned versions. The first tree that pins a language wins, so pass the task's folder
 * before the repository root.
 */
export async function findToolchain(trees: readonly Tree[], home = homedir()): Promise<Toolchain> {
  const folders: string[] = [];
  const missingVersions = new Map<string, Obstacle>();
  for (const language of languages) {
    const { ecosystem, executable } = language;
    const pinnedVersion = await readPinnedVersion(language, trees);
    if (pinnedVersion === undefined) continue;
    const folder = await findInstalledBinFolder(language, pinnedVersion, home);
    if (folder !== null) folders.push(folder);
    else if (!(await isPathVersionCompatible(language, pinnedVersion)))
      missingVersions.set(ecosystem, { code: 'missing-version', subject: `${executable} ${pinnedVersion}` });
  }
  return { binFolders: folders, missingVersions };
}

async function readPinnedVersion(
  { versionFiles, toolNamePattern }: Language,
  trees: readonly Tree[],
): Promise<string | undefined> {
  for (const tree of trees) {
    const toolVersionsEntry =
      new RegExp(`^(?:${toolNamePattern})[ \\t]+(\\S+)`, 'm').exec(await tree.read('.tool-versions'))?.[1] ?? '';
    const texts = [...(await Promise.all(versionFiles.map((name) => tree.read(name)))), toolVersionsEntry];
    const version = texts.map(parseVersion).find((candidate) => candidate !== undefined);
    if (version !== undefined) return version;
  }
  return undefined;
}

const matchesVersion = (version: string | undefined, pinnedVersion: string): boolean =>
  `${version}.`.startsWith(`${pinnedVersion}.`);

/** Returns the bin folder of the newest matching installed version, or null. */
async function findInstalledBinFolder(
  { executable, installRoots }: Language,
  pinnedVersion: string,
  home: string,
): Promise<string | null> {
  for (const installRoot of installRoots.map((name) => join(home, name))) {
    const names = (await readdir(installRoot).catch(() => [])).filter((name) =>
      matchesVersion(parseVersion(name), pinnedVersion),
    );
    const newestFirst = names.toSorted((a, b) => b.localeCompare(a, 'en', { numeric: true }));
    for (const folder of newestFirst.flatMap((name) => [
      join(installRoot, name, 'bin'),
      join(installRoot, name, 'installation', 'bin'),
    ]))
      if (await isExecutable(join(folder, executable))) return folder;
  }
  return null;
}

/**
 * Whether the version on PATH is compatible with the pinned version. Node must match the major version; other languages
 * must match major and minor.
 */
async function isPathVersionCompatible({ executable }: Language, pinnedVersion: string): Promise<boolean> {
  const { stdout } = await run(executable, ['--version'], { cwd: '/' });
  return matchesVersion(parseVersion(stdout), pinnedVersion.split('.', executable === 'node' ? 1 : 2).join('.'));
}

/** Wraps a sandbox so that the toolchain comes first on the PATH of every command. */
export function withToolchain(sandbox: Sandbox, { binFolders }: Toolchain): Sandbox {
  if (binFolders.length === 0) return sandbox;
  return withConfine(sandbox, async (command, needs, paths) => {
    const { PATH = '' } = command.env;
    // Run Node scripts with the default Node: the agent's CLI may not work on the repository's older version.
    const isNodeScript = (await readFileHead(command.file)).startsWith('#!/usr/bin/env node');
    const node = isNodeScript ? await findExecutable(PATH.split(delimiter), 'node') : null;
    const launchOverride = node === null ? {} : { file: node, args: [command.file, ...command.args] };
    const env = { ...command.env, PATH: [...binFolders, PATH].join(delimiter) };
    return sandbox.confine({ ...command, ...launchOverride, env }, needs, paths);
  });
}
