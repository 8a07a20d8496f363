import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { isInsideClone } from '../../../base/files/inspect.ts';
import { removeFolder } from '../../../base/files/remove.ts';
import type { InstallCommand, ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import type { Project } from '../../read/projects.ts';
import type { CommandFailure } from '../../results.ts';
import type { Deadline, Shell } from '../shell/shell.ts';
import { guardLockFiles, toLockFailure } from './lock-guard.ts';
import { hasLostFiles, recordOutputs, removeOutputs } from './outputs.ts';

/**
 * The outcome of one setup command. `restored` means that its output came from the base. `lacks-program` means that
 * its executable is not installed.
 */
export type SetupStep = { readonly command: ProjectCommand } & (
  | { readonly type: 'ran' | 'restored' | 'lacks-program' }
  | { readonly type: 'failed'; readonly failure: CommandFailure }
);

/**
 * What a base has installed, by project id. `key` describes everything that the install depended on. `outputs` is what
 * it has made besides the packages. `outdatedLocks` are the lock files that it would rewrite.
 */
export const installsSchema = z.record(
  z.string(),
  z.object({
    key: z.string(),
    fallbackCount: z.int(),
    outputs: z.array(z.string()).default([]),
    outdatedLocks: z.array(z.string()).default([]),
  }),
);
export type Installs = z.infer<typeof installsSchema>;

/** The setup cannot build on what the base has, and needs a fresh clone. */
export class WarmSetupError extends Error {}

export interface InstallerOptions {
  readonly shell: Shell;
  /** The tracked files before the agent's changes. */
  readonly baselineTree: Tree;
  /** The files that the base was installed from. */
  readonly installedTree: Tree | null;
  /** What the projects needed before the agent's changes, if no base says so. */
  readonly baselineInstalls?: Installs | undefined;
  /** The folders of the tool versions that the repository asks for. */
  readonly toolFolders: readonly string[];
  readonly canRun: (command: ProjectCommand) => Promise<boolean>;
  /**
   * The user's setup command, which replaces the auto-detected install commands. Null uses auto-detection. False
   * installs nothing before the agent runs.
   */
  readonly customCommand: ProjectCommand | false | null;
}

const hashInputs = ({ ecosystem, tree }: Project): string => tree.hash(ecosystem.inputs);

/** Installs the dependencies of a view's projects, unless the base has them. */
export class Installer {
  /** What `setUp` has installed or found installed. */
  readonly installs: Installs = {};
  /** The ids of the projects that `setUp` has installed anew. */
  readonly freshIds = new Set<string>();
  readonly #options: InstallerOptions;
  /** How the install of each project has ended, by project id. */
  readonly #failures = new Map<string, CommandFailure | null>();

  constructor(options: InstallerOptions) {
    this.#options = options;
  }

  /** Does not install what the base has. Without `shouldBuild`, leaves to the tests what they would compile anyway. */
  async setUp(
    projectsToInstall: readonly Project[],
    baseInstalls: Installs,
    deadline: Deadline,
    shouldBuild: boolean,
  ): Promise<readonly SetupStep[]> {
    const { customCommand } = this.#options;
    if (customCommand === false) return [];
    if (customCommand !== null) return [await this.#setUpCustom(customCommand, deadline)];
    const steps: SetupStep[] = [];
    for (const project of projectsToInstall) {
      if (project.install !== null)
        steps.push(
          await this.#setUpDetected(project, project.install, baseInstalls[project.id], deadline, shouldBuild),
        );
    }
    return steps;
  }

  /** Runs the user's setup command. It runs in every task, because it may have side effects such as starting a server. */
  async #setUpCustom(command: ProjectCommand, deadline: Deadline): Promise<SetupStep> {
    if (!(await this.#options.canRun(command))) return { type: 'lacks-program', command };
    const failure = await this.#options.shell.run('install', command, deadline, true);
    return failure === null ? { type: 'ran', command } : { type: 'failed', command, failure };
  }

  async #setUpDetected(
    project: Project,
    install: InstallCommand,
    inBase: Installs[string] | undefined,
    deadline: Deadline,
    shouldBuild: boolean,
  ): Promise<SetupStep> {
    const { canRun, toolFolders, installedTree } = this.#options;
    if (!(await canRun(install))) return { type: 'lacks-program', command: install };
    const key = [hashInputs(project), install.line, ...toolFolders].join('\n');
    const outputs = inBase?.outputs ?? [];
    const isStale = outputs.length > 0 && installedTree !== null && hasLostFiles(project, installedTree);
    if (isStale) await removeOutputs(project, outputs);
    const { refresh, outputPath } = install;
    if (inBase?.key === key && (outputPath === undefined || hasInstallOutput(project)) && (refresh || !isStale)) {
      const isCurrent = installedTree !== null && project.tree.root.changedSince(installedTree).length === 0;
      const command = isCurrent || (install.isRefreshedByTests && !shouldBuild) ? undefined : refresh;
      const made = command && (await recordOutputs(project, () => this.#runGuarded(project, command, deadline)));
      const failure = made?.result.failure ?? null;
      this.#failures.set(project.id, failure);
      this.installs[project.id] = { ...inBase, outputs: [...new Set([...outputs, ...(made?.outputs ?? [])])] };
      return command && failure ? { type: 'failed', command, failure } : { type: 'restored', command: install };
    }
    // Cargo is set to build outside the clone. No reset reaches there, and an agent's build would look current.
    if (inBase !== undefined && install.outputPath === 'target' && !hasInstallOutput(project))
      throw new WarmSetupError();
    if (inBase !== undefined) await removeVirtualEnvironment(project);
    const made = await recordOutputs(project, () => this.#install(project, install, inBase, deadline));
    const { failure, fallbackCount, outdatedLocks } = made.result;
    if (failure !== null) await removeOutputs(project, made.outputs);
    if (failure !== null) return { type: 'failed', command: install, failure };
    this.installs[project.id] = {
      key,
      fallbackCount,
      outdatedLocks,
      outputs: [...new Set([...outputs, ...made.outputs])],
    };
    this.freshIds.add(project.id);
    return { type: 'ran', command: install.fallbacks?.[fallbackCount - 1] ?? install };
  }

  /** Installs a project before its checks, unless the setup has tried that. */
  async ensureInstalled(project: Project, deadline: Deadline): Promise<CommandFailure | null> {
    const { install, id } = project;
    const { customCommand, canRun } = this.#options;
    if (install === null || this.#failures.has(id) || !(await canRun(install))) return this.#failures.get(id) ?? null;
    // After a custom command, install only a project whose output folder is missing.
    if (customCommand && (install.outputPath === undefined || hasInstallOutput(project))) return null;
    return (await this.#install(project, install, undefined, deadline)).failure;
  }

  async #install(project: Project, install: InstallCommand, inBase: Installs[string] | undefined, deadline: Deadline) {
    const { shell, baselineTree, baselineInstalls } = this.#options;
    // If the agent changed the manifests, allow only the fallbacks that the unmodified project needed. Further
    // fallbacks could mask a failure that the agent caused.
    const isUnchanged =
      baselineTree.subtree(project.tree.folder).hash(project.ecosystem.inputs) === hashInputs(project);
    const before = inBase ?? baselineInstalls?.[project.id];
    const neededCount = before?.fallbackCount ?? 0;
    let { failure, outdatedLocks } = await this.#runGuarded(project, install, deadline);
    let fallbackCount = 0;
    for (const [index, fallback] of (install.fallbacks ?? [])
      .slice(0, isUnchanged ? undefined : neededCount)
      .entries()) {
      // Stop on success, or if the command was killed: a fallback would hang too.
      if (failure === null || failure.exitCode === null) break;
      if ((await shell.run('install', fallback, deadline)) !== null) continue;
      [failure, fallbackCount] = [null, index + 1];
    }
    const outdatedByChange = isUnchanged ? [] : outdatedLocks.filter((path) => !before?.outdatedLocks.includes(path));
    if (outdatedByChange.length > 0) failure ??= toLockFailure(install, outdatedByChange);
    this.#failures.set(project.id, failure);
    return { failure, fallbackCount, outdatedLocks };
  }

  #runGuarded(project: Project, command: ProjectCommand, deadline: Deadline) {
    return guardLockFiles(project, () => this.#options.shell.run('install', command, deadline));
  }

  async rerunCustom(deadline: Deadline): Promise<void> {
    const { customCommand, shell } = this.#options;
    if (customCommand) await shell.run('install', customCommand, deadline, true);
  }
}

const hasInstallOutput = ({ tree, install }: Project): boolean =>
  install?.outputPath !== undefined && existsSync(join(tree.clone, tree.folder, install.outputPath));

/** Unlike other package managers, pip and Poetry keep a package that the manifests no longer name. */
async function removeVirtualEnvironment({ tree, install }: Project): Promise<void> {
  const folder = join(tree.clone, tree.folder);
  if (install?.outputPath !== '.venv' || tree.pathsMatching(/^\.venv\//).length > 0) return;
  if (await isInsideClone(tree.clone, folder)) await removeFolder(join(folder, '.venv'));
}
