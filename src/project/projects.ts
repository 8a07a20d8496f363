import { posix } from 'node:path';
import type { Ecosystem, Install, Suite } from './ecosystems/ecosystem.ts';
import { ecosystems, make } from './ecosystems/table.ts';
import { folderOf, isBelow, type Tree } from './tree.ts';

/** A folder of a repository that one ecosystem installs and tests. */
export interface Project {
  /** The same in every commit. */
  readonly id: string;
  readonly ecosystem: Ecosystem;
  readonly tree: Tree;
  readonly install: Install | null;
  /** All of them. A change may touch fewer. */
  readonly suites: readonly Suite[];
}

/** Manifests in these folders are data or side projects. */
const aside =
  /(?:^|\/)(?:node_modules|vendor|third[_-]?party|(?:__)?fixtures?(?:__)?|testdata|examples?|samples?|templates?|docs?|website|bench(?:marks?)?|fuzz|\.[^/]+)\//;

/** Limits the work for a repository that collects thousands of packages. */
const mostFolders = 200;

/** `within`: the task's folder, whose own projects always count. */
export async function findProjects(top: Tree, within = ''): Promise<readonly Project[]> {
  const paths = top.paths.filter((path) => !aside.test(path) || folderOf(path) === within);
  const found = await Promise.all(ecosystems.map((ecosystem) => projectsOf(ecosystem, top, paths)));
  return found.flat();
}

async function projectsOf(ecosystem: Ecosystem, top: Tree, paths: readonly string[]): Promise<readonly Project[]> {
  const marked = paths.filter((path) => ecosystem.marker.test(path.slice(path.lastIndexOf('/') + 1))).map(folderOf);
  const folders = new Set([
    ...(ecosystem.isImplied?.(top) ? [''] : []),
    ...marked.toSorted((a, b) => a.length - b.length),
  ]);
  const projects: Project[] = [];
  for (const folder of [...folders].slice(0, mostFolders)) {
    const tree = top.below(folder);
    const outer = projects.findLast((one) => isBelow(folder, one.tree.folder));
    if (outer !== undefined && (await ecosystem.isSeparate?.(tree, outer.tree)) !== true) continue;
    const [install, suites] = await Promise.all([ecosystem.install(tree), ecosystem.suites(tree, null)]);
    projects.push({ id: `${ecosystem.name} ${folder}`, ecosystem, tree, install, suites });
  }
  return projects;
}

/** The projects that an agent in this folder works in. At the top of a repository, those one level down count too. */
export const projectsAround = (projects: readonly Project[], folder: string): readonly Project[] =>
  projects.filter(
    ({ tree, suites }) => isBelow(`${folder}/`, tree.folder) || (suites.length > 0 && folderOf(tree.folder) === folder),
  );

export interface Touched {
  readonly projects: readonly Project[];
  /** Changed source files that none of these projects tests. */
  readonly untested: readonly string[];
}

/** Which projects' tests can tell something about these changed files. */
export function touchedBy(all: readonly Project[], changed: readonly string[]): Touched {
  const tested = all.filter(({ suites }) => suites.length > 0);
  const touched = new Set<Project>();
  const untested: string[] = [];
  for (const path of changed) {
    const around = tested.filter(({ tree }) => isBelow(path, tree.folder));
    const owners = tested.filter((project) => owns(project, path, 'sources'));
    const dependents = tested.filter((project) => owns(project, path, 'inputs'));
    const [byMake, others] = splitMake(around.length > 0 ? around : tested);
    const isSource = ecosystems.some(({ sources }) => sources.test(path));
    const specific = [...owners, ...dependents];
    const needsMake = owners.length === 0 && (isSource || others.length === 0);
    for (const project of [...(specific.length > 0 ? specific : others), ...(needsMake ? byMake : [])])
      touched.add(project);
    // An install may compile it, as an extension.
    const isCovered = owners.length > 0 || byMake.length > 0 || dependents.some(({ install }) => install !== null);
    if (isSource && !isCovered && !aside.test(path)) untested.push(path);
  }
  return { projects: all.filter((project) => touched.has(project)), untested };
}

function owns({ ecosystem, tree }: Project, path: string, as: 'sources' | 'inputs'): boolean {
  const isInside = isBelow(path, tree.folder);
  const inner = isInside ? posix.relative(tree.folder, path) : path;
  return (isInside || ecosystem.runsAll === true) && ecosystem[as].test(inner);
}

const splitMake = (projects: readonly Project[]) =>
  [
    projects.filter(({ ecosystem }) => ecosystem === make),
    projects.filter(({ ecosystem }) => ecosystem !== make),
  ] as const;
