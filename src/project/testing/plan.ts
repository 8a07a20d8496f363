import { command, type Suite } from '../ecosystems/ecosystem.ts';
import { make } from '../ecosystems/table.ts';
import { type Project, touchedBy } from '../projects.ts';
import { isBelow, type Tree } from '../tree.ts';

export interface PlannedSuite {
  /** The same in every commit. */
  readonly id: string;
  readonly suite: Suite;
  /** Null for a person's command. */
  readonly project: Project | null;
  /** A changed source file of its project. */
  readonly source?: string | undefined;
}

/** The tests for a change. */
export interface TestPlan {
  readonly projects: readonly Project[];
  readonly suites: readonly PlannedSuite[];
  /** Suites that the change does not touch. */
  readonly untouched: readonly Suite[];
  /** See `Touched`. */
  readonly untested: readonly string[];
}

export const givenPlan = (projects: readonly Project[], line: string, folder: string): TestPlan => ({
  projects,
  suites: [{ id: line, suite: command({ folder }, line), project: null }],
  untouched: [],
  untested: [],
});

/** `changed` are paths in the clone. One that ends with a slash stands for a whole folder, and `/` for the top. */
export async function planFor(projects: readonly Project[], changed: readonly string[]): Promise<TestPlan> {
  const touched = touchedBy(projects, changed);
  const suites = new Map<string, PlannedSuite>();
  for (const project of touched.projects) {
    const { tree, ecosystem } = project;
    const inside = changed
      .filter((path) => isBelow(path, tree.folder))
      .map((path) => (tree.folder === '' ? path : path.slice(tree.folder.length + 1)));
    const source = changed.find((path) => isBelow(path, tree.folder) && ecosystem.sources.test(path));
    for (const suite of await ecosystem.suites(tree, inside.length === 0 ? null : inside)) {
      // A row may use the Makefile as its runner.
      if (!suites.has(idOf(suite))) suites.set(idOf(suite), { id: idOf(suite), suite, project, source });
    }
  }
  // A Makefile beside another project usually calls the same tests.
  const others = projects.filter(({ ecosystem }) => ecosystem !== make).flatMap((project) => project.suites);
  const untouched = others.filter((suite) => !suites.has(idOf(suite)));
  return { projects, suites: [...suites.values()], untouched, untested: touched.untested };
}

const idOf = ({ folder, name }: Suite): string => `${folder} ${name}`;

/** Suites that a change has removed from a folder that is still there. Removed tests must not count as passed. */
export function lostSuites(
  before: readonly Project[],
  after: readonly Project[],
  changed: readonly string[],
  tree: Tree,
): readonly PlannedSuite[] {
  return before.flatMap(({ ecosystem, suites }) => {
    const left = after.filter((project) => project.ecosystem === ecosystem).flatMap((project) => project.suites);
    const isLost = ({ folder }: Suite): boolean =>
      !left.some((suite) => suite.folder === folder) &&
      changed.some((path) => isBelow(path, folder)) &&
      tree.below(folder).paths.length > 0;
    return suites.filter(isLost).map((suite) => ({ id: idOf(suite), suite, project: null }));
  });
}
