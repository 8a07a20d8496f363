import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { isInFolder, type Tree } from '../../../ecosystems/tree.ts';
import type { Project } from '../../read/projects.ts';
import type { CommandFailure } from '../../results.ts';
import type { Deadline, Shell } from '../shell/shell.ts';
import type { SetupStep } from './installer.ts';
import { hasLostFiles, isAnyWritten, recordOutputs, removeOutputs } from './outputs.ts';

interface BuildOptions {
  /** The projects whose install has just run. */
  readonly freshIds: ReadonlySet<string>;
  readonly buildsSuites: boolean;
  /** If not, the view keeps the outputs of the base, and never becomes a base itself. */
  readonly isTrusted: boolean;
}

/**
 * Builds a clone's projects before the agent starts, and knows which files have changed since. Most build tools find
 * that out from file times. The scripts of a JavaScript workspace do not.
 */
export class Builder {
  readonly #shell: Shell;
  readonly #canRun: (command: ProjectCommand) => Promise<boolean>;
  /** The files that the projects in `#builtIds` were built from. */
  #builtTree: Tree | null;
  #builtIds: ReadonlySet<string>;
  /** The projects whose build has run in this view, with or without success. */
  readonly #attemptedIds = new Set<string>();
  /** By project id, what the setup's builds have made. */
  readonly outputs: Record<string, readonly string[]>;

  constructor(
    shell: Shell,
    canRun: (command: ProjectCommand) => Promise<boolean>,
    built: { readonly tree: Tree; readonly ids: readonly string[]; readonly outputs?: Builder['outputs'] } | null,
  ) {
    this.#shell = shell;
    this.#canRun = canRun;
    this.#builtTree = built?.tree ?? null;
    this.#builtIds = new Set(built?.ids);
    this.outputs = { ...built?.outputs };
  }

  get builtIds(): readonly string[] {
    return [...this.#builtIds];
  }

  /** Returns the project's files that have changed since it was built, relative to it. Null if it is not built. */
  findUnbuiltPaths({ id, tree }: Project): readonly string[] | null {
    if (this.#builtTree === null || !this.#builtIds.has(id)) return null;
    // A file outside the project is in none of its packages, so it outdates all of them.
    return tree.root
      .changedSince(this.#builtTree)
      .map((path) => (tree.folder !== '' && isInFolder(path, tree.folder) ? path.slice(tree.folder.length + 1) : path));
  }

  /** Removes the outputs of each project that has lost a file since its build. With `all`, of every project. */
  async removeStaleOutputs(projects: readonly Project[], all = false): Promise<void> {
    for (const project of projects) {
      const { id } = project;
      const outputs = this.outputs[id] ?? [];
      if (outputs.length === 0 || !(all || this.#builtTree === null || hasLostFiles(project, this.#builtTree)))
        continue;
      await removeOutputs(project, outputs);
      this.#builtIds = new Set(this.builtIds.filter((other) => other !== id));
    }
  }

  /** Builds the projects that have changed. */
  async build(
    rootTree: Tree,
    projects: readonly Project[],
    { freshIds, buildsSuites, isTrusted }: BuildOptions,
    deadline: Deadline,
  ): Promise<readonly SetupStep[]> {
    const steps: SetupStep[] = [];
    const builtIds = new Set<string>();
    for (const project of projects) {
      const isFresh = freshIds.has(project.id);
      const unbuiltPaths = isFresh ? null : this.findUnbuiltPaths(project);
      const isCurrent = unbuiltPaths?.length === 0;
      const findSuites = () => project.ecosystem.findSuites(project.tree, null, unbuiltPaths);
      const suites = !buildsSuites ? [] : isCurrent ? project.suites : await findSuites();
      const commands = new Map(
        suites.map((one) => one.prebuild ?? one.build).map((one) => [`${one?.folder} ${one?.line}`, one]),
      );
      let hasFailed = false;
      for (const command of commands.values()) {
        if (command === undefined || hasFailed || !(await this.#canRun(command))) continue;
        const failure = isCurrent ? null : await this.#run(project, command, deadline);
        hasFailed = failure !== null;
        steps.push(
          failure === null ? { type: isCurrent ? 'restored' : 'ran', command } : { type: 'failed', command, failure },
        );
      }
      if (!hasFailed && (buildsSuites || isCurrent)) builtIds.add(project.id);
    }
    this.#builtIds = isTrusted ? builtIds : new Set(this.builtIds.filter((id) => !freshIds.has(id)));
    if (isTrusted) this.#builtTree = rootTree;
    return steps;
  }

  /**
   * Runs `command` again if the project's outputs come from an older commit. Returns a failure only if the
   * change has caused it.
   */
  async updateOutputs(
    project: Project,
    command: ProjectCommand,
    setUpAtMs: number,
    deadline: Deadline,
  ): Promise<CommandFailure | null> {
    const outputs = this.outputs[project.id] ?? [];
    const isCurrent = this.#attemptedIds.has(project.id) || this.findUnbuiltPaths(project)?.length === 0;
    if (outputs.length === 0 || isCurrent) return null;
    const isWrittenByStep = await isAnyWritten(project.tree, outputs, setUpAtMs);
    const failure = await this.#shell.run('build', command, deadline);
    if (failure === null || (this.#builtIds.has(project.id) && failure.obstacle === null)) return failure;
    // A step of CI has built with options of its own, without which the command may not work.
    if (isWrittenByStep) return null;
    // The tests may not need the part that fails. They get what the command leaves in a fresh clone.
    await removeOutputs(project, outputs);
    await this.#shell.run('build', command, deadline);
    return null;
  }

  async #run(project: Project, command: ProjectCommand, deadline: Deadline) {
    this.#attemptedIds.add(project.id);
    const { result, outputs } = await recordOutputs(project, () => this.#shell.run('install', command, deadline));
    this.outputs[project.id] = [...new Set([...(this.outputs[project.id] ?? []), ...outputs])];
    return result;
  }
}
