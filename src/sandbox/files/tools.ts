import { type Dirent, existsSync } from 'node:fs';
import { glob, readdir, realpath, stat } from 'node:fs/promises';
import { basename, delimiter, dirname, isAbsolute, join } from 'node:path';
import { run } from '../../base/run.ts';
import { createWindowsPathTest } from '../../base/systems/wsl.ts';
import { isSystemPath } from './system-files.ts';

export interface PathTools {
  /** The value of PATH inside the sandbox, with real paths. */
  readonly path: string;
  /** The folders that must be readable for the executables on PATH to work. */
  readonly roots: readonly string[];
}

/**
 * Folders, relative to the home folder, where version managers and installers keep tools. They contain no settings or
 * credentials.
 */
const toolHomes = [
  '.pyenv',
  '.rbenv',
  '.nodenv',
  '.goenv',
  '.jenv',
  '.nvm',
  '.volta',
  '.asdf',
  '.sdkman',
  '.rustup',
  '.rubies',
  '.rvm/rubies',
  '.local/lib',
  '.local/share/mise',
  '.local/share/fnm',
  '.local/share/pipx',
  '.local/share/uv/python',
  '.local/share/uv/tools',
];

/**
 * Globs for downloads that tools manage themselves, one version per match. The parent folder stays writable, so a tool
 * can add another version.
 */
const toolDownloadGlobs = [
  '.cache/node/corepack/v1/*/*',
  '.cache/node/corepack/lastKnownGood.json',
  '.cache/{node-gyp,ms-playwright,Cypress}/*',
  '.cache/puppeteer/*/*',
  '.local/share/pnpm/.tools/*/*',
  '.gradle/wrapper/dists/*/*/gradle-*{[0-9],.ok}',
  '.m2/wrapper/dists/*',
  '.mix/archives/*',
];

/** Environment variables that point to a toolchain folder. */
const toolVariables = ['JAVA_HOME', 'GOROOT', 'DOTNET_ROOT', 'RUSTUP_HOME', 'PYENV_ROOT', 'PLAYWRIGHT_BROWSERS_PATH'];

export interface Toolchains {
  readonly variables: Readonly<Record<string, string>>;
  readonly roots: readonly string[];
}

/** Finds the parts of the user's toolchains that are not on PATH. `home` must be a real path. */
export async function findToolchains(home: string, env: NodeJS.ProcessEnv): Promise<Toolchains> {
  const variables: Record<string, string> = {};
  for (const name of toolVariables) {
    const folder = await realFolder(env[name] ?? '');
    if (folder !== null && isAbsolute(folder) && !isTooBroad(folder, home)) variables[name] = folder;
  }
  const downloadPaths: string[] = [];
  for await (const path of glob(toolDownloadGlobs, { cwd: home })) downloadPaths.push(join(home, path));
  const roots = [...Object.values(variables), ...downloadPaths.filter((path) => existsSync(path))];
  return { variables, roots: roots.filter((root) => !isSystemPath(root)) };
}

/** asdf reads the user's default versions from this file, which contains nothing else. */
const toolVersionsFile = '.tool-versions';

/** Finds the non-system folders on PATH and the installations that they belong to. `home` must be a real path. */
export async function findPathTools(
  path: string,
  home: string,
  isWindowsPath = createWindowsPathTest(),
): Promise<PathTools> {
  const expandedPath = await Promise.all(path.split(delimiter).map((folder) => expandMiseShims(folder, home)));
  // WSL appends the Windows PATH. Skip those folders: their executables cannot run in a sandbox, and they expose the
  // Windows user's files.
  const realFolders = await Promise.all(expandedPath.flat().map(realFolder));
  const pathFolders = realFolders.filter((folder) => folder !== null).filter((folder) => !isWindowsPath(folder));
  const folders = [...new Set(pathFolders.filter(isAbsolute))];
  const homes = toolHomes.map((name) => realFolder(join(home, name)));
  const versions = join(home, toolVersionsFile);
  const hasVersions = (await stat(versions).catch(() => null))?.isFile() === true;
  const roots = await Promise.all([...folders.map(findFolderRoots), Promise.all(homes), hasVersions ? [versions] : []]);
  const candidateRoots = roots.flat().filter((root) => root !== null);
  const allowedRoots = new Set(
    candidateRoots.filter((root) => !isSystemPath(root) && !isWindowsPath(root) && !isTooBroad(root, home)),
  );
  const isNestedRoot = (root: string): boolean => [...allowedRoots].some((parent) => root.startsWith(`${parent}/`));
  return { path: pathFolders.join(delimiter), roots: [...allowedRoots].filter((root) => !isNestedRoot(root)) };
}

/**
 * Appends the folders of the user's default versions after a mise shims folder. The shims choose a version from config
 * files that the sandbox hides, because they may contain tokens. Without those files, a shim runs the next match on
 * PATH.
 */
async function expandMiseShims(folder: string, home: string): Promise<readonly string[]> {
  if (!/\/\.?mise\/shims\/?$/.test(folder)) return [folder];
  const [shim] = await readdir(folder).catch((): string[] => []);
  const mise = shim === undefined ? null : await realpath(join(folder, shim)).catch(() => null);
  // Stop mise from checking the network for newer versions.
  const env = { ...process.env, MISE_OFFLINE: '1' };
  const result = mise === null ? null : await run(mise, ['bin-paths'], { cwd: home, env });
  return result === null || result.failed ? [folder] : [folder, ...result.stdout.split('\n').filter(isAbsolute)];
}

/**
 * Finds the files that a user's command line names, with their installations, because a custom agent command may call
 * an executable in any folder. Its other dependencies must be in the system folders or in allowPaths.
 */
export async function findCommandLinePaths(commandLine: string, home: string): Promise<readonly string[]> {
  const words = [...commandLine.matchAll(/"([^"]*)"|'([^']*)'|[^\s"';|&<>()]+/g)].map(([word, a, b]) => a ?? b ?? word);
  const paths = words.map((word) => word.replace(/^(?:~|\$HOME|\$\{HOME\})(?=\/)/, home)).filter(isAbsolute);
  const roots = await Promise.all([...new Set(paths)].map(withInstallation));
  return [...new Set(roots.flat())].filter((root) => !isSystemPath(root) && !isTooBroad(root, home));
}

async function withInstallation(path: string): Promise<readonly string[]> {
  const stats = await stat(path).catch(() => null);
  if (stats === null || !stats.isFile()) return [];
  const installation = await findInstallation(dirname(path));
  return installation === null ? [path] : [path, installation];
}

/**
 * Resolves symlinks in an absolute path. Leaves a relative path unchanged, since it is relative to the agent's folder.
 */
async function realFolder(folder: string): Promise<string | null> {
  return isAbsolute(folder) ? realpath(folder).catch(() => null) : folder || null;
}

/**
 * Returns the folder, its installation, and the installations that its symlinks point to: `~/.local/bin` contains
 * mostly symlinks.
 */
async function findFolderRoots(folder: string): Promise<readonly string[]> {
  if (isSystemPath(folder)) return [];
  const entries = await readdir(folder, { withFileTypes: true }).catch((): Dirent[] => []);
  const links = entries.filter((entry) => entry.isSymbolicLink());
  const targets = await Promise.all(links.map(({ name }) => realpath(join(folder, name)).catch(() => null)));
  const roots = targets.map(async (target) => target && ((await findInstallation(dirname(target))) ?? target));
  const installations = await Promise.all([...roots, findInstallation(folder)]);
  return [folder, ...installations.filter((root) => root !== null)];
}

/**
 * Returns the installation root that a folder of executables belongs to, or null if it does not look like an
 * installation.
 */
async function findInstallation(folder: string): Promise<string | null> {
  const modules = /^.*?\/node_modules(?=\/|$)/.exec(folder)?.[0];
  if (modules !== undefined) return modules;
  if (!binFolderNames.includes(basename(folder))) return null;
  const siblings = await readdir(dirname(folder)).catch((): string[] => []);
  // A git checkout is the user's work, not an installation.
  if (siblings.includes('.git')) return null;
  return siblings.some((name) => installationSiblings.includes(name)) ? dirname(folder) : null;
}

const binFolderNames = ['bin', 'sbin', 'shims'];
const installationSiblings = ['lib', 'lib64', 'libexec', 'share', 'include', 'pkg', 'gems'];

/**
 * Whether the folder is the home folder, one of its parents or `~/.local`. These contain too much else to expose, even
 * if they are on PATH.
 */
const isTooBroad = (folder: string, home: string): boolean =>
  folder === join(home, '.local') || `${home}/`.startsWith(folder === '/' ? '/' : `${folder}/`);
