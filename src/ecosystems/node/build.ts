import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import { parse as parseJsonc } from 'jsonc-parser';
import { z } from 'zod';
import { escapeRegExp } from '../../base/lines.ts';
import { memoize } from '../../base/memoize.ts';
import type { Tree } from '../tree.ts';
import { findInstallScripts } from './install.ts';
import { findTestScript, listDependencies, type NodePackage } from './package.ts';
import { type FollowedCommand, followScript, listPrograms, listRuns, type ScriptRun } from './scripts.ts';

export const testFilePattern = /(?:^|[/.])(?:tests?|spec|__tests__)(?:[/.].*)?\.[cm]?[jt]sx?$/;
const outputFolderPattern = '(?:dist|build|lib|out|cjs|esm)';

/**
 * Whether the `build` script must run before the tests. Avoids needless builds, which can take minutes or require
 * network access.
 */
export async function needsBuild(pkg: NodePackage, members: readonly NodePackage[] = []): Promise<boolean> {
  const follow = (name: string) => followScript({ root: pkg, members }, pkg, name);
  const tests = await follow(findTestScript(pkg) ?? 'test');
  const installs = await Promise.all(findInstallScripts(pkg.manifest).map(follow));
  // What a member builds for its own tests may not be all that the others need.
  const callsBuild = [...installs, { ...tests, post: null }]
    .flatMap(listRuns)
    .filter((run) => run.pkg.tree.folder === pkg.tree.folder)
    .some(({ commands }) => commands.some(({ runs }) => runs.some(({ name }) => name === 'build')));
  if (callsBuild) return false;
  if (members.some(createMustBuildPredicate(members))) return true;
  for (const member of members) if (await importsCommittedOutput(member, pkg, members)) return true;
  return (await testsUseBuildOutput(tests)) || (await testsNameBuiltProgram(tests));
}

export const hasOwnTests = (pkg: NodePackage): boolean =>
  findTestScript(pkg) !== undefined || pkg.tree.pathsMatching(testFilePattern).length > 0;

/** Whether any tests of the workspace import committed output of the package's `build` script. */
export async function importsCommittedOutput(pkg: NodePackage, root: NodePackage, members: readonly NodePackage[]) {
  const { tree, manifest } = pkg;
  const hasOutput = ['dist/', ...listOutputFolders(pkg)].some((folder) => isCommitted(pkg, folder));
  if (manifest.scripts.build === undefined || !hasOutput) return false;
  if (await testsUseBuildOutput(await followScript({ root, members }, pkg, findTestScript(pkg) ?? 'test'))) return true;
  if (pkg === root || listOutputFolders(pkg).length === 0) return false;
  if (dependenciesOfTested(members).has(pkg)) return true;
  const { packages, importedFolders } = await readNamesInTests(root.tree);
  return packages.has(manifest.name) || importedFolders.has(posix.basename(tree.folder));
}

const dependenciesOfTested = memoize((members: readonly NodePackage[]) =>
  listDependencies(members.filter(hasOwnTests), members),
);

/** Lists what may be a package or a folder in the test files. A search for each member would take quadratic time. */
export const readNamesInTests = memoize(async (tree: Tree) => {
  const [packages, folders, importedFolders] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const path of tree.pathsMatching(testFilePattern)) {
    const text = await tree.read(path);
    for (const [name] of text.matchAll(/(?<=['"])(?:@[\w.-]+\/)?[\w.-]+(?=['"/])/g)) packages.add(name);
    for (const [, name = '', word = '', importEnd] of text.matchAll(/\/(([\w-]*)[^/'"`\n]*)(?=(['"]|\/dist)|)/g)) {
      folders.add(name).add(word);
      if (importEnd !== undefined) importedFolders.add(name);
    }
  }
  return { packages, folders, importedFolders };
});

const turboTasksSchema = z.record(z.string(), z.object({ dependsOn: z.array(z.string()).catch([]) })).catch({});
const turboSchema = z.object({ tasks: turboTasksSchema, pipeline: turboTasksSchema });

/** Whether the script only calls Turborepo, for a task that depends on `build`. */
export async function turboBuildsFor({ pkg, script }: ScriptRun): Promise<boolean> {
  const [, task] = /^turbo (?:run )?([\w:-]+)(?: --(?!parallel|only)[\w-]+(?:=\S+)?)*$/.exec(script) ?? [];
  if (task === undefined) return false;
  const { tasks, pipeline } = turboSchema.safeParse(parseJsonc(await pkg.tree.read('turbo.json'))).data ?? {};
  return (tasks?.[task] ?? pipeline?.[task])?.dependsOn.some((name) => /^\^?build$/.test(name)) === true;
}

/** Whether a test, or the test script, names a `bin` of the package that is not committed, and so is build output. */
async function testsNameBuiltProgram(tests: ScriptRun): Promise<boolean> {
  const { tree, manifest } = tests.pkg;
  const programs = (typeof manifest.bin === 'string' ? [manifest.bin] : Object.values(manifest.bin))
    .map((path) => posix.normalize(path))
    .filter((path) => !tree.has(path));
  if (programs.length === 0) return false;
  // `require('../bin/shop')` leaves the extension out.
  const names = programs.flatMap((path) => [posix.basename(path), path.replace(/\.\w+$/, '')]);
  const pattern = new RegExp(`(?<![\\w-])(?:${names.map(escapeRegExp).join('|')})(?![\\w-])`);
  if (listPrograms({ ...tests, pre: null, post: null }).some(({ text }) => pattern.test(text))) return true;
  return tree.anyContentMatches(tree.pathsMatching(testFilePattern), pattern);
}

/** These name an output folder to delete it, or to leave it out. */
const ignoresOutputPattern = /^(?:echo|printf|rm|rimraf|del|eslint|prettier|biome)$/;

const isCommitted = ({ tree }: NodePackage, folder: string): boolean =>
  tree.subtree(folder.slice(0, -1)).paths.length > 0;

const hasGeneratedEntryPoint = (pkg: NodePackage): boolean =>
  listOutputFolders(pkg).some((folder) => !isCommitted(pkg, folder));

/** Returns the folders of the package's entry points that are build output. Without a `src/`, a committed `lib/` is not. */
function listOutputFolders(pkg: NodePackage): readonly string[] {
  const { main, exports } = pkg.manifest;
  const entries =
    JSON.stringify([main, exports]).match(new RegExp(`(?<="(?:\\./)?)${outputFolderPattern}/`, 'g')) ?? [];
  return entries.filter((folder) => folder !== 'lib/' || !isCommitted(pkg, folder) || isCommitted(pkg, 'src/'));
}

/** Whether the folder of a generated entry point is missing, for example after `git clean`. */
export const lacksBuildOutput = (pkg: NodePackage): boolean =>
  listOutputFolders(pkg).some((folder) => !existsSync(join(pkg.tree.clone, pkg.tree.folder, folder)));

/** Creates a predicate for workspace members that must be built because another member depends on them. */
function createMustBuildPredicate(members: readonly NodePackage[]) {
  const names = new Set(
    members.flatMap(({ manifest }) => Object.keys({ ...manifest.dependencies, ...manifest.devDependencies })),
  );
  return (member: NodePackage): boolean => names.has(member.manifest.name) && hasGeneratedEntryPoint(member);
}

/**
 * Whether the tests use build output: a command of the test script names an output folder, or a test file imports an output folder
 * or the package's generated entry point.
 */
async function testsUseBuildOutput(tests: ScriptRun): Promise<boolean> {
  const { pkg } = tests;
  const { tree, manifest } = pkg;
  const outputFolders = ['dist', 'build', 'lib', 'out'].filter(
    (name) => name === 'dist' || tree.pathsMatching(new RegExp(`^${name}/`)).length === 0,
  );
  const folderPattern = `(?:${outputFolders.join('|')})`;
  const pathPattern = new RegExp(`(?:^|[\\s'"])(?:\\./)?${folderPattern}/`);
  const namesOutput = ({ text, folder, call }: FollowedCommand): boolean =>
    folder === tree.folder && pathPattern.test(text) && !ignoresOutputPattern.test(call[0] ?? '');
  if (listPrograms({ ...tests, pre: null, post: null }).some(namesOutput)) return true;
  const selfImportPattern = listOutputFolders(pkg).length > 0 ? `|\\.\\./?['"]|${escapeRegExp(manifest.name)}['"]` : '';
  const importPattern = new RegExp(
    `(?:from |import |require\\(|import\\()['"](?:(?:\\.\\.?/)+${folderPattern}['"/]${selfImportPattern})`,
  );
  return tree.anyContentMatches(tree.pathsMatching(testFilePattern), importPattern);
}
