import { readdir } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { parentFoldersOf } from '../../git/commit/staging/artifacts.ts';
import { isInsideClone, removeFolder } from '../../git/folders.ts';
import type { ProjectCommand } from '../ecosystems/ecosystem.ts';
import type { Project } from '../projects.ts';
import type { Deadline, Shell } from '../shell/shell.ts';
import { isInFolder, type Tree } from '../tree.ts';
import type { SetupStep } from './installer.ts';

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
  /** By project id, what the setup's builds have made. Only for an ecosystem that `keepsStaleOutputs`. */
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
    for (const { id, tree } of projects) {
      const outputs = this.outputs[id] ?? [];
      if (outputs.length === 0) continue;
      if (!all && this.#builtTree?.subtree(tree.folder).paths.every((path) => tree.has(path))) continue;
      await removeOutputs(tree, outputs);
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
      const commands = [
        isFresh ? undefined : project.install?.refresh,
        ...suites.map((one) => one.prebuild ?? one.build),
      ];
      const recordsOutputs = commands.some(Boolean) && !isCurrent && project.ecosystem.keepsStaleOutputs;
      const untracked = recordsOutputs ? await listUntracked(project.tree) : null;
      let hasFailed = false;
      for (const command of new Map(commands.map((one) => [`${one?.folder} ${one?.line}`, one])).values()) {
        if (command === undefined || hasFailed || !(await this.#canRun(command))) continue;
        const failure = isCurrent ? null : await this.#shell.run('install', command, deadline);
        hasFailed = failure !== null;
        if (failure !== null) steps.push({ type: 'failed', command, failure });
        else if (command !== project.install?.refresh) steps.push({ type: isCurrent ? 'restored' : 'ran', command });
      }
      if (untracked !== null) {
        const made = [...(await listUntracked(project.tree))].filter((path) => !untracked.has(path));
        this.outputs[project.id] = [...new Set([...(this.outputs[project.id] ?? []), ...made])];
      }
      if (!hasFailed && (buildsSuites || isCurrent)) builtIds.add(project.id);
    }
    this.#builtIds = isTrusted ? builtIds : new Set(this.builtIds.filter((id) => !freshIds.has(id)));
    if (isTrusted) this.#builtTree = rootTree;
    return steps;
  }
}

/** Lists the untracked entries of a project's tracked folders. It never descends into them, so it is quick. */
async function listUntracked(tree: Tree): Promise<ReadonlySet<string>> {
  const folders = new Set(['', ...tree.paths.flatMap(parentFoldersOf)]);
  const untracked = new Set<string>();
  for (const folder of folders) {
    for (const name of await readdir(join(tree.clone, tree.folder, folder)).catch(() => [])) {
      const path = posix.join(folder, name);
      if (name !== 'node_modules' && !folders.has(path) && !tree.has(path)) untracked.add(path);
    }
  }
  return untracked;
}

/** Removes what a project's builds have made, unless it is tracked by now. */
async function removeOutputs(tree: Tree, outputs: readonly string[]): Promise<void> {
  const untracked = await listUntracked(tree);
  for (const output of outputs.filter((path) => untracked.has(path))) {
    const path = join(tree.clone, tree.folder, output);
    if (await isInsideClone(tree.clone, dirname(path))) await removeFolder(path);
  }
}
