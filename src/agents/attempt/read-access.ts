/** Read access to the other repositories that `--with` allows. Each attempt resolves that list anew. */
import { withRetries } from '../../base/retry.ts';
import type { Forge } from '../../forge/forge.ts';
import { GrantError } from '../../forge/other-repositories.ts';
import { fetchOtherRepositories, isStillGranted, type OtherRepository } from '../../git/clone/other-repositories.ts';
import { WorkspaceError } from '../../git/errors.ts';
import type { Job } from '../../protocol/agent.ts';
import type { SavedWork } from '../../protocol/checkpoint.ts';
import type { Task } from '../../protocol/record.ts';
import { handoverOf } from '../../protocol/task/source.ts';
import { watchKeyOf } from '../../protocol/watching/watch.ts';
import type { RunnerDeps, StepDeps } from '../context/deps.ts';

type ReadAccessDeps = Pick<RunnerDeps, 'mirrors' | 'backoffMs' | 'watchOf'> &
  Pick<StepDeps, 'signal' | 'reportProgress'> & { readonly task: Task };

/** In a watched repository, the watch decides, so that `--no-with` also reaches waiting tasks and follow-ups. */
function allowedIds({ watchOf, task: { body } }: ReadAccessDeps): readonly number[] {
  const watch = watchOf(body.repository);
  if (watch === null) return body.with ?? [];
  // Another repository may have taken the watch's former name.
  const hasFormerName = body.repository.type === 'github' && watchKeyOf(body.repository) !== watchKeyOf(watch);
  return (watch.with ?? []).filter((id) => !hasFormerName || body.with?.includes(id));
}

/** Checks the access, and fetches the repositories. The caller releases them. */
export async function openReadAccess(deps: ReadAccessDeps, forge: Forge): Promise<readonly OtherRepository[]> {
  const { mirrors, backoffMs, signal, reportProgress } = deps;
  const ids = allowedIds(deps);
  if (ids.length === 0) return [];
  const fetch = async () => fetchOtherRepositories((await forge.resolveOthers?.(ids)) ?? [], mirrors, signal);
  const others = await withRetries(fetch, backoffMs, signal);
  for (const { slug, folder, commit } of others) reportProgress(`../${folder} is ${slug} at ${commit.slice(0, 10)}`);
  return others;
}

/**
 * Call it before anything of an attempt is published. Meanwhile, a person may have ended the access, or made the task's
 * repository public.
 */
export async function confirmReadAccess(
  deps: ReadAccessDeps,
  forge: Forge,
  others: readonly OtherRepository[],
): Promise<void> {
  if (others.length === 0) return;
  const ended = others.find(({ id }) => !allowedIds(deps).includes(id));
  if (ended !== undefined) {
    const message = `the watch no longer allows ${ended.slug}, which the agent could read, so this work is not published`;
    throw new WorkspaceError('grant-ended', `${message}: the next attempt starts afresh`);
  }
  await withRetries(async () => forge.resolveOthers?.(others.map(({ id }) => id)), deps.backoffMs, deps.signal);
}

/** Returns the job without the work and the session that were saved while a repository was allowed that no longer is. */
export function withoutForbiddenWork(job: Job, others: readonly OtherRepository[]): Job {
  const mayResume = (work: SavedWork | null | undefined): boolean => isStillGranted(work?.checkpoint.with, others);
  const { savedSession, ...body } = job.task.body;
  if (mayResume(job.saved) && mayResume(savedSession)) return job;
  // A fresh start would publish without the person's own commits.
  if (!mayResume(job.saved) && handoverOf(job.task.body) !== null) {
    throw new GrantError(
      'the saved work used a repository that --with no longer allows',
      'hand your work over again with `peer submit --here`',
    );
  }
  return {
    ...job,
    saved: mayResume(job.saved) ? job.saved : null,
    task: mayResume(savedSession) ? job.task : { ...job.task, body },
  };
}
