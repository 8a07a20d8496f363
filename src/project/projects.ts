import { posix } from 'node:path';
import type { Ecosystem, InstallCommand, TestSuite } from './ecosystems/ecosystem.ts';
import { ecosystems, make } from './ecosystems/table.ts';
import { folderOf, isInFolder, type Tree } from './tree.ts';

/** A folder of a repository that one ecosystem installs and tests. */
export interface Project {
  /** Stable across commits. */
  readonly id: string;
  readonly ecosystem: Ecosystem;
  readonly tree: Tree;
  readonly install: InstallCommand | null;
  /** All suites of the project. A change may affect only some of them. */
  readonly suites: readonly TestSuite[];
}

/** Matches folders whose manifests are test data or side projects. */
const ignoredFolderPattern =
  /(?:^|\/)(?:node_modules|vendor|third[_-]?party|(?:__)?fixtures?(?:__)?|testdata|examples?|samples?|templates?|docs?|website|bench(?:marks?)?|fuzz|\.[^/]+)\//;

/** Bounds the work in a repository with thousands of packages. */
const maxProjectFolders = 200;

/**
 * Finds all projects in a repository. Projects directly in `taskFolder` count even if that folder is normally ignored.
 */
export async function findProjects(root: Tree, taskFolder = ''): Promise<readonly Project[]> {
  const paths = root.paths.filter((path) => !ignoredFolderPattern.test(path) || folderOf(path) === taskFolder);
  const projectsPerEcosystem = await Promise.all(
    ecosystems.map((ecosystem) => findEcosystemProjects(ecosystem, root, paths)),
  );
  return projectsPerEcosystem.flat();
}

async function findEcosystemProjects(
  ecosystem: Ecosystem,
  root: Tree,
  paths: readonly string[],
): Promise<readonly Project[]> {
  const markerFolders = paths
    .filter((path) => ecosystem.marker.test(path.slice(path.lastIndexOf('/') + 1)))
    .map(folderOf);
  const folders = new Set([
    ...(ecosystem.isImplied?.(root) ? [''] : []),
    ...markerFolders.toSorted((a, b) => a.length - b.length),
  ]);
  const projects: Project[] = [];
  for (const folder of [...folders].slice(0, maxProjectFolders)) {
    const tree = root.subtree(folder);
    const outer = projects.findLast((project) => isInFolder(folder, project.tree.folder));
    if (outer !== undefined && (await ecosystem.isSeparate?.(tree, outer.tree)) !== true) continue;
    const [install, suites] = await Promise.all([ecosystem.install(tree), ecosystem.suites(tree, null)]);
    projects.push({ id: `${ecosystem.name} ${folder}`, ecosystem, tree, install, suites });
  }
  return projects;
}

/** Returns the projects that contain `folder`, plus those that have tests and are direct subfolders of it. */
export const findRelevantProjects = (projects: readonly Project[], folder: string): readonly Project[] =>
  projects.filter(
    ({ tree, suites }) =>
      isInFolder(`${folder}/`, tree.folder) || (suites.length > 0 && folderOf(tree.folder) === folder),
  );

export interface AffectedProjects {
  readonly projects: readonly Project[];
  /** Changed source files that no project tests. */
  readonly untested: readonly string[];
}

/** Finds the projects whose tests cover the changed files. */
export function findAffectedProjects(projects: readonly Project[], changedPaths: readonly string[]): AffectedProjects {
  const projectsWithTests = projects.filter(({ suites }) => suites.length > 0);
  const affected = new Set<Project>();
  const untested: string[] = [];
  for (const path of changedPaths) {
    const enclosing = projectsWithTests.filter(({ tree }) => isInFolder(path, tree.folder));
    const owners = projectsWithTests.filter((project) => matchesPath(project, path, 'sources'));
    const dependents = projectsWithTests.filter((project) => matchesPath(project, path, 'inputs'));
    const [makeProjects, nonMakeProjects] = partitionByMake(enclosing.length > 0 ? enclosing : projectsWithTests);
    const isSource = ecosystems.some(({ sources }) => sources.test(path));
    const matchedProjects = [...owners, ...dependents];
    const needsMake = owners.length === 0 && (isSource || nonMakeProjects.length === 0);
    for (const project of [
      ...(matchedProjects.length > 0 ? matchedProjects : nonMakeProjects),
      ...(needsMake ? makeProjects : []),
    ])
      affected.add(project);
    // A file that is an install input counts as covered: the install may compile it as a native extension.
    const isCovered =
      owners.length > 0 || makeProjects.length > 0 || dependents.some(({ install }) => install !== null);
    if (isSource && !isCovered && !ignoredFolderPattern.test(path)) untested.push(path);
  }
  return { projects: projects.filter((project) => affected.has(project)), untested };
}

function matchesPath({ ecosystem, tree }: Project, path: string, patternKind: 'sources' | 'inputs'): boolean {
  const isInside = isInFolder(path, tree.folder);
  const relativePath = isInside ? posix.relative(tree.folder, path) : path;
  return (isInside || ecosystem.testsAllProjects === true) && ecosystem[patternKind].test(relativePath);
}

const partitionByMake = (projects: readonly Project[]) =>
  [
    projects.filter(({ ecosystem }) => ecosystem === make),
    projects.filter(({ ecosystem }) => ecosystem !== make),
  ] as const;
