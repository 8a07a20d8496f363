import type { ProjectCommand, TestSuite } from '../../../ecosystems/ecosystem.ts';
import { make } from '../../../ecosystems/languages/make.ts';
import { isInFolder, type Tree } from '../../../ecosystems/tree.ts';
import type { Project } from '../../read/projects.ts';
import type { CommandFailure } from '../../results.ts';
import type { SetupStep } from './installer.ts';

/** A Makefile beside another project usually wraps that project's commands, so the peer builds only the other. */
export const isWrapper = ({ ecosystem, tree }: Project, projects: readonly Project[]): boolean =>
  ecosystem === make &&
  projects.some((other) => other.ecosystem !== make && other.suites.length > 0 && other.tree.folder === tree.folder);

export interface AgentBuildRequest {
  readonly projects: readonly Project[];
  /** The projects that the warm checkout has built, and the files that it has built them from. */
  readonly built: { readonly ids: readonly string[]; readonly tree: Tree } | null;
  /** Whether a step of CI is about to run this build in the agent's clone, after its own preparation. */
  readonly isLeftToJob: (command: ProjectCommand) => boolean;
  readonly canRun: (command: ProjectCommand) => Promise<boolean>;
  readonly run: (command: ProjectCommand) => Promise<CommandFailure | null>;
}

/**
 * Brings the build of the agent's clone up to date. Most build tools find out from file times what has changed. The
 * scripts of a JavaScript workspace do not, so their ecosystem gets the changed paths.
 */
export async function buildForAgent({ projects, built, isLeftToJob, canRun, run }: AgentBuildRequest) {
  const steps: SetupStep[] = [];
  const builtIds: string[] = [];
  for (const project of projects) {
    const builds = listBuilds(project.suites);
    if (builds.length > 0 && builds.every(isLeftToJob)) continue;
    const unbuiltPaths = built?.ids.includes(project.id) ? listChangedPaths(project.tree, built.tree) : null;
    const isCurrent = unbuiltPaths?.length === 0;
    const suites = isCurrent ? project.suites : await project.ecosystem.findSuites(project.tree, null, unbuiltPaths);
    let failure: CommandFailure | null = null;
    for (const command of listBuilds(suites)) {
      if (failure !== null || !(await canRun(command))) continue;
      failure = isCurrent ? null : await run(command);
      steps.push(failure ? { type: 'failed', command, failure } : { type: isCurrent ? 'restored' : 'ran', command });
    }
    if (failure === null) builtIds.push(project.id);
  }
  return { steps, builtIds };
}

function listBuilds(suites: readonly TestSuite[]): readonly ProjectCommand[] {
  const commands = suites.flatMap((suite) => suite.prebuild ?? suite.build ?? []);
  return [...new Map(commands.map((command) => [`${command.folder} ${command.line}`, command])).values()];
}

/** Paths are relative to the project. A file outside the project is in none of its packages, so it outdates all. */
const listChangedPaths = (tree: Tree, olderRoot: Tree): readonly string[] =>
  tree.root
    .changedSince(olderRoot)
    .map((path) => (tree.folder !== '' && isInFolder(path, tree.folder) ? path.slice(tree.folder.length + 1) : path));
