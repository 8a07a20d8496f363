/**
 * What the agent and the checks need besides the clone: tools, services, variables and preparing steps. The starting
 * commit declares it, so a change cannot choose how it is tested. `ViewEnvironment` provides it in one view.
 */
import { checksFile } from '../../git/commit/workflows.ts';
import type { DeclaredService, SetupAction, WorkflowJob } from '../read/workflows/workflow.ts';
import type { ProjectSettings } from '../settings.ts';
import { listTestJobs, type TestJob } from './test-job.ts';

export interface Environment {
  /** Each command of the workflows that runs tests, with its job. `findTestJob` chooses one for a project. */
  readonly testJobs: readonly TestJob[];
  readonly setupActions: readonly SetupAction[];
  /** The services of all jobs. Their ports and names belong to the sandbox, whether they run or not. */
  readonly services: readonly DeclaredService[];
  /** Without a private network, the port of a service would be that of the person's own database. */
  readonly servicesStartedBy: 'peer' | 'setup' | 'nobody';
  /** Whether the variables and steps of a test job apply. */
  readonly usesSteps: boolean;
  /** What is wrong with `.peer/checks.yml`. */
  readonly mistake: string | null;
}

export interface PcFacts {
  readonly settings: Pick<ProjectSettings, 'setup' | 'lend'>;
  /** The steps of CI assume a machine that is thrown away, so they run only in a sandbox. */
  readonly isConfined: boolean;
  readonly hasPrivateNetwork: boolean;
}

/** What runs on the starting commit have shown about an environment. */
export interface Findings {
  /** The preparing steps that do not run again, by check id. */
  readonly droppedSteps: Readonly<Record<string, 'fails' | 'rewrites'>>;
  /** The suites whose own command does not work, so that CI's command takes its place. */
  readonly ciSuiteIds: readonly string[];
}

export const noFindings: Findings = { droppedSteps: {}, ciSuiteIds: [] };

export function deriveEnvironment(jobs: readonly WorkflowJob[], pc: PcFacts): Environment {
  const { setup, lend } = pc.settings;
  const hasOwnSetup = typeof setup === 'string';
  const testJobs = listTestJobs(jobs);
  const [unreadable] = jobs.find(({ id }) => id === checksFile)?.steps ?? [];
  return {
    testJobs,
    setupActions: [...new Set(testJobs.flatMap(({ job }) => job.setupActions))],
    services: jobs.flatMap(({ services }) => services),
    servicesStartedBy: hasOwnSetup ? 'setup' : pc.hasPrivateNetwork ? 'peer' : 'nobody',
    // A `setup` with lent files is a whole environment, and CI's variables would override those files.
    usesSteps: pc.isConfined && setup !== false && !(hasOwnSetup && Object.keys(lend).length > 0),
    mistake: unreadable?.type === 'ci-only' ? unreadable.subject : null,
  };
}

/** Whether a job's steps would reach the PC's own servers in place of the job's services. */
export const wouldReachPc = ({ servicesStartedBy }: Environment, job: WorkflowJob): boolean =>
  servicesStartedBy === 'nobody' && job.services.length > 0;

export const canPrepare = (environment: Environment, { job }: TestJob): boolean =>
  environment.usesSteps && !wouldReachPc(environment, job);
