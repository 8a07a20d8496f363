import type { PartialBuild } from '../../ecosystems/ecosystem.ts';
import type { Job } from '../pipeline.ts';
import type { Project } from './projects.ts';

/** A job that only runs the own test commands of a workspace's members needs only a part of that workspace built. */
export async function addPartialBuilds(job: Job, projects: readonly Project[], changedPaths: readonly string[]) {
  if (!job.steps.every(({ type, role }) => type === 'command' && role === 'test')) return job;
  const partialBuilds: Record<string, PartialBuild> = {};
  for (const { id, ecosystem, tree } of projects.filter((project) => job.projectIds.includes(project.id))) {
    const isForMembers = job.steps.length > 0 && job.steps.every(({ folder }) => folder !== tree.folder);
    const build = isForMembers && (await ecosystem.findPartialBuild?.(tree, changedPaths));
    if (build && job.steps.every(({ folder }) => build.folders.includes(folder))) partialBuilds[id] = build;
  }
  return Object.keys(partialBuilds).length === 0 ? job : { ...job, partialBuilds };
}
