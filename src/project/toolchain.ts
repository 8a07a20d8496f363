import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { run } from '../base/run.ts';
import type { Obstacle } from '../protocol/causes.ts';
import { findExecutable, isExecutable } from '../sandbox/processes/search-path.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import type { Tree } from './tree.ts';

/** The locally installed language versions that a repository pins, for example in `.nvmrc`. */
export interface Toolchain {
  /** Folders to prepend to PATH. */
  readonly folders: readonly string[];
  readonly missing: Obstacle | null;
}

interface Language {
  readonly program: string;
  /** Version files, each of which contains only a version. */
  readonly files: readonly string[];
  /** Regex alternatives for the language's name in `.tool-versions`. */
  readonly tools: string;
  /** Version manager folders, relative to the home folder, with one subfolder per version. */
  readonly installRoots: readonly string[];
}

const languages: readonly Language[] = [
  {
    program: 'node',
    files: ['.nvmrc', '.node-version'],
    tools: 'node|nodejs',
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
    program: 'python3',
    files: ['.python-version'],
    tools: 'python',
    installRoots: [
      '.pyenv/versions',
      '.local/share/mise/installs/python',
      '.asdf/installs/python',
      '.local/share/uv/python',
    ],
  },
  {
    program: 'ruby',
    files: ['.ruby-version'],
    tools: 'ruby',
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
 * Extracts the version from text such as `v24.1`, `ruby-3.3.0` or `cpython-3.12.4-linux`. An alias like `lts/*` has
 * none.
 */
const parseVersion = (text: string): string | undefined =>
  /^(?:[a-z]+[- ])?v?(\d+(?:\.\d+){0,2})/i.exec(text.trim())?.[1];

/** Finds the pinned versions. Earlier trees win, so pass the task's folder before the repository root. */
export async function findToolchain(trees: readonly Tree[], home = homedir()): Promise<Toolchain> {
  const folders: string[] = [];
  let missing: Obstacle | null = null;
  for (const language of languages) {
    const pinnedVersion = await readPinnedVersion(language, trees);
    if (pinnedVersion === undefined) continue;
    const folder = await findInstalledBinFolder(language, pinnedVersion, home);
    if (folder !== null) folders.push(folder);
    else if (!(await isDefaultCompatible(language, pinnedVersion)))
      missing ??= { code: 'missing-version', subject: `${language.program} ${pinnedVersion}` };
  }
  return { folders, missing };
}

async function readPinnedVersion({ files, tools }: Language, trees: readonly Tree[]): Promise<string | undefined> {
  for (const tree of trees) {
    const toolVersionsEntry =
      new RegExp(`^(?:${tools})[ \\t]+(\\S+)`, 'm').exec(await tree.read('.tool-versions'))?.[1] ?? '';
    const texts = [...(await Promise.all(files.map((name) => tree.read(name)))), toolVersionsEntry];
    const version = texts.map(parseVersion).find((candidate) => candidate !== undefined);
    if (version !== undefined) return version;
  }
  return undefined;
}

const matchesVersion = (version: string | undefined, pinnedVersion: string): boolean =>
  `${version}.`.startsWith(`${pinnedVersion}.`);

/** Returns the bin folder of the newest matching installed version, or null. */
async function findInstalledBinFolder(
  { program, installRoots }: Language,
  pinnedVersion: string,
  home: string,
): Promise<string | null> {
  for (const parent of installRoots.map((name) => join(home, name))) {
    const names = (await readdir(parent).catch(() => [])).filter((name) =>
      matchesVersion(parseVersion(name), pinnedVersion),
    );
    const newestFirst = names.toSorted((a, b) => b.localeCompare(a, 'en', { numeric: true }));
    for (const folder of newestFirst.flatMap((name) => [
      join(parent, name, 'bin'),
      join(parent, name, 'installation', 'bin'),
    ]))
      if (await isExecutable(join(folder, program))) return folder;
  }
  return null;
}

/** Whether the executable on PATH is close enough: same major version for Node, same major and minor otherwise. */
async function isDefaultCompatible({ program }: Language, pinnedVersion: string): Promise<boolean> {
  const { stdout } = await run(program, ['--version'], { cwd: '/' });
  return matchesVersion(parseVersion(stdout), pinnedVersion.split('.', program === 'node' ? 1 : 2).join('.'));
}

/** Wraps a sandbox so that the toolchain comes first on the PATH of every command. */
export function withToolchain(sandbox: Sandbox, { folders }: Toolchain): Sandbox {
  if (folders.length === 0) return sandbox;
  return {
    name: sandbox.name,
    isInPlace: sandbox.isInPlace === true,
    confine: async (command, needs, places) => {
      const { PATH = '' } = command.env;
      // Run Node scripts with the default Node: the agent's CLI may not work on the repository's older version.
      const isScript = (await readFileHead(command.file, 32)).startsWith('#!/usr/bin/env node');
      const node = isScript ? await findExecutable(PATH.split(delimiter), 'node') : null;
      const launchOverride = node === null ? {} : { file: node, args: [command.file, ...command.args] };
      const env = { ...command.env, PATH: [...folders, PATH].join(delimiter) };
      return sandbox.confine({ ...command, ...launchOverride, env }, needs, places);
    },
    toSandboxPath: (path, places) => sandbox.toSandboxPath(path, places),
    blockedHosts: () => sandbox.blockedHosts(),
    close: () => sandbox.close(),
  };
}

async function readFileHead(path: string, bytes: number): Promise<string> {
  return text(createReadStream(path, { end: bytes - 1 })).catch(() => '');
}
