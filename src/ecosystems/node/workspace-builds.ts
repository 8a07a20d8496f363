/**
 * Chooses the builds of a package and its workspace. A root without a `build` script gets made-up ones. The package
 * managers' own commands for that will not do: npm and Yarn go by the names of the folders, Bun ignores `devDependencies`,
 * and all of them stop the tests for an application that no test needs.
 */

import { posix } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { createCommand, type ProjectCommand, type TestSuite } from '../ecosystem.ts';
import { foldersAround } from '../tree.ts';
import { hasOwnTests, importsCommittedOutput, needsBuild, readNamesInTests } from './build.ts';
import { inPackage, toQuotedPath, type Workspace } from './install.ts';
import { inDependencyOrder, type NodePackage, withDependencies } from './package.ts';
import { followScript, listRuns } from './scripts.ts';

type BuiltWorkspace = Pick<Workspace, 'root' | 'members' | 'manager'>;

const hasBuildScript = ({ manifest }: NodePackage): boolean => manifest.scripts.build !== undefined;

/** A member is tested if it or a member that depends on it has tests, or if the root's tests name it. */
export async function findUntestedMembers(
  root: NodePackage,
  members: readonly NodePackage[],
): Promise<readonly NodePackage[]> {
  // A change of a member also affects the members around it.
  const tested = withDependencies(members.filter(hasOwnTests), members);
  const testedFolders = new Set([...tested].map(({ tree }) => tree.folder));
  const untested = members.filter(
    ({ tree }) => !foldersAround(`${tree.folder}/`).some((one) => testedFolders.has(one)),
  );
  if (untested.length === 0) return [];
  const { packages, folders } = await readNamesInTests(root.tree);
  return untested.filter(
    ({ tree, manifest }) => !packages.has(manifest.name) && !folders.has(posix.basename(tree.folder)),
  );
}

/** Returns the members with a `build` script: those that a test may need, and the others. */
async function splitMembers({ root, members }: BuiltWorkspace) {
  // The root's test script may start a member's built program, as in `node packages/cli/dist/selftest.js`.
  const testWords = Object.entries(root.manifest.scripts).flatMap(([name, line]) =>
    name.includes('test') ? (line?.split(/[\s/;&'"=]+/) ?? []) : [],
  );
  const isStarted = ({ tree }: NodePackage): boolean => testWords.includes(posix.basename(tree.folder));
  const untested = (await findUntestedMembers(root, members)).filter((member) => !isStarted(member));
  const needed = withDependencies([root, ...members.filter((member) => !untested.includes(member))], members);
  const built = inDependencyOrder(members).filter(hasBuildScript);
  return {
    tested: built.filter((member) => needed.has(member)),
    others: built.filter((member) => !needed.has(member)),
  };
}

const toBuildLine = ({ root, manager }: BuiltWorkspace, member: NodePackage): string =>
  inPackage(root, member, `${manager} run build`);

/** A made-up build prints this, and a member's folder, when it has built that member. */
export const builtMemberMark = 'built-member=';

/**
 * Each start of npm takes about 0.25 s, so one start builds all members: npm keeps the order of its options. pnpm's
 * `--filter` would sort the members again, and misses dependencies such as `workspace:../a`.
 */
function buildsInOneStart({ members, manager }: BuiltWorkspace, built: readonly NodePackage[]): boolean {
  // For npm, a folder also selects the members directly inside it.
  const parents = new Set(members.map(({ tree }) => posix.dirname(tree.folder)));
  return manager === 'npm' && !built.some(({ tree }) => parents.has(tree.folder));
}

/** Builds these members in their order. */
function toCombinedBuildLine(workspace: BuiltWorkspace, built: readonly NodePackage[]): string {
  if (buildsInOneStart(workspace, built))
    return `npm run build ${built.map((member) => `-w ${toQuotedPath(workspace.root, member)}`).join(' ')}`;
  const toMark = ({ tree }: NodePackage): string => `echo ${shellQuote(builtMemberMark + tree.folder)}`;
  // Nothing can fail after the last member.
  return built
    .flatMap((member) => [toBuildLine(workspace, member), toMark(member)])
    .slice(0, -1)
    .join(' && ');
}

const createOwnBuild = async (
  { root, members, manager }: BuiltWorkspace,
  pkg: NodePackage,
): Promise<ProjectCommand> => ({
  ...createCommand(pkg.tree, `${manager} run build`),
  hasImportedOutput: await importsCommittedOutput(pkg, root, members),
  isOnlyCheck: pkg !== root && !hasOwnTests(pkg),
});

/** The name is part of the id by which two commits' results are compared, so it does not list the members. */
const createMadeUpBuild = async (
  workspace: BuiltWorkspace,
  subject: string,
  built: readonly NodePackage[],
): Promise<ProjectCommand> => ({
  ...createCommand(
    workspace.root.tree,
    `${workspace.manager} run build for the ${subject}`,
    toCombinedBuildLine(workspace, built),
  ),
  isMadeUp: true,
  namesFailedMembers: buildsInOneStart(workspace, built),
  memberBuilds: await Promise.all(built.map((member) => createOwnBuild(workspace, member))),
});

/** Returns the root's `build` script. If it cannot be followed to any member, it may build them all. */
export async function createRootBuild(workspace: BuiltWorkspace): Promise<ProjectCommand> {
  const { root, members } = workspace;
  const called = listRuns(await followScript(workspace, root, 'build')).filter(({ pkg }) => members.includes(pkg));
  const reached = withDependencies(called.length > 0 ? called.map(({ pkg }) => pkg) : members, members);
  const built = inDependencyOrder(members).filter((member) => hasBuildScript(member) && reached.has(member));
  const memberBuilds = await Promise.all(built.map((member) => createOwnBuild(workspace, member)));
  return { ...(await createOwnBuild(workspace, root)), memberBuilds };
}

/** Whether the package, or a member of its workspace, must be built before the tests. */
export const buildsBeforeTests = async ({ root, members }: BuiltWorkspace): Promise<boolean> =>
  [root, ...members].some(hasBuildScript) && needsBuild(root, members);

/** Returns the build before the tests, given that only the `outdated` members need one. */
export async function findTestBuild(
  workspace: BuiltWorkspace,
  outdated: readonly NodePackage[],
): Promise<ProjectCommand | null> {
  const { root, members, manager } = workspace;
  const isPartial = outdated.length < members.length;
  if (hasBuildScript(root) && !(isPartial && buildsOnlyMembers(root))) return createRootBuild(workspace);
  const candidates = hasBuildScript(root)
    ? inDependencyOrder(members).filter(hasBuildScript)
    : (await splitMembers(workspace)).tested;
  const [first, ...others] = candidates.filter((member) => outdated.includes(member));
  if (first === undefined) return null;
  if (!isPartial) return createMadeUpBuild(workspace, 'tested packages', [first, ...others]);
  const line = toCombinedBuildLine(workspace, [first, ...others]);
  const folder = posix.relative(root.tree.folder, first.tree.folder);
  const more = others.length > 0 ? ` and ${others.length} more` : '';
  return createCommand(root.tree, `${manager} run build, for ${folder}${more}`, line);
}

/** Whether building the root means only building each member. Tools such as turbo skip unchanged members themselves. */
const buildsOnlyMembers = ({ manifest: { scripts } }: NodePackage): boolean =>
  scripts.prebuild === undefined &&
  scripts.postbuild === undefined &&
  /^(?:npm run build (?:--workspaces|-ws)(?: --if-present)?|pnpm (?:-r|--recursive)(?: run)? build)$/.test(
    scripts.build ?? '',
  );

/** Returns the check that builds the members which no test needs. */
export async function findBuildCheck(workspace: BuiltWorkspace): Promise<TestSuite | null> {
  const { root, members } = workspace;
  if (hasBuildScript(root) || !(await buildsBeforeTests(workspace))) return null;
  const { tested, others } = await splitMembers(workspace);
  if (others.length === 0) return null;
  const needed = withDependencies(others, members);
  const byHand = [...tested.filter((member) => needed.has(member)), ...others];
  return {
    ...(await createMadeUpBuild(workspace, 'untested packages', others)),
    promptLine: byHand.map((member) => toBuildLine(workspace, member)).join(' && '),
  };
}
