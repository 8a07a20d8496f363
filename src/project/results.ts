/** What happened when the jobs of a pipeline ran on one commit, as plain data. `run/` makes it, and `judge/` reads it. */

import type { LimitError } from '../base/evidence-limits.ts';
import type { CheckCause } from '../protocol/check-causes.ts';
import type { Count } from '../protocol/tally.ts';
import {
  type BrowserRequest,
  type Pipeline,
  type Service,
  type Step,
  stepIdsOf,
  type TestRun,
  type ToolRequest,
} from './pipeline.ts';

/** By the id of their job. */
export type Results = Readonly<Record<string, JobResult>>;

/** The same jobs on two commits. */
export interface Comparison {
  readonly pipeline: Pick<Pipeline, 'sources' | 'suites' | 'browsers'>;
  readonly change: Results;
  /** As far as they have run. A step that has not is taken to pass. */
  readonly start: Results;
}

export interface JobResult {
  readonly tools: readonly ProvidedTool[];
  readonly browsers?: readonly ProvidedBrowsers[];
  readonly services: readonly ServiceStatus[];
  /** The names of the variables that its tests got. */
  readonly variables: readonly string[];
  /** The detected builds that have failed, the steps whose turn has come, and the installs that have failed. */
  readonly steps: readonly StepResult[];
  /** Why its last steps have not run. */
  readonly cause: CheckCause | null;
  /** The hosts that the sandbox has blocked during commands that have passed all the same. */
  readonly toleratedHosts?: readonly string[];
  /** The dependencies whose install scripts npm has skipped. */
  readonly skippedScripts?: readonly string[];
  readonly unlockedInstalls?: InstallTimes;
  /** Whether the job has used packages that an earlier attempt has installed. */
  readonly hasEarlierInstall?: boolean;
  readonly partialInstalls?: readonly PartialInstall[];
}

/** An install that has left out the project itself, or all packages. */
export interface PartialInstall extends Pick<Step, 'name' | 'folder'> {
  /** Whether the change asks for other packages, and none were installed. `name` is then that of the usual install. */
  readonly skipsChange: boolean;
  /** Whether the peer has skipped the change's install because the user has activated an environment. */
  readonly isReplaced?: boolean;
}

/** By project id, when an install without a lock file has run. A later one may have got other releases. */
export type InstallTimes = Readonly<Record<string, number>>;

export type StepResult = Pick<Step, 'id' | 'name' | 'folder' | 'role'> & {
  readonly tests: TestCount | null;
  /** The tracked files of settings that it has changed. They stay so. */
  readonly overwrittenPaths?: readonly string[];
  /** Set for a detected build: the id of the step that has run it. */
  readonly builtForId?: string;
  /** How only the changed test files have ended afterwards, in the version that belongs to the checkout's code. */
  readonly narrowRun?: StepResult;
} & (
    | { readonly type: 'passed' | 'skipped' | 'no-tests' }
    | { readonly type: 'lacks-program'; readonly program: string | null }
    | { readonly type: 'failed'; readonly failure: CommandFailure }
    /** It has changed these files, which the tests must see as they are in the commit. */
    | { readonly type: 'rewrote'; readonly paths: readonly string[] }
  );

export type FailedStep = Extract<StepResult, { type: 'failed' }>;

/** What a command's output says about the tests that it ran. */
export interface TestCount extends Count {
  /** The names of the ecosystems whose test runners have reported. */
  readonly ecosystems: readonly string[];
}

export const jobOf = (results: Results, step: StepResult): JobResult | undefined =>
  Object.values(results).find(({ steps }) => steps.includes(step));

export type CommandStage = 'install' | 'prepare' | 'build' | 'check' | 'test';

export interface CommandFailure {
  readonly stage: CommandStage;
  readonly command: string;
  /** Set for an install or a build, which may run in another folder than the step that needs it. */
  readonly folder?: string;
  /** Set for the setup command of the user or of the repository. The steps of a job run even if it fails. */
  readonly isCustomSetup?: true;
  /** Describes the exit, as a phrase that follows the command name: "ended with exit code 1". */
  readonly exitDescription: string;
  /** Exit code, or null if the command did not exit on its own. */
  readonly exitCode: number | null;
  /** Set if the peer has killed the command, or one of its processes, for using too much. */
  readonly exceededLimit?: CheckCause;
  /** Set if the command has not started, because this variable is not set. */
  readonly missingVariable?: string;
  /** The last lines of the output, after the first failures if those came earlier. */
  readonly tail: string;
  readonly summary: FailureSummary;
  /** The host, service or file that the sandbox denied, if the output mentions one. */
  readonly obstacle: CheckCause | null;
  /** All hosts that the sandbox has blocked meanwhile. One that the output does not mention may be telemetry. */
  readonly blockedHosts?: readonly string[];
  /** Set if the command dialled an address by its number. In a sandbox that fails at once, and never times out. */
  readonly missingRoute: CheckCause | null;
}

/** The output of a failed run, normalized for comparison with another run. */
export interface FailureSummary {
  /** The failure lines as they were printed, grouped by their normalized text. */
  readonly failureLines: ReadonlyMap<string, readonly string[]>;
  /** Maps each of those lines that has a monorepo tool's prefix to the line without it. */
  readonly bareLines?: ReadonlyMap<string, string>;
  /**
   * The lines whose test has a long number in its name, such as `year 2024`, by a key that keeps the number. The other keys drop
   * it, because it may be a port or a time. Absent once a retry has shown that.
   */
  readonly numberedLines?: ReadonlyMap<string, string> | undefined;
  /** The keys of those lines that come from a test runner, and not from a log or a compiler. */
  readonly failedTestKeys?: readonly string[];
  /** The first error messages, for people to read. */
  readonly errors: readonly string[];
  /** The test files that could not be loaded, so that their tests are in no count. */
  readonly unloadedFiles?: readonly string[];
  /** The last program that the output calls missing. `docker` also stands for its daemon. For people to read. */
  readonly missingProgram?: string | null;
  /** Whether a compiler has rejected a source file. */
  readonly hasCompileError?: boolean;
  /** Whether the output says that a package could not be imported. */
  readonly lacksModule?: boolean;
  /** Why Playwright could not start a browser: the builds and channels that it has not found, or `missingLibraries`. */
  readonly browserFaults?: readonly string[];
  /** Hash of the whole output, with durations and temporary paths removed. */
  readonly digest: string;
  /** Whether the output points to a line of the sources, as that of a compiler or linter does. */
  readonly hasLocation: boolean;
  /** Whether a connection to another host has broken, or that host was out of order. */
  readonly hasFailedDownload: boolean;
  /** That host, if the output names it. */
  readonly failedHost?: string | undefined;
  /** The toolchain that rustup lacks, such as `1.91.0`. */
  readonly missingRust?: string | undefined;
  /** The folders of the members that the build of a workspace has reported. */
  readonly members?: { readonly built: readonly string[]; readonly failed: readonly string[] };
}

/** Why a tool or a service is not there. */
export interface Problem {
  readonly message: string;
  /** The end of its log. */
  readonly tail: string;
}

export interface ProvidedTool {
  readonly request: ToolRequest;
  /** Null if the tool is not there. */
  readonly version: string | null;
  readonly source: 'pc' | 'installed' | null;
  /** False without a problem if this is the nearest version that can be had. */
  readonly fits: boolean;
  readonly problem: Problem | null;
}

export interface ProvidedBrowsers {
  readonly request: BrowserRequest;
  /** What the installed Playwright asks for, such as `chromium-1200`. */
  readonly builds: readonly string[];
  readonly missingBuilds: readonly string[];
  /** That of the download, if builds are missing. */
  readonly failure: CommandFailure | null;
}

export type ServiceStatus = { readonly service: Service } & (
  | {
      readonly type: 'running';
      /** Such as `Postgres 17.6`. */
      readonly title: string;
      readonly port: number;
      /** False if it is only the nearest to the image that can be had. */
      readonly fits: boolean;
      /** The declared settings that the peer cannot honour. */
      readonly ignored: readonly string[];
    }
  | { readonly type: 'failed'; readonly problem: Problem }
  /** The peer has no row for its image. */
  | { readonly type: 'unknown' }
  /** The PC's own `setup` may start it. */
  | { readonly type: 'left-to-setup'; readonly hasServer: boolean }
);

/** Begins the id of an install or a detected build, which is not a step of a job. */
export const setupIdPrefix = 'setup ';

export const setupIdOf = ({ folder, name }: Pick<Step, 'folder' | 'name'>): string =>
  `${setupIdPrefix}${folder} ${name}`;

export const toSetupStep = ({ name, folder }: Pick<Step, 'folder' | 'name'>) =>
  ({ id: setupIdOf({ name, folder }), name, folder, role: 'install', tests: null }) as const;

export const createEmptyResult = (cause: CheckCause | null): JobResult => ({
  tools: [],
  services: [],
  variables: [],
  steps: [],
  cause,
});

export const listSteps = (results: Results): readonly StepResult[] =>
  Object.values(results).flatMap(({ steps }) => steps);

export const findStep = (results: Results, id: string): StepResult | undefined =>
  listSteps(results).find((step) => step.id === id);

export const mapSteps = (results: Results, change: (step: StepResult) => StepResult): Results =>
  Object.fromEntries(Object.entries(results).map(([id, job]) => [id, { ...job, steps: job.steps.map(change) }]));

export const stepsOf = (strategy: readonly TestRun[], results: Results): readonly StepResult[] =>
  stepIdsOf(strategy).flatMap((id) => findStep(results, id) ?? []);

/** Returns the detected builds that have failed in the jobs of a strategy. */
export const listFailedBuilds = (strategy: readonly TestRun[], results: Results): readonly StepResult[] =>
  strategy.flatMap(({ jobId }) => results[jobId]?.steps ?? []).filter(({ builtForId }) => builtForId !== undefined);

export const hasPassed = (step: StepResult | undefined): boolean => step?.type === 'passed' || step?.type === 'rewrote';

/** Unlike the exit code, this is not set by a coverage threshold. */
export const failsTests = (step: StepResult): boolean =>
  step.type === 'failed' && Boolean(step.tests?.failed || step.failure.summary.unloadedFiles?.length);

/** Whatever a step is called, it runs tests if it counts them. */
export const runsTests = ({ role, tests }: StepResult): boolean => role === 'test' || tests !== null;

/** Such a step has not run at all. */
export const lacksInstall = (step: StepResult): boolean => step.type === 'failed' && step.failure.stage === 'install';

/** The failure of such a step is that of an install or a detected build. */
export const hasNotStarted = (step: StepResult): boolean =>
  step.type === 'failed' && (step.failure.stage === 'install' || step.failure.stage === 'build');

export const toLimitCause = ({ message }: LimitError): CheckCause => ({ code: 'over-limit', subject: message });

export const exceededLimitOf = (step: StepResult | undefined): CheckCause | undefined =>
  step?.type === 'failed' ? step.failure.exceededLimit : undefined;

export const isTimeout = (step: StepResult): boolean =>
  step.type === 'failed' && step.failure.exitCode === null && step.failure.exceededLimit === undefined;

/** Whether a host that the sandbox allows was out of order. That says nothing about the project. */
export const isOutage = ({ summary, obstacle, blockedHosts = [] }: CommandFailure): boolean =>
  summary.hasFailedDownload && obstacle === null && blockedHosts.length === 0;

export const blockedHostsOf = (step: StepResult): readonly string[] =>
  (step.type === 'failed' && step.failure.blockedHosts) || [];

/** The words of npm 12. */
export const skippedScriptsWarning = 'install scripts blocked because they are not covered by allowScripts';

export const missingLibraries = 'system libraries';

export const browserFaultsOf = (step: StepResult | undefined): readonly string[] =>
  (step?.type === 'failed' && step.failure.summary.browserFaults) || [];

export const nameService = ({ service }: Pick<ServiceStatus, 'service'>): string =>
  service.image.replace(/@.*/, '') || service.name;
