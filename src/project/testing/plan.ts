import { createCommand, type TestSuite } from '../../ecosystems/ecosystem.ts';
import { make } from '../../ecosystems/table.ts';
import { isInFolder, type Tree } from '../../ecosystems/tree.ts';
import type { Environment, Findings } from '../environment/environment.ts';
import { findTestJob } from '../environment/test-job.ts';
import { findAffectedProjects, type Project, type SourceFile } from '../read/projects.ts';
import { type Check, checkIdOf, type SkippedCheck } from './check.ts';

export interface CheckPlan {
  /** The tests, and the other checks that the projects declare. */
  readonly checks: readonly Check[];
  readonly skipped: readonly SkippedCheck[];
  /** The changed source files. */
  readonly sources: readonly SourceFile[];
}

export interface PlanRequest {
  /** A path with a trailing slash means a whole folder, and `/` means the repository root. */
  readonly changedPaths: readonly string[];
  readonly findings?: Findings;
  readonly findUnbuiltPaths?: (project: Project) => readonly string[] | null;
}

export const toCheck = (kind: Check['kind'], command: TestSuite, more: Partial<Check> = {}): Check => ({
  id: checkIdOf(command),
  kind,
  command,
  project: null,
  isRequired: kind === 'test',
  ...more,
});

/** Creates a plan that runs only the user's own command. */
export function createCustomPlan(commandLine: string, tree: Tree, { testJobs }: Environment): CheckPlan {
  const command = createCommand(tree, commandLine);
  // Like a Makefile, it may test a project of any ecosystem.
  const testJob = findTestJob(testJobs, { ecosystem: make, tree, suites: [command] });
  return { checks: [toCheck('test', command, { testJob })], skipped: [], sources: [] };
}

/** Selects the checks of the projects that a change affects. */
export async function createCheckPlan(projects: readonly Project[], request: PlanRequest): Promise<CheckPlan> {
  const { changedPaths, findUnbuiltPaths } = request;
  const { changed, dependents, sources } = await findAffectedProjects(projects, changedPaths);
  const checks = new Map<string, Check>();
  // Two ecosystems may yield the same check, for example if both run their tests through the Makefile.
  const add = (check: Check) => checks.has(check.id) || checks.set(check.id, check);
  for (const project of projects) {
    if (changedPaths.some((path) => isInFolder(path, project.tree.folder)) || dependents.includes(project))
      for (const command of project.lints) add(toCheck('lint', command, { project }));
  }
  for (const project of [...changed, ...dependents]) {
    const { tree, ecosystem } = project;
    const relativePaths = changedPaths
      .filter((path) => isInFolder(path, tree.folder))
      .map((path) => (tree.folder === '' ? path : path.slice(tree.folder.length + 1)));
    const paths = relativePaths.length === 0 ? null : relativePaths;
    for (const suite of await ecosystem.findSuites(tree, paths, findUnbuiltPaths?.(project)))
      add(toCheck('test', suite, { project, isRequired: changed.includes(project) }));
  }
  // Do not list Makefile suites as untouched: they usually run the same tests as another project.
  const untouched = projects
    .flatMap(({ ecosystem, suites }) => (ecosystem === make ? [] : suites))
    .filter((suite) => !checks.has(checkIdOf(suite)))
    .map(({ name, folder }): SkippedCheck => ({ name, folder, result: 'untouched' }));
  return { checks: [...checks.values()], skipped: untouched, sources };
}

/**
 * Returns the checks that the change has removed from a project, unless their whole folder is gone. They still run, so
 * that they do not count as passed.
 */
export function findRemovedChecks(
  projectsBefore: readonly Project[],
  projectsAfter: readonly Project[],
  changedPaths: readonly string[],
  tree: Tree,
): readonly Check[] {
  return projectsBefore.flatMap(({ ecosystem, suites, lints }) => {
    const remaining = projectsAfter.filter((project) => project.ecosystem === ecosystem);
    const isTouched = ({ folder }: TestSuite): boolean =>
      changedPaths.some((path) => isInFolder(path, folder)) && tree.subtree(folder).paths.length > 0;
    const testedFolders = remaining.flatMap((project) => project.suites.map(({ folder }) => folder));
    const lintIds = remaining.flatMap((project) => project.lints.map(checkIdOf));
    return [
      ...lints.filter((lint) => !lintIds.includes(checkIdOf(lint))).map((lint) => toCheck('lint', lint)),
      ...suites.filter(({ folder }) => !testedFolders.includes(folder)).map((suite) => toCheck('test', suite)),
    ].filter(({ command }) => isTouched(command));
  });
}
