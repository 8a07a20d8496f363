import type { WorkflowJob, WorkflowSource } from './workflow.ts';

/**
 * Returns the jobs that a pull request into the base branch would start. This is not an emulator of Actions: a job can
 * only add a failure that the starting commit does not have, and whatever the peer does not know is named.
 */
export async function planWorkflows(source: WorkflowSource): Promise<readonly WorkflowJob[]> {
  const paths = findWorkflowPaths(source).toSorted();
  if (paths.length === 0) return [];
  const { planWorkflow } = await import('./plan-jobs.ts');
  const jobs: WorkflowJob[] = [];
  for (const path of paths) jobs.push(...(await planWorkflow(source, path)));
  // Jobs with equal steps differ only in what setup actions install, and the PC has its own tools.
  const keys = jobs.map(({ services, steps }) => JSON.stringify([services, steps]));
  return jobs.filter(({ steps }, i) => keys.indexOf(keys[i] ?? '') === i || steps.every(({ type }) => type !== 'run'));
}

/** GitHub reads its own folder. Forgejo and Gitea read only the first folder that exists, with its subfolders. */
function findWorkflowPaths({ files, repository }: WorkflowSource): readonly string[] {
  if (repository.type === 'github' && repository.server === undefined)
    return files.filter((path) => /^\.github\/workflows\/[^/]+\.ya?ml$/.test(path));
  const folders = ['.forgejo', '.gitea', '.github'].map((name) =>
    files.filter((path) => path.startsWith(`${name}/workflows/`)),
  );
  return folders.find((paths) => paths.length > 0)?.filter((path) => /\.ya?ml$/.test(path)) ?? [];
}
