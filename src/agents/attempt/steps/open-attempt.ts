import type { Forge } from '../../../forge/forge.ts';
import type { AgentReport, Job } from '../../../protocol/agent.ts';
import type { Checkpointer } from '../../checkpoint/checkpointer.ts';
import type { RunnerDeps } from '../../context/deps.ts';
import type { Executor } from '../../executors/executor.ts';
import type { PreflightResult } from '../../publish/preflight.ts';
import type { Publisher } from '../../publish/publisher.ts';
import type { TestContext } from '../../testing/verifier.ts';
import type { Notes } from '../notes.ts';
import type { AttemptReporter } from '../reporting/attempt-reporter.ts';

/** The resources that are set up for one attempt. */
export interface AttemptResources {
  readonly executor: Executor;
  readonly publisher: Publisher;
  readonly forge: Forge;
  /** The result of the checks that run before the repository is cloned. */
  readonly preflight: PreflightResult;
  /** The organization's pull request template, used if the repository has none. */
  readonly defaultPullTemplate: Promise<string | null>;
}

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
