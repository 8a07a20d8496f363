import { posix } from 'node:path';
import { escapeRegExp } from '../../base/lines.ts';
import { memoize } from '../../base/memoize.ts';
import type { Ecosystem, InstallCommand, TestSuite } from '../../ecosystems/ecosystem.ts';
import { isInForeignFolder, isInSideFolder } from '../../ecosystems/folders.ts';
import { make } from '../../ecosystems/languages/make.ts';
import { ecosystems } from '../../ecosystems/table.ts';
import { folderOf, foldersAround, isInFolder, type Tree } from '../../ecosystems/tree.ts';
import type { GitFileEntry } from '../../git/file-entries.ts';
import { ecosystemOf } from './commands/commands.ts';
import { expandCommand } from './commands/expand-command.ts';
import { isNeutral } from './commands/linters.ts';

/**
 * A folder of a repository that is installed and tested with the tools of one ecosystem, such as JavaScript or Rust.
 */
export interface Project {
  /** Stable across commits. */
  readonly id: string;
  readonly ecosystem: Ecosystem;
  readonly tree: Tree;
  readonly install: InstallCommand | null;
  /** All suites of the project. A change may affect only some of them. */
  readonly suites: readonly TestSuite[];
  readonly lints: readonly TestSuite[];
}

/** Finds the projects of a repository. A project directly in `taskFolder` counts wherever it is. */
export async function findProjects(
  root: Tree,
  taskFolder = '',
  changedPaths: readonly string[] = [],
): Promise<readonly Project[]> {
  const touchedFolders = new Set(changedPaths.filter(isInSideFolder).flatMap(foldersAround));
  const counts = (path: string): boolean =>
    (!isInForeignFolder(path) && (!isInSideFolder(path) || touchedFolders.has(folderOf(path)))) ||
    folderOf(path) === taskFolder;
  const markerFiles = root.pathsMatching({ test: isMarkerFile }).filter(counts);
  const projectsPerEcosystem = await Promise.all(
    ecosystems.map((ecosystem) => findEcosystemProjects(ecosystem, root, markerFiles, counts)),
  );
  return projectsPerEcosystem.flat();
}

/** Whether a repository may have a project, judged by the names of its files. */
export const hasProjectFiles = (files: readonly GitFileEntry[]): boolean =>
  files.some(({ path }) => isMarkerFile(path));

/** Returns the ecosystems that have a project anywhere among these files, also among examples and documents. */
export function listLanguages(root: Tree): readonly Ecosystem[] {
  const names = [...new Set(root.pathsMatching({ test: isMarkerFile }).map(nameOf))];
  return ecosystems.filter(({ markerFilePattern }) => names.some((name) => markerFilePattern.test(name)));
}

const anyMarkerFilePattern = new RegExp(ecosystems.map(({ markerFilePattern }) => markerFilePattern.source).join('|'));
const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
const isMarkerFile = (path: string): boolean => anyMarkerFilePattern.test(nameOf(path));

/** Finds the folders of scripts that have tests, but no manifest. Tests within a project may need its build. */
function findImplicitFolders(pattern: RegExp, testFiles: readonly string[], markerFiles: readonly string[]) {
  const folders = new Set(testFiles.flatMap((path) => pattern.exec(path)?.[1] ?? []));
  const [withMarker, aroundMarker] = [new Set(markerFiles.map(folderOf)), new Set(markerFiles.flatMap(foldersAround))];
  return [...folders].filter(
    (folder) => !aroundMarker.has(folder) && !foldersAround(folder).some((one) => withMarker.has(one)),
  );
}

async function findEcosystemProjects(
  ecosystem: Ecosystem,
  root: Tree,
  markerFiles: readonly string[],
  counts: (path: string) => boolean,
): Promise<readonly Project[]> {
  const { markerFilePattern, implicitProjectPattern: pattern } = ecosystem;
  const implicitFolders = pattern
    ? findImplicitFolders(pattern, root.pathsMatching(pattern).filter(counts), markerFiles)
    : [];
  const markerFolders: string[] = [];
  for (const path of markerFiles.filter((one) => markerFilePattern.test(nameOf(one))))
    if (!(await ecosystem.isLookalike?.(root, path))) markerFolders.push(folderOf(path));
  const folders = new Set([
    ...(ecosystem.isImplicitRootProject?.(root) ? [''] : []),
    ...[...markerFolders, ...implicitFolders].toSorted((a, b) => a.length - b.length),
  ]);
  const projects = new Map<string, Project>();
  for (const folder of folders) {
    const tree = root.subtree(folder);
    const enclosingProject = foldersAround(folder)
      .map((one) => projects.get(one))
      .find(Boolean);
    if (enclosingProject !== undefined && (await ecosystem.isSeparateProject?.(tree, enclosingProject.tree)) !== true)
      continue;
    const [install, suites, lints = []] = await Promise.all([
      ecosystem.findInstallCommand(tree),
      ecosystem.findSuites(tree, null),
      ecosystem.findLints?.(tree),
    ]);
    projects.set(folder, { id: `${ecosystem.name} ${folder}`, ecosystem, tree, install, suites, lints });
  }
  return [...projects.values()];
}

/**
 * Returns the projects that contain `folder`. Also returns each project that is a direct subfolder of `folder` and has
 * tests.
 */
export const findProjectsForFolder = (projects: readonly Project[], folder: string): readonly Project[] =>
  projects.filter(
    ({ tree, suites }) =>
      isInFolder(`${folder}/`, tree.folder) || (suites.length > 0 && folderOf(tree.folder) === folder),
  );

/** A changed source file, manifest or lock file. */
export interface SourceFile {
  readonly path: string;
  /** The ids of the projects whose tests vouch for it. */
  readonly testedBy: readonly string[];
}

export interface AffectedProjects {
  /** The projects with tests that a change touches. */
  readonly changed: readonly Project[];
  /** The other projects with tests that depend on a touched one. */
  readonly dependents: readonly Project[];
  readonly sources: readonly SourceFile[];
}

/** A repository's projects, with the questions whose answers many changed files share. */
interface ProjectIndex {
  readonly projects: readonly Project[];
  readonly withTests: readonly Project[];
  readonly dependentsOf: (project: Project) => Promise<readonly Project[]>;
  readonly untestedFoldersOf: (project: Project) => Promise<readonly string[] | undefined>;
  readonly wrappedProjectsOf: (makefile: Project) => Promise<readonly Project[]>;
}

interface ChangedFile {
  readonly path: string;
  readonly isCode: boolean;
  /** Whether the file is code, a manifest or a lock file. */
  readonly isSource: boolean;
  readonly owner: Project | undefined;
  /** The projects that depend on `owner`. */
  readonly users: readonly Project[];
}

export async function findAffectedProjects(
  projects: readonly Project[],
  changedPaths: readonly string[],
): Promise<AffectedProjects> {
  const withTests = projects.filter(({ suites }) => suites.length > 0);
  const index: ProjectIndex = {
    projects,
    withTests,
    dependentsOf: memoize((project: Project) => findDependents(project, projects)),
    untestedFoldersOf: memoize(async ({ ecosystem, tree }: Project) => ecosystem.findUntestedFolders?.(tree)),
    wrappedProjectsOf: memoize((makefile: Project) => findWrappedProjects(makefile, withTests)),
  };
  const [changed, dependents] = [new Set<Project>(), new Set<Project>()];
  const sources: SourceFile[] = [];
  for (const path of changedPaths) {
    const file = await describeChangedFile(path, index);
    const { direct, makefiles } = await findTouchedProjects(file, index);
    for (const project of file.users) dependents.add(project);
    for (const project of [...direct, ...makefiles]) changed.add(project);
    if (needsTests(file)) sources.push({ path, testedBy: await findTestingIds(file, makefiles, index) });
  }
  return {
    changed: withTests.filter((project) => changed.has(project)),
    dependents: withTests.filter((project) => dependents.has(project) && !changed.has(project)),
    sources,
  };
}

async function describeChangedFile(path: string, { projects, dependentsOf }: ProjectIndex): Promise<ChangedFile> {
  const isCode = ecosystems.some((ecosystem) => ecosystem.sources.test(path));
  const owners = projects.filter((one) => (isCode ? matchesPath(one, path, 'sources') : isManifestOf(one, path)));
  const directOwner = findInnermost(owners, path);
  // Any other file, such as a template, belongs to the project around it.
  const owner = isCode ? directOwner : (directOwner ?? findInnermost(projects, path));
  const users = owner === undefined ? [] : await dependentsOf(owner);
  return { path, isCode, isSource: isCode || directOwner !== undefined, owner, users };
}

/** Returns the projects whose tests must run for the file. `makefiles` are those that run in place of its own tests. */
async function findTouchedProjects(
  file: ChangedFile,
  index: ProjectIndex,
): Promise<{ readonly direct: readonly Project[]; readonly makefiles: readonly Project[] }> {
  const { path, isCode, isSource, owner, users } = file;
  const { withTests } = index;
  const enclosing = withTests.filter(({ tree }) => isInFolder(path, tree.folder));
  // A file that is in no tested project, and that none depends on, may matter to all.
  const isKnown = enclosing.length > 0 || users.some((project) => withTests.includes(project));
  const candidates = isKnown ? enclosing : withTests;
  const others = candidates.filter(({ ecosystem }) => ecosystem !== make);
  const bySource = withTests.filter((project) => matchesPath(project, path, 'sources'));
  const byInput = withTests.filter((project) => matchesPath(project, path, 'inputs'));
  const matched = [...bySource, ...byInput];
  const direct = matched.length > 0 ? matched : others;

  const isManifest = isSource && !isCode;
  const hasOwnTests = bySource.length > 0 || (isManifest && withTests.some((project) => project === owner));
  const needsMakefile = !hasOwnTests && (isSource || others.length === 0);
  const makefiles: Project[] = [];
  for (const makefile of candidates.filter(({ ecosystem }) => needsMakefile && ecosystem === make))
    if (await mayTest(makefile, file, index)) makefiles.push(makefile);
  return { direct, makefiles };
}

/** A Makefile whose tests only start `pytest` does not test a Go file. */
async function mayTest(makefile: Project, { isSource, owner }: ChangedFile, index: ProjectIndex): Promise<boolean> {
  if (!isSource || owner === undefined || owner.ecosystem.runners === null) return true;
  const wrapped = await index.wrappedProjectsOf(makefile);
  return wrapped.length === 0 || wrapped.some(({ ecosystem }) => ecosystem === owner.ecosystem);
}

function needsTests({ path, isSource, owner }: ChangedFile): boolean {
  if (!isSource || isInForeignFolder(path)) return false;
  // A script among the documents needs no tests. A project there does.
  return !isInSideFolder(path) || isInSideFolder(`${owner?.tree.folder}/`);
}

/** Returns the ids of the projects whose tests count as the tests of a source file. */
async function findTestingIds(
  { path, isCode, owner, users }: ChangedFile,
  makefiles: readonly Project[],
  { withTests, untestedFoldersOf }: ProjectIndex,
): Promise<readonly string[]> {
  const isUntested = owner === undefined || (await untestedFoldersOf(owner))?.some((one) => isInFolder(path, one));
  const ownTests = isUntested ? [] : [owner, ...users];
  // An install may compile the file as a native extension.
  const compilers = withTests.filter((one) => isCode && one.install !== null && matchesPath(one, path, 'inputs'));
  return [...ownTests, ...makefiles, ...compilers].map(({ id }) => id);
}

const findInnermost = (projects: readonly Project[], path: string) =>
  projects
    .filter((project) => project.ecosystem !== make && isInFolder(path, project.tree.folder))
    .toSorted((a, b) => b.tree.folder.length - a.tree.folder.length || b.suites.length - a.suites.length)[0];

const matchesPath = ({ ecosystem, tree }: Project, path: string, patternKind: 'sources' | 'inputs'): boolean =>
  isInFolder(path, tree.folder) && ecosystem[patternKind].test(posix.relative(tree.folder, path));

const isManifestOf = (project: Project, path: string): boolean =>
  matchesPath(project, path, 'inputs') ||
  Object.entries(project.ecosystem.lockFiles ?? {})
    .flatMap(([name, { manifest }]) => [name, manifest])
    .includes(posix.relative(project.tree.folder, path));

/**
 * Returns the projects whose test runners are all that a Makefile's tests start, as with `test: ; pytest`. Empty if they
 * may start anything else.
 */
async function findWrappedProjects(makefile: Project, withTests: readonly Project[]): Promise<readonly Project[]> {
  const commands = await Promise.all(makefile.suites.map((suite) => expandCommand(makefile.tree.root, suite)));
  const wrapped = commands
    .flat()
    .filter((command) => !isNeutral(command))
    .map((command) => withTests.filter(({ ecosystem }) => ecosystem.name === ecosystemOf(command)));
  return wrapped.every((found) => found.length > 0) ? wrapped.flat() : [];
}

/** Returns the projects that depend on `project`, also through others. */
async function findDependents(project: Project, projects: readonly Project[]): Promise<readonly Project[]> {
  const { ecosystem } = project;
  const others = projects.filter((other) => other.ecosystem === ecosystem && other !== project);
  if (ecosystem.testsAllProjects) return others;
  const found = new Set([project]);
  // A Set iterator also visits elements added during the loop.
  for (const { tree } of found) {
    for (const other of others.filter((one) => !found.has(one))) {
      const path = escapeRegExp(posix.relative(other.tree.folder, tree.folder));
      const start = path.startsWith('\\.') ? `[\\s"':]` : `(?:\\./|file:|link:|path ?= ?["']|-e )`;
      const manifests = other.tree.paths.filter(
        (name) => !name.includes('/') && ecosystem.markerFilePattern.test(name),
      );
      // Tests without a manifest have its packages. Those in the folder of some script do not test it.
      const hasItsPackages = other.install?.folder === tree.folder && /^(?:tests?(?:\/.*)?)?$/.test(other.tree.folder);
      if (
        hasItsPackages ||
        (await other.tree.anyContentMatches(manifests, new RegExp(`${start}${path}/?(?:[\\s"'[]|$)`)))
      )
        found.add(other);
    }
  }
  return others.filter((other) => found.has(other));
}
