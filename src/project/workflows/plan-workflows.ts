import type { WorkflowJob, WorkflowSource } from './workflow.ts';

const workflowPathPattern = /^\.(?:github|gitea|forgejo)\/workflows\/[^/]+\.ya?ml$/;

/**
 * Returns the jobs that a pull request into the base branch would start, with the steps that can run outside CI.
 *
 * This is not an emulator of Actions. A wrong step costs little, because a step counts only if it passes on the base.
 * A missing step is false comfort, so each step that cannot run here is named.
 */
export async function planWorkflows(source: WorkflowSource): Promise<readonly WorkflowJob[]> {
  const paths = source.files.filter((path) => workflowPathPattern.test(path)).toSorted();
  if (paths.length === 0) return [];
  const { planWorkflow } = await import('./plan-jobs.ts');
  const jobs: WorkflowJob[] = [];
  for (const path of paths) jobs.push(...(await planWorkflow(source, path)));
  return jobs;
}
