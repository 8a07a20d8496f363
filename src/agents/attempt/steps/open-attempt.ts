import type { AgentReport, Job } from '../../../protocol/agent.ts';
import type { Checkpointer } from '../../checkpoint/checkpointer.ts';
import type { TestContext } from '../../testing/verifier.ts';
import type { AttemptResources, RunnerDeps } from '../deps.ts';
import type { Notes } from '../notes.ts';
import type { AttemptReporter } from '../reporting/attempt-reporter.ts';

/** An attempt whose workspace is open. */
export interface OpenAttempt extends AttemptResources {
  readonly job: Job;
  readonly context: RunnerDeps & TestContext;
  readonly notes: Notes;
  readonly checkpointer: Checkpointer;
  readonly reporter: AttemptReporter;
  readonly report: (report: AgentReport) => void;
  /** False once the attempt has been stopped, unless another attempt is to continue its work. */
  readonly isWorthSaving: () => boolean;
}
