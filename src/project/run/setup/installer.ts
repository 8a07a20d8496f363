import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { lstatOrNull } from '../../../base/files/inspect.ts';
import type { Ecosystem, InstallCommand, InstallFallback, ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { findInstallInputs } from '../../../ecosystems/install-inputs.ts';
import { isInFolder, type Tree } from '../../../ecosystems/tree.ts';
import { removePaths } from '../../../git/base/clean.ts';
import type { Project } from '../../read/projects.ts';
import { type CommandFailure, isOutage, type PartialInstall } from '../../results.ts';
import type { Deadline, Shell } from '../shell/shell.ts';
import { listUnknownCaches, removeGeneratedFiles } from './clean.ts';
import { withInertManifests } from './inert-manifests.ts';
import { guardLockFiles, toLockFailure } from './lock-guard.ts';
import { listBuildCaches, listPackagePaths, recordOutputs } from './outputs.ts';
import { type Install, type Installs, maxUnlockedAgeMs } from './record.ts';

/**
 * The outcome of one setup command. `restored` means that its output came from the base. `lacks-program` means that
 * its executable is not installed.
 */
export type SetupStep = { readonly command: ProjectCommand } & (
  | { readonly type: 'restored' | 'lacks-program' }
  // `installFailure` is why a fallback has run that installs nothing.
  | { readonly type: 'ran'; readonly installFailure?: CommandFailure }
  | { readonly type: 'failed'; readonly failure: CommandFailure }
);

export type FailedSetupStep = Extract<SetupStep, { type: 'failed' }>;

/** The setup cannot build on what the base has, and needs a fresh clone. */
export class WarmSetupError extends Error {}

/** Returns the name of the command that installs a project on the base commit, or undefined if none works. */
export type FindInstallCommand = (projectId: string, deadline: Deadline) => Promise<string | undefined>;

export interface InstallerOptions {
  readonly shell: Shell;
  /** The sandbox's home. Without a sandbox it is empty, because commands use the user's own. */
  readonly home: string;
  /** A folder beside the clone that commands cannot write to. */
  readonly scratchDir: string;
  readonly submodulePaths: readonly string[];
  /** The tracked files before the agent's changes. */
  readonly baselineTree: Tree;
  /** What the projects needed before the agent's changes, if no base says so. */
  readonly baselineInstalls?: Installs | undefined;
  /** Set in the working copy of a check on the agent's commit. */
  readonly findBaselineCommand?: FindInstallCommand | undefined;
  /** The folders of the tool versions that the repository asks for. */
  readonly toolFolders: readonly string[];
  /** No install expires during an attempt, so that its working copies have the same packages. */
  readonly attemptStartedAtMs: number;
  /** Whether the checks have found that earlier attempts' installs may be incomplete. */
  readonly discardsEarlierInstalls: boolean;
  readonly canRun: (command: ProjectCommand) => Promise<boolean>;
}

/** Tools write these for themselves, and do without them. */
const toolCachePattern = /(?:^|\/)\.(?:nx|turbo|npm|pnpm-store|[\w-]*cache)$/;

/** How npm, pnpm, Yarn and Bun report the failed install script of a dependency. */
const failedScriptPattern =
  /npm (?:error|ERR!) command failed|(?:pre|post| )install: Failed|node_modules\S*: Command failed|YN0009|script from ".+" exited/;

/** An install often hides which download has failed. */
export function withLikelyObstacle(failure: CommandFailure): CommandFailure {
  const [subject] = failure.blockedHosts ?? [];
  const isLikely = subject !== undefined && failure.obstacle?.code !== 'blocked-host';
  return isLikely ? { ...failure, obstacle: { code: 'blocked-host', subject } } : failure;
}

export const hasInstallOutput = ({ tree, install }: Project): boolean =>
  install?.outputPath !== undefined && existsSync(join(tree.clone, tree.folder, install.outputPath));

/** Runs the detected install commands of a working copy's projects. */
export class Installer {
  readonly #options: InstallerOptions;
  readonly #inputs = new Map<Ecosystem, ReturnType<typeof findInstallInputs>>();

  constructor(options: InstallerOptions) {
    this.#options = options;
  }

  /** Returns a test for the paths of the clone that the project's install can read. */
  async #findInputs({ ecosystem, tree, install }: Project): Promise<(path: string) => boolean> {
    const inputs = this.#inputs.getOrInsertComputed(ecosystem, () => findInstallInputs(ecosystem, tree.root));
    const isInput = await inputs;
    return (path) => isInput(path) || (install?.copiedFolders ?? []).some((folder) => isInFolder(path, folder));
  }

  /** Says what a project's install has left out. Packages that the peer has not installed vouch for no change of them. */
  async findPartialInstall(
    project: Project,
    step: SetupStep,
    changedPaths: readonly string[],
  ): Promise<PartialInstall | null> {
    const { install } = project;
    if (install === null || install.isCompiling || step.type === 'failed') return null;
    const { name, folder } = step.command;
    const { replacedName, fallbacks } = install;
    const omits = replacedName ? 'everything' : fallbacks?.find((one) => one.name === name)?.omits;
    const usesPcPackages = omits === 'everything' || step.type === 'lacks-program';
    if (usesPcPackages && changedPaths.some(await this.#findInputs(project)))
      return { name: replacedName ?? install.name, folder, skipsChange: true, isReplaced: replacedName !== undefined };
    return omits === undefined || step.type === 'lacks-program' ? null : { name, folder, skipsChange: false };
  }

  async #keyOf(project: Project): Promise<string> {
    const { ecosystem, tree, install } = project;
    const isInput = await this.#findInputs(project);
    const parts = (install && (await ecosystem.readInstallParts?.(tree.root, install))) ?? {};
    const filesHash = tree.root.hash({ test: (path) => isInput(path) && !Object.hasOwn(parts, path) });
    return [filesHash, hash('sha256', JSON.stringify(parts)), install?.line, ...this.#options.toolFolders].join('\n');
  }

  isFromEarlierAttempt({ atMs = 0 }: Install): boolean {
    return atMs < this.#options.attemptStartedAtMs;
  }

  isDiscarded(install: Install | undefined): boolean {
    return this.#options.discardsEarlierInstalls && install !== undefined && this.isFromEarlierAttempt(install);
  }

  /** Whether the project's packages are those that a fresh clone would get. */
  async isCurrent(project: Project, install: Install, renewedSinceMs = 0): Promise<boolean> {
    if (this.isDiscarded(install)) return false;
    const { key, unlockedAtMs } = install;
    const hasExpired =
      unlockedAtMs !== undefined &&
      (unlockedAtMs < renewedSinceMs || Math.abs(this.#options.attemptStartedAtMs - unlockedAtMs) > maxUnlockedAgeMs);
    const hasOutput = project.install?.outputPath === undefined || hasInstallOutput(project);
    return !hasExpired && hasOutput && key === (await this.#keyOf(project));
  }

  /** Installs the third-party packages of a project that has none. `earlier` is what the warm checkout had. */
  async installPackages(
    project: Project,
    command: InstallCommand,
    earlier: Install | undefined,
    deadline: Deadline,
  ): Promise<{ readonly step: SetupStep; readonly install?: Install }> {
    const { clone, root } = project.tree;
    // Cargo is set to build outside the clone. No reset reaches there, and an agent's build would look current.
    if (earlier && command.outputPath === 'target' && !hasInstallOutput(project)) throw new WarmSetupError();
    const [key, startedAtMs] = [await this.#keyOf(project), Date.now()];
    const stampSubmodules = () =>
      this.#options.submodulePaths.map((path) => lstatOrNull(join(clone, path))?.mtimeMs).join();
    const submodulesBefore = stampSubmodules();
    const listCaches = () => (project.ecosystem.installsOnlyPackages ? listUnknownCaches(this.#options.home) : []);
    const cachesBefore = listCaches();
    const { skippedScripts } = this.#options.shell;
    const skippedBefore = skippedScripts.length;
    const manifests = command.ownScripts?.inertManifests ?? {};
    const { result, outputs } = await recordOutputs(root, () =>
      withInertManifests({ clone, scratchDir: this.#options.scratchDir }, manifests, () =>
        this.#runWithFallbacks(project, command, earlier, deadline),
      ),
    );
    const { failure, firstFailure, fallback, outdatedLocks } = result;
    const packagePaths = listPackagePaths(project);
    if (failure !== null) {
      await removePaths(clone, outputs, [...packagePaths, ...listBuildCaches([project])]);
      const isFromScript = failedScriptPattern.test(failure.tail);
      return { step: { type: 'failed', command, failure: isFromScript ? withLikelyObstacle(failure) : failure } };
    }
    await removeGeneratedFiles(project, packagePaths);
    const isPackaged = (path: string): boolean => packagePaths.some((one) => isInFolder(`${path}/`, one));
    const paths = outputs.filter((path) => !isPackaged(path) && !toolCachePattern.test(path));
    // Each check gets fresh submodules, so what an install has written there is valid for no commit.
    const treeHash = stampSubmodules() === submodulesBefore ? root.hash() : '';
    const install = {
      ...(command.mayGenerate && (paths.length > 0 || treeHash === '') && { generated: { paths, treeHash } }),
      ...((fallback ?? command).isUnlocked && { unlockedAtMs: startedAtMs }),
      ...(fallback && { fallback: fallback.name }),
      ...(skippedScripts.length > skippedBefore && { skippedScripts: skippedScripts.slice(skippedBefore) }),
      key,
      atMs: startedAtMs,
      outdatedLocks,
      packagePaths,
      homePaths: listCaches().filter((path) => !cachesBefore.includes(path)),
      ownPaths: [],
      hasEditedPackages: false,
      isRefreshed: false,
    };
    const details = fallback?.omits === 'everything' && firstFailure && { installFailure: firstFailure };
    return { step: { type: 'ran', command: fallback ?? command, ...details }, install };
  }

  /** Runs a command that repeats a part of the install. */
  async refresh(project: Project, command: ProjectCommand, deadline: Deadline): Promise<FailedSetupStep | null> {
    const { ecosystem, tree } = project;
    const needsBefore = await ecosystem.readOwnDependencies?.(tree);
    const { failure } = await this.#runGuarded(project, command, deadline);
    // A `setup.py` may compute its dependencies from any source file.
    if (failure === null && needsBefore !== (await ecosystem.readOwnDependencies?.(tree))) throw new WarmSetupError();
    return failure && { type: 'failed', command, failure };
  }

  async #runWithFallbacks(project: Project, command: InstallCommand, earlier: Install | undefined, deadline: Deadline) {
    const { shell, baselineTree, baselineInstalls, findBaselineCommand } = this.#options;
    const { tree, ecosystem } = project;
    const { fallbacks = [] } = command;
    // A change to what the install reads gets only the fallbacks that the base commit has needed. Further fallbacks
    // could mask a failure that the change has caused.
    const isInput = await this.#findInputs(project);
    const changedPaths = tree.root.changedSince(baselineTree);
    const isUnchanged = !changedPaths.some((path) => isInput(path) || ecosystem.inputs.test(path));
    const before = earlier ?? baselineInstalls?.[project.id];
    const indexOf = (name?: string): number => fallbacks.findIndex((one) => one.name === name);
    const mayOmit = async (index: number): Promise<boolean> => {
      const omitsAsMuch = (name?: string) => index <= indexOf(name) && fallbacks[indexOf(name)]?.omits !== undefined;
      if (changedPaths.length === 0) return true;
      // A build backend may read any source file, such as the one with `__version__`. So a check asks the base commit.
      if (findBaselineCommand) return omitsAsMuch(await findBaselineCommand(project.id, deadline));
      // This is the agent's clone of resumed work, which decides no verdict.
      return earlier === undefined ? isUnchanged : omitsAsMuch(earlier.fallback);
    };
    let { failure, outdatedLocks } = await this.#runGuarded(project, command, deadline);
    const firstFailure = failure;
    let fallback: InstallFallback | undefined;
    for (const [index, next] of fallbacks.entries()) {
      // After a command that was killed, a fallback would hang too.
      if (failure === null || failure.exitCode === null || isOutage(failure)) break;
      // The PC's packages do not show whether a change can still be installed.
      if (next.omits === 'everything' && failure.summary.hasFailedDownload) continue;
      const isAllowed = next.omits ? await mayOmit(index) : isUnchanged || index <= indexOf(before?.fallback);
      if (isAllowed && (await shell.run('install', next, deadline)) === null) [failure, fallback] = [null, next];
    }
    const outdatedByChange = isUnchanged ? [] : outdatedLocks.filter((path) => !before?.outdatedLocks.includes(path));
    if (outdatedByChange.length > 0) failure ??= toLockFailure(command, outdatedByChange);
    return { failure, firstFailure, fallback, outdatedLocks };
  }

  #runGuarded(project: Project, command: ProjectCommand, deadline: Deadline) {
    return guardLockFiles(project, () => this.#options.shell.run('install', command, deadline));
  }
}
