import { type Dirent, existsSync } from 'node:fs';
import { glob, readdir, realpath, stat } from 'node:fs/promises';
import { basename, delimiter, dirname, isAbsolute, join } from 'node:path';
import { run } from '../../base/run.ts';
import { windowsPaths } from '../../base/systems/wsl.ts';
import { isOfTheSystem } from './system-files.ts';

export interface Tools {
  /** The value of PATH inside the sandbox, with real paths. */
  readonly path: string;
  /** The folders that must be readable for these programs. */
  readonly roots: readonly string[];
}

/**
 * Where version managers and installers keep programs in a home, besides the folders on PATH. These folders contain no
 * settings or credentials.
 */
const toolHomes = [
  ...['.pyenv', '.rbenv', '.nodenv', '.goenv', '.jenv', '.nvm', '.volta', '.asdf', '.sdkman', '.rustup'],
  ...['.rubies', '.rvm/rubies'],
  ...['.local/lib', '.local/share/mise', '.local/share/fnm', '.local/share/pipx'],
  ...['.local/share/uv/python', '.local/share/uv/tools'],
];

/**
 * What tools have downloaded for themselves, one version in each match. The folder around them stays writable, so a tool
 * can add another version.
 */
const downloads = [
  '.cache/node/corepack/v1/*/*',
  '.cache/node/corepack/lastKnownGood.json',
  '.cache/{node-gyp,ms-playwright,Cypress}/*',
  '.cache/puppeteer/*/*',
  '.local/share/pnpm/.tools/*/*',
  '.gradle/wrapper/dists/*/*/gradle-*{[0-9],.ok}',
  '.m2/wrapper/dists/*',
  '.mix/archives/*',
];

/** Each names the folder of a toolchain. */
const toolVariables = ['JAVA_HOME', 'GOROOT', 'DOTNET_ROOT', 'RUSTUP_HOME', 'PYENV_ROOT', 'PLAYWRIGHT_BROWSERS_PATH'];

export interface Toolchains {
  readonly variables: Readonly<Record<string, string>>;
  readonly roots: readonly string[];
}

/** The parts of the person's toolchains that are not on PATH. `home` is a real path. */
export async function toolchainsIn(home: string, env: NodeJS.ProcessEnv): Promise<Toolchains> {
  const variables: Record<string, string> = {};
  for (const name of toolVariables) {
    const folder = await realFolder(env[name] ?? '');
    if (folder !== null && isAbsolute(folder) && !isShared(folder, home)) variables[name] = folder;
  }
  const found: string[] = [];
  for await (const path of glob(downloads, { cwd: home })) found.push(join(home, path));
  const roots = [...Object.values(variables), ...found.filter((path) => existsSync(path))];
  return { variables, roots: roots.filter((root) => !isOfTheSystem(root)) };
}

/** asdf finds the person's usual versions here. The file contains nothing else. */
const usualVersions = '.tool-versions';

/** Finds the programs on PATH that are not part of the system, with their installations. `home` is a real path. */
export async function toolsOn(path: string, home: string, isOfWindows = windowsPaths()): Promise<Tools> {
  const given = await Promise.all(path.split(delimiter).map((folder) => withUsualVersions(folder, home)));
  // WSL appends Windows' PATH. Those programs cannot run in a sandbox, and the Windows user's files lie beside them.
  const real = await Promise.all(given.flat().map(realFolder));
  const found = real.filter((folder) => folder !== null).filter((folder) => !isOfWindows(folder));
  const folders = [...new Set(found.filter(isAbsolute))];
  const homes = toolHomes.map((name) => realFolder(join(home, name)));
  const versions = join(home, usualVersions);
  const hasVersions = (await stat(versions).catch(() => null))?.isFile() === true;
  const roots = await Promise.all([...folders.map(rootsOf), Promise.all(homes), hasVersions ? [versions] : []]);
  const shown = roots.flat().filter((root) => root !== null);
  const all = new Set(shown.filter((root) => !isOfTheSystem(root) && !isOfWindows(root) && !isShared(root, home)));
  const isInAnother = (root: string): boolean => [...all].some((one) => root.startsWith(`${one}/`));
  return { path: found.join(delimiter), roots: [...all].filter((root) => !isInAnother(root)) };
}

/**
 * mise's links choose a version by settings that the sandbox hides, because people keep tokens there too. Without them,
 * they start what comes later on PATH. So the person's usual versions follow.
 */
async function withUsualVersions(folder: string, home: string): Promise<readonly string[]> {
  if (!/\/\.?mise\/shims\/?$/.test(folder)) return [folder];
  const [shim] = await readdir(folder).catch((): string[] => []);
  const mise = shim === undefined ? null : await realpath(join(folder, shim)).catch(() => null);
  // Otherwise it may ask the network for newer versions.
  const env = { ...process.env, MISE_OFFLINE: '1' };
  const told = mise === null ? null : await run(mise, ['bin-paths'], { cwd: home, env });
  return told === null || told.failed ? [folder] : [folder, ...told.stdout.split('\n').filter(isAbsolute)];
}

/**
 * Finds the files that a person's command line names, each with its installation: an agent's command may call a program
 * in any folder. Anything else that such a program needs must be in the system's program folders or in allowPaths.
 */
export async function programsIn(commandLine: string, home: string): Promise<readonly string[]> {
  const words = [...commandLine.matchAll(/"([^"]*)"|'([^']*)'|[^\s"';|&<>()]+/g)].map(([word, a, b]) => a ?? b ?? word);
  const paths = words.map((word) => word.replace(/^(?:~|\$HOME|\$\{HOME\})(?=\/)/, home)).filter(isAbsolute);
  const roots = await Promise.all([...new Set(paths)].map(programAt));
  return [...new Set(roots.flat())].filter((root) => !isOfTheSystem(root) && !isShared(root, home));
}

async function programAt(path: string): Promise<readonly string[]> {
  const found = await stat(path).catch(() => null);
  if (found === null || !found.isFile()) return [];
  const installation = await installationOf(dirname(path));
  return installation === null ? [path] : [path, installation];
}

/** Leaves relative entries unchanged: they are relative to the agent's folder. */
async function realFolder(folder: string): Promise<string | null> {
  return isAbsolute(folder) ? realpath(folder).catch(() => null) : folder || null;
}

/**
 * Returns the folder, its installation and the installations that its links lead to: `~/.local/bin` contains mostly
 * links.
 */
async function rootsOf(folder: string): Promise<readonly string[]> {
  if (isOfTheSystem(folder)) return [];
  const entries = await readdir(folder, { withFileTypes: true }).catch((): Dirent[] => []);
  const links = entries.filter((entry) => entry.isSymbolicLink());
  const targets = await Promise.all(links.map(({ name }) => realpath(join(folder, name)).catch(() => null)));
  const roots = targets.map(async (target) => target && ((await installationOf(dirname(target))) ?? target));
  const all = await Promise.all([...roots, installationOf(folder)]);
  return [folder, ...all.filter((root) => root !== null)];
}

/** The installation that a folder of programs belongs to; null if it does not look like one. */
async function installationOf(folder: string): Promise<string | null> {
  const modules = /^.*?\/node_modules(?=\/|$)/.exec(folder)?.[0];
  if (modules !== undefined) return modules;
  if (!programFolders.includes(basename(folder))) return null;
  const beside = await readdir(dirname(folder)).catch((): string[] => []);
  // A git checkout is somebody's work, not an installation.
  if (beside.includes('.git')) return null;
  return beside.some((name) => besidePrograms.includes(name)) ? dirname(folder) : null;
}

const programFolders = ['bin', 'sbin', 'shims'];
const besidePrograms = ['lib', 'lib64', 'libexec', 'share', 'include', 'pkg', 'gems'];

/**
 * Whether the folder is the home, one of its parents or `~/.local`. They contain too much else to be shared, even if on
 * PATH.
 */
const isShared = (folder: string, home: string): boolean =>
  folder === join(home, '.local') || `${home}/`.startsWith(folder === '/' ? '/' : `${folder}/`);
