/** The commands that the projects of a repository declare, as far as a change affects them. */
import type { ProjectCommand, TestSuite } from '../../ecosystems/ecosystem.ts';
import { make } from '../../ecosystems/languages/make.ts';
import { isInFolder, type Tree } from '../../ecosystems/tree.ts';
import { type Doubt, isProse } from '../pipeline.ts';
import { findDoubt } from './commands/linters.ts';
import { isOneWholeRun } from './commands/whole-run.ts';
import { findAffectedProjects, type Project, type SourceFile } from './projects.ts';

export interface OwnCommand {
  readonly command: TestSuite;
  /** Null for the user's own command, and for one that the change has removed. */
  readonly project: Project | null;
  /** False if the change only touches what the project depends on. */
  readonly isRequired: boolean;
  readonly doubt?: Doubt | undefined;
  readonly isOneWholeRun?: boolean;
}

export interface OwnCommands {
  readonly tests: readonly OwnCommand[];
  readonly lints: readonly OwnCommand[];
  readonly untouched: readonly TestSuite[];
  readonly sources: readonly SourceFile[];
}

export const commandIdOf = ({ folder, name }: Pick<ProjectCommand, 'folder' | 'name'>): string => `${folder} ${name}`;

/** Two ecosystems may yield the same command, for example if both run their tests through the Makefile. */
const withoutRepeats = (all: readonly OwnCommand[]): readonly OwnCommand[] =>
  [...Map.groupBy(all, ({ command }) => commandIdOf(command)).values()].flatMap((group) => group.slice(0, 1));

/** A path with a trailing slash means a whole folder, and `/` means the repository root. */
export async function findOwnCommands(
  projects: readonly Project[],
  changedPaths: readonly string[],
): Promise<OwnCommands> {
  const { changed, dependents, sources } = await findAffectedProjects(projects, changedPaths);
  const lints = projects
    .filter((one) => changedPaths.some((path) => isInFolder(path, one.tree.folder)) || dependents.includes(one))
    .flatMap((project) => project.lints.map((command) => ({ command, project, isRequired: false })));
  const tests: OwnCommand[] = [];
  for (const project of [...changed, ...dependents]) {
    const { tree, ecosystem } = project;
    const paths = changedPaths
      .filter((path) => isInFolder(path, tree.folder))
      .map((path) => (tree.folder === '' ? path : path.slice(tree.folder.length + 1)));
    for (const command of await ecosystem.findSuites(tree, paths.length === 0 ? null : paths)) {
      const doubt = await findDoubt(tree, command);
      tests.push({
        command,
        project,
        isRequired: changed.includes(project),
        doubt,
        isOneWholeRun: await isOneWholeRun(tree, command),
      });
    }
  }
  const testIds = new Set(tests.map(({ command }) => commandIdOf(command)));
  // A Makefile usually runs the same tests as another project.
  const untouched = projects
    .flatMap(({ ecosystem, suites }) => (ecosystem === make ? [] : suites))
    .filter((suite) => !testIds.has(commandIdOf(suite)));
  return { tests: withoutRepeats(tests), lints: withoutRepeats(lints), untouched, sources };
}

/**
 * Returns the untouched tests whose sources import changed code. The change has not edited those sources, so the base
 * commit's projects give the same answer for every pipeline of a verdict.
 */
export async function findImportingTests(
  { untouched }: OwnCommands,
  projects: { readonly before: readonly Project[]; readonly after: readonly Project[] },
  changedPaths: readonly string[],
): Promise<readonly Pick<OwnCommand, 'command' | 'project'>[]> {
  const candidates = projects.after.flatMap((project) =>
    project.suites.filter((suite) => untouched.includes(suite)).map((command) => ({ command, project })),
  );
  const codePaths = changedPaths.filter((path) => !isProse(path));
  const found = [...Map.groupBy(candidates, ({ project }) => project.ecosystem)].map(async ([ecosystem, tests]) => {
    const trees = projects.before.flatMap((one) => (one.ecosystem === ecosystem ? one.tree : []));
    const folders = await ecosystem.findImportingFolders?.(trees, codePaths);
    return tests.filter(({ command }) => folders?.has(command.folder));
  });
  return (await Promise.all(found)).flat();
}

/** Adds the commands that the change has removed, unless their whole folder is gone. They must not count as passed. */
export function withRemovedCommands(
  own: OwnCommands,
  projects: { readonly before: readonly Project[]; readonly after: readonly Project[] },
  changedPaths: readonly string[],
  tree: Tree,
): OwnCommands {
  const isTouched = ({ folder }: TestSuite): boolean =>
    changedPaths.some((path) => isInFolder(path, folder)) && tree.subtree(folder).paths.length > 0;
  const findRemoved = (kind: 'suites' | 'lints', keyOf: (command: TestSuite) => string): readonly OwnCommand[] =>
    projects.before.flatMap((project) => {
      const remains = (command: TestSuite): boolean =>
        projects.after.some(
          (one) => one.ecosystem === project.ecosystem && one[kind].map(keyOf).includes(keyOf(command)),
        );
      return project[kind]
        .filter((command) => !command.isMadeUp && isTouched(command) && !remains(command))
        .map((command) => ({ command, project: null, isRequired: true }));
    });
  return {
    ...own,
    tests: withoutRepeats([...own.tests, ...findRemoved('suites', ({ folder }) => folder)]),
    lints: withoutRepeats([...own.lints, ...findRemoved('lints', commandIdOf)]),
  };
}
