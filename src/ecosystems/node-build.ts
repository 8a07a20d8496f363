import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { findInstallScripts } from './node-install.ts';
import type { NodePackage } from './node-package.ts';

export const testFilePattern = /(?:^|[/.])(?:tests?|spec|__tests__)(?:[/.].*)?\.[cm]?[jt]sx?$/;
const outputFolderPattern = '(?:dist|build|lib|out|cjs|esm)';

/**
 * Whether the `build` script must run before the tests. Avoids needless builds, which can take minutes or require
 * network access.
 */
export async function needsBuild(pkg: NodePackage, members: readonly NodePackage[] = []): Promise<boolean> {
  const { scripts } = pkg.manifest;
  const installAndTestScripts = [
    scripts.pretest,
    scripts.test,
    ...findInstallScripts(pkg.manifest).map((name) => scripts[name]),
  ];
  if (
    installAndTestScripts.some((scriptText) =>
      /\b(?:run|yarn|pnpm|run-s|npm-run-all)\s.*\bbuild(?![\w:/-])/.test(scriptText ?? ''),
    )
  )
    return false;
  return members.some(createMustBuildPredicate(members)) || (await testsUseBuildOutput(pkg));
}

const hasGeneratedEntryPoint = (pkg: NodePackage): boolean => findGeneratedFolders(pkg).length > 0;

/** Returns the folders of the package's entry points that are build output, and not committed. */
function findGeneratedFolders({ tree, manifest: { main, exports } }: NodePackage): readonly string[] {
  const entries =
    JSON.stringify([main, exports]).match(new RegExp(`(?<="(?:\\./)?)${outputFolderPattern}/`, 'g')) ?? [];
  return entries.filter((folder) => tree.pathsMatching(new RegExp(`^${folder}`)).length === 0);
}

/** Whether the folder of a generated entry point is missing, for example after `git clean`. */
export const lacksBuildOutput = (pkg: NodePackage): boolean =>
  findGeneratedFolders(pkg).some((folder) => !existsSync(join(pkg.tree.clone, pkg.tree.folder, folder)));

/** Creates a predicate for workspace members that must be built because another member depends on them. */
const createMustBuildPredicate =
  (members: readonly NodePackage[]) =>
  (member: NodePackage): boolean =>
    hasGeneratedEntryPoint(member) &&
    members.some(
      ({ manifest }) =>
        member.manifest.name in manifest.dependencies || member.manifest.name in manifest.devDependencies,
    );

/**
 * Whether the tests use build output: the test script names an output folder, or a test file imports an output folder
 * or the package's generated entry point.
 */
async function testsUseBuildOutput(pkg: NodePackage): Promise<boolean> {
  const { tree, manifest } = pkg;
  const outputFolders = ['dist', 'build', 'lib', 'out'].filter(
    (name) => name === 'dist' || tree.pathsMatching(new RegExp(`^${name}/`)).length === 0,
  );
  const folderPattern = `(?:${outputFolders.join('|')})`;
  if (new RegExp(`(?:^|[\\s'"])(?:\\./)?${folderPattern}/`).test(manifest.scripts.test ?? '')) return true;
  const selfImportPattern = hasGeneratedEntryPoint(pkg)
    ? `|\\.\\./?['"]|${manifest.name.replaceAll(/\W/g, '\\$&')}['"]`
    : '';
  const importPattern = new RegExp(
    `(?:from |import |require\\(|import\\()['"](?:(?:\\.\\.?/)+${folderPattern}['"/]${selfImportPattern})`,
  );
  return tree.anyContentMatches(tree.pathsMatching(testFilePattern), importPattern);
}
