/**
 * Installs and builds one view of the warm checkout, and keeps the record of what the view has.
 *
 * - The agent's clone keeps what the warm checkout has built, and brings it up to date.
 * - A check's clone keeps only third-party code: see `clean.ts`. The steps of its job build what they need.
 */
import { createCommand, type ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { ecosystems } from '../../../ecosystems/table.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import type { View } from '../../../git/base/view.ts';
import { findProjectsForFolder, type Project } from '../../read/projects.ts';
import type { InstallTimes, PartialInstall } from '../../results.ts';
import type { Deadline } from '../shell/shell.ts';
import { buildForAgent, isWrapper } from './builder.ts';
import { cleanHome, cleanView, listSharedCaches, removeInstalls, survivesCleaning } from './clean.ts';
import {
  type FailedSetupStep,
  hasInstallOutput,
  Installer,
  type InstallerOptions,
  type SetupStep,
  WarmSetupError,
} from './installer.ts';
import { listBuildCaches, recordOutputs } from './outputs.ts';
import { watchPackages } from './package-watch.ts';
import { emptyRecord, type Install, type SetupRecord, setupRecordSchema } from './record.ts';

export interface SetupOptions extends InstallerOptions {
  readonly view: View;
  readonly tree: Tree;
  /** The files that the warm checkout was made from. Null in a fresh clone. */
  readonly baseTree: Tree | null;
  /** The sandbox's home. Without a sandbox it is empty, because commands use the user's own. */
  readonly home: string;
  readonly projects: readonly Project[];
  /** The subfolder that the task is about. */
  readonly folder: string;
  /**
   * The user's setup command, which replaces the detected install commands. Null uses those. False installs nothing
   * before a check needs it.
   */
  readonly customCommand: ProjectCommand | false | null;
  /** Only the user's own command runs on top of its previous result, and not one that the repository has declared. */
  readonly isCustomByUser: boolean;
  /** The installs that have failed in the other views of this attempt, by the files and the project. */
  readonly failedInstalls: Map<string, FailedSetupStep>;
  readonly onNotice: (text: string) => void;
}

/** What a job asks of the installs. */
export interface InstallNeeds {
  readonly projectIds?: readonly string[];
  /** An install without a lock file that is older than this runs again. */
  readonly renewedSince?: InstallTimes | undefined;
}

export class Setup {
  /** What the view has now. */
  record: SetupRecord;
  /** What the warm checkout had. */
  readonly baseRecord: SetupRecord;
  /** The ids of the projects whose packages were installed in this view. */
  readonly freshIds = new Set<string>();
  /** The ids of the projects whose packages in the warm checkout were not those of a fresh clone. */
  readonly outdatedIds = new Set<string>();
  /** When the installs without a lock file have run, or failed. */
  readonly unlockedInstalls: Record<string, number> = {};
  readonly #options: SetupOptions;
  readonly #installer: Installer;
  /** How the install of each project has ended, by project id. */
  readonly #steps = new Map<string, SetupStep>();
  /** Whether the view has nothing that was made from another commit. Only then would a failure come back. */
  #isClean: boolean;
  #jobProjectIds: readonly string[] = [];
  /** The projects for which the part of the install that depends on the sources has run. */
  readonly #finishedIds = new Set<string>();
  readonly #refreshed = new Set<string>();

  constructor(options: SetupOptions) {
    this.#options = options;
    this.#installer = new Installer(options);
    this.baseRecord = setupRecordSchema.safeParse(options.view.built?.setup).data ?? emptyRecord;
    this.record = this.baseRecord;
    this.#isClean = options.baseTree === null;
  }

  get steps(): readonly SetupStep[] {
    return [...this.#steps.values()];
  }

  /** Returns the name of the command that has installed a project, or undefined if none has. */
  findInstallCommand(projectId: string): string | undefined {
    const step = this.#steps.get(projectId);
    return step?.type === 'ran' || step?.type === 'restored' ? step.command.name : undefined;
  }

  async listPartialInstalls(projectIds: readonly string[], changedPaths: readonly string[]) {
    const { projects, folder } = this.#options;
    const ofJob = projects.filter(({ id, install }) => install !== null && projectIds.includes(id));
    const installs: PartialInstall[] = [];
    // The user's own test command and `make test` do not say whose packages they use.
    for (const project of ofJob.length > 0 ? ofJob : findProjectsForFolder(projects, folder)) {
      const step = this.#steps.get(project.id);
      const install = step && (await this.#installer.findPartialInstall(project, step, changedPaths));
      if (install) installs.push(install);
    }
    return installs;
  }

  /** The projects of the task's folder and of the job, and those that the base has installed, so that all stay current. */
  get projects(): readonly Project[] {
    const { projects, folder } = this.#options;
    const ofFolder = findProjectsForFolder(projects, folder);
    const ids = [...this.#jobProjectIds, ...Object.keys(this.baseRecord.installs)];
    return projects.filter((project) => ofFolder.includes(project) || ids.includes(project.id));
  }

  /** Removes everything that was made from the repository's own code. Call it before any command. */
  async cleanForChecks({ projectIds = [], renewedSince }: InstallNeeds): Promise<void> {
    this.#jobProjectIds = projectIds;
    await cleanHome(this.#options.home, this.record);
    await this.#dropOutdatedInstalls(renewedSince);
    await this.#clean([]);
  }

  /** The agent keeps the build, unless that would leave it with the output of a deleted file or of an old package. */
  async cleanForAgent(): Promise<void> {
    const { tree, baseTree, view } = this.#options;
    const hasLostFiles = baseTree !== tree && baseTree?.paths.some((path) => !tree.has(path));
    await this.#dropOutdatedInstalls();
    if (view.isTrusted && (hasLostFiles || this.outdatedIds.size > 0))
      await this.#clean(listBuildCaches(this.projects));
  }

  /** Also those of a project that is gone, whose packages the projects below its folder would still find. */
  async #dropOutdatedInstalls(renewedSince: InstallTimes = {}): Promise<void> {
    for (const [id, install] of Object.entries(this.record.installs)) {
      const project = this.#options.projects.find((one) => one.id === id && one.install !== null);
      if (!(project && (await this.#installer.isCurrent(project, install, renewedSince[id])))) this.outdatedIds.add(id);
    }
    await this.#drop([...this.outdatedIds].flatMap((id) => this.record.installs[id] ?? []));
  }

  /** An install is reused whole, or made from nothing: package managers leave packages that no manifest names. */
  async #drop(installs: readonly Install[]): Promise<void> {
    this.record = await removeInstalls(this.#options.tree, this.projects, this.record, installs);
  }

  async #clean(alsoKept: readonly string[]): Promise<void> {
    const { view, tree, projects } = this.#options;
    if (view.clean === undefined) return;
    await this.#drop(Object.values(this.record.installs).filter((install) => !survivesCleaning(install, tree)));
    const customPaths = this.#options.isCustomByUser ? this.record.customPaths : [];
    this.record = await cleanView(view, tree, projects, { ...this.record, customPaths }, alsoKept);
    this.#isClean = true;
  }

  /** Runs the user's setup command, or installs the third-party packages that the view lacks. */
  async installPackages(deadline: Deadline): Promise<void> {
    const { customCommand, home } = this.#options;
    const caches = listSharedCaches(home);
    if (customCommand) this.#steps.set('', await this.#runCustom(customCommand, deadline));
    for (const project of customCommand === null ? this.projects : []) await this.#install(project, deadline);
    const downloads = listSharedCaches(home).filter((path) => !caches.includes(path));
    this.record = { ...this.record, downloads: [...new Set([...this.record.downloads, ...downloads])] };
  }

  /** It runs in every view, because it may have side effects such as starting a server. */
  async #runCustom(command: ProjectCommand, deadline: Deadline): Promise<SetupStep> {
    const { shell, canRun, tree, baseTree } = this.#options;
    if (!(await canRun(command))) return { type: 'lacks-program', command };
    const { result: failure, outputs } = await recordOutputs(tree, () => shell.run('install', command, deadline, true));
    this.record = { ...this.record, customPaths: [...new Set([...this.record.customPaths, ...outputs])] };
    if (failure === null) return { type: 'ran', command };
    // It may fail on top of its own earlier result, as `mkdir build` does.
    if (baseTree !== null && failure.exitCode !== null && failure.obstacle === null) throw new WarmSetupError();
    return { type: 'failed', command, failure };
  }

  async rerunCustom(deadline: Deadline): Promise<void> {
    const { customCommand, shell } = this.#options;
    if (customCommand) await shell.run('install', customCommand, deadline, true);
  }

  async #install(project: Project, deadline: Deadline): Promise<void> {
    const { id, install: command } = project;
    if (command === null) return;
    const known = this.record.installs[id];
    if (!(await this.#options.canRun(command))) this.#steps.set(id, { type: 'lacks-program', command });
    else if (known) {
      const fallback = command.fallbacks?.find(({ name }) => name === known.fallback);
      this.#steps.set(id, { type: 'restored', command: fallback ?? command });
    } else {
      await this.#runOnce(project, async () => {
        const earlier = this.baseRecord.installs[id];
        const { step, install } = await this.#installer.installPackages(project, command, earlier, deadline);
        this.#setInstall(id, install);
        if (install !== undefined) this.freshIds.add(id);
        return step;
      });
    }
    const hasFailed = this.#steps.get(id)?.type === 'failed';
    const unlockedAtMs = hasFailed && command.isUnlocked ? Date.now() : this.record.installs[id]?.unlockedAtMs;
    if (unlockedAtMs !== undefined) this.unlockedInstalls[id] = unlockedAtMs;
  }

  /** Runs a part of a project's install, unless the install has failed on the same files. */
  async #runOnce({ id }: Project, run: () => Promise<SetupStep | null>): Promise<void> {
    const { failedInstalls, tree, onNotice } = this.#options;
    const keyOf = (): string => `${tree.hash()} ${id}`;
    const earlier = failedInstalls.size === 0 ? undefined : failedInstalls.get(keyOf());
    if (earlier) onNotice(`\`${earlier.command.name}\` has already failed on this commit, so it is not repeated`);
    const step = earlier ?? (await run());
    if (step === null) return;
    this.#steps.set(id, step);
    if (step.type !== 'failed' || !this.#isClean) return;
    // A registry that was out of order may work again.
    if (!step.failure.summary.hasFailedDownload || step.failure.obstacle !== null) failedInstalls.set(keyOf(), step);
  }

  #setInstall(id: string, install: Install | undefined): void {
    const { [id]: _, ...others } = this.record.installs;
    this.record = { ...this.record, installs: install === undefined ? others : { ...others, [id]: install } };
  }

  /** The projects whose packages are there, and whose install has not failed. */
  #listInstalled(projects: readonly Project[]): readonly Project[] {
    return projects.filter(({ id }) => this.findInstallCommand(id) !== undefined);
  }

  /** Repeats the part of an earlier install that depends on the sources. A first install has just done that. */
  async #refresh(project: Project, compiles: boolean, deadline: Deadline): Promise<void> {
    const { install, ecosystem, tree, id } = project;
    // uv may have taken the repository's own packages from the cache of an earlier install.
    if (this.freshIds.has(id) && (install?.isCompiling || !(id in this.baseRecord.installs))) return;
    const command = install?.isCompiling ? compiles && install : await ecosystem.findRefreshCommand?.(tree);
    // The members of a workspace share their packages.
    if (!command || this.#refreshed.has(command.folder + command.line)) return;
    await this.#runOnce(project, () => this.#installer.refresh(project, command, deadline));
    if (this.#steps.get(id)?.type !== 'failed') this.#refreshed.add(command.folder + command.line);
  }

  async #runOwnScripts(project: Project, deadline: Deadline): Promise<void> {
    const command = project.install?.ownScripts?.command;
    if (command) await this.#runOnce(project, () => this.#installer.refresh(project, command, deadline));
  }

  /** Makes again what the installs make from the repository's own code. The tests compile by themselves. */
  async finishForChecks(deadline: Deadline): Promise<void> {
    const { tree, shell, canRun, projects, folder } = this.#options;
    for (const { expireResultsLine: line, markerFilePattern } of ecosystems) {
      const hasProject =
        line && tree.paths.some((path) => markerFilePattern.test(path.slice(path.lastIndexOf('/') + 1)));
      if (!hasProject) continue;
      // Outside of a module, so that a broken `go.mod` cannot make the command fail.
      const command = createCommand(tree, line, `cd / && ${line}`);
      if (await canRun(command)) await shell.run('prepare', command, deadline);
    }
    // The install of any other project is finished when a step needs it.
    for (const project of findProjectsForFolder(projects, folder)) await this.#finishInstall(project, deadline);
  }

  async #finishInstall(project: Project, deadline: Deadline): Promise<void> {
    if (this.#finishedIds.has(project.id) || this.#listInstalled([project]).length === 0) return;
    this.#finishedIds.add(project.id);
    await this.#refresh(project, false, deadline);
    await this.#runOwnScripts(project, deadline);
  }

  /** Brings the rest of the installs up to date, and with `builds` also the builds. Returns the steps of the builds. */
  async finishForAgent(deadline: Deadline, builds: boolean): Promise<readonly SetupStep[]> {
    const { tree, baseTree, view, shell, canRun, customCommand } = this.#options;
    for (const id of this.#steps.keys()) this.#finishedIds.add(id);
    const isCurrent = baseTree !== null && tree.changedSince(baseTree).length === 0;
    const outdated = this.#listInstalled(this.projects).filter(
      ({ id }) => !(isCurrent && this.record.installs[id]?.isRefreshed),
    );
    for (const project of outdated) await this.#refresh(project, true, deadline);
    // Only a view that becomes the warm checkout must know what the repository's own code does among the packages.
    let finishWatch: (() => Promise<void>) | undefined;
    const startWatch = async (): Promise<void> => {
      if (view.save !== null) finishWatch ??= await this.#watchPackages(deadline.signal);
    };
    for (const project of outdated.filter(({ install }) => install?.ownScripts)) {
      await startWatch();
      await this.#runOwnScripts(project, deadline);
    }
    for (const { id } of outdated) this.#updateInstall(id, { isRefreshed: this.#steps.get(id)?.type !== 'failed' });
    // Nothing tells what the user's command has changed, so everything is built after it.
    const ids = customCommand ? [] : this.record.built.filter((id) => !this.freshIds.has(id));
    const { steps, builtIds } = await buildForAgent({
      projects: builds ? this.#listBuildable() : [],
      built: baseTree && { ids, tree: baseTree },
      canRun,
      run: (command) => startWatch().then(() => shell.run('install', command, deadline)),
    });
    await finishWatch?.();
    this.record = { ...this.record, built: builtIds };
    return steps;
  }

  #listBuildable(): readonly Project[] {
    const { customCommand } = this.#options;
    const { projects } = this;
    if (customCommand === false || this.#steps.get('')?.type === 'failed') return [];
    const installed = this.#listInstalled(projects);
    return projects.filter(
      (project) =>
        (customCommand || project.install === null || installed.includes(project)) && !isWrapper(project, projects),
    );
  }

  async #watchPackages(signal: AbortSignal): Promise<() => Promise<void>> {
    const watches = await Promise.all(
      this.projects.flatMap((project) => {
        const install = this.record.installs[project.id];
        return install
          ? [watchPackages(project, install, signal).then((findChanges) => ({ id: project.id, findChanges }))]
          : [];
      }),
    );
    return async () => {
      for (const { id, findChanges } of watches) this.#updateInstall(id, await findChanges());
    };
  }

  #updateInstall(id: string, changes: Partial<Install>): void {
    const install = this.record.installs[id];
    if (install !== undefined) this.#setInstall(id, { ...install, ...changes });
  }

  /** Installs a project before its checks, unless the setup has tried that. Returns the step if it has failed. */
  async ensureInstalled(project: Project, deadline: Deadline): Promise<FailedSetupStep | null> {
    const { install, id } = project;
    // After the user's command, install only a project whose output folder is missing.
    const isLeftToCustom =
      this.#options.customCommand && (install?.outputPath === undefined || hasInstallOutput(project));
    if (!this.#steps.has(id) && !isLeftToCustom) {
      // The warm checkout is saved already, and has nothing of this install.
      const { record } = this;
      await this.#install(project, deadline);
      this.record = record;
    }
    await this.#finishInstall(project, deadline);
    const step = this.#steps.get(id);
    return step?.type === 'failed' ? step : null;
  }
}
