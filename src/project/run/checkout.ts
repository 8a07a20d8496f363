import { z } from 'zod';
import { messageOf } from '../../base/exit.ts';
import { oneLine } from '../../base/lines.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { createCommand, type ProjectCommand } from '../../ecosystems/ecosystem.ts';
import { make } from '../../ecosystems/table.ts';
import { Tree } from '../../ecosystems/tree.ts';
import type { SaveRequest } from '../../git/base/base.ts';
import type { View } from '../../git/base/view.ts';
import type { LentFile } from '../../git/commit/checks/leaks.ts';
import type { GitFileEntry } from '../../git/commit/staging/index-files.ts';
import type { PristineClone } from '../../git/workspace/baseline.ts';
import { withOtherRepositories } from '../../sandbox/other-repositories.ts';
import { noSandbox, type Sandbox } from '../../sandbox/sandbox.ts';
import { jobsOf, type Pipeline, type Step, usualWayOf } from '../pipeline.ts';
import { findProjects, findProjectsForFolder, type Project } from '../read/projects.ts';
import type { CommandFailure } from '../results.ts';
import type { ProjectSettings } from '../settings.ts';
import type { Programs } from './programs.ts';
import { decidesTests } from './rewrites.ts';
import { Services } from './services/services.ts';
import { Builder } from './setup/builder.ts';
import { Installer, type Installs, installsSchema, type SetupStep, WarmSetupError } from './setup/installer.ts';
import { type LendResult, lendFiles, removeLentFiles } from './setup/lend.ts';
import { listCheckoutCommands } from './setup/other-checkouts.ts';
import { isEdited, listCleanCaches } from './setup/outputs.ts';
import { isBuildStep, PreparedOutputs, preparedSchema } from './setup/prepared.ts';
import { canRun, type Deadline, Shell, type ShellOptions } from './shell/shell.ts';
import { type Toolchain, withToolchain } from './tools/toolchain.ts';

export interface CheckoutOptions extends ShellOptions {
  readonly view: View;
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
  /** Aborts the attempt. A save of the warm checkout goes on when only a command is stopped, or it would be lost. */
  readonly signal: AbortSignal;
  /** Receives a line for the log. */
  readonly onNotice: (text: string) => void;
}

/** What the agent's checkout had before the agent started. */
export interface StateBeforeChange {
  readonly baselineFiles: readonly GitFileEntry[] | undefined;
  readonly installs: Installs;
}

export interface SetupResult {
  readonly lendResult: LendResult;
  /** The installs. */
  readonly steps: readonly SetupStep[];
  readonly builds: readonly SetupStep[];
}

/** What a base remembers of its setup. `built` has project ids. */
const baseSetupSchema = z.object({
  installs: installsSchema,
  built: z.array(z.string()),
  outputs: z.record(z.string(), z.array(z.string())),
  prepared: preparedSchema.default({}),
});

/** Runs `action`, which sets up a view. Runs it again with `isCold` if that setup needs a fresh clone. */
export const retryCold = <T>(action: (isCold: boolean) => Promise<T>): Promise<T> =>
  action(false).catch((error: unknown) => (error instanceof WarmSetupError ? action(true) : Promise.reject(error)));

/** Runs `action` in the view that `withView` opens, with a sandbox of its own. `action` must call `checkout.setUp`. */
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
  readonly pipeline: Pipeline;
  readonly prepared: PreparedOutputs;
  /** The installs and builds that have failed. */
  readonly setupFailures = new Map<CommandFailure, ProjectCommand>();
  /** Set by `setUp`. */
  setup: SetupResult | null = null;
  readonly #options: CheckoutOptions;
  readonly #projects: readonly Project[];
  readonly #builds = new Map<string, CommandFailure | null>();
  readonly #installer: Installer;
  readonly #builder: Builder;
  readonly #baseTree: Tree | null;
  readonly #baseSetup: z.infer<typeof baseSetupSchema> | undefined;
  /** Set once this view has been saved as the base. */
  #savedSetup: object | undefined;
  readonly #customSetup: ProjectCommand | false | null;
  #lentFiles: readonly LentFile[] = [];
  #lentAtMs = 0;
  #setUpAtMs = 0;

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
    const { files, built } = options.view;
    const { before } = options;
    const canRunHere = (projectCommand: ProjectCommand) => this.canRun(projectCommand);
    const treeOf = (otherFiles = files) => (otherFiles === files ? tree : Tree.of(tree.clone, otherFiles));
    this.#baseTree = built && treeOf(built.files);
    this.#installer = new Installer({
      shell: this.shell,
      customCommand: customSetup,
      baselineTree: treeOf(options.baselineFiles ?? before?.baselineFiles),
      installedTree: this.#baseTree,
      baselineInstalls: before?.installs,
      toolFolders: toolchain.binFolders,
      canRun: canRunHere,
    });
    this.#baseSetup = baseSetupSchema.safeParse(built?.setup).data;
    const { built: ids = [], outputs = {}, prepared = {} } = this.#baseSetup ?? {};
    const save = this.canBecomeBase ? (paths: readonly string[]) => this.#keepPrepared(paths) : null;
    this.prepared = new PreparedOutputs({ tree, projects, known: prepared, save, onNotice: options.onNotice });
    this.#builder = new Builder(this.shell, canRunHere, this.#baseTree && { tree: this.#baseTree, ids, outputs });
  }

  /** Detects the clone's projects and setup command, and provides its tools. Does not modify the clone. */
  static async open(options: CheckoutOptions): Promise<Checkout> {
    const tree = Tree.of(options.paths.clone, options.view.files);
    const [projects, pipeline, customSetup] = await Promise.all([
      findProjects(tree, options.folder, options.changedPaths),
      options.readPipeline(tree),
      findCustomSetup(tree, options),
    ]);
    const toolchain = await options.programs.provideTools(pipeline.tools, {
      signal: options.signal,
      onProgress: options.onNotice,
    });
    return new Checkout(options, tree, projects, pipeline, toolchain, customSetup);
  }

  /** Whether the clone has, or will get, files that git does not track. */
  get needsSetup(): boolean {
    const { settings, view } = this.#options;
    const hasCommands =
      this.#customSetup === null
        ? this.#relevantProjects.some(
            ({ install, suites }) => install || suites.some((one) => one.prebuild ?? one.build),
          )
        : this.#customSetup !== false;
    const hasCheckouts = this.#checkoutCommands.length > 0;
    return hasCommands || hasCheckouts || view.built !== null || Object.keys(settings.lend).length > 0;
  }

  get #checkoutCommands(): readonly ProjectCommand[] {
    return listCheckoutCommands(this.pipeline, this.sandbox, this.#options.paths);
  }

  get initialState(): StateBeforeChange {
    return { baselineFiles: this.#options.baselineFiles, installs: this.#installer.installs };
  }

  /** The clone's path, as commands see it. */
  get commandsCloneDir(): string {
    return this.sandbox.toSandboxPath(this.tree.clone, this.#options.paths);
  }

  get lentPaths(): readonly string[] {
    return this.#lentFiles.map(({ path }) => path);
  }

  get canBecomeBase(): boolean {
    return this.#options.view.save !== null;
  }

  /** The projects of the task's folder, and those that the base has installed, so that all of it stays current. */
  get #relevantProjects(): readonly Project[] {
    const ofFolder = findProjectsForFolder(this.#projects, this.#options.folder);
    return this.#projects.filter((project) => ofFolder.includes(project) || this.#baseSetup?.installs[project.id]);
  }

  /**
   * Copies the user's local files from the `lend` setting, such as `.env`, into the clone. Then installs and builds what
   * the view lacks, and saves the result as the base if the view is trusted. If no command had to run, the base may
   * stay `maxUnsavedFiles` behind. Call it inside `retryCold`.
   */
  async setUp(deadline: Deadline, { shouldBuild = true, maxUnsavedFiles = 0 } = {}): Promise<SetupResult> {
    const { paths, settings, sandbox, view, onNotice } = this.#options;
    const lendResult = await lendFiles(paths.clone, settings.lend);
    this.#lentFiles = lendResult.files;
    // The clock of file times lags by up to 10 ms.
    this.#lentAtMs = Date.now() - 10;
    const testJobs = jobsOf(this.pipeline, this.pipeline.suites.flatMap(usualWayOf));
    await Promise.all(
      testJobs.flatMap((job) => job.services).map((one) => this.services.provide(one, deadline.signal)),
    );
    for (const command of this.#checkoutCommands) await this.shell.run('prepare', command, deadline);
    const run = () => this.#installAndBuild(deadline, shouldBuild);
    const access = view.isTrusted && settings.setupNetwork === 'public' ? sandbox.publicAccess : undefined;
    const { steps, builds } = await (access?.during(run, (host) => onNotice(`the setup downloads from ${host}`)) ??
      run());
    const { installs } = this.#installer;
    // A build that has failed by itself is resumed later, and so is a first install beside one that works. A command
    // that was killed may have left half a file.
    const firstInstalls = this.#projects.filter(({ id }) => !this.#baseSetup?.installs[id]).map((one) => one.install);
    const canResume = (step: SetupStep): boolean =>
      builds.includes(step) || (Object.keys(installs).length > 0 && firstInstalls.includes(step.command));
    const isComplete = [...steps, ...builds].every(
      (step) => step.type !== 'failed' || (step.failure.exitCode !== null && canResume(step)),
    );
    const hasRunCommands = this.shell.hasRunCommands;
    // The outputs of a preparing step can only be added to a base of the same commit.
    const maxBehind = testJobs.some((job) => job.steps.some(isBuildStep)) ? 0 : maxUnsavedFiles;
    const isBehind = this.#baseTree === null || this.tree.changedSince(this.#baseTree).length > maxBehind;
    const setup = {
      installs,
      built: this.#builder.builtIds,
      outputs: this.#builder.outputs,
      prepared: this.prepared.record,
    };
    if (isComplete && (hasRunCommands || isBehind)) {
      await this.#save({ setup, hasRunCommands });
      this.#savedSetup = setup;
    }
    if (isComplete && this.#installer.freshIds.size > 0 && view.saveChange) {
      // The outputs of builds are still those of the base.
      await this.#save({ setup: { ...setup, built: [] }, hasRunCommands }, view.saveChange);
    }
    this.#setUpAtMs = Date.now();
    for (const step of steps) if (step.type === 'failed') this.setupFailures.set(step.failure, step.command);
    this.setup = { lendResult, steps, builds };
    return this.setup;
  }

  /**
   * Adds to the warm checkout what the checks have left in caches. Tools trust the times of files, so a cache that was
   * built from edited sources would look current once those are restored. Such a cache is not kept.
   */
  async keepCaches(): Promise<void> {
    await this.shell.cleanUp();
    const onlyPaths = listCleanCaches(this.#projects, this.#setUpAtMs);
    await this.#save({ setup: null, hasRunCommands: true, onlyPaths });
  }

  /** Like a cache, what a step has built from edited sources is not kept. */
  async #keepPrepared(paths: readonly string[]): Promise<void> {
    const saved = this.#savedSetup ?? this.#baseSetup;
    const hasEdits = this.tree.paths.some((path) => decidesTests(path) && isEdited(this.tree, path, this.#setUpAtMs));
    if (saved === undefined || hasEdits) return;
    const onlyPaths = [...paths, ...listCleanCaches(this.#projects, this.#setUpAtMs)];
    await this.#save({ setup: { ...saved, prepared: this.prepared.record }, hasRunCommands: true, onlyPaths });
  }

  async #save(
    request: Pick<SaveRequest, 'setup' | 'hasRunCommands' | 'onlyPaths'>,
    save = this.#options.view.save,
  ): Promise<void> {
    const { view, signal, onNotice } = this.#options;
    // An empty file is not private, nor is one that the repository also has, such as an unchanged `.env.example`.
    const lentFiles = this.#lentFiles.map(({ path, blobId, readContent }) => {
      const isPrivate = blobId !== null && !view.files.some(({ modeAndId }) => modeAndId.endsWith(blobId));
      return { path, privateContent: isPrivate ? readContent() : null };
    });
    await save?.({ ...request, lentFiles, lentAtMs: this.#lentAtMs, signal }).catch((error: unknown) => {
      signal.throwIfAborted();
      onNotice(`could not cache the setup for the next task: ${messageOf(error)}`);
    });
  }

  async #installAndBuild(deadline: Deadline, shouldBuild: boolean): Promise<Omit<SetupResult, 'lendResult'>> {
    const { settings, view } = this.#options;
    const projects = this.#relevantProjects;
    await this.prepared.removeStale(this.#baseTree, this.pipeline.jobs);
    // Nothing would update the outputs before the user's own test command.
    await this.#builder.removeStaleOutputs(this.#projects, typeof settings.verify === 'string');
    const steps = await this.#installer.setUp(projects, this.#baseSetup?.installs ?? {}, deadline, shouldBuild);
    const [failure] = steps.flatMap((step) => (step.type === 'failed' ? [step.failure] : []));
    // The user's command may fail on top of its own earlier result, as `mkdir build` does.
    if (this.#customSetup && view.built !== null && failure && failure.exitCode !== null && failure.obstacle === null)
      throw new WarmSetupError();
    if (this.#customSetup === false || (this.#customSetup && failure) || !shouldBuild) return { steps, builds: [] };
    const isReady = ({ id, install }: Project) => this.#customSetup || install === null || this.#installer.installs[id];
    // A Makefile beside another project usually wraps that project's commands.
    const isWrapper = ({ ecosystem, tree }: Project) =>
      ecosystem === make &&
      projects.some(
        (other) => other.ecosystem !== make && other.suites.length > 0 && other.tree.folder === tree.folder,
      );
    // Nothing tells what the user's command has changed, so everything is built after it.
    const freshIds = this.#customSetup ? new Set(projects.map(({ id }) => id)) : this.#installer.freshIds;
    const toBuild = projects.filter((project) => isReady(project) && !isWrapper(project));
    // Other work may have outdated a tracked output. If the setup built it, it would count as an artifact, and stay
    // unpublished.
    const options = { freshIds, buildsSuites: settings.verify === null && view.isTrusted, isTrusted: view.isTrusted };
    return { steps, builds: await this.#builder.build(this.tree, toBuild, options, deadline) };
  }

  async ensureInstalled(projectId: string, deadline: Deadline): Promise<CommandFailure | null> {
    const project = this.#projects.find(({ id }) => id === projectId);
    const failure = project && (await this.#installer.ensureInstalled(project, deadline));
    if (failure && project.install && !this.setupFailures.has(failure))
      this.setupFailures.set(failure, project.install);
    return failure ?? null;
  }

  /** Builds what the warm checkout lacks for these suites, and returns the first failure. A shared build runs once. */
  async build(suites: Step['builds'], deadline: Deadline, activate = (command: ProjectCommand) => command) {
    for (const { projectId, folder } of suites) {
      const project = this.#projects.find(({ id }) => id === projectId);
      const installFailure = await this.ensureInstalled(projectId, deadline);
      if (project === undefined || installFailure !== null) return installFailure;
      const all = await project.ecosystem.findSuites(project.tree, null, this.#builder.findUnbuiltPaths(project));
      const suite = all.find((one) => one.folder === folder);
      // Other tools build before they test, but `make test` need not depend on `make all`.
      const isMake = project.ecosystem === make;
      const command = isMake ? suite?.prebuild : suite?.build;
      if (command === undefined) continue;
      const key = `${command.folder} ${command.line}`;
      const run = () =>
        isMake
          ? this.#builder.updateOutputs(project, activate(command), this.#setUpAtMs, deadline)
          : this.shell.run('build', activate(command), deadline);
      if (!this.#builds.has(key)) this.#builds.set(key, await run());
      const failure = this.#builds.get(key);
      if (!failure) continue;
      this.setupFailures.set(failure, command);
      return failure;
    }
    return null;
  }

  /**
   * Stops the servers that the setup command started, runs `action`, and restarts the servers. This frees their ports
   * for `action`. In a sandbox, which has its own ports, the servers keep running.
   */
  async withFreePorts<T>(action: () => Promise<T>, deadline: Deadline): Promise<T> {
    if (this.shell.isConfined || !this.shell.hasServers) return action();
    await this.shell.cleanUp();
    const result = await action();
    await this.#installer.rerunCustom(deadline);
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
    await removeLentFiles(this.tree.clone, this.#lentFiles);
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
