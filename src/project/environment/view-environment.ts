import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import type { WorkflowJob } from '../read/workflows/workflow.ts';
import type { ServiceStatus, Services } from '../run/services/services.ts';
import type { Deadline } from '../run/shell/shell.ts';
import type { ProvidedTool } from '../run/tools/toolchain.ts';
import type { TestShell } from '../run/variables.ts';
import { findServiceKind } from '../service-kinds.ts';
import { canPrepare, type Environment, type Findings } from './environment.ts';
import { type Preparation, Preparer, type PreparingRun } from './preparation.ts';
import type { StepHost } from './step-runner.ts';
import { declaresAnything, listCiCommands, type TestJob } from './test-job.ts';

/** What a view has got, for the prompt, the pull request and `peer doctor`. */
export interface EnvironmentReport {
  readonly tools: readonly ProvidedTool[];
  readonly services: readonly ServiceStatus[];
  readonly steps: readonly PreparingRun[];
  readonly jobs: readonly JobReport[];
  readonly mistake: string | null;
}

interface JobReport extends Pick<WorkflowJob, 'name' | 'path'> {
  readonly variables: readonly string[];
  /** The variables whose value only CI knows, and the earlier steps that only CI can run. */
  readonly leftToCi: readonly string[];
}

/** The tracked files that the tests see as CI writes them, and not as the commit has them. */
export const listOverwrittenPaths = ({ steps }: EnvironmentReport): readonly string[] =>
  steps.flatMap(({ overwrittenPaths = [] }) => overwrittenPaths);

const noPreparation: Preparation = { variables: {}, serviceNames: [], pathDirs: [], ciLine: 'false' };

/** Provides an environment in one view. The agent's clone, the tests, the proof and `peer doctor` all get it here. */
export class ViewEnvironment {
  readonly declared: Environment;
  readonly services: Services;
  readonly #checkout: StepHost;
  readonly #tools: readonly ProvidedTool[];
  readonly #preparer: Preparer;
  readonly #preparations = new Map<TestJob, Preparation>();

  constructor(declared: Environment, tools: readonly ProvidedTool[], services: Services, checkout: StepHost) {
    this.#tools = tools;
    this.declared = declared;
    this.services = services;
    this.#checkout = checkout;
    this.#preparer = new Preparer(checkout);
  }

  /** Starts a test job's services, and runs its preparing steps. `asCi` prepares for the job's own test command. */
  async prepare(testJob: TestJob, asCi: boolean, findings: Findings, deadline: Deadline): Promise<Preparation> {
    await this.services.start(testJob.job.services, deadline.signal);
    const ciCommands = asCi ? listCiCommands(this.declared.testJobs, testJob) : [];
    const hasServices = this.declared.servicesStartedBy === 'peer' && testJob.job.services.some(findServiceKind);
    const isNeeded = canPrepare(this.declared, testJob) && (asCi || declaresAnything(testJob));
    const preparation = isNeeded
      ? await this.#preparer.prepare({ testJob, ciCommands, hasServices, findings, deadline })
      : noPreparation;
    this.#preparations.set(testJob, preparation);
    return preparation;
  }

  /** The services of a job that do not run here. One that has failed comes first. */
  findMissingServices({ services }: WorkflowJob): readonly ServiceStatus[] {
    return this.services
      .statusesOf(services)
      .filter(({ type }) => type !== 'running' && !(type === 'left-to-setup' && this.#checkout.shell.hasServers))
      .toSorted((a, b) => Number(b.type === 'failed') - Number(a.type === 'failed'));
  }

  /** The shell of all tests that were prepared, with the virtual environments in `folders`. The first job wins. */
  toTestShell(folders: readonly string[]): TestShell {
    const { tree, commandsCloneDir } = this.#checkout;
    const preparations = [...this.#preparations.values()];
    const venvDirs = [...folders, '']
      .map((folder) => posix.join(folder, '.venv/bin'))
      .filter((path) => existsSync(join(tree.clone, path)))
      .map((path) => posix.join(commandsCloneDir, path));
    return {
      variables: Object.assign({}, ...preparations.toReversed().map(({ variables }) => variables)),
      serviceNames: preparations.flatMap(({ serviceNames }) => serviceNames),
      pathDirs: [...new Set([...preparations.flatMap(({ pathDirs }) => pathDirs), ...venvDirs])],
    };
  }

  get report(): EnvironmentReport {
    const jobs = [...this.#preparations].map(([{ job, step }, { variables }]): JobReport => {
      const earlierSteps = job.steps.slice(0, job.steps.indexOf(step)).filter(({ type }) => type === 'ci-only');
      return {
        name: job.name,
        path: job.path,
        variables: Object.keys(variables).filter((name) => !/^(?:CI$|SHELL$|GITHUB_)/.test(name)),
        leftToCi: [...step.missingEnv, ...earlierSteps.map(({ name }) => name)],
      };
    });
    return {
      tools: this.#tools,
      services: this.services.statusesOf(),
      steps: [...this.#preparer.runs],
      jobs,
      mistake: this.declared.mistake,
    };
  }
}
