import type { Job } from '../../../protocol/agent.ts';
import type { Checkpointer } from '../../checkpoint/checkpointer.ts';
import type { Executor } from '../../executors/executor.ts';
import type { PromptContext } from '../../prompt/rules.ts';
import type { Specialist } from '../../specialists/specialist.ts';
import type { AgentSetup } from '../../testing/agent-setup/set-up.ts';
import type { Project } from '../../testing/project.ts';
import type { JobDeps, StepDeps } from '../job-deps.ts';
import type { Notes } from '../notes.ts';

export interface WorkLoopDeps extends StepDeps, Pick<JobDeps, 'reviewer' | 'askForReview' | 'verify'> {
  readonly job: Job;
  readonly executor: Executor;
  readonly specialist: Specialist;
  readonly project: Project;
  readonly agentSetup: AgentSetup;
  /** False if the work adds to a branch that people already review. */
  readonly isNewWork: boolean;
  readonly promptContext: PromptContext;
  readonly checkpointer: Checkpointer;
  /** The messages that users send to the running agent. */
  readonly notes: Notes;
}
