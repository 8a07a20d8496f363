import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { run } from '../base/run.ts';
import type { Obstacle } from '../protocol/causes.ts';
import { isProgram, programIn } from '../sandbox/processes/search-path.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import type { Tree } from './tree.ts';

/** The versions of languages that a repository names, as far as this PC has them. */
export interface Toolchain {
  /** They come first on PATH. */
  readonly folders: readonly string[];
  readonly missing: Obstacle | null;
}

interface Language {
  readonly program: string;
  /** Each contains only a version. */
  readonly files: readonly string[];
  /** Its names in `.tool-versions`. */
  readonly tools: string;
  /** Folders in a home with one installation for each version. */
  readonly installs: readonly string[];
}

const languages: readonly Language[] = [
  {
    program: 'node',
    files: ['.nvmrc', '.node-version'],
    tools: 'node|nodejs',
    installs: [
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
    installs: [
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
    installs: ['.rbenv/versions', '.rubies', '.rvm/rubies', '.local/share/mise/installs/ruby', '.asdf/installs/ruby'],
  },
];

/** `v24.1`, `ruby-3.3.0`, `cpython-3.12.4-linux`. An alias such as `lts/*` has none. */
const versionIn = (text: string): string | undefined => /^(?:[a-z]+[- ])?v?(\d+(?:\.\d+){0,2})/i.exec(text.trim())?.[1];

/** The task's folder decides before the top of the repository. */
export async function toolchainFor(trees: readonly Tree[], home = homedir()): Promise<Toolchain> {
  const folders: string[] = [];
  let missing: Obstacle | null = null;
  for (const language of languages) {
    const wanted = await namedVersion(language, trees);
    if (wanted === undefined) continue;
    const folder = await installed(language, wanted, home);
    if (folder !== null) folders.push(folder);
    else if (!(await isUsual(language, wanted)))
      missing ??= { code: 'missing-version', subject: `${language.program} ${wanted}` };
  }
  return { folders, missing };
}

async function namedVersion({ files, tools }: Language, trees: readonly Tree[]): Promise<string | undefined> {
  for (const tree of trees) {
    const listed = new RegExp(`^(?:${tools})[ \\t]+(\\S+)`, 'm').exec(await tree.read('.tool-versions'))?.[1] ?? '';
    const texts = [...(await Promise.all(files.map((name) => tree.read(name)))), listed];
    const version = texts.map(versionIn).find((one) => one !== undefined);
    if (version !== undefined) return version;
  }
  return undefined;
}

const fits = (version: string | undefined, wanted: string): boolean => `${version}.`.startsWith(`${wanted}.`);

/** The folder with the programs of the newest version that fits. */
async function installed({ program, installs }: Language, wanted: string, home: string): Promise<string | null> {
  for (const parent of installs.map((name) => join(home, name))) {
    const names = (await readdir(parent).catch(() => [])).filter((name) => fits(versionIn(name), wanted));
    const newestFirst = names.toSorted((a, b) => b.localeCompare(a, 'en', { numeric: true }));
    for (const folder of newestFirst.flatMap((name) => [
      join(parent, name, 'bin'),
      join(parent, name, 'installation', 'bin'),
    ]))
      if (await isProgram(join(folder, program))) return folder;
  }
  return null;
}

/** Whether the program on PATH is near enough: only the last part of a full version may differ, for Node the last two. */
async function isUsual({ program }: Language, wanted: string): Promise<boolean> {
  const { stdout } = await run(program, ['--version'], { cwd: '/' });
  return fits(versionIn(stdout), wanted.split('.', program === 'node' ? 1 : 2).join('.'));
}

/** Puts the toolchain first on the PATH of every command. */
export function withToolchain(sandbox: Sandbox, { folders }: Toolchain): Sandbox {
  if (folders.length === 0) return sandbox;
  return {
    name: sandbox.name,
    isInPlace: sandbox.isInPlace === true,
    confine: async (command, needs, places) => {
      const { PATH = '' } = command.env;
      // An agent's own program may be a script that cannot run on an old Node of the repository.
      const isScript = (await readStart(command.file, 32)).startsWith('#!/usr/bin/env node');
      const node = isScript ? await programIn(PATH.split(delimiter), 'node') : null;
      const line = node === null ? {} : { file: node, args: [command.file, ...command.args] };
      const env = { ...command.env, PATH: [...folders, PATH].join(delimiter) };
      return sandbox.confine({ ...command, ...line, env }, needs, places);
    },
    pathOf: (path, places) => sandbox.pathOf(path, places),
    blockedHosts: () => sandbox.blockedHosts(),
    close: () => sandbox.close(),
  };
}

async function readStart(path: string, bytes: number): Promise<string> {
  return text(createReadStream(path, { end: bytes - 1 })).catch(() => '');
}
