import { readdir, realpath } from 'node:fs/promises';
import { delimiter, dirname, isAbsolute, join, relative } from 'node:path';
import { isFile, listEntries, realpathOrNull } from '../../base/files/inspect.ts';
import type { Environment } from '../../base/process-context.ts';
import { run } from '../../base/processes/run.ts';
import { createWindowsPathPredicate } from '../../base/systems/wsl.ts';
import { isExecutable, listUsableFolders } from '../processes/search-path.ts';
import {
  createBreadthCheck,
  findDownloads,
  findInstallationParts,
  findManagedTools,
  findPlaywrightBuilds,
  findSettingsFiles,
  type IsTooBroad,
  isBinFolder,
} from './installations.ts';
import { isScriptWithToken } from './secret-scripts.ts';
import { isSystemPath } from './system-files.ts';
import { isWithin, type SharedFiles, tryRealpath } from './visible-files.ts';

/** The files that the user's tools need to run. */
export interface Tools extends SharedFiles {
  /** PATH and the variables that point to toolchains, with real paths. */
  readonly variables: Readonly<Record<string, string>> & { readonly PATH: string };
  /** The scripts on PATH that stay hidden, because they have a token in them. */
  readonly secretScripts: readonly string[];
}

/** Environment variables that point to an installation. */
const toolVariables = ['JAVA_HOME', 'GOROOT', 'DOTNET_ROOT', 'RUSTUP_HOME', 'PYENV_ROOT'];

/** Finds the programs on PATH, the parts of their installations, and the tools of version managers. */
export async function findTools(
  env: Environment,
  home: string,
  isWindowsPath = createWindowsPathPredicate(),
): Promise<Tools> {
  const isTooBroad = await createBreadthCheck(home);
  const files = new ToolFiles((path) => isTooBroad(path) || isWindowsPath(path));
  for (const path of findManagedTools(home)) await files.addManaged(path);
  await files.add(findDownloads(home));
  const expandedPath = await Promise.all(
    listUsableFolders(env.PATH, true).map((entry) => expandMiseShims(entry, home)),
  );
  // WSL appends the Windows PATH. Skip those folders: their executables cannot run in a sandbox, and they expose the
  // Windows user's files.
  const realFolders = await Promise.all(expandedPath.flat().map(resolveFolder));
  const pathFolders = realFolders.filter((folder) => folder !== null).filter((folder) => !isWindowsPath(folder));
  for (const folder of pathFolders.filter(isAbsolute)) await files.addPrograms(folder);
  const variables: Record<string, string> = {};
  for (const name of [...toolVariables, 'PLAYWRIGHT_BROWSERS_PATH']) {
    const folder = await resolveFolder(env[name] ?? '');
    if (folder === null || !isAbsolute(folder) || isTooBroad(folder)) continue;
    variables[name] = folder;
    await (toolVariables.includes(name) ? files.addInstallation(folder) : files.add(findPlaywrightBuilds(folder)));
  }
  return { ...files.list(), variables: { ...variables, PATH: pathFolders.join(delimiter) } };
}

class ToolFiles {
  readonly #isTooBroad: IsTooBroad;
  readonly #roots = new Set<string>();
  readonly #hiddenPaths = new Set<string>();
  /** The roots of which everything belongs to a tool. Of the others, only the programs do. */
  readonly #wholeRoots = new Set<string>();
  readonly #secretScripts = new Set<string>();
  readonly #visitedFolders = new Set<string>();

  constructor(isTooBroad: IsTooBroad) {
    this.#isTooBroad = isTooBroad;
  }

  async add(paths: readonly string[]): Promise<void> {
    for (const path of paths) {
      const realPath = await tryRealpath(path);
      if (isSystemPath(path) || this.#isTooBroad(realPath)) continue;
      this.#roots.add(path);
      this.#wholeRoots.add(realPath);
    }
  }

  async addManaged(path: string): Promise<void> {
    if (this.#isWhole(path)) return;
    await this.add([path]);
    const realPath = await tryRealpath(path);
    for (const file of await findSettingsFiles(realPath)) {
      // Skip a second way to the same file, such as SDKMAN's `current`.
      if ((await tryRealpath(file)) !== file || !this.#roots.has(path)) continue;
      this.#hiddenPaths.add(file).add(join(path, relative(realPath, file)));
    }
  }

  /** Returns false if the programs in `folder` have no installation. */
  async addInstallation(folder: string): Promise<boolean> {
    const parts = isSystemPath(folder) ? [] : await findInstallationParts(folder, this.#isTooBroad);
    for (const part of parts)
      await (/\/(?:versions|installs|plugins)$/.test(part) ? this.addManaged(part) : this.add([part]));
    return parts.length > 0;
  }

  /** Adds the executables in a folder with what they need, and hides its other entries. */
  async addPrograms(folder: string): Promise<void> {
    if (isSystemPath(folder) || this.#isTooBroad(folder) || this.#visitedFolders.has(folder)) return;
    this.#visitedFolders.add(folder);
    await this.addInstallation(folder);
    const isWhole = this.#isWhole(folder);
    this.#roots.add(folder);
    for (const entry of listEntries(folder)) {
      const path = join(folder, entry.name);
      if (entry.isSymbolicLink()) await this.#addLinkTarget(await tryRealpath(path));
      else if (!isWhole && (entry.name.startsWith('.') || !(await isExecutable(path)))) this.#hiddenPaths.add(path);
      else if (isScriptWithToken(path)) this.#secretScripts.add(path);
    }
  }

  async #addLinkTarget(file: string): Promise<void> {
    if (isSystemPath(file) || !(await isExecutable(file))) return;
    if (isScriptWithToken(file)) this.#secretScripts.add(file);
    if (this.#isWhole(file) || this.#secretScripts.has(file)) return;
    await this.add([file]);
    // A program may start the others of its installation, such as the `python` of its virtual environment.
    const folder = dirname(file);
    if ((await this.addInstallation(folder)) && isBinFolder(folder)) await this.addPrograms(folder);
  }

  #isWhole(realPath: string): boolean {
    return [...this.#wholeRoots].some((root) => isWithin(realPath, root));
  }

  list(): Omit<Tools, 'variables'> {
    const allRoots = [...this.#roots];
    const secretScripts = [...this.#secretScripts];
    // Hide a script below each root that shows it, also one that is a link.
    const shownScripts = secretScripts.flatMap((script) =>
      allRoots.flatMap((root) => {
        const realRoot = realpathOrNull(root) ?? root;
        return isWithin(script, realRoot) ? [script, join(root, relative(realRoot, script))] : [];
      }),
    );
    const hiddenPaths = [...new Set([...this.#hiddenPaths, ...shownScripts])].filter((path) => !this.#roots.has(path));
    const isCovered = (path: string): boolean =>
      allRoots.some((root) => path.startsWith(`${root}/`)) && !hiddenPaths.some((hidden) => isWithin(path, hidden));
    return { roots: allRoots.filter((root) => !isCovered(root)), hiddenPaths, secretScripts };
  }
}

/**
 * Expands one PATH entry. Returns only `folder`, unless it holds the shims of the version manager mise. In that case,
 * appends the bin folders of the user's default versions.
 *
 * The sandbox hides mise's config files, which may contain tokens. Without its config, a shim runs the next match on
 * PATH, so the bin folders must come right after the shims.
 */
async function expandMiseShims(folder: string, home: string): Promise<readonly string[]> {
  if (!/\/\.?mise\/shims\/?$/.test(folder)) return [folder];
  const [shim] = await readdir(folder).catch((): string[] => []);
  const misePath = shim === undefined ? null : await realpath(join(folder, shim)).catch(() => null);
  // Stop mise from checking the network for newer versions.
  const env = { ...process.env, MISE_OFFLINE: '1' };
  const result = misePath === null ? null : await run(misePath, ['bin-paths'], { cwd: home, env });
  return result === null || result.failed ? [folder] : [folder, ...result.stdout.split('\n').filter(isAbsolute)];
}

/**
 * Finds the files that a command line names by absolute path, and the parts of their installations. A custom agent command
 * may call an executable in any folder. Any other files that the command needs must be in a system folder or in the
 * `allowPaths` setting.
 */
export async function findCommandLinePaths(commandLine: string, home: string): Promise<readonly string[]> {
  const words = [...commandLine.matchAll(/"([^"]*)"|'([^']*)'|[^\s"';|&<>()]+/g)].map(
    ([word, doubleQuoted, singleQuoted]) => doubleQuoted ?? singleQuoted ?? word,
  );
  const paths = words.map((word) => word.replace(/^(?:~|\$HOME|\$\{HOME\})(?=\/)/, home)).filter(isAbsolute);
  const isTooBroad = await createBreadthCheck(home);
  const roots = new Set<string>();
  for (const path of paths) {
    if (isSystemPath(path) || !(await isFile(path))) continue;
    const folder = await tryRealpath(dirname(path));
    const isInstalled = isBinFolder(folder) || folder.includes('/node_modules/');
    const parts = isInstalled ? await findInstallationParts(folder, isTooBroad) : [];
    for (const root of parts.length === 0 ? [path] : [path, folder, ...parts])
      if (!isTooBroad(await tryRealpath(root))) roots.add(root);
  }
  return [...roots];
}

/**
 * Resolves symlinks in an absolute path. Leaves a relative path unchanged, since it is relative to the agent's folder.
 */
async function resolveFolder(folder: string): Promise<string | null> {
  return isAbsolute(folder) ? realpathOrNull(folder) : folder || null;
}
