import type { SharedFile } from './file-parts.ts';
import type { Tree } from './tree.ts';

export interface ProjectCommand {
  /** Display name, such as `npm ci`. */
  readonly name: string;
  /** The command line that the shell runs. */
  readonly line: string;
  /** Working directory, relative to the clone. */
  readonly folder: string;
  /** The executable that must be installed on this PC, or null if unknown. */
  readonly program: string | null;
  /**
   * A shell command that succeeds if a substitute for the executable `program` is available. The command runs outside
   * the clone.
   */
  readonly substituteCheck?: string;
  /** Set for a build of workspace members that the peer has composed, because the root has no `build` script. */
  readonly isMadeUp?: true;
  /** Set for the build of a workspace. If it fails, those that it has not built run alone, so that one failure hides no other. */
  readonly memberBuilds?: readonly ProjectCommand[];
  /** Set for a made-up build that goes on after a failed member, and names each such member, as npm does. */
  readonly namesFailedMembers?: boolean;
  /** Set for a build whose output is committed, and imported by tests. Without the build, they would test old code. */
  readonly hasImportedOutput?: boolean;
  /** Set for the build of a member without tests. */
  readonly isOnlyCheck?: boolean;
}

export interface InstallFallback extends ProjectCommand, Pick<InstallCommand, 'isUnlocked'> {
  /** Without `everything`, the tests rely on the packages of the PC. */
  readonly omits?: 'project' | 'everything';
}

export interface InstallCommand extends ProjectCommand {
  /** Set if the command installs nothing, because the user's own environment replaces the install of this name. */
  readonly replacedName?: string;
  /** Set if no lock file chooses the versions, so that a later install may get other releases. */
  readonly isUnlocked?: boolean;
  /** The folder of the clone that gets the packages, if that belongs to another project. */
  readonly environmentFolder?: string;
  /** The path that the install creates, such as `node_modules`, if it is inside the project. */
  readonly outputPath?: string;
  /**
   * More lenient commands to try if the install fails even on the unmodified repository, for example because of an
   * outdated lock file. Each has a name of its own.
   */
  readonly fallbacks?: readonly InstallFallback[];
  /** Set if the install also compiles the project. That part is incremental, and the tests do it by themselves. */
  readonly isCompiling?: true;
  /**
   * The repository's own install scripts. They run after the install, so that their output can be told from the
   * packages. During the install, `inertManifests` stand in for the real manifests, by their path in the clone.
   */
  readonly ownScripts?: { readonly command: ProjectCommand; readonly inertManifests: Readonly<Record<string, string>> };
  /** Set if only a new install can make again what the packages' scripts generate outside of the packages. */
  readonly mayGenerate?: true;
  /** Whether these words, as a command in the same folder, would change nothing after it. */
  readonly isRepeatedBy?: (words: readonly string[]) => boolean;
  /** Whether these commands together are known to install all that it does. */
  readonly isCoveredBy?: (commands: readonly (readonly string[])[]) => boolean;
  /** Returns the line that compiles for tests with these words, if they cannot use what `line` compiles. */
  readonly findLineFor?: (testWords: readonly string[]) => string | undefined;
  /** The folders of the clone that the install copies among the packages. */
  readonly copiedFolders?: readonly string[];
}

export interface TestSuite extends ProjectCommand {
  /** Runs before the tests, which start even if it fails. A build shared by several suites runs once. */
  readonly build?: ProjectCommand;
  /** Set if its task runner builds what the tests need. */
  readonly buildsItself?: true;
  /** Builds for the agent what the suite would otherwise build by itself. Defaults to `build`. */
  readonly prebuild?: ProjectCommand;
  /** What the agent's prompt names as the command, if `name` alone would not work. */
  readonly promptLine?: string;
  /**
   * A shell check that runs after the tests and succeeds if no tests exist. `$code` holds the exit code of the tests.
   */
  readonly noTestsCheck?: string;
  /** Arguments that select the same tests whether or not they are given, such as `--workspace` for a single crate. */
  readonly redundantArguments?: readonly string[];
  /** The variables without which it gives no result. */
  readonly neededVariables?: readonly string[];
  /** Set if only the test files suggest this command. A job of CI that runs them knows better. */
  readonly isImplied?: true;
}

/**
 * How a language's tools appear in the steps of CI. The patterns have no flags, and their readers anchor them. Null if the
 * language has no such words.
 */
export interface CiWords {
  /** The programs that install packages with a subcommand such as `install` or `add`. */
  readonly installers: RegExp | null;
  /** The starts of the installs that the project's own command does not need, such as `cargo fetch`. */
  readonly ownInstalls: RegExp | null;
  /** The programs that take a list of tasks, as in `make lint test`. */
  readonly taskRunners: RegExp | null;
  /** The words that make a command a test, besides `test` itself. */
  readonly testWords: RegExp | null;
  /** The words that make a command a linter, besides those with `lint` in them. */
  readonly lintWords: RegExp | null;
  /** The starts of the commands that only read the code. A verdict relies on this, so list none that may run it. */
  readonly linters: RegExp | null;
  /** The programs whose subcommand `build` needs nothing that the tests write. */
  readonly builders: RegExp | null;
  /** The starts of the commands that build the project or its documents. */
  readonly builds: RegExp | null;
  /** The actions that only prepare a machine or keep its files. Any other may change what passes. */
  readonly setupActions: RegExp | null;
  /** The keys of a matrix that choose its version, without a suffix such as `-version`. */
  readonly versionKeys: RegExp | null;
}

/** What a job may run without a sandbox, besides tests, linters and builds. The patterns are like those of `CiWords`. */
export interface PlainCommands {
  /** The installs that do just what the warm checkout has done, if only options follow, such as `npm ci`. */
  readonly bareInstalls: RegExp | null;
  /** The starts of the other installs that write only to the clone and to a download cache. */
  readonly installs: RegExp | null;
  /** The programs that run each argument as a task, so that every task must be plain: `rake db:drop test`. */
  readonly taskLists: RegExp | null;
}

/** The hosts that a language's tools download from, by who may reach them. */
export interface Registries {
  /** They only serve files, so every command may reach them. */
  readonly open?: readonly string[];
  /** npm's registries, which take uploads too. Every command may reach them through the sandbox's `DownloadFilter`. */
  readonly filtered?: readonly string[];
  /** They take uploads, or fetch from any server that a request names. Only a repository with such a project gets them. */
  readonly forOwnProjects?: readonly string[];
  /** What the setup of such a repository keeps of the public network if it has the user's secrets. */
  readonly forSetup?: readonly string[];
}

/** A shell script that starts one test runner, and the changed test files of its commit. Paths are relative to the clone. */
export interface NarrowRequest {
  readonly script: string;
  readonly folder: string;
  readonly root: Tree;
  readonly paths: readonly string[];
}

/** How a language's runners run only some test files. */
export interface Narrowing {
  /** Matches the files of test cases, which only a runner loads. A helper is not among them. */
  readonly caseFiles: RegExp;
  /** Matches the commands that start such a runner, without a launcher such as `npx`. */
  readonly runners: RegExp;
  /** Returns a script that runs only these files, as far as the written one runs them. Null if that is not certain. */
  readonly narrow: (request: NarrowRequest) => Promise<string | null>;
}

/** All that the peer knows about one kind of project. Patterns match paths relative to the project. */
export interface Ecosystem {
  readonly name: string;
  /** Matches the name of a file that marks its folder as a project, such as `package.json`. */
  readonly markerFilePattern: RegExp;
  readonly registries: Registries;
  readonly sources: RegExp;
  /** Matches the files that the install depends on, in any folder: manifests, lock files and settings. */
  readonly inputs: RegExp;
  /** A global pattern for the text of those files. Its groups are the paths of the files that they include. */
  readonly includePattern?: RegExp;
  /** Whether a file of the clone has only the name of a manifest. */
  readonly isLookalike?: (root: Tree, path: string) => Promise<boolean>;
  /** Matches only paths with `test` or `spec` in them, in any case: `isTestFile` relies on that. */
  readonly testFiles: RegExp;
  /**
   * A global pattern for the tests that stand inside the sources, so that an edit of one is noticed and can be undone. It
   * matches whole tests, and its first group is a test's name. Null if tests always have files of their own.
   */
  readonly inlineTests: RegExp | null;
  /** Matches the programs that run only its tests. Null if any language may drive them, as with C. */
  readonly runners: RegExp | null;
  /** Without it, the old tests and the proof run the whole suite. */
  readonly narrowing?: Narrowing;
  readonly ciWords: CiWords;
  readonly plainCommands: PlainCommands;
  /** Each matches the name in a line that reports a failed test, for runners that use none of the common forms. */
  readonly failedTestNames?: readonly RegExp[];
  /** Each matches whole names of files that configure its tests. */
  readonly testSettings?: readonly RegExp[];
  /** The same for its linters. */
  readonly lintSettings?: readonly RegExp[];
  /** The files that configure its tests or linters among other things, such as a manifest. */
  readonly sharedFiles?: readonly SharedFile[];
  /**
   * The summary lines of its test runners, which share no machine-readable format. A group whose name starts with `tests`
   * counts tests. Of those, the groups that start with `failed` or `errors` have failed, and each other group was skipped. An
   * empty group is one test.
   */
  readonly summaryLines?: readonly RegExp[];
  /**
   * The lines about skipped tests, for runners whose summary counts only those that pass. All groups add up. A
   * runner that prints a summary, and none of these, has skipped nothing. An expected failure counts as skipped.
   */
  readonly skipLines?: readonly RegExp[];
  /** The same for failed tests. A test that was cancelled, has crashed or has timed out is one of those. */
  readonly failLines?: readonly RegExp[];
  /** Matches the line of a summary that reports a failed file or suite. The count of tests next to it may have no failure. */
  readonly failedFileLine?: RegExp;
  /** For a runner that counts the tests which a filter leaves out. */
  readonly deselection?: {
    /** Its group is their number. */
    readonly countLine: RegExp;
    /** Is printed once in each run. Two runs may divide the suite between them. */
    readonly runLine: RegExp;
    /** Shows that the other tests belong to other shards. */
    readonly shardLine?: RegExp;
  };
  /** Set if a usual option makes it print its count only when a test fails, as `mvn -q` does. */
  readonly mayPassQuietly?: true;
  /** Its group has a dot for each passed test, for a runner whose summary can make too few tests seem to pass. */
  readonly passMarksLine?: RegExp;
  /** Matches a skipped test that the runner's summary counts as passed. */
  readonly miscountedLine?: RegExp;
  /** The lines between these two are the output of single tests, which the runner's own summary counts again. */
  readonly nestedOutput?: { readonly start: RegExp; readonly end: RegExp };
  /** Set if its other lines are about single tests, so that only this one says that the run has failed. */
  readonly failedRunLine?: RegExp;
  /** Matches a compiler's error about a source file. No second run can end differently. */
  readonly compileErrorLine?: RegExp;
  /** Its group has a mark for each test, as in `..F.s`. The marks count only if the runner prints no summary. */
  readonly progressLine?: RegExp;
  /** Its group is a file that has reported no test, and that the runner counts as one passed test all the same. */
  readonly silentFileLine?: RegExp;
  /** Matches a line that shows that tests have run, but not how many. */
  readonly uncountedLine?: RegExp;
  /** Matches one passed test. These lines count after an `uncountedLine`, if no summary has a number. */
  readonly passLine?: RegExp;
  /** Globs for the reports in JUnit's format that its runner writes. They count after an `uncountedLine`. */
  readonly reportFiles?: readonly string[];
  /** By the name of each lock file, the manifest that it is generated from, and the program that writes it. */
  readonly lockFiles?: Readonly<Record<string, { readonly manifest: string; readonly manager: string }>>;
  /** What its tools generate, and not every project ignores. It is never committed. */
  readonly ignored?: readonly string[];
  /** Where it keeps downloads below the home folder, without settings or credentials. The warm checkout has them. */
  readonly homeCaches?: readonly string[];
  /** The same for the folders in `sharedCacheFolders`, by their name. */
  readonly sharedCaches?: readonly string[];
  /** Those of them that hold a second, unpacked copy of every installed package. The warm checkout leaves them out. */
  readonly unpackedCaches?: readonly string[];
  /** Returns what was made from the repository's own code in those caches, relative to the home folder. */
  readonly findOwnHomeFiles?: (home: string) => readonly string[];
  /** Returns the variables that make its build cache notice the files that the cache's keys leave out. */
  readonly findCacheVariables?: (project: Tree) => Readonly<Record<string, string>>;
  /** The command that makes its tool forget the results of earlier tests. */
  readonly expireResultsLine?: string;
  /** Whether the repository root is a project even without a marker file. */
  readonly isImplicitRootProject?: (root: Tree) => boolean;
  /** Matches a test file that makes a project of its group's folder, if no marker file is in or above that folder. */
  readonly implicitProjectPattern?: RegExp;
  /**
   * Whether a nested folder with a marker file is a separate project. By default, the `outer` project builds and tests
   * the `inner` folder.
   */
  readonly isSeparateProject?: (inner: Tree, outer: Tree) => Promise<boolean>;
  /**
   * If set, all projects of this ecosystem count as dependents of each other. Otherwise a dependent names the other's
   * folder in its manifest.
   */
  readonly testsAllProjects?: true;
  /** Returns the folders of the projects and members whose sources import a changed one, whatever their manifests list. */
  readonly findImportingFolders?: (
    projects: readonly Tree[],
    changedPaths: readonly string[],
  ) => Promise<ReadonlySet<string>>;
  /** Where an install puts third-party packages, relative to the project. `**` stands for any folder. Checks keep them. */
  readonly installed?: readonly string[];
  /** Set if its install runs only third-party code. What that writes to any cache folder belongs to the packages. */
  readonly installsOnlyPackages?: true;
  /** Matches the files among those that the package manager writes anew whenever it runs. */
  readonly managerFiles?: RegExp;
  /** Globs for what third-party packages generate from the repository's code, relative to an `installed` folder. */
  readonly ownInstalledFiles?: readonly string[];
  /** The folders of a project that its tool builds in. The agent gets what a baseline run leaves there. */
  readonly caches?: readonly string[];
  /** Set if a job compiles packages or downloads plugins that later runs reuse. The baseline run then runs every job. */
  readonly jobsFillCaches?: true;
  /** Returns the third-party part of the project's build folder. The checks keep it. */
  readonly listCompiledPackages?: (project: Tree) => Promise<readonly string[]>;
  readonly findInstallCommand: (project: Tree) => Promise<InstallCommand | null>;
  /** By their path in the clone, the inputs of which only a part decides about the packages, each with that part. */
  readonly readInstallParts?: (root: Tree, install: InstallCommand) => Promise<Readonly<Record<string, unknown>>>;
  /** Returns the command that repeats the part of the install that depends on the sources. Reads the installed files. */
  readonly findRefreshCommand?: (project: Tree) => Promise<ProjectCommand | null>;
  /** Returns what the repository's own packages depend on, as the installed files say. */
  readonly readOwnDependencies?: (project: Tree) => Promise<string>;
  /**
   * Returns the test suites to run. `changedPaths` are relative to the project; null selects all suites. `unbuiltPaths`
   * have changed since the last build of the agent's clone; null or absent means that nothing is built.
   */
  readonly findSuites: (
    project: Tree,
    changedPaths: readonly string[] | null,
    unbuiltPaths?: readonly string[] | null,
  ) => Promise<readonly TestSuite[]>;
  /** Returns the other checks that the project declares under their usual names, such as `lint`. */
  readonly findLints?: (project: Tree) => Promise<readonly TestSuite[]>;
  /** Returns the folders of the project, relative to the clone, that none of its suites tests. */
  readonly findUntestedFolders?: (project: Tree) => Promise<readonly string[]>;
}

export const alwaysSeparate = async (): Promise<boolean> => true;
export const noInstall = async (): Promise<null> => null;
export const compiling = (command: ProjectCommand): InstallCommand => ({ ...command, isCompiling: true });

export const withMemberBuilds = (build: ProjectCommand | undefined): readonly ProjectCommand[] =>
  build === undefined ? [] : [build, ...(build.memberBuilds ?? [])];

/** Adds options to an install and to its fallbacks. */
export function withInstallOptions(install: InstallCommand, options: readonly string[]): InstallCommand {
  const extend = <Command extends ProjectCommand>(command: Command): Command => ({
    ...command,
    name: [command.name, ...options].join(' '),
    line: [command.line, ...options].join(' '),
  });
  return { ...extend(install), ...(install.fallbacks && { fallbacks: install.fallbacks.map(extend) }) };
}

/** Creates a command. Assumes that the first word of `name` is the required executable. */
export const createCommand = ({ folder }: Pick<Tree, 'folder'>, name: string, line = name): ProjectCommand => ({
  name,
  line,
  folder,
  program: /^\s*([\w.+-]+)(?=\s|$)/.exec(name)?.[1] ?? null,
});
