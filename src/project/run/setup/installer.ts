import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { lstatOrNull } from '../../../base/files/inspect.ts';
import type { InstallCommand, ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { isManifestOf } from '../../../ecosystems/table.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { removePaths } from '../../../git/base/clean.ts';
import type { Project } from '../../read/projects.ts';
import type { CommandFailure } from '../../results.ts';
import type { Deadline, Shell } from '../shell/shell.ts';
import { removeGeneratedFiles } from './clean.ts';
import { withInertManifests } from './inert-manifests.ts';
import { guardLockFiles, toLockFailure } from './lock-guard.ts';
import { listPackagePaths, recordOutputs } from './outputs.ts';
import type { Install, Installs } from './record.ts';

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

export interface InstallerOptions {
  readonly shell: Shell;
  /** A folder beside the clone that commands cannot write to. */
  readonly scratchDir: string;
  readonly submodulePaths: readonly string[];
  /** The tracked files before the agent's changes. */
  readonly baselineTree: Tree;
  /** What the projects needed before the agent's changes, if no base says so. */
  readonly baselineInstalls?: Installs | undefined;
  /** The folders of the tool versions that the repository asks for. */
  readonly toolFolders: readonly string[];
  readonly canRun: (command: ProjectCommand) => Promise<boolean>;
}

/** Tools write these for themselves, and do without them. */
const toolCachePattern = /(?:^|\/)\.(?:nx|turbo|npm|pnpm-store|[\w-]*cache)$/;

const hashManifests = ({ ecosystem, tree }: Project): string =>
  tree.hash({ test: (path) => isManifestOf(ecosystem, path) });

const hashCopies = ({ tree, install }: Project): string =>
  [tree.hash(/\.patch$/), ...(install?.copiedFolders ?? []).map((folder) => tree.root.subtree(folder).hash())].join();

export const hasInstallOutput = ({ tree, install }: Project): boolean =>
  install?.outputPath !== undefined && existsSync(join(tree.clone, tree.folder, install.outputPath));

/** Runs the detected install commands of a view's projects. */
export class Installer {
  readonly #options: InstallerOptions;

  constructor(options: InstallerOptions) {
    this.#options = options;
  }

  #keyOf(project: Project): string {
    return [hashManifests(project), project.install?.line, ...this.#options.toolFolders].join('\n');
  }

  /** Whether the project's packages are those that its manifests ask for. */
  isCurrent(project: Project, known: Install): boolean {
    const hasOutput = project.install?.outputPath === undefined || hasInstallOutput(project);
    return known.key === this.#keyOf(project) && known.copiesHash === hashCopies(project) && hasOutput;
  }

  /** Installs the third-party packages of a project. `known` is what the view has already. */
  async installPackages(
    project: Project,
    command: InstallCommand,
    known: Install | undefined,
    deadline: Deadline,
  ): Promise<{ readonly step: SetupStep; readonly install?: Install }> {
    const { clone, root } = project.tree;
    if (known !== undefined) await removeUnusablePackages(project, known);
    const stampSubmodules = () =>
      this.#options.submodulePaths.map((path) => lstatOrNull(join(clone, path))?.mtimeMs).join();
    const submodulesBefore = stampSubmodules();
    const manifests = command.ownScripts?.inertManifests ?? {};
    const { result, outputs } = await recordOutputs(root, () =>
      withInertManifests({ clone, scratchDir: this.#options.scratchDir }, manifests, () =>
        this.#runWithFallbacks(project, command, known, deadline),
      ),
    );
    const { failure, firstFailure, fallbackCount, outdatedLocks } = result;
    const packagePaths = listPackagePaths(project);
    if (failure !== null) {
      await removePaths(clone, outputs, [
        ...packagePaths,
        ...(project.ecosystem.caches ?? []).map((name) => join(project.tree.folder, name)),
      ]);
      return { step: { type: 'failed', command, failure } };
    }
    await removeGeneratedFiles(project, packagePaths);
    const paths = outputs.filter((path) => !packagePaths.includes(path) && !toolCachePattern.test(path));
    // Each check gets fresh submodules, so what an install has written there is valid for no commit.
    const treeHash = stampSubmodules() === submodulesBefore ? root.hash() : '';
    const install = {
      ...(command.mayGenerate && (paths.length > 0 || treeHash === '') && { generated: { paths, treeHash } }),
      key: this.#keyOf(project),
      copiesHash: hashCopies(project),
      fallbackCount,
      outdatedLocks,
      packagePaths,
      ownPaths: [],
      hasEditedPackages: false,
      isRefreshed: false,
    };
    const fallback = command.fallbacks?.[fallbackCount - 1];
    const details = fallback?.installsNothing && firstFailure && { installFailure: firstFailure };
    return { step: { type: 'ran', command: fallback ?? command, ...details }, install };
  }

  /** Runs a command that repeats a part of the install. */
  async refresh(project: Project, command: ProjectCommand, deadline: Deadline): Promise<FailedSetupStep | null> {
    const { failure } = await this.#runGuarded(project, command, deadline);
    return failure && { type: 'failed', command, failure };
  }

  async #runWithFallbacks(project: Project, command: InstallCommand, known: Install | undefined, deadline: Deadline) {
    const { shell, baselineTree, baselineInstalls } = this.#options;
    const { tree, ecosystem } = project;
    // If the agent changed the manifests, allow only the fallbacks that the unmodified project needed. Further
    // fallbacks could mask a failure that the agent caused.
    const isUnchanged = baselineTree.subtree(tree.folder).hash(ecosystem.inputs) === tree.hash(ecosystem.inputs);
    const before = known ?? baselineInstalls?.[project.id];
    const neededCount = before?.fallbackCount ?? 0;
    let { failure, outdatedLocks } = await this.#runGuarded(project, command, deadline);
    const firstFailure = failure;
    let fallbackCount = 0;
    for (const [index, fallback] of (command.fallbacks ?? [])
      .slice(0, isUnchanged ? undefined : neededCount)
      .entries()) {
      // Stop on success, or if the command was killed: a fallback would hang too.
      if (failure === null || failure.exitCode === null) break;
      if ((await shell.run('install', fallback, deadline)) !== null) continue;
      [failure, fallbackCount] = [null, index + 1];
    }
    const outdatedByChange = isUnchanged ? [] : outdatedLocks.filter((path) => !before?.outdatedLocks.includes(path));
    if (outdatedByChange.length > 0) failure ??= toLockFailure(command, outdatedByChange);
    return { failure, firstFailure, fallbackCount, outdatedLocks };
  }

  #runGuarded(project: Project, command: ProjectCommand, deadline: Deadline) {
    return guardLockFiles(project, () => this.#options.shell.run('install', command, deadline));
  }
}

/** A package manager updates the packages that it finds. Removes those that it would wrongly take for current. */
async function removeUnusablePackages(project: Project, known: Install): Promise<void> {
  const { tree, install } = project;
  // Cargo is set to build outside the clone. No reset reaches there, and an agent's build would look current.
  if (install?.outputPath === 'target' && !hasInstallOutput(project)) throw new WarmSetupError();
  // pip and Poetry keep a package that the manifests no longer name.
  const isUnusable =
    install?.outputPath === '.venv' ||
    known.hasEditedPackages ||
    known.generated !== undefined ||
    known.copiesHash !== hashCopies(project);
  const isOwn = (path: string): boolean => !tree.root.has(path) && tree.root.subtree(path).paths.length === 0;
  if (isUnusable) await removePaths(tree.clone, known.packagePaths.filter(isOwn));
}
