import { z } from 'zod';
import { oneLine } from '../../../base/lines.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import {
  createCommand,
  type Ecosystem,
  type ProjectCommand,
  withInstallOptions,
} from '../../../ecosystems/ecosystem.ts';
import { Tree } from '../../../ecosystems/tree.ts';
import { type GitFileEntry, isGitlink } from '../../../git/file-entries.ts';
import { awakeTime } from '../../../sandbox/limits/awake-clock.ts';
import { withOtherRepositories } from '../../../sandbox/other-repositories.ts';
import { noSandbox, type Sandbox, sandboxHomeOf, withConfine } from '../../../sandbox/sandbox.ts';
import { jobsOf, type Pipeline, type Step, usualStrategyOf } from '../../pipeline.ts';
import { normalizeCommand } from '../../read/commands/commands.ts';
import { findProjects, listLanguages, type Project } from '../../read/projects.ts';
import { type CommandFailure, type StepResult, toSetupStep } from '../../results.ts';
import type { ProjectSettings } from '../../settings.ts';
import { listBuiltMembers } from '../output/member-builds.ts';
import type { Programs } from '../programs.ts';
import { Services } from '../services/services.ts';
import { Browsers, toBrowserVariables } from '../setup/browsers.ts';
import { isWrapper } from '../setup/builder.ts';
import type { FindInstallCommand, SetupStep } from '../setup/installer.ts';
import { type LendResult, lendFiles, removeLentFiles } from '../setup/lend.ts';
import { listCheckoutCommands } from '../setup/other-checkouts.ts';
import type { Installs } from '../setup/record.ts';
import { type InstallNeeds, Setup } from '../setup/setup.ts';
import { WarmCheckout, type WarmCheckoutOptions } from '../setup/warm-checkout.ts';
import { canRun, type Deadline, Shell, type ShellOptions } from '../shell/shell.ts';
import { compilesC } from '../tools/ccache.ts';
import { type Toolchain, withToolchain } from '../tools/toolchain.ts';
import { withWaitNotice } from '../wait-notice.ts';

type BuildLine = Pick<ProjectCommand, 'folder' | 'line'>;
export const toBuildKey = ({ folder, line }: BuildLine): string => `${folder} ${normalizeCommand(line)}`;
/** Gives a command the variables of its step. */
type Activate = (command: ProjectCommand) => ProjectCommand;

export interface CheckoutOptions extends ShellOptions, WarmCheckoutOptions {
  /** The tracked files before the agent's changes. Set this if the clone already contains some of those changes. */
  readonly baselineFiles?: readonly GitFileEntry[];
  /** Set if the working copy has the agent's commit. */
  readonly beforeChange?: StateBeforeChange | undefined;
  /** The subfolder of the clone that the task is about. Empty for the repository root. */
  readonly folder: string;
  readonly settings: ProjectSettings;
  /** A project among the examples or documents counts only if one of these is in it. */
  readonly changedPaths: readonly string[];
  /** Has the files of the working copy. */
  readonly tree: Tree;
  readonly pipeline: Pipeline;
  readonly programs: Programs;
  /** The working copy and the sandbox, if they end with the checkout. */
  readonly resources?: AsyncDisposable;
}

/** What the agent's checkout had before the agent started. */
export interface StateBeforeChange {
  readonly baselineFiles: readonly GitFileEntry[] | undefined;
  readonly installs: Installs;
  readonly languages: readonly Ecosystem[];
  readonly findBaselineCommand?: FindInstallCommand;
}

export interface SetupResult {
  readonly lendResult: LendResult;
  /** The installs. */
  readonly steps: readonly SetupStep[];
  readonly builds: readonly SetupStep[];
}

export type InspectedWorkingCopy = Awaited<ReturnType<typeof inspectWorkingCopy>>;

/** Detects the working copy's projects and setup command, and provides its tools. Does not modify the clone. */
export async function inspectWorkingCopy(options: CheckoutOptions) {
  const { tree, pipeline, programs } = options;
  const [detected, customSetup] = await Promise.all([
    findProjects(tree, options.folder, options.changedPaths),
    findCustomSetup(tree, options),
  ]);
  const projects = detected.map((project) => withInstallOfCi(project, pipeline));
  const isConfined = options.sandbox.name !== noSandbox.name;
  const installOptions = { signal: options.signal, onProgress: options.onNotice, isConfined };
  const tools = await programs.provideTools(pipeline.tools, installOptions);
  const toolchain = compilesC(tree) ? await programs.addCcache(tools, installOptions) : tools;
  const variables = Object.assign(
    {},
    toolchain.variables,
    pipeline.browsers && toBrowserVariables(options.sandbox, options.paths),
    ...projects.map((one) => one.ecosystem.findCacheVariables?.(one.tree)),
  );
  return { ...options, projects, customSetup, toolchain: { ...toolchain, variables } };
}

function withInstallOfCi(project: Project, { installLines, installOptions }: Pipeline): Project {
  const { id, install } = project;
  if (install === null) return project;
  const options = installOptions?.find(({ projectId }) => projectId === id)?.options ?? [];
  return { ...project, install: withInstallOptions({ ...install, line: installLines?.[id] ?? install.line }, options) };
}

/**
 * A working copy in which the repository's commands run. The checkouts of a job, a download and an agent set it up
 * differently.
 */
export abstract class Checkout implements AsyncDisposable {
  /** The sandbox, with the repository's tools and services. */
  readonly sandbox: Sandbox;
  readonly shell: Shell;
  readonly tree: Tree;
  readonly toolchain: Toolchain;
  readonly services: Services;
  readonly browsers: Browsers;
  readonly pipeline: Pipeline;
  /** The installs that have failed. */
  readonly setupFailures = new Map<CommandFailure, ProjectCommand>();
  readonly failedBuilds: StepResult[] = [];
  /** How long the detected builds of the checks have taken. */
  buildMs = 0;
  readonly setup: Setup;
  /** Those from before the agent's change, so that an agent cannot open a registry by adding a `Gemfile`. */
  protected readonly languages: readonly Ecosystem[];
  protected readonly options: InspectedWorkingCopy;
  protected readonly warm: WarmCheckout;
  readonly #builds = new Map<string, CommandFailure | null>();
  #lastStepKey: string | null = null;
  readonly #baseTree: Tree | null;

  constructor(options: InspectedWorkingCopy) {
    const { tree, pipeline, toolchain, customSetup } = options;
    this.options = options;
    this.tree = tree;
    this.pipeline = pipeline;
    this.toolchain = toolchain;
    const { files, built } = options.workingCopy;
    const { beforeChange: before } = options;
    const treeOf = (otherFiles = files) => (otherFiles === files ? tree : Tree.of(tree.clone, otherFiles));
    const baselineTree = treeOf(options.baselineFiles ?? before?.baselineFiles);
    this.languages = before?.languages ?? listLanguages(baselineTree);
    const sharedHosts = this.languages.flatMap(({ registries }) => registries.forOwnProjects ?? []);
    const withOthers = withOtherRepositories(options.sandbox, options.paths);
    this.services = new Services({
      ...options,
      sandbox: withConfine(withOthers, (command, needs, paths) =>
        withOthers.confine(command, { ...needs, sharedHosts }, paths),
      ),
    });
    this.sandbox = withToolchain(this.services.sandbox, toolchain);
    this.shell = new Shell({ ...options, sandbox: this.sandbox });
    this.browsers = new Browsers({
      ...options,
      sandbox: this.sandbox,
      requests: pipeline.browsers ?? [],
      failedDownloads: options.programs.failedDownloads,
      isTrusted: options.workingCopy.isTrusted,
      listLentPaths: () => this.lentPaths,
    });
    this.#baseTree = built && treeOf(built.files);
    this.warm = new WarmCheckout(options);
    this.setup = new Setup({
      ...options,
      shell: this.shell,
      baseTree: this.#baseTree,
      baseRecord: this.warm.record,
      home: sandboxHomeOf(options.paths),
      scratchDir: options.paths.stateDir,
      customCommand: customSetup,
      isCustomByUser: typeof options.settings.setup === 'string',
      submodulePaths: files.filter(({ modeAndId }) => isGitlink(modeAndId)).map(({ path }) => path),
      baselineTree,
      baselineInstalls: before?.installs,
      findBaselineCommand: before?.findBaselineCommand,
      attemptStartedAtMs: options.programs.startedAtMs,
      discardsEarlierInstalls: options.programs.discardsEarlierInstalls,
      toolFolders: toolchain.binFolders,
      failedInstalls: options.programs.failedInstalls,
      canRun: (command) => this.canRun(command),
    });
  }

  protected get checkoutCommands(): readonly ProjectCommand[] {
    return listCheckoutCommands(this.pipeline, this.sandbox, this.options.paths);
  }

  /** The clone's path, as commands see it. */
  get commandsCloneDir(): string {
    return this.sandbox.toSandboxPath(this.tree.clone, this.options.paths);
  }

  get lentPaths(): readonly string[] {
    return this.warm.lent.files.map(({ path }) => path);
  }

  /** With the user's secrets, a step such as a migration could reach their real services. It then gets no public host. */
  get hasSecrets(): boolean {
    return this.lentPaths.length > 0 || this.sandbox.passesSecrets === true;
  }

  /** The part of a check's setup that all jobs of a commit share. */
  protected async installForChecks(deadline: Deadline, needs: InstallNeeds): Promise<LendResult> {
    await this.clean('checks', needs);
    const lendResult = await this.provideFiles(deadline);
    const startedAt = awakeTime.now();
    await this.withPublicAccess(() => this.install(deadline), this.options.programs.installHosts);
    await this.saveSetup([], 0, needs.isLastJob ? awakeTime.now() - startedAt : undefined);
    return lendResult;
  }

  protected clean(...args: Parameters<Setup['clean']>): Promise<void> {
    return withWaitNotice('removing old packages and build output', this.options.onNotice, this.setup.clean(...args));
  }

  protected async install(deadline: Deadline): Promise<void> {
    await this.setup.installPackages(deadline);
    await this.browsers.provide(
      this.setup.projects.map(({ id }) => id),
      deadline,
    );
    if (this.options.workingCopy.isTrusted) await this.browsers.prune();
    this.shell.hasRunCommands ||= this.browsers.hasDownloaded;
  }

  protected get testJobs() {
    return jobsOf(this.pipeline, this.pipeline.suites.flatMap(usualStrategyOf));
  }

  /** Copies the user's files from the `lend` setting, such as `.env`, into the clone, and links other repositories. */
  protected async provideFiles(deadline: Deadline): Promise<LendResult> {
    const lendResult = await lendFiles(this.tree.clone, this.options.settings.lend);
    // The clock of file times lags by up to 10 ms.
    this.warm.lent = { files: lendResult.files, atMs: Date.now() - 10 };
    await Promise.all(
      this.testJobs.flatMap((job) => job.services).map((one) => this.services.provide(one, deadline.signal)),
    );
    for (const command of this.checkoutCommands) await this.shell.run('prepare', command, deadline);
    return lendResult;
  }

  protected withPublicAccess<T>(action: () => Promise<T>, hosts?: Set<string>): Promise<T> {
    const { settings, sandbox, workingCopy, onNotice } = this.options;
    const access = workingCopy.isTrusted && settings.setupNetwork !== 'allowed' ? sandbox.publicAccess : undefined;
    const isLimited = this.hasSecrets && settings.setupNetwork !== 'public';
    const fixedHosts = isLimited ? this.languages.flatMap(({ registries }) => registries.forSetup ?? []) : null;
    const onHost = (host: string): void => {
      hosts?.add(host);
      onNotice(`the setup downloads from ${host}`);
    };
    return access?.during(action, onHost, fixedHosts) ?? action();
  }

  protected saveSetup(builds: readonly SetupStep[], maxBehindCount: number, lastJobInstallMs?: number): Promise<void> {
    return this.warm.saveSetup(this.setup.record, {
      ...this.setup.describeForSave(builds),
      hasRunCommands: this.shell.hasRunCommands,
      hasNewBrowsers: this.browsers.hasDownloaded,
      behindCount: this.#baseTree === null ? Infinity : this.tree.changedSince(this.#baseTree).length,
      maxBehindCount,
      lastJobInstallMs,
    });
  }

  protected finishSetup(lendResult: LendResult, builds: readonly SetupStep[]): SetupResult {
    const { steps } = this.setup;
    for (const step of steps) if (step.type === 'failed') this.setupFailures.set(step.failure, step.command);
    return { lendResult, steps, builds };
  }

  async ensureInstalled(projectId: string, deadline: Deadline): Promise<CommandFailure | null> {
    const project = this.options.projects.find(({ id }) => id === projectId);
    const step = project && (await this.setup.ensureInstalled(project, deadline));
    if (step) this.setupFailures.set(step.failure, step.command);
    else await this.browsers.provide([projectId], deadline);
    return step?.failure ?? null;
  }

  /** Whether the project's install has worked without a fallback. */
  isFullyInstalled(projectId: string): boolean {
    const install = this.options.projects.find(({ id }) => id === projectId)?.install;
    return this.setup.steps.some(({ type, command }) => command === install && ['ran', 'restored'].includes(type));
  }

  /** Runs the detected builds before a step, each once. Only an install's failure is returned, and keeps the step from running. */
  async build({ id, builds }: Step, deadline: Deadline, activate: Activate = (command) => command) {
    for (const { projectId, folder } of builds) {
      const project = this.options.projects.find((one) => one.id === projectId);
      const installFailure = await this.ensureInstalled(projectId, deadline);
      if (project === undefined || installFailure !== null) return installFailure;
      const build = project.suites.find((one) => one.folder === folder)?.build;
      if (build !== undefined && !isWrapper(project, this.options.projects))
        await this.#buildOnce(id, build, activate, deadline);
    }
    return null;
  }

  /** If a failed line is the build of a workspace, builds each member that it has not built. Returns whether their results replace its own. */
  async buildMembers(
    stepId: string,
    failed: BuildLine,
    failure: CommandFailure,
    deadline: Deadline,
    activate: Activate = (command) => command,
  ): Promise<boolean> {
    const build = this.options.projects
      .flatMap(({ suites, lints }) => [...suites.flatMap((one) => one.build ?? []), ...lints])
      .find((one) => toBuildKey(one) === toBuildKey(failed));
    // A build that hangs would only use up the time again.
    if (build?.memberBuilds === undefined || failure.exitCode === null) return false;
    for (const member of listBuiltMembers(build, failure)) this.#builds.getOrInsert(toBuildKey(member), null);
    for (const member of build.memberBuilds) await this.#buildOnce(stepId, member, activate, deadline);
    return build.isMadeUp === true;
  }

  /** Whether this very line has passed as a detected build. */
  hasBuilt(command: BuildLine): boolean {
    return this.#builds.get(toBuildKey(command)) === null;
  }

  /** A detected build does not repeat the step of CI right before it. Null stands for a step that cannot replace one. */
  noteLastStep(command: BuildLine | null): void {
    this.#lastStepKey = command && toBuildKey(command);
  }

  async #buildOnce(stepId: string, command: ProjectCommand, activate: Activate, deadline: Deadline): Promise<void> {
    const key = toBuildKey(command);
    if (key === this.#lastStepKey || this.#builds.has(key)) return;
    const startedAt = awakeTime.now();
    const failure = await this.shell.run('build', activate(command), deadline);
    this.#builds.set(key, failure);
    this.buildMs += awakeTime.now() - startedAt;
    if (failure === null || (await this.buildMembers(stepId, command, failure, deadline, activate))) return;
    this.failedBuilds.push({ ...toSetupStep(command), type: 'failed', failure, builtForId: stepId });
  }

  canRun(projectCommand: ProjectCommand): Promise<boolean> {
    return canRun(projectCommand, this.tree.clone, this.toolchain.binFolders, this.shell.isConfined);
  }

  /** Stops all servers, and removes the user's copied files. */
  async [Symbol.asyncDispose](): Promise<void> {
    await using _ = this.options.resources;
    await Promise.all([this.shell.cleanUp(), this.services.stop()]);
    await removeLentFiles(this.tree.clone, this.warm.lent.files);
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
