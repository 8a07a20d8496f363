import { memoize } from '../../../base/memoize.ts';
import { checksFile, isMisnamedChecksFile } from '../../../protocol/checks.ts';
import { type CiJob, describeWork, type WorkflowSource } from './workflow.ts';

/**
 * Returns the jobs that a pull request into the base branch would start. This is not an emulator of Actions:
 * whatever the peer does not know is left out, and named.
 */
export async function readWorkflows(source: WorkflowSource): Promise<readonly CiJob[]> {
  const paths = findWorkflowPaths(source).toSorted();
  if (paths.length === 0) return [];
  const { readWorkflow } = await import('./read-jobs.ts');
  const jobs: CiJob[] = [];
  for (const path of paths) jobs.push(...(await readWorkflow(source, path)));
  const works = jobs.map(describeWork);
  const isFirst = (index: number): boolean => works.indexOf(works[index] ?? '') === index;
  return jobs.filter(({ steps }, index) => isFirst(index) || steps.every(({ leftOut }) => leftOut !== null));
}

/** All files that declare checks are in a folder such as `.github` or `.peer`. */
const listDotPaths = memoize((paths: readonly string[]) => paths.filter((path) => path.startsWith('.')));

/** GitHub reads its own folder. Forgejo and Gitea read only the first folder that exists, with its subfolders. */
function findWorkflowPaths({ files: allFiles, repository }: WorkflowSource): readonly string[] {
  const files = listDotPaths(allFiles);
  if (files.includes(checksFile)) return [checksFile];
  const misnamed = files.find(isMisnamedChecksFile);
  if (misnamed !== undefined) return [misnamed];
  if (repository.type === 'github' && repository.server === undefined)
    return files.filter((path) => /^\.github\/workflows\/[^/]+\.ya?ml$/.test(path));
  const folders = ['.forgejo', '.gitea', '.github'].map((name) =>
    files.filter((path) => path.startsWith(`${name}/workflows/`)),
  );
  return folders.find((paths) => paths.length > 0)?.filter((path) => /\.ya?ml$/.test(path)) ?? [];
}
