/** Performs the steps of `plan/setup.ts` in one working copy, and keeps the record of what the working copy has. */

import { join } from 'node:path';
import { removeFolder } from '../../../base/files/remove.ts';
import { createCommand, type InstallCommand, type ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { ecosystems } from '../../../ecosystems/table.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import type { WorkingCopy } from '../../../git/base/working-copy.ts';
import { moveToTrash } from '../../../git/folders.ts';
import type { Job } from '../../pipeline.ts';
import {
  type PlannedStep,
  type ProjectState,
  planCleaning,
  planSetup,
  type SaveFacts,
  type Stage,
  type WorkingCopyFacts,
} from '../../plan/setup.ts';
import { findProjectsForFolder, type Project } from '../../read/projects.ts';
import { type InstallTimes, isOutage, type PartialInstall } from '../../results.ts';
import type { Deadline } from '../shell/shell.ts';
import { withWaitNotice } from '../wait-notice.ts';
import { type AgentBuildRequest, buildForAgent, isWrapper } from './builder.ts';
import { cleanHome, cleanWorkingCopy, removeInstalls, survivesCleaning } from './clean.ts';
import {
  type FailedSetupStep,
  hasInstallOutput,
  Installer,
  type InstallerOptions,
  type SetupStep,
  WarmSetupError,
  withLikelyObstacle,
} from './installer.ts';
import { listBuildCaches, recordOutputs } from './outputs.ts';
import { watchPackages } from './package-watch.ts';
import type { Install, SetupRecord } from './record.ts';

export interface SetupOptions extends InstallerOptions {
  readonly workingCopy: WorkingCopy;
  readonly tree: Tree;
  /** The files that the warm checkout was made from. Null in a fresh clone. */
  readonly baseTree: Tree | null;
  readonly baseRecord: SetupRecord;
  readonly projects: readonly Project[];
  /** The subfolder that the task is about. */
  readonly folder: string;
  readonly changedPaths: readonly string[];
  /**
   * The user's setup command, which replaces the detected install commands. Null uses those. False installs nothing
   * before a check needs it.
   */
  readonly customCommand: ProjectCommand | false | null;
  /** Only the user's own command runs on top of its previous result, and not one that the repository has declared. */
  readonly isCustomByUser: boolean;
  /** The installs that have failed in the other working copies of this attempt, by the files and the project. */
  readonly failedInstalls: Map<string, FailedSetupStep>;
  readonly onNotice: (text: string) => void;
}

/** What a job asks of the installs. */
export interface InstallNeeds extends Partial<Pick<Job, 'projectIds' | 'purpose'>> {
  /** An install without a lock file that is older than this runs again. */
  readonly renewedSince?: InstallTimes | undefined;
  /** Whether no other job is planned that could reuse the install. */
  readonly isLastJob?: boolean | undefined;
}

interface Progress extends Pick<ProjectState, 'stage' | 'origin'> {
  /** The install, or the step that has failed. */
  readonly step: SetupStep;
}

export class Setup {
  /** What the working copy has now. */
  record: SetupRecord;
  /** When the installs without a lock file have run, or failed. */
  readonly unlockedInstalls: Record<string, number> = {};
  readonly #options: SetupOptions;
  readonly #installer: Installer;
  /** By project id. */
  readonly #progress = new Map<string, Progress>();
  readonly #baseInstalls: Record<string, WorkingCopyFacts['installs'][string]> = {};
  /** The members of a workspace share their packages, and so the command that refreshes those. */
  readonly #refreshCommands = new Set<string>();
  #purpose: WorkingCopyFacts['purpose'] = 'checks';
  #needs: InstallNeeds = {};
  #customStep: SetupStep | null = null;
  /** Whether the working copy has nothing that was made from another commit. Only then would a failure come back. */
  #isClean: boolean;

  constructor(options: SetupOptions) {
    this.#options = options;
    this.#installer = new Installer(options);
    this.record = options.baseRecord;
    this.#isClean = options.baseTree === null;
  }

  get steps(): readonly SetupStep[] {
    const installs = [...this.#progress.values()].map(({ step }) => step);
    return this.#customStep === null ? installs : [this.#customStep, ...installs];
  }

  /** Whether the working copy has packages that an earlier attempt has installed. */
  get hasEarlierInstall(): boolean {
    return Object.values(this.record.installs).some((install) => this.#installer.isFromEarlierAttempt(install));
  }

  /** Returns the name of the command that has installed a project, or undefined if none has. */
  findInstallCommand(projectId: string): string | undefined {
    const step = this.#progress.get(projectId)?.step;
    return step?.type === 'ran' || step?.type === 'restored' ? step.command.name : undefined;
  }

  async listPartialInstalls(projectIds: readonly string[]) {
    const { projects, folder, changedPaths } = this.#options;
    const ofJob = projects.filter(({ id, install }) => install !== null && projectIds.includes(id));
    const installs: PartialInstall[] = [];
    // The user's own test command and `make test` do not say whose packages they use.
    for (const project of ofJob.length > 0 ? ofJob : findProjectsForFolder(projects, folder)) {
      const step = this.#progress.get(project.id)?.step;
      const install = step && (await this.#installer.findPartialInstall(project, step, changedPaths));
      if (install) installs.push(install);
    }
    return installs;
  }

  /** The projects of the task's folder and of the job, and those that the base has installed, so that all stay current. */
  get projects(): readonly Project[] {
    const { projects, folder } = this.#options;
    const ofFolder = findProjectsForFolder(projects, folder);
    const ids = [...(this.#needs.projectIds ?? []), ...Object.keys(this.#options.baseRecord.installs)];
    return projects.filter((project) => ofFolder.includes(project) || ids.includes(project.id));
  }

  /** Removes what the working copy must not keep of the warm checkout. */
  async clean(purpose: WorkingCopyFacts['purpose'], needs: InstallNeeds = {}): Promise<void> {
    const { workingCopy, tree, baseTree, projects, home, isCustomByUser } = this.#options;
    this.#purpose = purpose;
    this.#needs = needs;
    for (const [id, install] of Object.entries(this.record.installs))
      this.#baseInstalls[id] = await this.#inspect(id, install);
    const { cleans, droppedIds } = planCleaning({
      purpose,
      isTrusted: workingCopy.isTrusted,
      canClean: workingCopy.clean !== undefined,
      hasLostFiles: baseTree?.paths.some((path) => !tree.has(path)) ?? false,
      installs: this.#baseInstalls,
    });
    const dropped = droppedIds.flatMap((id) => this.record.installs[id] ?? []);
    this.record = await removeInstalls(tree, this.projects, this.record, dropped, (path) => this.#discard(path));
    // A new install must show which cache folders it makes.
    if (purpose === 'checks' || dropped.length > 0) await cleanHome(home, this.record);
    if (!cleans) return;
    const customPaths = isCustomByUser ? this.record.customPaths : [];
    const caches = purpose === 'agent' ? listBuildCaches(this.projects) : [];
    this.record = await cleanWorkingCopy(workingCopy, tree, projects, { ...this.record, customPaths }, caches);
    this.#isClean = true;
  }

  /** Deleting packages takes seconds. A check's scratch folder is deleted in the background after the job. */
  async #discard(path: string): Promise<void> {
    if (this.#purpose === 'checks') await moveToTrash(path, join(this.#options.scratchDir, 'trash'));
    else await removeFolder(path);
  }

  /** The install of a project that is gone is outdated: the projects below its folder would still find its packages. */
  async #inspect(id: string, install: Install) {
    const project = this.#options.projects.find((one) => one.id === id && one.install !== null);
    if (!project || !(await this.#installer.isCurrent(project, install, this.#needs.renewedSince?.[id])))
      return 'outdated';
    return survivesCleaning(install, this.#options.tree) ? 'current' : 'edited';
  }

  /** Runs the user's setup command, or installs the third-party packages that the working copy lacks. */
  async installPackages(deadline: Deadline): Promise<void> {
    const { customCommand } = this.#options;
    if (customCommand) this.#customStep = await this.#runCustom(customCommand, deadline);
    if (customCommand === null) await this.#advance(this.projects, 'installed', deadline);
  }

  /** It runs in every working copy, because it may have side effects such as starting a server. */
  async #runCustom(command: ProjectCommand, deadline: Deadline): Promise<SetupStep> {
    const { shell, canRun, tree, baseTree } = this.#options;
    if (!(await canRun(command))) return { type: 'lacks-program', command };
    const { result: failure, outputs } = await recordOutputs(tree, () => shell.run('install', command, deadline, true));
    this.record = { ...this.record, customPaths: [...new Set([...this.record.customPaths, ...outputs])] };
    if (failure === null) return { type: 'ran', command };
    // It may fail on top of its own earlier result, as `mkdir build` does.
    if (baseTree !== null && failure.exitCode !== null && failure.obstacle === null) throw new WarmSetupError();
    const explained = failure.summary.hasLocation ? failure : withLikelyObstacle(failure);
    return { type: 'failed', command, failure: { ...explained, isCustomSetup: true } };
  }

  async rerunCustom(deadline: Deadline): Promise<void> {
    const { customCommand, shell } = this.#options;
    if (customCommand) await shell.run('install', customCommand, deadline, true);
  }

  #stateOf({ id, install }: Project): ProjectState {
    const origin = id in this.#options.baseRecord.installs ? 'renewed' : 'first';
    return {
      ...(this.#progress.get(id) ?? { stage: 'missing', origin: id in this.record.installs ? 'restored' : origin }),
      id,
      isCompiling: install?.isCompiling === true,
      hasOwnScripts: install?.ownScripts !== undefined,
    };
  }

  #plan(projects: readonly Project[], goal: Stage): readonly PlannedStep[] {
    const states = projects.filter(({ install }) => install !== null).map((project) => this.#stateOf(project));
    return planSetup(states, goal, this.#purpose);
  }

  async #advance(projects: readonly Project[], goal: Stage, deadline: Deadline): Promise<void> {
    for (const { type, projectId, reaches } of this.#plan(projects, goal)) {
      const project = projects.find(({ id }) => id === projectId);
      const before = this.#progress.get(projectId);
      if (!project?.install || before?.stage === 'stopped') continue;
      const { origin } = this.#stateOf(project);
      const step =
        type === 'install'
          ? await this.#install(project, project.install, deadline)
          : ((await this.#runOwnPart(type, project, deadline)) ?? before?.step);
      const hasStopped = step?.type === 'failed' || step?.type === 'lacks-program';
      if (step) this.#progress.set(projectId, { stage: hasStopped ? 'stopped' : reaches, origin, step });
    }
  }

  async #install(project: Project, command: InstallCommand, deadline: Deadline): Promise<SetupStep> {
    const { id } = project;
    if (!(await this.#options.canRun(command))) return { type: 'lacks-program', command };
    const known = this.record.installs[id];
    const installAnew = async () => {
      const earlier = this.#options.baseRecord.installs[id];
      const { step, install } = await this.#installer.installPackages(project, command, earlier, deadline);
      if (install) this.record = { ...this.record, installs: { ...this.record.installs, [id]: install } };
      return step;
    };
    const step: SetupStep = known
      ? { type: 'restored', command: command.fallbacks?.find(({ name }) => name === known.fallback) ?? command }
      : await this.#runOnce(project, installAnew);
    const unlockedAtMs =
      step.type === 'failed' && command.isUnlocked ? Date.now() : this.record.installs[id]?.unlockedAtMs;
    if (unlockedAtMs !== undefined) this.unlockedInstalls[id] = unlockedAtMs;
    return step;
  }

  /** Runs a part of the install that depends on the sources. Returns the step if it has failed. */
  async #runOwnPart(type: 'refresh' | 'own-scripts', project: Project, deadline: Deadline) {
    const { install, ecosystem, tree } = project;
    const run = (command: ProjectCommand) =>
      this.#runOnce(project, () => this.#installer.refresh(project, command, deadline));
    if (type === 'own-scripts') return install?.ownScripts ? run(install.ownScripts.command) : null;
    const command = install?.isCompiling ? install : await ecosystem.findRefreshCommand?.(tree);
    if (!command || this.#refreshCommands.has(command.folder + command.line)) return null;
    const failed = await run(command);
    if (failed === null) this.#refreshCommands.add(command.folder + command.line);
    return failed;
  }

  /** Runs a part of a project's install, unless the install has failed on the same files. */
  async #runOnce<T extends SetupStep | null>({ id }: Project, run: () => Promise<T>): Promise<T | FailedSetupStep> {
    const { failedInstalls, tree, onNotice } = this.#options;
    const keyOf = (): string => `${tree.hash()} ${id}`;
    const earlier = failedInstalls.size === 0 ? undefined : failedInstalls.get(keyOf());
    if (earlier) onNotice(`\`${earlier.command.name}\` has already failed on this commit, so it is not repeated`);
    const step = earlier ?? (await run());
    if (step?.type === 'failed' && this.#isClean) failedInstalls.set(keyOf(), step);
    // If a registry that was out of order works again, the base commit must get another try too.
    if (step?.type !== 'failed')
      for (const [key, { failure }] of failedInstalls)
        if (key.endsWith(` ${id}`) && isOutage(failure)) failedInstalls.delete(key);
    return step;
  }

  /** The projects whose packages are there, and whose install has not failed. */
  #listInstalled(projects: readonly Project[]): readonly Project[] {
    return projects.filter(({ id }) => this.findInstallCommand(id) !== undefined);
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
    await this.#advance(this.#listInstalled(findProjectsForFolder(projects, folder)), 'ready', deadline);
  }

  /** Brings the rest of the installs up to date, and with `builds` also the builds. Returns the steps of the builds. */
  async finishForAgent(
    deadline: Deadline,
    builds: boolean,
    isLeftToJob: AgentBuildRequest['isLeftToJob'],
  ): Promise<readonly SetupStep[]> {
    const { tree, baseTree, workingCopy, shell, canRun, customCommand, onNotice } = this.#options;
    const isCurrent = baseTree !== null && tree.changedSince(baseTree).length === 0;
    for (const [id, progress] of this.#progress)
      if (isCurrent && progress.stage === 'installed' && this.record.installs[id]?.isRefreshed)
        this.#progress.set(id, { ...progress, stage: 'ready' });
    const installed = this.#listInstalled(this.projects);
    await this.#advance(installed, 'refreshed', deadline);
    // Only a working copy that becomes the warm checkout must know what the repository's own code does among the
    // packages.
    let finishWatch: (() => Promise<void>) | undefined;
    const withNotice = <T>(work: Promise<T>) => withWaitNotice('listing the installed files', onNotice, work);
    const startWatch = async (): Promise<void> => {
      if (workingCopy.save !== null) finishWatch ??= await withNotice(this.#watchPackages(deadline.signal));
    };
    if (this.#plan(installed, 'ready').length > 0) await startWatch();
    await this.#advance(installed, 'ready', deadline);
    for (const { id } of installed)
      this.#updateInstall(id, { isRefreshed: this.#progress.get(id)?.stage !== 'stopped' });
    // Nothing tells what the user's command has changed, so everything is built after it.
    const ids = customCommand ? [] : this.record.built.filter((id) => !this.#isFresh(id));
    const { steps, builtIds } = await buildForAgent({
      projects: builds ? this.#listBuildable() : [],
      built: baseTree && { ids, tree: baseTree },
      isLeftToJob,
      canRun,
      run: (command) => startWatch().then(() => shell.run('install', command, deadline)),
    });
    if (finishWatch) await withNotice(finishWatch());
    this.record = { ...this.record, built: builtIds };
    return steps;
  }

  #listBuildable(): readonly Project[] {
    const { customCommand } = this.#options;
    const { projects } = this;
    if (customCommand === false || this.#customStep?.type === 'failed') return [];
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
    if (install)
      this.record = { ...this.record, installs: { ...this.record.installs, [id]: { ...install, ...changes } } };
  }

  /** Whether the project's packages were installed in this working copy. */
  #isFresh(id: string): boolean {
    return id in this.record.installs && (this.#progress.get(id)?.origin ?? 'restored') !== 'restored';
  }

  describeForSave(builds: readonly SetupStep[]): Pick<SaveFacts, 'purpose' | 'failures' | 'packages' | 'isBaseBuilt'> {
    const { projects, baseRecord } = this.#options;
    const toKind = (step: FailedSetupStep) => {
      if (step.failure.exitCode === null) return 'killed';
      if (builds.includes(step)) return 'build';
      if (projects.some(({ install }) => install?.ownScripts?.command === step.command)) return 'own-scripts';
      const isFirst = projects.some(({ id, install }) => install === step.command && !(id in baseRecord.installs));
      return isFirst ? 'first-install' : 'other';
    };
    const kinds = Object.keys(this.record.installs).map((id) => {
      if (!this.#isFresh(id)) return 'restored';
      const hasExpired = this.#baseInstalls[id] === 'outdated' && id in this.unlockedInstalls;
      const isReplaced = hasExpired || this.#installer.isDiscarded(baseRecord.installs[id]);
      return isReplaced || this.record.installs[id]?.key !== baseRecord.installs[id]?.key ? 'new' : 'same';
    });
    return {
      purpose: this.#purpose,
      failures: [...this.steps, ...builds].filter((step) => step.type === 'failed').map(toKind),
      packages: (['new', 'same', 'restored'] as const).find((kind) => kinds.includes(kind)) ?? 'none',
      isBaseBuilt: baseRecord.built.length > 0 || Object.values(baseRecord.installs).some((one) => one.isRefreshed),
    };
  }

  /** Installs a project before its checks, unless the setup has tried that. Returns the step if it has failed. */
  async ensureInstalled(project: Project, deadline: Deadline): Promise<FailedSetupStep | null> {
    const { install, id } = project;
    // After the user's command, install only a project whose output folder is missing.
    const isLeftToCustom =
      this.#options.customCommand && (install?.outputPath === undefined || hasInstallOutput(project));
    if (this.#progress.has(id) || !isLeftToCustom) await this.#advance([project], 'ready', deadline);
    const step = this.#progress.get(id)?.step;
    return step?.type === 'failed' ? step : null;
  }
}
