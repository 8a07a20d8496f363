import type { StepRunner } from '../read/workflows/workflow.ts';
import type { Checkout } from '../run/checkout.ts';
import type { Deadline } from '../run/shell/shell.ts';
import type { CheckCause, CheckRun, SkippedCheck } from './check.ts';

/** What runs after the tests, in a clean view: a job of the repository's CI, or a check that a project declares. */
export interface CheckJob {
  readonly id: string;
  readonly name: string;
  readonly folder: string;
  /** What all entries of its matrix share. */
  readonly group: string;
  /** Changes when its steps do. */
  readonly definition: string;
  /** The steps that check something. An install does not. */
  readonly checkIds: readonly string[];
  /** Set if it checks the coverage, and so runs its tests even if they have run already. */
  readonly checksCoverage?: boolean;
  run(checkout: Checkout, options: JobOptions): Promise<Pick<JobRun, 'runs' | 'leftToCi'>>;
}

export interface JobOptions extends Pick<StepRunner, 'commits'> {
  readonly deadline: Deadline;
  /** The steps that cannot work on this PC, and are not tried again. */
  readonly brokenIds: readonly string[];
}

export interface JobRun {
  readonly job: CheckJob;
  readonly runs: readonly CheckRun[];
  readonly leftToCi: readonly SkippedCheck[];
  readonly durationMs: number;
  /** Whether its time was over before its end. */
  readonly isCutOff: boolean;
  /** Why a step that is known as broken was not tried. */
  readonly brokenCause?: CheckCause;
}
