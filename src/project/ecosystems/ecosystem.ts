import type { Tree } from '../tree.ts';

/** A shell command that installs, builds or tests a project. */
export interface ProjectCommand {
  /** Display name, such as `npm ci`. */
  readonly name: string;
  /** The command line that the shell runs. */
  readonly line: string;
  /** Working directory, relative to the clone. */
  readonly folder: string;
  /** The executable that must be installed on this PC, or null if unknown. */
  readonly program: string | null;
  /** A shell check that succeeds if the command can run without `program`. The check runs outside the clone. */
  readonly substituteCheck?: string;
}

export interface InstallCommand extends ProjectCommand {
  /** The output folder, such as `node_modules`, if it is inside the project. */
  readonly result?: string;
  /**
   * Commands to try if the install already fails on the unchanged repository, for example due to an outdated lock file.
   */
  readonly fallbacks?: readonly ProjectCommand[];
  /** Regenerates source-dependent output after the install of an earlier commit was restored from the cache. */
  readonly refresh?: ProjectCommand;
}

export interface TestSuite extends ProjectCommand {
  /** Runs before the tests. A build shared by several suites runs once. */
  readonly build?: ProjectCommand;
  /**
   * A shell check that runs after the tests and succeeds if no tests exist. `$code` holds the exit code of the tests.
   */
  readonly noTestsCheck?: string;
}

/** Describes how to detect, install and test one kind of project. Patterns match paths relative to the project. */
export interface Ecosystem {
  readonly name: string;
  /** Matches the name of a file that marks its folder as a project, such as `package.json`. */
  readonly marker: RegExp;
  /** Matches the source files that only this ecosystem's tests can verify. */
  readonly sources: RegExp;
  /** Matches the files that the install result depends on. */
  readonly inputs: RegExp;
  /** Whether the repository root is a project even without a marker file. */
  readonly isImplied?: (root: Tree) => boolean;
  /** Whether a nested folder with a marker is a separate project. By default, `outer` builds and tests it. */
  readonly isSeparate?: (inner: Tree, outer: Tree) => Promise<boolean>;
  /** If set, a change to one project runs the tests of all, because such projects usually depend on each other. */
  readonly testsAllProjects?: true;
  readonly install: (project: Tree) => Promise<InstallCommand | null>;
  /** Returns the test suites to run. `changedPaths` are relative to the project; null selects all suites. */
  readonly suites: (project: Tree, changedPaths: readonly string[] | null) => Promise<readonly TestSuite[]>;
}

/** Creates a command. The first word of `name` is taken as the required executable. */
export const createCommand = ({ folder }: Pick<Tree, 'folder'>, name: string, line = name): ProjectCommand => ({
  name,
  line,
  folder,
  program: /^\s*([\w.+-]+)(?=\s|$)/.exec(name)?.[1] ?? null,
});
