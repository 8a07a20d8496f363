import { createCommand, type TestSuite } from '../ecosystems/ecosystem.ts';
import { make } from '../ecosystems/table.ts';
import { findAffectedProjects, type Project } from '../projects.ts';
import { isInFolder, type Tree } from '../tree.ts';

export interface PlannedSuite {
  /** Stable across commits. */
  readonly id: string;
  readonly suite: TestSuite;
  /** Null if no current project owns the suite, as with the user's own test command. */
  readonly project: Project | null;
  /** One of the project's changed source files, if any. */
  readonly source?: string | undefined;
}

/** The test suites to run for a change. */
export interface TestPlan {
  readonly projects: readonly Project[];
  readonly suites: readonly PlannedSuite[];
  /** Suites that the change does not affect. */
  readonly untouched: readonly TestSuite[];
  /** Changed source files that no project tests. */
  readonly untested: readonly string[];
}

export const createCustomPlan = (projects: readonly Project[], line: string, folder: string): TestPlan => ({
  projects,
  suites: [{ id: line, suite: createCommand({ folder }, line), project: null }],
  untouched: [],
  untested: [],
});

/**
 * Plans the tests for changed paths in the clone. A path with a trailing slash means a whole folder, and `/` the root.
 */
export async function createTestPlan(projects: readonly Project[], changedPaths: readonly string[]): Promise<TestPlan> {
  const affected = findAffectedProjects(projects, changedPaths);
  const suites = new Map<string, PlannedSuite>();
  for (const project of affected.projects) {
    const { tree, ecosystem } = project;
    const relativePaths = changedPaths
      .filter((path) => isInFolder(path, tree.folder))
      .map((path) => (tree.folder === '' ? path : path.slice(tree.folder.length + 1)));
    const source = changedPaths.find((path) => isInFolder(path, tree.folder) && ecosystem.sources.test(path));
    for (const suite of await ecosystem.suites(tree, relativePaths.length === 0 ? null : relativePaths)) {
      // Deduplicate: another ecosystem may also use the Makefile as its runner.
      if (!suites.has(idOf(suite))) suites.set(idOf(suite), { id: idOf(suite), suite, project, source });
    }
  }
  // Do not list Makefile suites as untouched: they usually run the same tests as another project.
  const nonMakeSuites = projects.filter(({ ecosystem }) => ecosystem !== make).flatMap((project) => project.suites);
  const untouched = nonMakeSuites.filter((suite) => !suites.has(idOf(suite)));
  return { projects, suites: [...suites.values()], untouched, untested: affected.untested };
}

const idOf = ({ folder, name }: TestSuite): string => `${folder} ${name}`;

/** Returns the suites that a change removed from a folder that still exists. Removed tests must not count as passed. */
export function findRemovedSuites(
  before: readonly Project[],
  after: readonly Project[],
  changedPaths: readonly string[],
  tree: Tree,
): readonly PlannedSuite[] {
  return before.flatMap(({ ecosystem, suites }) => {
    const remainingSuites = after
      .filter((project) => project.ecosystem === ecosystem)
      .flatMap((project) => project.suites);
    const isRemoved = ({ folder }: TestSuite): boolean =>
      !remainingSuites.some((suite) => suite.folder === folder) &&
      changedPaths.some((path) => isInFolder(path, folder)) &&
      tree.subtree(folder).paths.length > 0;
    return suites.filter(isRemoved).map((suite) => ({ id: idOf(suite), suite, project: null }));
  });
}
