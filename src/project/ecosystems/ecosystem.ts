import type { Tree } from '../tree.ts';

/** A shell command of the repository. */
export interface ProjectCommand {
  /** The name that people know: `npm ci`. */
  readonly name: string;
  readonly line: string;
  /** Where it runs, relative to the clone. */
  readonly folder: string;
  /** What this PC needs for it; null if unknown. */
  readonly program: string | null;
  /** A shell command that succeeds if this one can do without the program. It runs outside of the clone. */
  readonly substitute?: string;
}

export interface Install extends ProjectCommand {
  /** The folder that it fills, if that is in the project. */
  readonly result?: string;
  /** What people try next if it fails before any change, for example for an outdated lock file. */
  readonly fallbacks?: readonly ProjectCommand[];
  /** Makes what depends on the sources again, after a result of an earlier commit was restored. */
  readonly refresh?: ProjectCommand;
}

export interface Suite extends ProjectCommand {
  /** Runs first. Suites with the same build share it. */
  readonly build?: ProjectCommand;
  /** A shell command that runs after the tests and succeeds if there are none. `$code` is their exit code. */
  readonly noTests?: string;
}

/** One row of the table. Its patterns match paths within a project. */
export interface Ecosystem {
  readonly name: string;
  /** The name of a file that makes its folder a project. */
  readonly marker: RegExp;
  /** The files that only its tests can judge. */
  readonly sources: RegExp;
  /** The files that the result of the install depends on. */
  readonly inputs: RegExp;
  /** Whether the top of a repository is a project although it has no marker. */
  readonly isImplied?: (top: Tree) => boolean;
  /** Whether a folder with a marker is a project of its own within `outer`. Default: `outer` builds and tests it. */
  readonly isSeparate?: (inner: Tree, outer: Tree) => Promise<boolean>;
  /** Its projects in one repository usually depend on each other, so a change to one runs the tests of all. */
  readonly runsAll?: true;
  readonly install: (project: Tree) => Promise<Install | null>;
  /** `changed`: paths within the project, or null for everything. */
  readonly suites: (project: Tree, changed: readonly string[] | null) => Promise<readonly Suite[]>;
}

/** A command that people know by its line, and whose first word is its program. */
export const command = ({ folder }: Pick<Tree, 'folder'>, name: string, line = name): ProjectCommand => ({
  name,
  line,
  folder,
  program: /^\s*([\w.+-]+)(?=\s|$)/.exec(name)?.[1] ?? null,
});
