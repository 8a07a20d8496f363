import { z } from 'zod';
import { oneLine } from '../../base/lines.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { createCommand, type ProjectCommand } from '../../ecosystems/ecosystem.ts';
import { Tree } from '../../ecosystems/tree.ts';
import { type GitFileEntry, isGitlink } from '../../git/file-entries.ts';
import type { PristineClone } from '../../git/workspace/baseline.ts';
import { withOtherRepositories } from '../../sandbox/other-repositories.ts';
import { noSandbox, type Sandbox, sandboxHomeOf } from '../../sandbox/sandbox.ts';
import { isBuildStep, jobsOf, type Pipeline, type Step, usualWayOf } from '../pipeline.ts';
import { findProjects, type Project } from '../read/projects.ts';
import type { CommandFailure, InstallTimes, PartialInstall, StepResult } from '../results.ts';
import type { ProjectSettings } from '../settings.ts';
import type { Programs } from './programs.ts';
import { Services } from './services/services.ts';
import { Browsers, toBrowserVariables } from './setup/browsers.ts';
import { isWrapper } from './setup/builder.ts';
import { type FindInstallCommand, type SetupStep, WarmSetupError } from './setup/installer.ts';
import { type LendResult, lendFiles, removeLentFiles } from './setup/lend.ts';
import { listCheckoutCommands } from './setup/other-checkouts.ts';
import { listBuildCaches } from './setup/outputs.ts';
import { runPreparingStep } from './setup/prepared.ts';
import type { Installs } from './setup/record.ts';
import { type InstallNeeds, Setup } from './setup/setup.ts';
import { WarmCheckout, type WarmCheckoutOptions } from './setup/warm-checkout.ts';
import { canRun, type Deadline, Shell, type ShellOptions } from './shell/shell.ts';
import { compilesC } from './tools/ccache.ts';
import { type Toolchain, withToolchain } from './tools/toolchain.ts';

export interface CheckoutOptions extends ShellOptions, WarmCheckoutOptions {
  /** The tracked files before the agent's changes. Set this if the clone already contains some of those changes. */
  readonly baselineFiles?: readonly GitFileEntry[];
  /** Set if the view has the agent's commit. */
  readonly before?: StateBeforeChange | undefined;
  /** The subfolder of the clone that the task is about. Empty for the repository root. */
  readonly folder: string;
  readonly settings: ProjectSettings;
  /** A project among the examples or documents counts only if one of these is in it. */
  readonly changedPaths: readonly string[];
  /** `tree` has the files of the view. */
  readonly readPipeline: (tree: Tree) => Promise<Pipeline>;
  readonly programs: Programs;
}

/** What the agent's checkout had before the agent started. */
export interface StateBeforeChange {
  readonly baselineFiles: readonly GitFileEntry[] | undefined;
  readonly installs: Installs;
  readonly findBaselineCommand?: FindInstallCommand;
}

export interface SetupResult {
  readonly lendResult: LendResult;
  /** The installs. */
  readonly steps: readonly SetupStep[];
  readonly builds: readonly SetupStep[];
}

/** Runs `action`, which sets up a view. Runs it again with `isCold` if that setup needs a fresh clone. */
export const retryCold = <T>(action: (isCold: boolean) => Promise<T>): Promise<T> =>
  action(false).catch((error: unknown) => (error instanceof WarmSetupError ? action(true) : Promise.reject(error)));

/** Runs `action` in the view that `withView` opens, with a sandbox of its own. `action` must set the checkout up. */
export function withNewCheckout<T>(
  options: Omit<CheckoutOptions, 'sandbox' | 'paths' | 'view'> & { readonly openSandbox: () => Sandbox },
  action: (checkout: Checkout) => Promise<T>,
  withView: (isCold: boolean, use: (clone: PristineClone) => Promise<T>) => Promise<T>,
): Promise<T> {
  return retryCold((isCold) =>
    withView(isCold, async ({ sandboxPaths: paths, view }) => {
      const sandbox = options.openSandbox();
      try {
        const checkout = await Checkout.open({ ...options, sandbox, paths, view });
        return await action(checkout).finally(() => checkout.close());
      } finally {
        await sandbox.close();
      }
    }),
  );
}

/** Installs and builds one view. It is the agent's, or a fresh one in which a job runs. */
export class Checkout {
  /** The sandbox, with the repository's tools and services. */
  readonly sandbox: Sandbox;
  readonly shell: Shell;
  readonly tree: Tree;
  readonly toolchain: Toolchain;
  readonly services: Services;
  readonly browsers: Browsers;
  readonly pipeline: Pipeline;
  /** The installs and builds that have failed. */
  readonly setupFailures = new Map<CommandFailure, ProjectCommand>();
  /** Set by `setUpForAgent` and `setUpForChecks`. */
  setup: SetupResult | null = null;
  /** How long the detected builds of the checks have taken. */
  buildMs = 0;
  readonly #options: CheckoutOptions;
  readonly #projects: readonly Project[];
  readonly #builds = new Map<string, CommandFailure | null>();
  readonly #setup: Setup;
  readonly #baseTree: Tree | null;
  readonly #customSetup: ProjectCommand | false | null;
  readonly #warm: WarmCheckout;

  private constructor(
    options: CheckoutOptions,
    tree: Tree,
    projects: readonly Project[],
    pipeline: Pipeline,
    toolchain: Toolchain,
    customSetup: ProjectCommand | false | null,
  ) {
    this.#options = options;
    this.tree = tree;
    this.#projects = projects;
    this.pipeline = pipeline;
    this.toolchain = toolchain;
    this.#customSetup = customSetup;
    this.services = new Services({
      ...options,
      sandbox: withOtherRepositories(options.sandbox, options.paths),
      pipeline,
      tree,
    });
    this.sandbox = withToolchain(this.services.sandbox, toolchain);
    this.shell = new Shell({ ...options, sandbox: this.sandbox });
    this.browsers = new Browsers({
      ...options,
      sandbox: this.sandbox,
      requests: pipeline.browsers ?? [],
      failedDownloads: options.programs.failedDownloads,
      isTrusted: options.view.isTrusted,
      listLentPaths: () => this.lentPaths,
    });
    const { files, built } = options.view;
    const { before } = options;
    const treeOf = (otherFiles = files) => (otherFiles === files ? tree : Tree.of(tree.clone, otherFiles));
    this.#baseTree = built && treeOf(built.files);
    this.#warm = new WarmCheckout(options);
    this.#setup = new Setup({
      ...options,
      shell: this.shell,
      tree,
      projects,
      baseTree: this.#baseTree,
      baseRecord: this.#warm.record,
      home: sandboxHomeOf(options.paths),
      scratchDir: options.paths.stateDir,
      customCommand: customSetup,
      isCustomByUser: typeof options.settings.setup === 'string',
      submodulePaths: files.filter(({ modeAndId }) => isGitlink(modeAndId)).map(({ path }) => path),
      baselineTree: treeOf(options.baselineFiles ?? before?.baselineFiles),
      baselineInstalls: before?.installs,
      findBaselineCommand: before?.findBaselineCommand,
      attemptStartedAtMs: options.programs.startedAtMs,
      toolFolders: toolchain.binFolders,
      failedInstalls: options.programs.failedInstalls,
      canRun: (command) => this.canRun(command),
    });
  }

  /** Detects the clone's projects and setup command, and provides its tools. Does not modify the clone. */
  static async open(options: CheckoutOptions): Promise<Checkout> {
    const tree = Tree.of(options.paths.clone, options.view.files);
    const [projects, pipeline, customSetup] = await Promise.all([
      findProjects(tree, options.folder, options.changedPaths),
      options.readPipeline(tree),
      findCustomSetup(tree, options),
    ]);
    const { programs } = options;
    const installOptions = { signal: options.signal, onProgress: options.onNotice };
    const tools = await programs.provideTools(pipeline.tools, installOptions);
    const toolchain = compilesC(tree) ? await programs.addCcache(tools, installOptions) : tools;
    const variables = Object.assign(
      {},
      toolchain.variables,
      pipeline.browsers && toBrowserVariables(options.sandbox, options.paths),
      ...projects.map((one) => one.ecosystem.findCacheVariables?.(one.tree)),
    );
    return new Checkout(options, tree, projects, pipeline, { ...toolchain, variables }, customSetup);
  }

  /** Whether the clone has, or will get, files that git does not track. */
  get needsSetup(): boolean {
    const { settings, view } = this.#options;
    const hasCommands =
      this.#customSetup === null
        ? this.#setup.projects.some(({ install, suites }) => install || suites.some((one) => one.prebuild ?? one.build))
        : this.#customSetup !== false;
    const hasCheckouts = this.#checkoutCommands.length > 0;
    return hasCommands || hasCheckouts || view.built !== null || Object.keys(settings.lend).length > 0;
  }

  get #checkoutCommands(): readonly ProjectCommand[] {
    return listCheckoutCommands(this.pipeline, this.sandbox, this.#options.paths);
  }

  get initialState(): StateBeforeChange {
    return { baselineFiles: this.#options.baselineFiles, installs: this.#setup.record.installs };
  }

  get unlockedInstalls(): InstallTimes {
    return this.#setup.unlockedInstalls;
  }

  /** The clone's path, as commands see it. */
  get commandsCloneDir(): string {
    return this.sandbox.toSandboxPath(this.tree.clone, this.#options.paths);
  }

  get lentPaths(): readonly string[] {
    return this.#warm.lent.files.map(({ path }) => path);
  }

  /** With the user's secrets, a step such as a migration could reach their real services. It then gets no public host. */
  get hasSecrets(): boolean {
    return this.lentPaths.length > 0 || this.sandbox.passesSecrets === true;
  }

  get hasSaveConflict(): boolean {
    return this.#warm.hasSaveConflict;
  }

  get canBecomeBase(): boolean {
    return this.#options.view.save !== null;
  }

  /**
   * Installs and builds what the agent's view lacks, and saves the result as the base if the view is trusted. If no
   * command had to run, the base may stay `maxUnsavedFiles` behind. Call it inside `retryCold`.
   */
  async setUpForAgent(deadline: Deadline, { maxUnsavedFiles = 0 } = {}): Promise<SetupResult> {
    const { settings, view } = this.#options;
    await this.#setup.clean('agent');
    const lendResult = await this.#provideFiles(deadline);
    const builds = await this.#withPublicAccess(async () => {
      await this.#install(deadline);
      // Other work may have outdated a tracked output. If the setup built it, it would count as an artifact, and stay
      // unpublished.
      return this.#setup.finishForAgent(deadline, settings.verify === null && view.isTrusted);
    });
    // The outputs of a preparing step can only be added to a base of the same commit.
    const maxBehind = this.#testJobs.some((job) => job.steps.some(isBuildStep)) ? 0 : maxUnsavedFiles;
    await this.#saveSetup(builds, maxBehind);
    return this.#finishSetup(lendResult, builds);
  }

  /**
   * Leaves a check's view with what a fresh clone has after its install. The steps of the job build the rest. Call it
   * inside `retryCold`.
   */
  async setUpForChecks(deadline: Deadline, needs: InstallNeeds = {}): Promise<SetupResult> {
    const { lendResult } = await this.installPackages(deadline, needs);
    // A new package may need a host that the old ones do without.
    this.shell.toleratedHosts.clear();
    // The base commit gets no public access here, because a change has none. Both must fail at the same download.
    if (needs.purpose !== 'outputs') await this.#setup.finishForChecks(deadline);
    return this.#finishSetup(lendResult, []);
  }

  /** The part of `setUpForChecks` that all jobs of a commit share. */
  async installPackages(deadline: Deadline, needs: InstallNeeds = {}): Promise<Pick<SetupResult, 'lendResult'>> {
    await this.#setup.clean('checks', needs);
    const lendResult = await this.#provideFiles(deadline);
    await this.#withPublicAccess(() => this.#install(deadline), this.#options.programs.installHosts);
    await this.#saveSetup([], 0);
    return { lendResult };
  }

  /** Sets up a view of the trusted branch, and keeps what the repository's own install scripts download. */
  async downloadForInstalls(deadline: Deadline, needs: InstallNeeds): Promise<void> {
    this.#options.programs.failedInstalls.clear();
    await this.installPackages(deadline, needs);
    await this.keepDownloads(async () => {
      await this.#setup.finishForChecks(deadline);
      for (const id of needs.projectIds ?? []) await this.ensureInstalled(id, deadline);
    });
  }

  /** Runs `action` with the setup's network. Later checks get what it downloads into the caches of known tools. */
  async keepDownloads(action: () => Promise<unknown>): Promise<void> {
    if (this.hasSaveConflict) return;
    const hosts = new Set<string>();
    await this.#withPublicAccess(action, hosts);
    if (hosts.size > 0) await this.#warm.add([], { downloadedAtMs: Date.now() });
  }

  async #install(deadline: Deadline): Promise<void> {
    await this.#setup.installPackages(deadline);
    await this.browsers.provide(
      this.#setup.projects.map(({ id }) => id),
      deadline,
    );
    if (this.#options.view.isTrusted) await this.browsers.prune();
    this.shell.hasRunCommands ||= this.browsers.hasDownloaded;
  }

  get #testJobs() {
    return jobsOf(this.pipeline, this.pipeline.suites.flatMap(usualWayOf));
  }

  /** Copies the user's files from the `lend` setting, such as `.env`, into the clone, and links other repositories. */
  async #provideFiles(deadline: Deadline): Promise<LendResult> {
    const lendResult = await lendFiles(this.tree.clone, this.#options.settings.lend);
    // The clock of file times lags by up to 10 ms.
    this.#warm.lent = { files: lendResult.files, atMs: Date.now() - 10 };
    await Promise.all(
      this.#testJobs.flatMap((job) => job.services).map((one) => this.services.provide(one, deadline.signal)),
    );
    for (const command of this.#checkoutCommands) await this.shell.run('prepare', command, deadline);
    return lendResult;
  }

  #withPublicAccess<T>(action: () => Promise<T>, hosts?: Set<string>): Promise<T> {
    const { settings, sandbox, view, onNotice } = this.#options;
    const access = view.isTrusted && settings.setupNetwork === 'public' ? sandbox.publicAccess : undefined;
    const onHost = (host: string): void => {
      hosts?.add(host);
      onNotice(`the setup downloads from ${host}`);
    };
    return access?.during(action, onHost) ?? action();
  }

  #saveSetup(builds: readonly SetupStep[], maxBehindCount: number): Promise<void> {
    return this.#warm.saveSetup(this.#setup.record, {
      ...this.#setup.describeForSave(builds),
      hasRunCommands: this.shell.hasRunCommands,
      hasNewBrowsers: this.browsers.hasDownloaded,
      behindCount: this.#baseTree === null ? Infinity : this.tree.changedSince(this.#baseTree).length,
      maxBehindCount,
    });
  }

  #finishSetup(lendResult: LendResult, builds: readonly SetupStep[]): SetupResult {
    const { steps } = this.#setup;
    for (const step of steps) if (step.type === 'failed') this.setupFailures.set(step.failure, step.command);
    this.setup = { lendResult, steps, builds };
    return this.setup;
  }

  /** Runs a preparing step of CI in the agent's clone. The warm checkout keeps what the step builds. */
  async prepareForAgent(step: Step, run: () => Promise<StepResult>): Promise<StepResult> {
    const hosts = new Set<string>();
    const runOnline = this.hasSecrets ? run : () => this.#withPublicAccess(run, hosts);
    const { result, kept } = await runPreparingStep(this.tree, this.#setup.record.prepared, step, runOnline);
    if (kept !== undefined && this.#warm.isCurrent) {
      const paths = [...Object.values(kept).flat(), ...listBuildCaches(this.#projects)];
      await this.#warm.add(paths, { prepared: { ...this.#warm.record.prepared, ...kept } });
    } else if (hosts.size > 0) await this.#warm.add([]);
    return result;
  }

  /** Adds to the warm checkout what a job has downloaded and compiled. A later check keeps the third-party part. */
  async keepCaches(): Promise<void> {
    await this.shell.cleanUp();
    await this.#warm.add(listBuildCaches(this.#projects));
  }

  async ensureInstalled(projectId: string, deadline: Deadline): Promise<CommandFailure | null> {
    const project = this.#projects.find(({ id }) => id === projectId);
    const step = project && (await this.#setup.ensureInstalled(project, deadline));
    if (step) this.setupFailures.set(step.failure, step.command);
    else await this.browsers.provide([projectId], deadline);
    return step?.failure ?? null;
  }

  /** Whether the project's install has worked without a fallback. */
  isFullyInstalled(projectId: string): boolean {
    const install = this.#projects.find(({ id }) => id === projectId)?.install;
    return this.#setup.steps.some(({ type, command }) => command === install && ['ran', 'restored'].includes(type));
  }

  /** Returns the name of the command that has installed a project, or undefined if none has. */
  findInstallCommand(projectId: string): string | undefined {
    return this.#setup.findInstallCommand(projectId);
  }

  listPartialInstalls(projectIds: readonly string[]): Promise<readonly PartialInstall[]> {
    return this.#setup.listPartialInstalls(projectIds, this.#options.changedPaths);
  }

  /** Runs the detected builds of these suites, each once. Returns the first failure that keeps a check from running. */
  async build(suites: Step['builds'], deadline: Deadline, activate = (command: ProjectCommand) => command) {
    for (const { projectId, folder } of suites) {
      const project = this.#projects.find(({ id }) => id === projectId);
      const installFailure = await this.ensureInstalled(projectId, deadline);
      if (project === undefined || installFailure !== null) return installFailure;
      const suite = project.suites.find((one) => one.folder === folder);
      if (suite?.build === undefined || isWrapper(project, this.#projects)) continue;
      const failure = await this.#buildOnce(suite.build, activate, deadline);
      if (failure !== null && !suite.runsAfterFailedBuild) return failure;
    }
    return null;
  }

  async #buildOnce(command: ProjectCommand, activate: (command: ProjectCommand) => ProjectCommand, deadline: Deadline) {
    const key = `${command.folder} ${command.line}`;
    const startedAt = performance.now();
    if (!this.#builds.has(key)) this.#builds.set(key, await this.shell.run('build', activate(command), deadline));
    this.buildMs += performance.now() - startedAt;
    const failure = this.#builds.get(key) ?? null;
    if (failure !== null) this.setupFailures.set(failure, command);
    return failure;
  }

  /**
   * Stops the servers that the setup command started, runs `action`, and restarts the servers. This frees their ports
   * for `action`. In a sandbox, which has its own ports, the servers keep running.
   */
  async withFreePorts<T>(action: () => Promise<T>, deadline: Deadline): Promise<T> {
    if (this.shell.isConfined || !this.shell.hasServers) return action();
    await this.shell.cleanUp();
    const result = await action();
    await this.#setup.rerunCustom(deadline);
    return result;
  }

  canRun(projectCommand: ProjectCommand): Promise<boolean> {
    return canRun(projectCommand, this.tree.clone, this.toolchain.binFolders);
  }

  /**
   * Stops all servers, and removes the user's copied files. Call only after all agent processes have exited.
   */
  async close(): Promise<void> {
    await Promise.all([this.shell.cleanUp(), this.services.stop()]);
    await removeLentFiles(this.tree.clone, this.#warm.lent.files);
  }
}

/** Schema of `.cursor/environment.json`, which many repositories have. Cursor's agents run `install` in a new clone. */
const cursorEnvironmentSchema = z.object({ install: z.string().min(1).max(10_000).regex(/\S/) });

/**
 * Returns the custom setup command, null if there is none, or false if setup is disabled. The command in
 * `.cursor/environment.json` assumes a disposable machine, so it is used only in a sandbox.
 */
async function findCustomSetup(
  root: Tree,
  { settings, sandbox }: CheckoutOptions,
): Promise<ProjectCommand | false | null> {
  const cursorEnvironment =
    sandbox.name === noSandbox.name
      ? null
      : parseJsonAs(cursorEnvironmentSchema, await root.read('.cursor/environment.json'));
  const line = settings.setup ?? cursorEnvironment?.install ?? null;
  return line === null || line === false ? line : createCommand(root, oneLine(line, 200), line);
}
