/**
 * What checks a commit, as plain data. `read/` makes it before anything runs, and does all guessing by words. `plan/`
 * and `judge/` never look at the words of a command, and do not know where a job came from.
 */
import type { TestSuite } from '../ecosystems/ecosystem.ts';
import type { CheckCause } from '../protocol/check-causes.ts';
import type { BrowserInstall } from './browser-kinds.ts';
import type { BorrowedCommand } from './settings.ts';

export const toolNames = [
  'node',
  'python',
  'go',
  'ruby',
  'java',
  'bun',
  'pnpm',
  'yarn',
  'uv',
  'poetry',
  'pdm',
  'libpq',
  'libmysqlclient',
] as const;
export type ToolName = (typeof toolNames)[number];

export type Variables = Readonly<Record<string, string>>;

export interface Pipeline {
  /** Set for a change to nothing but dependencies: the steps that build its projects or check their types. */
  readonly updateBuildIds?: readonly string[];
  readonly tools: readonly ToolRequest[];
  /** By project id, the line that replaces that of its install, so that it compiles what the tests can use. */
  readonly installLines?: Readonly<Record<string, string>>;
  readonly installOptions?: readonly InstallOptions[];
  /** The detected builds without which passing tests do not verify the change. Any other may fail on both commits. */
  readonly neededBuildIds?: readonly string[];
  /** Absent if no project depends on Playwright. */
  readonly browsers?: readonly BrowserRequest[];
  /** Without a private network, the port of a service would be that of the person's own database. */
  readonly servicesStartedBy: 'peer' | 'setup' | 'nobody';
  /** The tests of the projects that the change affects. */
  readonly suites: readonly Suite[];
  /** Those of the suites' strategies, and those that can only add a failure. */
  readonly jobs: readonly Job[];
  /** The test commands of the other projects. */
  readonly untouched: readonly Pick<TestSuite, 'name' | 'folder'>[];
  /** The changed source files, manifests and lock files, each with the ids of the suites that vouch for it. */
  readonly sources: readonly { readonly path: string; readonly suiteIds: readonly string[] }[];
  /** The changed files that tests say nothing about, such as a Dockerfile, each with the steps that may run it. */
  readonly deploymentFiles: readonly { readonly path: string; readonly stepIds: readonly string[] }[];
  /** The other repositories that CI's jobs check out. Only those that `--with` allows are put there. */
  readonly otherCheckouts?: readonly OtherCheckout[];
  /** Set if the tests may read files in Git LFS, of which a working copy has only the pointers. */
  readonly lacksLfsFiles?: true;
  /** Why no result can verify a change: the file has a mistake, or needs a sandbox. */
  readonly problem: CheckCause | null;
}

/** What CI adds to the detected install of a project, such as `--legacy-peer-deps` to `npm ci`. */
export interface InstallOptions {
  readonly projectId: string;
  readonly folder: string;
  /** The install without them. */
  readonly name: string;
  readonly options: readonly string[];
}

/** An `actions/checkout` step for another repository. Paths are relative to the job's workspace. */
export interface OtherCheckout {
  /** `owner/name`. */
  readonly slug: string;
  /** Null for the default branch. */
  readonly ref: string | null;
  readonly path: string;
  /** Where the job has its own repository. */
  readonly ownPath: string;
}

/** A tool that a repository needs. */
export interface ToolRequest {
  readonly name: ToolName;
  /** As declared, such as `lts/iron` or `>=3.12`. Null if nothing names a version. */
  readonly version: string | null;
  readonly declaredIn: string;
  /** The semver range of the versions that fit. Null if all do. */
  readonly range: string | null;
  /** The plain version that the repository names. It is preferred to the others that fit. */
  readonly pin: string | null;
}

/** The browsers that the Playwright of one package needs. */
export interface BrowserRequest extends BrowserInstall {
  readonly projectId: string;
  /** Where its CLI runs, relative to the clone. */
  readonly folder: string;
  /** False for Python. */
  readonly isNode: boolean;
}

/** The tests of one project, or of one member of its workspace. */
export interface Suite {
  /** The same on every commit. */
  readonly id: string;
  /** False for a project that only depends on a changed one. Tests that cannot run here then hold nothing back. */
  readonly isRequired: boolean;
  /** Set for the test command of another PC. It must pass, whatever the other suites show. */
  readonly borrowed?: BorrowedCommand;
  /** Why the primary strategy may run no tests. Unless it prints a test count, it is then an ordinary check. */
  readonly doubt?: Doubt | undefined;
  /** The changed tests, snapshots and settings of other suites that cannot affect this one. */
  readonly foreignTests?: readonly string[] | undefined;
  /** Empty if the project has no command of its own. */
  readonly primaryStrategy: readonly TestRun[];
  readonly standIn?: StandIn;
  /** Set if the primary strategy is one run of one test runner, which goes on after a failed test. */
  readonly isOneWholeRun?: boolean | undefined;
  /** It decides only if the primary strategy fails on both commits. */
  readonly fallbackStrategy: readonly TestRun[];
  /** Whose test runner must have counted the tests of the fallback strategy. Null accepts any. */
  readonly ecosystem: string | null;
  /** The jobs that have a service. They must pass if tests are skipped. */
  readonly serviceRuns: readonly TestRun[];
}

export type Doubt = 'only-linters' | 'no-test-files';

/** Steps of one job that must all pass. */
export interface TestRun {
  readonly jobId: string;
  readonly stepIds: readonly string[];
  /** Set if the job cannot run them as CI does. */
  readonly obstacle: CheckCause | null;
}

/** A step of CI that may run in place of the primary strategy, because it only adds coverage, reporters or other checks. */
export interface StandIn extends TestRun {
  /** Set if its scripts are known to run the same tests, so that no count needs to show that. */
  readonly isSure?: true;
}

/** Steps that run in order, in a fresh working copy with services of their own. */
export interface Job {
  /** The same on every commit. */
  readonly id: string;
  readonly name: string;
  /** The file that its services, variables and steps come from. Empty if the peer has detected it. */
  readonly declaredIn: string;
  readonly services: readonly Service[];
  /** A step's own variables win over those of `GITHUB_ENV`, and those over these. */
  readonly env: Variables;
  /** The variables that its tests lack, because their value is a secret or unknown. */
  readonly missingEnv: readonly string[];
  /** Where the steps expect the clone, relative to their workspace. */
  readonly checkoutPath: string;
  /** The projects that must be installed. */
  readonly projectIds: readonly string[];
  readonly steps: readonly Step[];
  /**
   * Set if it runs nothing but `tests`, or only computes `outputs` for other jobs. With `dependencies`, it repeats a test job
   * with only the packages that CI installs.
   */
  readonly purpose?: 'tests' | 'outputs' | 'dependencies' | undefined;
  /** What only CI can run: some of its steps, or all of it. */
  readonly leftOut: readonly { readonly name: string; readonly cause: CheckCause }[];
}

/** A container that CI starts beside a job. */
export interface Service {
  /** Also its host name. */
  readonly name: string;
  /** Empty if CI builds it from the repository. */
  readonly image: string;
  readonly env: Variables;
  /** The ports that steps use, by the container's own port. */
  readonly ports: Readonly<Record<string, number>>;
  /** The words that replace the image's own command. */
  readonly command: readonly string[];
  /** The repository's files and folders that the image runs at its first start, each with its name in the container. */
  readonly initFiles: readonly { readonly path: string; readonly name: string }[];
  readonly declaredIn: string;
}

/** `install` does what the peer's own install and build do in their way. Only `test` and `check` make a job worth running. */
export type StepRole = 'install' | 'prepare' | 'check' | 'test';

interface StepBase {
  /** Unique in the pipeline, and the same on every commit. */
  readonly id: string;
  readonly name: string;
  /** Where it runs, relative to the clone. */
  readonly folder: string;
  readonly role: StepRole;
  readonly env: Variables;
  /** Whether CI stays green if it fails. */
  readonly mayFail: boolean;
  /** Its `timeout-minutes`, or that of its job. */
  readonly timeoutMs?: number | undefined;
  /** The detected builds that run first: that of the suite in that folder of that project. */
  readonly builds: readonly { readonly projectId: string; readonly folder: string }[];
  /** Set if it runs a package's `build` script as a check, or prepares that. It runs even after the allowance is used up. */
  readonly isPackageBuild?: true;
  /** Set for a step of `.peer/checks.yml`. No CI runs it later, so the peer never leaves it out, or cuts it short. */
  readonly mustFinish?: true;
  /** Set if it runs tests, and makes nothing that a linter or a build would need. */
  readonly isOnlyTests?: true;
}

/** A project's own command, or the user's. It needs no sandbox. */
export interface CommandStep extends StepBase {
  readonly type: 'command';
  readonly command: TestSuite;
}

/** A `run` step of a workflow. Its texts keep only the expressions whose values exist no sooner than in a run. */
export interface ScriptStep extends StepBase {
  readonly type: 'script';
  readonly script: string;
  /** The program and its options. `{0}` stands for the script's file. */
  readonly shell: readonly string[];
  /** The working directory, absolute or relative to the job's workspace. */
  readonly dir: string;
  /** What the script itself sets for its tests. The agent's shell gets that too. */
  readonly inlineEnv?: Variables;
  /** Its name in the context `steps`. */
  readonly key: string | null;
  /** It is skipped if one of them is false. */
  readonly conditions: readonly string[];
  /** What its expressions and the runner's variables read. */
  readonly contexts: Readonly<Record<string, unknown>>;
  /** Whether CI has set up a Python that it can install into. */
  readonly hasPython: boolean;
  /** The folder whose `.venv` stands for that Python. By default, the top of the clone. */
  readonly venvFolder?: string;
  /** The projects that it needs, and whose install the peer does in place of the job's. It fails if one of those has. */
  readonly installIds?: readonly string[];
  /** What is left to do, if anything, once these projects are installed without a fallback. */
  readonly afterInstall?: { readonly projectIds: readonly string[]; readonly script: string | null };
  /** Downloads what the step would download on first use, and checks nothing. */
  readonly download?: { readonly name: string; readonly script: string };
  /** Whether the next step starts while this one runs. */
  readonly isBackground: boolean;
  /** Whether it runs because of how an earlier step has ended. */
  readonly isGate: boolean;
  /** In the agent's clone, `git checkout` or `git clean` would lose work. */
  readonly usesGit: boolean;
  /** Whether it seems to build, and to write no data that a second run would add to. */
  readonly seemsToBuild: boolean;
  /** Set if it only lints or prints, so that no later step depends on it. */
  readonly isOnlyLint?: true;
  /** Set if it only lints, builds or prints. Any other check may read what the tests have written. */
  readonly isLintOrBuild?: true;
  /** Whether it seems to run tests in a browser. */
  readonly usesBrowser?: boolean;
}

export type Step = CommandStep | ScriptStep;

/** What is known only where and when a job runs. Paths are absolute, as commands see them. */
export type RunnerValues = Readonly<Record<'workspace' | 'temp' | 'head' | 'base', string>>;

const toExpression = (name: string): string => `\${{ ${name} }}`;

/** The reader's values: each is the expression that gives it in a run. */
export const laterRunner: RunnerValues = {
  workspace: toExpression('github.workspace'),
  temp: toExpression('runner.temp'),
  head: toExpression('github.sha'),
  base: toExpression('github.event.before || github.event.pull_request.base.sha'),
};

export const isChecking = ({ role }: Pick<Step, 'role'>): boolean => role === 'test' || role === 'check';

/** Its time counts against no allowance, and the agent's next clone gets its output. */
export const isBuildStep = (step: Step): boolean =>
  step.type === 'script' && step.seemsToBuild && !isChecking(step) && !step.isBackground;

/** It gets the time limit of tests, and its time counts against no allowance. Its job always starts. */
export const hasOwnTime = (step: Step): boolean =>
  step.mustFinish === true || step.isPackageBuild === true || (step.type === 'script' && step.usesBrowser === true);

export const stepIdsOf = (strategy: readonly TestRun[]): readonly string[] =>
  strategy.flatMap(({ stepIds }) => stepIds);

/** The steps of a job up to the last one of `stepIds`. */
export const stepsThrough = ({ steps }: Job, stepIds: readonly string[]): readonly Step[] =>
  steps.slice(0, steps.findLastIndex(({ id }) => stepIds.includes(id)) + 1);

export const jobsOf = ({ jobs }: Pipeline, strategy: readonly TestRun[]): readonly Job[] =>
  jobs.filter(({ id }) => strategy.some(({ jobId }) => jobId === id));

export const dependencyJobsOf = ({ jobs }: Pipeline): readonly Job[] =>
  jobs.filter(({ purpose }) => purpose === 'dependencies');

/** Only a change's pipeline has these jobs. The base commit needs them for the comparison. */
export const withDependencyJobs = (base: Pipeline, change: Pipeline): Pipeline => ({
  ...base,
  jobs: [...base.jobs, ...dependencyJobsOf(change)],
});

/** The strategy that a suite is tested with unless it fails. */
export const usualStrategyOf = ({ primaryStrategy, fallbackStrategy }: Suite): readonly TestRun[] =>
  primaryStrategy.length > 0 ? primaryStrategy : fallbackStrategy;

/** Whether all these edits belong to other suites, so that this one would only repeat an earlier run without them. */
export const isUnaffectedBy = ({ foreignTests = [] }: Suite, paths: readonly string[]): boolean =>
  paths.length > 0 && paths.every((path) => foreignTests.includes(path));

export const formatWithFolder = (name: string, folder: string): string =>
  folder === '' ? name : `${name} in ${folder}`;

export const isProse = (path: string): boolean => /\.(?:md|rst)$/.test(path);
