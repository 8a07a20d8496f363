/** The part of a JavaScript install that depends on the repository's own code. */
import { posix } from 'node:path';
import { z } from 'zod';
import { shellQuote } from '../../base/console-text.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { createCommand, type InstallCommand } from '../ecosystem.ts';
import { isInFolder, type Tree } from '../tree.ts';
import { dependenciesOf, inDependencyOrder, type NodePackage, type PackageJson, readPackage } from './package.ts';

export interface Workspace {
  readonly root: NodePackage;
  readonly members: readonly NodePackage[];
  /** The program: `npm`, `pnpm`, `yarn` or `bun`. */
  readonly manager: string;
  /** Yarn 2 and later run fewer scripts, and no `pre` or `post` script of another. */
  readonly isModernYarn: boolean;
}

/** Returns the scripts that an install runs, in their order. Any of them may read the sources. */
export const findInstallScripts = ({ scripts }: PackageJson): readonly string[] =>
  ['preinstall', 'install', 'postinstall', 'prepare'].filter((name) => scripts[name]);

export const toQuotedPath = (root: NodePackage, { tree }: NodePackage): string =>
  shellQuote(`./${posix.relative(root.tree.folder, tree.folder)}`);

export const inPackage = (root: NodePackage, pkg: NodePackage, line: string): string =>
  `(cd ${toQuotedPath(root, pkg)} && ${line})`;

export async function findOwnInstallParts(
  workspace: Workspace,
): Promise<Pick<InstallCommand, 'ownScripts' | 'mayGenerate' | 'copiedFolders'>> {
  const { root, members, manager } = workspace;
  const isSet = (name: string) => root.tree.anyContentMatches(['.npmrc'], new RegExp(`^${name}\\s*=\\s*true`, 'm'));
  const local = await findFileDependencies(workspace);
  // npm links the folder of a `file:` dependency, and runs its scripts there. The others copy the folder.
  const areLinked = manager === 'npm' && !(await isSet('install-links'));
  const isListed = ({ tree }: NodePackage) => [root, ...members].some((one) => one.tree.folder === tree.folder);
  const linked = areLinked ? local.filter((one) => !isListed(one)) : [];
  const packages = [...inDependencyOrder([...linked, ...members]), root];
  const copiedFolders = [
    ...(areLinked ? [] : await findNamedFolders([root, ...members])),
    ...((await injectsMembers(workspace)) ? members.map(({ tree }) => tree.folder) : []),
  ];
  const ownScripts = (await isSet('ignore-scripts')) ? null : await findOwnScripts(workspace, packages);
  return {
    ...(ownScripts && { ownScripts }),
    ...(!packages.some(usesPrisma) && { mayGenerate: true }),
    ...(copiedFolders.length > 0 && { copiedFolders }),
  };
}

/** pnpm can copy a member of the workspace in place of linking it. */
async function injectsMembers({ root, members, manager }: Workspace): Promise<boolean> {
  if (manager !== 'pnpm') return false;
  const pattern = /"injected"\s*:\s*true|^inject-?workspace-?packages\s*[:=]\s*true/im;
  for (const { tree } of [root, ...members])
    if (await tree.anyContentMatches(['package.json', 'pnpm-workspace.yaml', '.npmrc'], pattern)) return true;
  return false;
}

/** Returns the packages that any field names by their path, also in overrides, and those that these name in turn. */
async function findNamedFolders(packages: readonly NodePackage[]): Promise<readonly string[]> {
  const named = new Set<string>();
  const unread = [...packages];
  for (const { tree, manifest } of unread) {
    const text = `${await tree.read('package.json')}\n${await tree.read('pnpm-workspace.yaml')}`;
    const ranges = [...Object.values(dependenciesOf(manifest)), ...(text.match(/\bfile:[^\s"']+/g) ?? [])];
    for (const folder of toFolders(tree, ranges)) {
      if (named.has(folder) || !tree.root.has(posix.join(folder, 'package.json'))) continue;
      named.add(folder);
      unread.push(await readPackage(tree.root.subtree(folder)));
    }
  }
  return [...named];
}

/** Returns the folders of the clone that the version ranges of a package's manifest name. */
const toFolders = ({ folder }: Tree, ranges: readonly unknown[]): readonly string[] =>
  ranges.flatMap((range) => {
    const path = /^(?:file:|(?=\.\.?\/))(.+)/.exec(String(range))?.[1];
    return path === undefined ? [] : [posix.join(folder, path, '.').replace(/^\.$/, '')];
  });

/** Returns the packages of this repository that a manifest names by their path. */
async function findFileDependencies({ root, members }: Workspace): Promise<readonly NodePackage[]> {
  const folders = [root, ...members].flatMap(({ tree, manifest }) =>
    toFolders(tree, Object.values(dependenciesOf(manifest))),
  );
  const trees = [...new Set(folders)].map((folder) => root.tree.root.subtree(folder));
  return Promise.all(trees.filter((tree) => tree.has('package.json')).map(readPackage));
}

const usesPrisma = ({ manifest }: NodePackage): boolean => '@prisma/client' in dependenciesOf(manifest);

/** Until Prisma 7, an install script of this third-party package generates a client from the repository's schema. */
const prismaCommand = {
  name: 'prisma generate',
  line: `{ ! grep -qs '"postinstall"' "$(node -p 'require.resolve("@prisma/client/package.json")' 2> /dev/null)" || npx --no prisma generate || true; }`,
};

const hasImplicitAddon = ({ tree, manifest: { scripts } }: NodePackage): boolean =>
  tree.has('binding.gyp') && !scripts.install && !scripts.preinstall;

function listScriptCommands(workspace: Workspace, pkg: NodePackage) {
  const { manager, isModernYarn } = workspace;
  const { scripts } = pkg.manifest;
  // `run install` also runs `preinstall` and `postinstall`.
  const isLeftOut = (name: string): boolean =>
    isModernYarn ? name === 'prepare' : /^(?:pre|post)install$/.test(name) && Boolean(scripts.install);
  const runsPrepublish = scripts.prepublish && (manager === 'npm' || (manager === 'yarn' && !isModernYarn));
  const names = findInstallScripts(pkg.manifest).filter((name) => !isLeftOut(name));
  if (runsPrepublish) names.splice(names.includes('prepare') ? -1 : names.length, 0, 'prepublish');
  return [
    ...(hasImplicitAddon(pkg) ? [{ name: 'node-gyp rebuild', line: "npm exec --call 'node-gyp rebuild'" }] : []),
    ...names.map((name) => ({ name: `${manager} run ${name}`, line: `${manager} run ${name}` })),
    ...listLinkCommands(workspace, pkg),
  ];
}

/** An install makes a member's programs executable and links them, if their files exist. A script may build those. */
function listLinkCommands({ root, isModernYarn }: Workspace, { tree, manifest: { name, bin } }: NodePackage) {
  if (isModernYarn || tree.folder === root.tree.folder) return [];
  const binDir = posix.join(posix.relative(tree.folder, root.tree.folder), 'node_modules/.bin');
  return Object.entries(typeof bin === 'string' ? { [name]: bin } : bin).map(([program, path]) => {
    const [file, link] = [`./${path}`, `${binDir}/${posix.basename(program)}`].map(shellQuote);
    const createLink = `{ [ -e ${link} ] || { mkdir -p ${shellQuote(binDir)} && ln -sf "$PWD"/${file} ${link}; }; }`;
    return { name: `chmod +x ${path}`, line: `if [ -f ${file} ]; then chmod +x ${file} && ${createLink}; fi` };
  });
}

/** Returns where npm may have linked the members and the folders that a manifest names, relative to the root. */
function listLinkPaths({ root, members }: Workspace): readonly string[] {
  // npm names a member without a name after its folder.
  const names = members.map(({ tree, manifest }) => manifest.name || /(?:@[^/]+\/)?[^/]+$/.exec(tree.folder)?.[0]);
  const namedPaths = [root, ...members].flatMap(({ tree, manifest }) =>
    Object.entries(dependenciesOf(manifest))
      .filter(([, range]) => toFolders(tree, [range]).length > 0)
      .flatMap(([name]) =>
        ['', posix.relative(root.tree.folder, tree.folder)].map((folder) => posix.join(folder, 'node_modules', name)),
      ),
  );
  return [...new Set([...names.map((name) => `node_modules/${name}`), ...namedPaths])];
}

/**
 * npm runs the scripts of all links phase by phase, and not in the order of their dependencies. Only `rebuild` with the
 * links' own paths does the same. Without any path, it would run the scripts of every third-party package.
 */
function toRebuildCommand(workspace: Workspace) {
  const paths = listLinkPaths(workspace).map((path) => shellQuote(`./${path}`));
  const keepLinks = `set -- && for link in ${paths.join(' ')}; do [ ! -L "$link" ] || set -- "$@" "$link"; done`;
  return { name: 'npm rebuild', line: `${keepLinks} && { [ $# = 0 ] || npm rebuild "$@"; }`, pkg: workspace.root };
}

/** Runs a line while the installed packages are out of reach, and keeps its exit code. */
const withoutPackages = (line: string): string =>
  [
    '( aside=$(mktemp -d ./.packages.XXXXXX) || exit',
    '[ ! -e node_modules ] || mv node_modules "$aside" || exit',
    `${line}; code=$?`,
    'rm -rf node_modules; [ ! -e "$aside/node_modules" ] || mv "$aside/node_modules" .',
    'rmdir "$aside"; exit $code )',
  ].join('; ');

/** By package manager, a shell test for the versions that run the root's `preinstall` before they install anything. */
const earlyPreinstallTests: Readonly<Record<string, string>> = {
  npm: '[ "$(npm --version | cut -d. -f1)" -ge 12 ] 2> /dev/null',
  pnpm: `[ "$(pnpm --version | awk -F. 'END { print $1 * 1000 + $2 }')" -ge 12006 ]`,
  yarn: 'true',
};

/** An early `preinstall` cannot use a package. */
function listCommands(workspace: Workspace, packages: readonly NodePackage[]) {
  const { root, manager, isModernYarn } = workspace;
  const commands = listCommandsAfterPackages(workspace, packages);
  const isEarly = isModernYarn ? undefined : earlyPreinstallTests[manager];
  if (isEarly === undefined || !root.manifest.scripts.preinstall) return commands;
  const name = `${manager} run preinstall`;
  // pnpm would first install the packages that it misses.
  const line = manager === 'pnpm' ? `pnpm_config_verify_deps_before_run=false ${name}` : name;
  return [
    { name, line: `if ${isEarly}; then ${withoutPackages(line)}; fi`, pkg: root },
    ...commands.map((one) => (one.pkg === root && one.name === name ? { ...one, line: `${isEarly} || ${name}` } : one)),
  ];
}

function listCommandsAfterPackages(workspace: Workspace, packages: readonly NodePackage[]) {
  const { root, manager } = workspace;
  const generate = (pkg: NodePackage) => (usesPrisma(pkg) ? [{ ...prismaCommand, pkg }] : []);
  const runScripts = (pkg: NodePackage) => listScriptCommands(workspace, pkg).map((one) => ({ ...one, pkg }));
  if (manager !== 'npm') return packages.flatMap((pkg) => [...generate(pkg), ...runScripts(pkg)]);
  const needsRebuild = packages.some((pkg) => pkg !== root && runScripts(pkg).length > 0);
  return [...packages.flatMap(generate), ...(needsRebuild ? [toRebuildCommand(workspace)] : []), ...runScripts(root)];
}

async function findOwnScripts(workspace: Workspace, packages: readonly NodePackage[]) {
  const { root } = workspace;
  const commands = listCommands(workspace, packages);
  if (commands.length === 0) return null;
  const name = [...new Set(commands.map((one) => one.name))].join(' && ');
  const line = commands.map((one) => inPackage(root, one.pkg, one.line)).join(' && ');
  const manifests = await Promise.all(packages.map(toInertManifest));
  return { command: createCommand(root.tree, name, line), inertManifests: Object.fromEntries(manifests.flat()) };
}

async function toInertManifest(pkg: NodePackage): Promise<readonly (readonly [string, string])[]> {
  const { tree, manifest } = pkg;
  const names = Object.keys(manifest.scripts).filter((name) =>
    /^(?:(?:pre|post)?(?:install|prepare)|prepublish)$/.test(name),
  );
  if (hasImplicitAddon(pkg)) names.push('install');
  const fields = parseJsonAs(z.looseObject({}), await tree.read('package.json'));
  if (names.length === 0 || !fields) return [];
  const scripts = { ...manifest.scripts, ...Object.fromEntries(names.map((name) => [name, 'true'])) };
  return [[posix.join(tree.folder, 'package.json'), `${JSON.stringify({ ...fields, scripts }, null, 2)}\n`]];
}

const scriptsSchema = z.looseObject({ scripts: z.record(z.string(), z.string()).default({}) });

/** The scripts that a package manager starts by itself during an install. */
const lifecyclePattern = /^(?:(?:pre|post)?(?:install|prepare|dependencies)|prepublish|pnpm:\w+)$/;

/** Returns manifests without their `scripts`, where those cannot change the packages. Each check runs the own scripts. */
export async function readInstallParts(root: Tree, { ownScripts, copiedFolders = [] }: InstallCommand) {
  const parts: Record<string, unknown> = {};
  // The result of patch-package stays among the packages, and must go together with the script that applies it.
  if (await root.anyContentMatches(root.pathsMatching(/\.patch$/), / b\/node_modules\//)) return parts;
  for (const path of root.pathsMatching(/^(?!.*node_modules\/)(?:.*\/)?package\.json$/)) {
    const manifest = parseJsonAs(scriptsSchema, ownScripts?.inertManifests[path] ?? (await root.read(path)));
    if (!manifest || copiedFolders.some((folder) => isInFolder(path, folder))) continue;
    const { scripts, ...fields } = manifest;
    if (Object.entries(scripts).every(([name, line]) => line === 'true' || !lifecyclePattern.test(name)))
      parts[path] = fields;
  }
  return parts;
}
