import { hasFailed, type PullCheck } from '../../../src/forge/reviews.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import type { Context } from '../context.ts';
import { findKnownPull, pendingWithProblems } from '../mesh-state.ts';
import { ciWorkflowName } from '../project.ts';
import { type Step, StepFailure, StepSkip } from '../step-runner.ts';
import { formatSeconds, Pending, WaitTimeout, waitFor } from '../wait.ts';
import { changeWatch } from './setup.ts';
import type { PullContext } from './story.ts';

type WorkflowContext = Pick<Context, 'forge' | 'isGitHub' | 'ciTimeoutMs' | 'signal'>;

/** `seen` has only the end of the log. */
export class WorkflowFailure extends StepFailure {
  readonly log: string;

  constructor(workflowName: string, seen: string, log: string) {
    super(`the workflow ${workflowName} passes`, seen);
    this.log = log;
  }
}

export const describeChecks = (checks: readonly PullCheck[]): string =>
  checks.map(({ name, state }) => `${name}: ${state}`).join(', ') || 'no checks';

/**
 * Waits until the workflow of a commit has passed, and returns its checks.
 * @throws StepSkip if the forge does not run the workflow, and WorkflowFailure if a job fails.
 */
export async function waitForWorkflow(
  { forge, isGitHub, ciTimeoutMs, signal }: WorkflowContext,
  commit: CommitId,
  workflowName: string,
): Promise<readonly PullCheck[]> {
  let checks: readonly PullCheck[] = [];
  try {
    await waitFor({ timeoutMs: ciTimeoutMs, signal }, `a result of the workflow ${workflowName}`, async () => {
      checks = (await forge.reviews.listChecks(commit)).checks.filter((one) => one.workflowName === workflowName);
      return (checks.length > 0 && checks.every(({ state }) => state !== 'running')) || new Pending('');
    });
  } catch (error) {
    if (!(error instanceof WaitTimeout) || error.seen !== '') throw error;
    const waited = formatSeconds(ciTimeoutMs);
    if (checks.length === 0)
      throw new StepSkip(
        `the mesh's client saw no run of the workflow ${workflowName} within ${waited}`,
        "turn on Actions in the repository's settings. If its Actions tab does show a run, report this as a bug.",
      );
    throw new StepSkip(
      `the workflow ${workflowName} gave no result within ${waited} (${describeChecks(checks)})`,
      `${isGitHub ? 'try again later' : 'register a runner with the label ubuntu-latest'}, or raise --ci-timeout`,
    );
  }
  const problem = checks.find(({ state }) => state !== 'passed');
  if (problem === undefined) return checks;
  const { step, log, annotations, hasNoSteps } = await forge.reviews.fetchFailureDetails(problem);
  const seen = [describeChecks([problem]), problem.url, step, ...annotations, log?.slice(-600)]
    .filter(Boolean)
    .join('; ');
  // GitHub fails a job before its first step if the account has no minutes left.
  if (hasNoSteps || problem.hasNoResult || !hasFailed(problem))
    throw new StepSkip(
      `the forge did not run the workflow ${workflowName} (${seen})`,
      "the run's page names the cause, such as a spending limit or a policy that forbids actions/checkout",
    );
  throw new WorkflowFailure(workflowName, seen, log ?? '');
}

export const passCi: Step<PullContext> = {
  name: 'CI',
  goal: 'CI passes, and the mesh sees that',
  async run(context) {
    const { head } = await context.forge.reviews.fetchPull(context.pull);
    const checks = await waitForWorkflow(context, head, ciWorkflowName).catch(async (error) => {
      // The later steps can do without CI. A workflow that does not pass would start an agent, or block the merge.
      await changeWatch(context, '--ignore-check', ciWorkflowName);
      throw error;
    });
    await waitFor(context, 'the mesh sees that CI has passed', async () => {
      const state = (await findKnownPull(context, context.pull))?.checks;
      return state === 'passed' || pendingWithProblems(context, `the mesh sees the checks as ${state ?? 'absent'}`);
    });
    return { seen: `${describeChecks(checks)}, and the mesh sees that` };
  },
};
