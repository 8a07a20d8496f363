import { posix } from 'node:path';
import { command, type Ecosystem, type Install, type ProjectCommand, type Suite } from './ecosystem.ts';
import { generatingScripts, needsBuild } from './node-build.ts';
import { dependenciesOf, memberFolders, type Package, packageIn, touchedMembers } from './node-package.ts';

const lockFiles = {
  npm: ['package-lock.json', 'npm-shrinkwrap.json'],
  pnpm: ['pnpm-lock.yaml'],
  yarn: ['yarn.lock'],
  bun: ['bun.lock', 'bun.lockb'],
} as const;
type Manager = keyof typeof lockFiles;
const managers: readonly Manager[] = ['npm', 'pnpm', 'yarn', 'bun'];

export const javascript: Ecosystem = {
  name: 'JavaScript',
  marker: /^package\.json$/,
  sources: /\.(?:[cm]?[jt]sx?|vue|svelte)$/,
  // The install also compiles native addons.
  inputs:
    /(?:^|\/)(?:package\.json|package-lock\.json|npm-shrinkwrap\.json|pnpm-(?:lock|workspace)\.yaml|yarn\.lock|bun\.lockb?|\.npmrc|\.yarnrc(?:\.yml)?|bunfig\.toml|\.pnpmfile\.cjs)$|\.(?:patch|tgz|gyp|cc)$/,
  isSeparate: async (inner, outer) =>
    !(await memberFolders(await packageIn(outer))).includes(posix.relative(outer.folder, inner.folder)),
  install: async (project) => installOf(await packageIn(project)),
  suites: async (project, changed) =>
    suitesOf(await packageIn(project), changed?.map((path) => posix.join(project.folder, path)) ?? null),
};

/** If somebody has used the wrong package manager, there are two lock files, and `packageManager` decides. */
function managerOf({ tree, manifest }: Package): Manager {
  const named = managers.find((one) => one === manifest.packageManager.split('@')[0]);
  const locked = managers.find((one) => tree.has(...lockFiles[one]));
  return named ?? locked ?? (tree.has('pnpm-workspace.yaml') ? 'pnpm' : 'npm');
}

/** The first refuses a lock file that does not fit the manifest, as CI would. */
async function installLines(root: Package, manager: Manager): Promise<readonly [strict: string, lenient: string]> {
  switch (manager) {
    case 'npm':
      return ['npm ci', root.tree.has(...lockFiles.npm) ? 'npm install --no-save' : 'npm install --no-package-lock'];
    case 'pnpm':
      return ['pnpm install --frozen-lockfile', 'pnpm install --no-frozen-lockfile'];
    case 'bun':
      return ['bun install --frozen-lockfile', 'bun install --no-save'];
    case 'yarn': {
      const isClassic =
        !root.tree.has('.yarnrc.yml') &&
        !/^yarn@(?!1\.)/.test(root.manifest.packageManager) &&
        !(await root.tree.contains(['yarn.lock'], /^__metadata:/m));
      return isClassic
        ? ['yarn install --frozen-lockfile', 'yarn install --pure-lockfile']
        : ['yarn install --immutable', 'yarn install --no-immutable'];
    }
  }
}

async function installOf(root: Package): Promise<Install | null> {
  const { tree, manifest } = root;
  const manager = managerOf(root);
  const isLocked = tree.has(...lockFiles[manager]);
  const hasNeeds = Object.keys(dependenciesOf(manifest)).length > 0 || (await memberFolders(root)).length > 0;
  if (!isLocked && !hasNeeds) return null;
  const [strict, lenient] = await installLines(root, manager);
  const refresh = scriptsOf(root, manager, generatingScripts(manifest));
  // Plug'n'Play has no node_modules.
  const isPnp =
    tree.has('.yarnrc.yml') && !(await tree.contains(['.yarnrc.yml'], /^nodeLinker:\s*["']?(?:node-modules|pnpm)/m));
  return {
    ...command(tree, isLocked ? strict : lenient),
    result: manager === 'yarn' && isPnp ? '.pnp.cjs' : 'node_modules',
    ...(isLocked && { fallbacks: [command(tree, lenient)] }),
    ...(refresh !== null && { refresh }),
  };
}

const scriptsOf = ({ tree }: Package, manager: Manager, names: readonly string[]): ProjectCommand | null =>
  names.length === 0 ? null : command(tree, names.map((name) => `${manager} run ${name}`).join(' && '));

/** `npm init` writes a script that always fails. */
const testScriptOf = ({ manifest: { scripts } }: Package): string | undefined =>
  ['test', 'test:ci', 'test:unit'].find(
    (name) => /\S/.test(scripts[name] ?? '') && !/no test specified/i.test(scripts[name] ?? ''),
  );

/** A script of the root that runs the members' own. */
const recursive =
  /\b(?:turbo|lerna|nx)\b|\b(?:npm|pnpm|yarn|bun)\b[^&;|]*\s(?:-r|--recursive|-ws|--filter|-F|(?:--)?workspaces)\b/;

async function suitesOf(root: Package, changed: readonly string[] | null): Promise<readonly Suite[]> {
  const manager = managerOf(root);
  const members = await Promise.all((await memberFolders(root)).map((folder) => packageIn(root.tree.below(folder))));
  const rootScript = root.manifest.scripts[testScriptOf(root) ?? ''] ?? '';
  const touched = recursive.test(rootScript) ? [] : changed === null ? members : touchedMembers(members, changed);
  const shared = await buildOf(root, manager, members);
  const suites: Suite[] = [];
  for (const one of [root, ...touched]) {
    const script = testScriptOf(one);
    if (script === undefined) continue;
    const run = script === 'test' && manager !== 'bun' ? `${manager} test` : `${manager} run ${script}`;
    const build = shared ?? (one === root ? null : await buildOf(one, manager, []));
    const failsWithoutTests = /\b(?:jest|vitest|react-scripts test)\b/.test(one.manifest.scripts[script] ?? '');
    suites.push({
      ...command(one.tree, run),
      ...(build !== null && { build }),
      ...(failsWithoutTests && { noTests: noTestsFor(run) }),
    });
  }
  return suites;
}

/** Builds all members, in the order of their dependencies. npm keeps the order of `workspaces`. */
const buildAll: Readonly<Record<Manager, string>> = {
  npm: 'npm run build --workspaces --if-present',
  pnpm: 'pnpm --recursive run build',
  yarn: 'npm run build --workspaces --if-present',
  bun: "bun run --filter '*' build",
};

async function buildOf(one: Package, manager: Manager, members: readonly Package[]): Promise<ProjectCommand | null> {
  const hasScript = ({ manifest }: Package): boolean => manifest.scripts.build !== undefined;
  const isNeeded = [one, ...members].some(hasScript) && (await needsBuild(one, members));
  if (isNeeded && !hasScript(one)) return command(one.tree, buildAll[manager]);
  return scriptsOf(one, manager, [...generatingScripts(one.manifest), ...(isNeeded ? ['build'] : [])]);
}

/** By default, jest and vitest run the files with these names. */
const testFiles = ['-name "*.test.*"', '-name "*.spec.*"', '-name "test.*"', '-name "spec.*"', '-path "*/__tests__/*"'];

/**
 * jest and vitest end with the same code for a failing test and for no tests. A second run tells the difference. It is
 * skipped if there are files with the usual names, because it could take as long as the first.
 */
function noTestsFor(run: string): string {
  const find = `find . -name node_modules -prune -o -type f '(' ${testFiles.join(' -o ')} ')' -print`;
  const again = `${run}${run.startsWith('npm') ? ' --' : ''} --passWithNoTests`;
  return `[ $code = 1 ] && ! ${find} | grep -q . && ${again}`;
}
