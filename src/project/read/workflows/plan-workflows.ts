import { checksFile } from '../../../git/commit/workflows.ts';
import type { WorkflowJob, WorkflowSource } from './workflow.ts';

/**
 * Returns the jobs that a pull request into the base branch would start. This is not an emulator of Actions: a job can
 * only add a failure that the starting commit does not have, and whatever the peer does not know is named.
 */
export async function planWorkflows(source: WorkflowSource): Promise<readonly WorkflowJob[]> {
  const paths = findWorkflowPaths(source).toSorted();
  if (paths.length === 0) return [];
  const { readWorkflow } = await import('./read-workflow.ts');
  const jobs: WorkflowJob[] = [];
  for (const path of paths) jobs.push(...(await readWorkflow(source, path)));
  // Jobs with equal steps differ only in the versions of their tools, and in the name of their workflow.
  const keys = jobs.map(({ services, steps }) =>
    JSON.stringify([services, steps], (key, value) => (key === 'GITHUB_WORKFLOW' ? '' : value)),
  );
  return jobs.filter(({ steps }, i) => keys.indexOf(keys[i] ?? '') === i || steps.every(({ type }) => type !== 'run'));
}

export const mayHaveWorkflows = (paths: readonly string[]): boolean =>
  paths.some((path) => path.includes('/workflows/') || path === checksFile);

/** GitHub reads its own folder. Forgejo and Gitea read only the first folder that exists, with its subfolders. */
function findWorkflowPaths({ files, repository }: WorkflowSource): readonly string[] {
  if (files.includes(checksFile)) return [checksFile];
  if (repository.type === 'github' && repository.server === undefined)
    return files.filter((path) => /^\.github\/workflows\/[^/]+\.ya?ml$/.test(path));
  const folders = ['.forgejo', '.gitea', '.github'].map((name) =>
    files.filter((path) => path.startsWith(`${name}/workflows/`)),
  );
  return folders.find((paths) => paths.length > 0)?.filter((path) => /\.ya?ml$/.test(path)) ?? [];
}
