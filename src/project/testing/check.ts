import type { TestSuite } from '../../ecosystems/ecosystem.ts';
import type { CheckReason } from '../../protocol/checks.ts';
import type { TestJob } from '../environment/test-job.ts';
import type { Project } from '../read/projects.ts';
import type { DeclaredService, RunStep } from '../read/workflows/workflow.ts';
import type { ServiceStatus } from '../run/services/services.ts';
import type { CommandFailure } from '../run/shell/shell.ts';
import type { TestCount } from '../run/shell/test-count.ts';

/** Why a check did not run, or may fail. `subject` names the host, service, variable or the like. */
export type CheckCause = { readonly code: CheckReason; readonly subject: string };

/** A command that judges a change. */
export interface Check {
  /** The same on every commit. */
  readonly id: string;
  /** `step`: from the repository's CI. `lint`: declared by a project, like `typecheck`. `test`: a project's tests. */
  readonly kind: 'step' | 'lint' | 'test';
  readonly command: TestSuite;
  /** The project that must be installed first. */
  readonly project: Project | null;
  /** Whether it runs the tests of a changed project. Then it counts even if it does not work without the change. */
  readonly isRequired: boolean;
  /** The job of CI whose environment these tests get. */
  readonly testJob?: TestJob | undefined;
  /** That job's steps with other tests of the same project. */
  readonly otherTestSteps?: readonly RunStep[];
  /** A service that only another job has for the project's tests. */
  readonly otherService?: DeclaredService | undefined;
  /** `spare`: that job's command may replace this one. `used`: it has. */
  readonly ciCommand?: 'spare' | 'used';
}

/** A check that is named, but not run. */
export interface SkippedCheck {
  readonly name: string;
  readonly folder: string;
  readonly result: 'ci-only' | 'not-run' | 'untouched';
  readonly cause?: CheckCause;
}

export type CheckRun = {
  readonly check: Check;
  readonly tests: TestCount | null;
  /** A service that CI gives it, and that did not run. */
  readonly missingService?: ServiceStatus | undefined;
} & (
  | { readonly type: 'passed' | 'no-tests' | 'lacks-program' }
  | { readonly type: 'failed'; readonly failure: CommandFailure }
  /** It has ended without an error, but has changed these files of the change. */
  | { readonly type: 'rewrote'; readonly paths: readonly string[] }
);

export const checkIdOf = ({ folder, name }: Pick<TestSuite, 'folder' | 'name'>): string => `${folder} ${name}`;

export const formatWithFolder = (name: string, folder: string): string =>
  folder === '' ? name : `${name} in ${folder}`;
