import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { globThroughLinks } from '../../base/files/glob.ts';
import { listEntries } from '../../base/files/inspect.ts';
import { isWithin, tryRealpath } from './visible-files.ts';

// Every glob here names what a tool needs. A missing one breaks that tool, and never shows a private file.

/** What any installation keeps beside its programs. */
const standardParts = '{lib,lib32,lib64,libexec,include,share}';
const versionManagerParts = '{bin,lib,libexec,shims,versions,version,version.txt,installs,plugins,*.d}';

/** Installations that need more, each by a file that identifies it. With `bin`, they get all of that folder. */
const partsByMarker: Readonly<Record<string, string>> = {
  'pyvenv.cfg': 'pyvenv.cfg',
  'conda-meta': '{bin,sbin,ssl,*-conda-*}',
  'pkg/tool': '{bin,pkg,src,api,VERSION,go.env}',
  'bin/java': '{bin,conf,jmods,jre,release}',
  'bin/m2.conf': '{bin,boot,conf/logging}',
  'host/fxr': '{dotnet,host,shared,sdk,sdk-manifests,packs,templates,metadata}',
  '.store': '.store',
  'package.json': '{package.json,node_modules}',
  specifications: '{gems,specifications,extensions}',
  Cellar: '{bin,sbin,Cellar,opt,etc/ca-certificates,etc/openssl*,Homebrew/{bin,Library/Homebrew}}',
  'Library/Homebrew': 'Library/Homebrew',
  shims: versionManagerParts,
  toolchains: '{toolchains,settings.toml}',
};

/** Where version managers and installers keep tools, relative to the home. All but `settingsFiles` is shared. */
export const managedGlobs = [
  `{.pyenv,.rbenv,.nodenv,.goenv,.jenv,.asdf,.local/share/mise}/${versionManagerParts}`,
  '.tool-versions',
  '.nvm/{versions,alias,nvm.sh,nvm-exec}',
  '{.fnm,.local/share/fnm,Library/Application Support/fnm}/{node-versions,aliases}',
  '.volta/{bin,layout.v*,tools/{image,user,shared}}',
  '.sdkman/candidates',
  '.rustup/{toolchains,settings.toml}',
  '{.rubies,.rvm/rubies,.local/lib}',
  '.local/share/{pipx/{venvs,shared},uv/tools}',
  '{.local/share,Library}/pnpm/{global,nodejs}',
  // Each by itself, so that uv can add another beside them in the sandbox's own home.
  '.local/share/uv/python/*',
];

/** Settings that tools keep in their own installation, and that can hold credentials. */
const settingsFiles = [
  '.git',
  '.condarc',
  'pip.conf',
  'uv-receipt.toml',
  'pipx_metadata.json',
  'init.d',
  'etc/npmrc',
  'etc/gemrc',
  'conf/settings.xml',
];

/** Each match is one download. Its parent folder is not shared, so a tool can still add another version there. */
export const downloadGlobs = [
  '.cache/node/corepack/v1/*/*',
  '.cache/node/corepack/lastKnownGood.json',
  '.cache/{node-gyp,Cypress}/*',
  '.cache/puppeteer/*/*',
  '{.local/share,Library}/pnpm/.tools/*/*',
  '.gradle/wrapper/dists/*/*/gradle-*{[0-9],.ok}',
  '.m2/wrapper/dists/*',
  '.mix/archives/*',
];

export const findManagedTools = (home: string) => globThroughLinks(home, managedGlobs);
export const findDownloads = (home: string): readonly string[] => [
  ...globThroughLinks(home, downloadGlobs),
  ...globThroughLinks(home, ['{.cache,Library/Caches}/ms-playwright']).flatMap(findPlaywrightBuilds),
];

/** Playwright marks each download. Beside them, its MCP server and its CLI keep browser profiles, with the user's logins. */
export const findPlaywrightBuilds = (folder: string): readonly string[] =>
  globThroughLinks(folder, ['*/INSTALLATION_COMPLETE']).map((marker) => dirname(marker));

/** Searches two levels, and the `envs` of each version. This runs for every command, and a glob takes ten times as long. */
export async function findSettingsFiles(folder: string): Promise<readonly string[]> {
  const versions = listSubfolders([folder]);
  const deeper = listSubfolders(versions.flatMap((version) => [version, join(version, 'envs')]));
  const candidates = [folder, ...versions, ...deeper].flatMap((one) => settingsFiles.map((name) => `${one}/${name}`));
  return candidates.filter((path) => existsSync(path));
}

/** Includes links, which may lead to a folder. */
function listSubfolders(folders: readonly string[]): readonly string[] {
  const subfolders = folders.flatMap(listEntries).filter((entry) => !entry.isFile() && !entry.name.startsWith('.'));
  return subfolders.map(({ parentPath, name }) => join(parentPath, name));
}

/** Finds a file in the installation of a program. A shim can stand for any version that its manager has installed. */
export async function findInInstallation(program: string, file: string): Promise<readonly string[]> {
  const prefixes = new Set([program, await tryRealpath(program)].map((path) => dirname(dirname(path))));
  const globs = [`{,versions/[0-9]*/,{installs,tools/image}/*/*/}${file}`];
  return [...prefixes].flatMap((prefix) => globThroughLinks(prefix, globs));
}

/** Whether a real path is or contains the home, or the folders in which all programs keep the user's data. */
export type IsTooBroad = (path: string) => boolean;

export async function createBreadthCheck(home: string): Promise<IsTooBroad> {
  const dataFolder = join(await tryRealpath(join(home, '.local')), 'share');
  const folders = [dataFolder, ...(await Promise.all([home, dataFolder, join(home, '.config')].map(tryRealpath)))];
  return (path) => path === '/' || basename(path) === '.local' || folders.some((folder) => isWithin(folder, path));
}

export const isBinFolder = (folder: string): boolean => ['bin', 'sbin', 'shims', 'condabin'].includes(basename(folder));

/** Returns the parts of their installation that the programs in `folder` need, and never the installation as a whole. */
export async function findInstallationParts(folder: string, isTooBroad: IsTooBroad): Promise<readonly string[]> {
  const nodeModulesDir = /^.*?\/node_modules(?=\/|$)/.exec(folder)?.[0];
  if (nodeModulesDir !== undefined) return [nodeModulesDir];
  const prefix = isBinFolder(folder) && !isTooBroad(dirname(folder)) ? dirname(folder) : folder;
  if (isTooBroad(prefix)) return [];
  const has = (marker: string): boolean => existsSync(join(prefix, marker));
  // The `lib` of a git checkout is the user's work, and a project may have a folder with the name of a marker.
  const isVersionManager = has('shims') && ['versions', 'installs'].some(has);
  const isSurelyInstalled = isVersionManager || ['pyvenv.cfg', 'conda-meta', 'Library/Homebrew'].some(has);
  if (!isSurelyInstalled && isInCheckout(prefix, isTooBroad)) return [];
  const parts = Object.entries(partsByMarker).flatMap(([marker, part]) => (has(marker) ? part : []));
  return globThroughLinks(prefix, [standardParts, ...parts]);
}

const isInCheckout = (folder: string, isTooBroad: IsTooBroad): boolean =>
  !isTooBroad(folder) && (existsSync(join(folder, '.git')) || isInCheckout(dirname(folder), isTooBroad));
