import { realpath, stat } from 'node:fs/promises';
import { delimiter } from 'node:path';
import { z } from 'zod';
import { oneLine } from '../base/lines.ts';
import { parseAs } from '../base/parse-json.ts';
import type { LentFile } from '../git/commit/checks/leaks.ts';
import type { IndexFile } from '../git/commit/staging/index-files.ts';
import type { Obstacle } from '../protocol/causes.ts';
import type { Repository } from '../protocol/record.ts';
import { programIn } from '../sandbox/processes/search-path.ts';
import { homeIn, noSandbox, type Sandbox } from '../sandbox/sandbox.ts';
import { command, type ProjectCommand, type Suite } from './ecosystems/ecosystem.ts';
import { findProjects, type Project, projectsAround } from './projects.ts';
import type { ProjectSettings } from './settings.ts';
import { Installer, type SetupStep, type Warm } from './setup/installer.ts';
import { type Lent, lend, takeBack } from './setup/lend.ts';
import type { WarmCache } from './setup/warm-cache.ts';
import { canRun, type Deadline, type Failure, Shell, type ShellOptions } from './shell/shell.ts';
import { givenPlan, lostSuites, type PlannedSuite, planFor, type TestPlan } from './testing/plan.ts';
import { type Toolchain, toolchainFor, withToolchain } from './toolchain.ts';
import { Tree } from './tree.ts';

export interface CheckoutOptions extends ShellOptions {
  readonly repository: Repository;
  /** The tracked files of the clone. */
  readonly files: readonly IndexFile[];
  /** Those without the change, if the clone contains a part of it already. */
  readonly baseline?: readonly IndexFile[];
  /** The task's folder, relative to the clone. */
  readonly folder: string;
  readonly settings: ProjectSettings;
  readonly warm: WarmCache | null;
}

export type SuiteResult = PlannedSuite &
  ({ readonly type: 'passed' | 'no-tests' | 'lacks-program' } | { readonly type: 'failed'; readonly failure: Failure });

/** An exit code that no test runner uses. */
export const noTestsCode = 93;

/** A clone in which dependencies are installed and tests run: that of an attempt, of its base, or of a rehearsal. */
export class Checkout {
  /** The sandbox with the repository's toolchain. An agent uses it too. */
  readonly sandbox: Sandbox;
  readonly shell: Shell;
  readonly tree: Tree;
  readonly toolchain: Toolchain;
  readonly #options: CheckoutOptions;
  readonly #projects: readonly Project[];
  readonly #installer: Installer;
  readonly #custom: ProjectCommand | false | null;
  #lent: readonly LentFile[] = [];

  private constructor(
    options: CheckoutOptions,
    tree: Tree,
    projects: readonly Project[],
    toolchain: Toolchain,
    custom: ProjectCommand | false | null,
  ) {
    this.#options = options;
    this.tree = tree;
    this.#projects = projects;
    this.toolchain = toolchain;
    this.#custom = custom;
    this.sandbox = withToolchain(options.sandbox, toolchain);
    this.shell = new Shell({ ...options, sandbox: this.sandbox });
    this.#installer = new Installer({
      shell: this.shell,
      custom,
      baseline: Tree.of(tree.clone, options.baseline ?? options.files),
      canRun: (one) => this.canRun(one),
    });
  }

  /** Only reads the clone. */
  static async open(options: CheckoutOptions): Promise<Checkout> {
    const tree = Tree.of(options.places.clone, options.files);
    const [projects, toolchain, custom] = await Promise.all([
      findProjects(tree, options.folder),
      toolchainFor([tree.below(options.folder), tree]),
      customSetup(tree, options),
    ]);
    return new Checkout(options, tree, projects, toolchain, custom);
  }

  /** Whether `setUp` has anything to do. */
  get needsSetup(): boolean {
    const installs = this.#custom ?? this.#wanted.some(({ install }) => install !== null);
    return installs !== false || Object.keys(this.#options.settings.lend).length > 0;
  }

  get #wanted(): readonly Project[] {
    return projectsAround(this.#projects, this.#options.folder);
  }

  /** Lends the person's files and installs the dependencies. `isTrusted`: later tasks may get the result. */
  async setUp(
    isTrusted: boolean,
    deadline: Deadline,
  ): Promise<{ readonly lent: Lent; readonly steps: readonly SetupStep[] }> {
    const { places, settings } = this.#options;
    const lent = await lend(places.clone, settings.lend);
    this.#lent = lent.files;
    const warm = await this.#warm(isTrusted);
    const steps = await this.#installer.setUp(this.tree, this.#projects, this.#wanted, warm, deadline);
    return { lent, steps };
  }

  /** An installation contains the path of its clone, so a copy works only where each clone gets the same path. */
  async #warm(mayKeep: boolean): Promise<Warm | null> {
    const { warm: cache, repository, places, sandbox } = this.#options;
    if (cache === null || sandbox.isInPlace === true) return null;
    const path = [...this.toolchain.folders, ...(process.env.PATH ?? '').split(delimiter)];
    const programs = await Promise.all(['node', 'python3', 'ruby'].map((name) => identityOf(name, path)));
    const circumstances = JSON.stringify([programs, this.#lent]);
    return { cache, repository, folders: { home: homeIn(places), clone: places.clone }, circumstances, mayKeep };
  }

  /** The tests for a change to these paths. `tree` is the clone as it is now. Null if tests are switched off. */
  async plan(changed: readonly string[], tree = this.tree): Promise<TestPlan | null> {
    const { settings, folder } = this.#options;
    if (settings.verify === false) return null;
    const projects = tree === this.tree ? this.#projects : await findProjects(tree, folder);
    if (settings.verify !== null) return givenPlan(projects, settings.verify, folder);
    const plan = await planFor(projects, changed);
    return { ...plan, suites: [...plan.suites, ...lostSuites(this.#projects, projects, changed, tree)] };
  }

  /** Runs every suite, also after one has failed: that one may fail without the change too. */
  async test(
    { projects, suites }: Pick<TestPlan, 'projects' | 'suites'>,
    deadline: Deadline,
  ): Promise<readonly SuiteResult[]> {
    const done = new Map<string, Failure | null>();
    const once = async (key: string, step: () => Promise<Failure | null>): Promise<Failure | null> => {
      if (!done.has(key)) done.set(key, await step());
      return done.get(key) ?? null;
    };
    const results: SuiteResult[] = [];
    for (const planned of suites) {
      const { suite, project } = planned;
      if (!(await this.canRun(suite))) {
        results.push({ ...planned, type: 'lacks-program' });
        continue;
      }
      let failure = await once('custom', () => this.#installer.updateCustom(projects, deadline));
      for (const one of projects.filter((other) => other.id === project?.id || this.#installer.isStale(other)))
        failure ??= await once(one.id, () => this.#installer.update(one, deadline));
      const { build } = suite;
      if (build)
        failure ??= await once(`${build.folder} ${build.line}`, () => this.shell.run('build', build, deadline));
      failure ??= await this.shell.run('test', { ...suite, line: scriptOf(suite) }, deadline);
      results.push(resultOf(planned, failure));
    }
    return results;
  }

  /** Runs `action` while the setup's servers hold no ports. A sandbox has ports of its own. */
  async withFreePorts<T>(action: () => Promise<T>, deadline: Deadline): Promise<T> {
    if (this.shell.isConfined || !this.shell.hasServers) return action();
    await this.shell.clear();
    const result = await action();
    await this.#installer.repeatCustom(deadline);
    return result;
  }

  /** What may make tests fail here, although their output does not show it. */
  get suspect(): Obstacle | null {
    return this.#installer.obstacle ?? this.toolchain.missing;
  }

  canRun(one: ProjectCommand): Promise<boolean> {
    return canRun(one, this.tree.clone, this.toolchain.folders);
  }

  /** Ends the setup's servers, and removes the person's files. Call it when no process of the agent is left. */
  async close(): Promise<void> {
    await this.shell.clear();
    await takeBack(this.tree.clone, this.#lent);
  }
}

function resultOf(planned: PlannedSuite, failure: Failure | null): SuiteResult {
  if (failure === null) return { ...planned, type: 'passed' };
  const isEmpty = failure.stage === 'test' && failure.code === noTestsCode && planned.suite.noTests !== undefined;
  return isEmpty ? { ...planned, type: 'no-tests' } : { ...planned, type: 'failed', failure };
}

const scriptOf = ({ line, noTests }: Suite): string =>
  noTests === undefined ? line : `(${line}\n)\ncode=$?\nif ${noTests}; then exit ${noTestsCode}; fi\nexit $code`;

/** Native modules and virtual environments fit only the interpreter that they were made for. */
async function identityOf(name: string, path: readonly string[]): Promise<string> {
  const file = await programIn(path, name);
  return file === null ? '' : `${await realpath(file)} ${(await stat(file)).mtimeMs}`;
}

/** `install` is the command that Cursor's agents run in a new clone. Many repositories have this file. */
const environmentSchema = z.object({ install: z.string().min(1).max(10_000).regex(/\S/) });

/** The repository's own command was written for a machine that is thrown away, so it needs a sandbox. */
async function customSetup(top: Tree, { settings, sandbox }: CheckoutOptions): Promise<ProjectCommand | false | null> {
  const own =
    sandbox.name === noSandbox.name ? null : parseAs(environmentSchema, await top.read('.cursor/environment.json'));
  const line = settings.setup ?? own?.install ?? null;
  return line === null || line === false ? line : command(top, oneLine(line, 200), line);
}
