import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join, posix } from 'node:path';
import type { Obstacle } from '../../protocol/causes.ts';
import type { Repository } from '../../protocol/record.ts';
import type { InstallCommand, ProjectCommand } from '../ecosystems/ecosystem.ts';
import type { Project } from '../projects.ts';
import type { CommandFailure, Deadline, Shell } from '../shell/shell.ts';
import { folderOf, type Tree } from '../tree.ts';
import type { FreshFolders, WarmCache } from './warm-cache.ts';

/** The outcome of one setup command. */
export type SetupStep = { readonly command: ProjectCommand } & (
  | { readonly type: 'ran' | 'restored' | 'lacks-program' }
  | { readonly type: 'failed'; readonly failure: CommandFailure }
);

export interface WarmCacheContext {
  readonly cache: WarmCache;
  readonly repository: Repository;
  readonly folders: FreshFolders;
  /** Part of the cache key: everything outside the repository that the install result depends on. */
  readonly fingerprint: string;
  /** False if the clone contains code that no user has approved yet. Its install must not be cached. */
  readonly canSave: boolean;
}

export interface InstallerOptions {
  readonly shell: Shell;
  /** The tracked files before the change. */
  readonly baseline: Tree;
  readonly canRun: (command: ProjectCommand) => Promise<boolean>;
  /** The user's setup command, which replaces the detected installs. False: install nothing before the agent runs. */
  readonly custom: ProjectCommand | false | null;
}

/** The result of a project's most recent install. */
interface InstallState {
  readonly inputs: string;
  readonly failure: CommandFailure | null;
  /** Number of fallbacks that the unchanged project needs. The commands before them fail regardless of the change. */
  readonly fallbacks: number;
}

const hashInputs = ({ ecosystem, tree }: Project): string => tree.hash(ecosystem.inputs);

/** Installs the dependencies of a clone's projects, and reinstalls them when their manifests change. */
export class Installer {
  /** Why a strict install failed. Tests may fail later because the fallback skipped something. */
  obstacle: Obstacle | null = null;
  readonly #options: InstallerOptions;
  readonly #states = new Map<string, InstallState>();
  /** The input hashes of all projects at the last run of the custom command. Empty before the first run. */
  #customInputs = '';

  constructor(options: InstallerOptions) {
    this.#options = options;
  }

  /** Prepares a clone before the agent runs. Installs only `projectsToInstall`. */
  async setUp(
    root: Tree,
    allProjects: readonly Project[],
    projectsToInstall: readonly Project[],
    warmCache: WarmCacheContext | null,
    deadline: Deadline,
  ): Promise<readonly SetupStep[]> {
    const { custom, canRun } = this.#options;
    if (custom === false) return [];
    if (custom !== null) return [await this.#setUpCustom(custom, root, allProjects, warmCache, deadline)];
    const steps: SetupStep[] = [];
    const runnable: (readonly [Project, InstallCommand])[] = [];
    for (const project of projectsToInstall) {
      if (project.install === null) continue;
      if (await canRun(project.install)) runnable.push([project, project.install]);
      else steps.push({ type: 'lacks-program', command: project.install });
    }
    return runnable.length === 0
      ? steps
      : [...steps, ...(await this.#setUpDetected(runnable, root, warmCache, deadline))];
  }

  /**
   * Always runs the custom command, because it may have side effects such as starting a server. Only the package caches
   * in the home folder are saved.
   */
  async #setUpCustom(
    command: ProjectCommand,
    root: Tree,
    allProjects: readonly Project[],
    warmCache: WarmCacheContext | null,
    deadline: Deadline,
  ): Promise<SetupStep> {
    if (!(await this.#options.canRun(command))) return { type: 'lacks-program', command };
    await warmCache?.cache.restore(warmCache.repository, null, warmCache.folders);
    const failure = await this.#runCustom(command, allProjects, deadline);
    this.obstacle = failure?.obstacle ?? failure?.suspectedObstacle ?? null;
    if (failure !== null) return { type: 'failed', command, failure };
    if (warmCache?.canSave)
      await warmCache.cache.save(
        warmCache.repository,
        { key: null, sources: root.hash(), outputs: [], fallbacks: {} },
        warmCache.folders,
      );
    return { type: 'ran', command };
  }

  async #runCustom(
    command: ProjectCommand,
    allProjects: readonly Project[],
    deadline: Deadline,
  ): Promise<CommandFailure | null> {
    await this.#options.shell.cleanUp();
    const failure = await this.#options.shell.run('install', command, deadline, true);
    // Record the first run even if it fails, since the change did not cause that. Retry a later failure until it is
    // fixed.
    if (failure === null || this.#customInputs === '') this.#customInputs = `of ${allProjects.map(hashInputs)}`;
    return failure;
  }

  async #setUpDetected(
    runnable: readonly (readonly [Project, InstallCommand])[],
    root: Tree,
    warmCache: WarmCacheContext | null,
    deadline: Deadline,
  ) {
    const keyParts = [
      warmCache?.fingerprint,
      ...runnable.flatMap(([project, { line }]) => [project.id, line, hashInputs(project)]),
    ];
    const key = createHash('sha256').update(JSON.stringify(keyParts)).digest('hex');
    const untrackedBefore = warmCache?.canSave ? await listUntracked(root) : [];
    const restored = (await warmCache?.cache.restore(warmCache.repository, key, warmCache.folders)) ?? null;
    const steps: SetupStep[] = [];
    for (const [project, install] of runnable) {
      if (restored !== null && (install.result === undefined || hasInstallOutput(project))) {
        this.#states.set(project.id, {
          inputs: hashInputs(project),
          failure: null,
          fallbacks: restored.fallbacks[project.id] ?? 0,
        });
        // Ignore a failure here: the build before the tests repeats this command and reports it.
        if (install.refresh && restored.sources !== root.hash())
          await this.#options.shell.run('install', install.refresh, deadline);
        steps.push({ type: 'restored', command: install });
        continue;
      }
      const failure = await this.#install(project, install, deadline);
      const command = install.fallbacks?.[(this.#states.get(project.id)?.fallbacks ?? 0) - 1] ?? install;
      steps.push(failure === null ? { type: 'ran', command } : { type: 'failed', command: install, failure });
    }
    if (warmCache?.canSave && restored === null && steps.every(({ type }) => type === 'ran')) {
      const outputs = (await listUntracked(root)).filter((path) => !untrackedBefore.includes(path));
      const fallbacks = Object.fromEntries([...this.#states].map(([id, state]) => [id, state.fallbacks]));
      await warmCache.cache.save(
        warmCache.repository,
        { key, sources: root.hash(), outputs, fallbacks },
        warmCache.folders,
      );
    }
    return steps;
  }

  /** Reruns the custom command if a manifest changed. `allProjects` must reflect the current state of the clone. */
  async updateCustom(allProjects: readonly Project[], deadline: Deadline): Promise<CommandFailure | null> {
    const { custom } = this.#options;
    const isStale = this.#customInputs !== '' && this.#customInputs !== `of ${allProjects.map(hashInputs)}`;
    return custom && isStale ? this.#runCustom(custom, allProjects, deadline) : null;
  }

  /**
   * Whether the project needs a reinstall: its manifests changed since the last install, or that install failed after a
   * change.
   */
  isStale(project: Project): boolean {
    const state = this.#states.get(project.id);
    return (
      state !== undefined &&
      (state.inputs !== hashInputs(project) || (state.failure !== null && !this.#hasUnchangedInputs(project)))
    );
  }

  /** Installs a project before its tests, unless the install is up to date. */
  async update(project: Project, deadline: Deadline): Promise<CommandFailure | null> {
    const { install } = project;
    const { custom, canRun } = this.#options;
    const state = this.#states.get(project.id);
    if (install === null || !(await canRun(install))) return null;
    const isCurrent = state?.inputs === hashInputs(project);
    if (isCurrent && state.failure === null) return null;
    // After a custom command, install only a project whose output folder is missing.
    if (custom && state === undefined && (install.result === undefined || hasInstallOutput(project))) return null;
    // The output exists and the manifests are unchanged, so the agent has installed the project some other way.
    if (hasInstallOutput(project) && this.#hasUnchangedInputs(project) && (isCurrent || state === undefined))
      return null;
    if (isCurrent && state.failure?.obstacle) return state.failure;
    return this.#install(project, install, deadline);
  }

  #hasUnchangedInputs({ ecosystem, tree }: Project): boolean {
    return this.#options.baseline.subtree(tree.folder).hash(ecosystem.inputs) === tree.hash(ecosystem.inputs);
  }

  async #install(project: Project, install: InstallCommand, deadline: Deadline): Promise<CommandFailure | null> {
    const { shell } = this.#options;
    const neededFallbacks = this.#states.get(project.id)?.fallbacks ?? 0;
    // If the manifests changed, allow only the fallbacks that were already needed, so they cannot mask a new failure.
    const allowedFallbacks = (install.fallbacks ?? []).slice(
      0,
      this.#hasUnchangedInputs(project) ? undefined : neededFallbacks,
    );
    const strictFailure = await shell.run('install', install, deadline);
    let state: InstallState = { inputs: hashInputs(project), failure: strictFailure, fallbacks: neededFallbacks };
    for (const [index, fallback] of allowedFallbacks.entries()) {
      // Stop on success, or if the command was killed: a fallback would hang too.
      if (state.failure === null || state.failure.code === null) break;
      if ((await shell.run('install', fallback, deadline)) !== null) continue;
      this.obstacle ??= state.failure.obstacle ?? state.failure.suspectedObstacle;
      state = { ...state, failure: null, fallbacks: index + 1 };
    }
    this.#states.set(project.id, state);
    return state.failure;
  }

  /** Reruns the custom command to restart its servers. */
  async rerunCustom(deadline: Deadline): Promise<void> {
    const { custom, shell } = this.#options;
    if (custom) await shell.run('install', custom, deadline, true);
  }
}

const hasInstallOutput = ({ tree, install }: Project): boolean =>
  install?.result !== undefined && existsSync(join(tree.clone, tree.folder, install.result));

/** Lists the untracked paths of a clone. A fully untracked folder is listed as one entry. */
async function listUntracked(root: Tree): Promise<readonly string[]> {
  const trackedFolders = new Set(['']);
  for (const path of root.paths)
    for (let parent = folderOf(path); !trackedFolders.has(parent); parent = folderOf(parent))
      trackedFolders.add(parent);
  const untracked: string[] = [];
  // Do not follow symlinks: a setup may have replaced a folder with one.
  const pending = [''];
  for (const folder of pending) {
    for (const entry of await readdir(join(root.clone, folder), { withFileTypes: true }).catch(() => [])) {
      const path = posix.join(folder, entry.name);
      if (trackedFolders.has(path)) pending.push(...(entry.isDirectory() ? [path] : []));
      else if (!root.has(path) && path !== '.git') untracked.push(path);
    }
  }
  return untracked;
}
