import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join, posix } from 'node:path';
import type { Obstacle } from '../../protocol/causes.ts';
import type { Repository } from '../../protocol/record.ts';
import type { Install, ProjectCommand } from '../ecosystems/ecosystem.ts';
import type { Project } from '../projects.ts';
import type { Deadline, Failure, Shell } from '../shell/shell.ts';
import { folderOf, type Tree } from '../tree.ts';
import type { Fresh, WarmCache } from './warm-cache.ts';

/** What a setup has done for one command. */
export type SetupStep = { readonly command: ProjectCommand } & (
  | { readonly type: 'ran' | 'restored' | 'lacks-program' }
  | { readonly type: 'failed'; readonly failure: Failure }
);

export interface Warm {
  readonly cache: WarmCache;
  readonly repository: Repository;
  readonly folders: Fresh;
  /** What the result depends on besides the repository's files. */
  readonly circumstances: string;
  /** False if the clone contains code that no person has accepted yet. */
  readonly mayKeep: boolean;
}

export interface InstallerOptions {
  readonly shell: Shell;
  /** The tracked files without the change. */
  readonly baseline: Tree;
  readonly canRun: (command: ProjectCommand) => Promise<boolean>;
  /** A person's command that replaces the usual installs. False: none runs before the agent. */
  readonly custom: ProjectCommand | false | null;
}

/** The last install of a project. */
interface State {
  readonly inputs: string;
  readonly failure: Failure | null;
  /** How many fallbacks the install needs without any change. The commands before them cannot judge a change. */
  readonly fallbacks: number;
}

const inputsOf = ({ ecosystem, tree }: Project): string => tree.hash(ecosystem.inputs);

/** Installs the dependencies of a clone's projects, and again if their manifests change. */
export class Installer {
  /** Why a strict install has failed. Tests may fail later for what its fallback has left out. */
  obstacle: Obstacle | null = null;
  readonly #options: InstallerOptions;
  readonly #states = new Map<string, State>();
  /** The inputs of all projects when the custom command last ran. */
  #customInputs = '';

  constructor(options: InstallerOptions) {
    this.#options = options;
  }

  /** Prepares a clone that no agent has touched. `wanted` are the projects to install now. */
  async setUp(
    top: Tree,
    all: readonly Project[],
    wanted: readonly Project[],
    warm: Warm | null,
    deadline: Deadline,
  ): Promise<readonly SetupStep[]> {
    const { custom, canRun } = this.#options;
    if (custom === false) return [];
    if (custom !== null) return [await this.#setUpCustom(custom, top, all, warm, deadline)];
    const steps: SetupStep[] = [];
    const runnable: (readonly [Project, Install])[] = [];
    for (const project of wanted) {
      if (project.install === null) continue;
      if (await canRun(project.install)) runnable.push([project, project.install]);
      else steps.push({ type: 'lacks-program', command: project.install });
    }
    return runnable.length === 0 ? steps : [...steps, ...(await this.#setUpUsual(runnable, top, warm, deadline))];
  }

  /** It may do anything, such as starting a server, so it always runs. Only the caches of its home are kept. */
  async #setUpCustom(
    command: ProjectCommand,
    top: Tree,
    all: readonly Project[],
    warm: Warm | null,
    deadline: Deadline,
  ): Promise<SetupStep> {
    if (!(await this.#options.canRun(command))) return { type: 'lacks-program', command };
    await warm?.cache.restore(warm.repository, null, warm.folders);
    const failure = await this.#runCustom(command, all, deadline);
    this.obstacle = failure?.obstacle ?? failure?.suspect ?? null;
    if (failure !== null) return { type: 'failed', command, failure };
    if (warm?.mayKeep)
      await warm.cache.keep(
        warm.repository,
        { key: null, sources: top.hash(), outputs: [], fallbacks: {} },
        warm.folders,
      );
    return { type: 'ran', command };
  }

  async #runCustom(command: ProjectCommand, all: readonly Project[], deadline: Deadline): Promise<Failure | null> {
    await this.#options.shell.clear();
    const failure = await this.#options.shell.run('install', command, deadline, true);
    // A failure of the first run is not the fault of a change. A later one must be repeated until it is fixed.
    if (failure === null || this.#customInputs === '') this.#customInputs = `of ${all.map(inputsOf)}`;
    return failure;
  }

  async #setUpUsual(
    runnable: readonly (readonly [Project, Install])[],
    top: Tree,
    warm: Warm | null,
    deadline: Deadline,
  ) {
    const parts = [
      warm?.circumstances,
      ...runnable.flatMap(([project, { line }]) => [project.id, line, inputsOf(project)]),
    ];
    const key = createHash('sha256').update(JSON.stringify(parts)).digest('hex');
    const before = warm?.mayKeep ? await untrackedIn(top) : [];
    const restored = (await warm?.cache.restore(warm.repository, key, warm.folders)) ?? null;
    const steps: SetupStep[] = [];
    for (const [project, install] of runnable) {
      if (restored !== null && (install.result === undefined || hasResult(project))) {
        this.#states.set(project.id, {
          inputs: inputsOf(project),
          failure: null,
          fallbacks: restored.fallbacks[project.id] ?? 0,
        });
        // The build before the tests repeats this, and reports a failure.
        if (install.refresh && restored.sources !== top.hash())
          await this.#options.shell.run('install', install.refresh, deadline);
        steps.push({ type: 'restored', command: install });
        continue;
      }
      const failure = await this.#install(project, install, deadline);
      const command = install.fallbacks?.[(this.#states.get(project.id)?.fallbacks ?? 0) - 1] ?? install;
      steps.push(failure === null ? { type: 'ran', command } : { type: 'failed', command: install, failure });
    }
    if (warm?.mayKeep && restored === null && steps.every(({ type }) => type === 'ran')) {
      const outputs = (await untrackedIn(top)).filter((path) => !before.includes(path));
      const fallbacks = Object.fromEntries([...this.#states].map(([id, state]) => [id, state.fallbacks]));
      await warm.cache.keep(warm.repository, { key, sources: top.hash(), outputs, fallbacks }, warm.folders);
    }
    return steps;
  }

  /** Runs the custom command again if a manifest has changed. `all` are the projects as they are now. */
  async updateCustom(all: readonly Project[], deadline: Deadline): Promise<Failure | null> {
    const { custom } = this.#options;
    const isStale = this.#customInputs !== '' && this.#customInputs !== `of ${all.map(inputsOf)}`;
    return custom && isStale ? this.#runCustom(custom, all, deadline) : null;
  }

  /** Whether the setup has installed the project, and its manifests have changed since. */
  isStale(project: Project): boolean {
    const state = this.#states.get(project.id);
    return (
      state !== undefined &&
      (state.inputs !== inputsOf(project) || (state.failure !== null && !this.#isOriginal(project)))
    );
  }

  /** Installs a project for its tests, unless it is installed as it is now. */
  async update(project: Project, deadline: Deadline): Promise<Failure | null> {
    const { install } = project;
    const { custom, canRun } = this.#options;
    const state = this.#states.get(project.id);
    if (install === null || !(await canRun(install))) return null;
    const isCurrent = state?.inputs === inputsOf(project);
    if (isCurrent && state.failure === null) return null;
    // Only what a custom command has obviously left out is installed.
    if (custom && state === undefined && (install.result === undefined || hasResult(project))) return null;
    // The agent has found another way.
    if (hasResult(project) && this.#isOriginal(project) && (isCurrent || state === undefined)) return null;
    if (isCurrent && state.failure?.obstacle) return state.failure;
    return this.#install(project, install, deadline);
  }

  #isOriginal({ ecosystem, tree }: Project): boolean {
    return this.#options.baseline.below(tree.folder).hash(ecosystem.inputs) === tree.hash(ecosystem.inputs);
  }

  async #install(project: Project, install: Install, deadline: Deadline): Promise<Failure | null> {
    const { shell } = this.#options;
    const needed = this.#states.get(project.id)?.fallbacks ?? 0;
    // A failure that the change has caused must stand.
    const allowed = (install.fallbacks ?? []).slice(0, this.#isOriginal(project) ? undefined : needed);
    const strict = await shell.run('install', install, deadline);
    let state: State = { inputs: inputsOf(project), failure: strict, fallbacks: needed };
    for (const [index, fallback] of allowed.entries()) {
      // A command that hangs would hang again.
      if (state.failure === null || state.failure.code === null) break;
      if ((await shell.run('install', fallback, deadline)) !== null) continue;
      this.obstacle ??= state.failure.obstacle ?? state.failure.suspect;
      state = { ...state, failure: null, fallbacks: index + 1 };
    }
    this.#states.set(project.id, state);
    return state.failure;
  }

  /** Starts the custom command's servers again. */
  async repeatCustom(deadline: Deadline): Promise<void> {
    const { custom, shell } = this.#options;
    if (custom) await shell.run('install', custom, deadline, true);
  }
}

const hasResult = ({ tree, install }: Project): boolean =>
  install?.result !== undefined && existsSync(join(tree.clone, tree.folder, install.result));

/** The files and whole folders of a clone that git does not track. */
async function untrackedIn(top: Tree): Promise<readonly string[]> {
  const folders = new Set(['']);
  for (const path of top.paths) for (let one = folderOf(path); !folders.has(one); one = folderOf(one)) folders.add(one);
  const untracked: string[] = [];
  // Descends only into real folders, because a setup may have put a link in the place of one.
  const pending = [''];
  for (const folder of pending) {
    for (const entry of await readdir(join(top.clone, folder), { withFileTypes: true }).catch(() => [])) {
      const path = posix.join(folder, entry.name);
      if (folders.has(path)) pending.push(...(entry.isDirectory() ? [path] : []));
      else if (!top.has(path) && path !== '.git') untracked.push(path);
    }
  }
  return untracked;
}
