import type { ControlClient } from '../../peer/control/client.ts';
import { fetchTaskCandidates } from '../completion/tasks.ts';
import type { Context } from '../context.ts';

/**
 * Expands a bare issue number such as `7` to `owner/name#7`, using the repository of the current clone. Leaves the
 * number bare if the mesh has no tasks for that repository (a fork, for example). A bare number matches issues of any
 * repository. Other arguments are returned unchanged.
 */
export async function resolveTaskArgument(
  { cwd, env }: Context,
  client: ControlClient,
  argument: string,
): Promise<string> {
  if (!/^\d{1,7}$/.test(argument)) return argument;
  const { findCurrentRepository } = await import('./permissions.ts');
  const currentRepository = await findCurrentRepository(cwd, env);
  if (currentRepository === null) return argument;
  const tasks = await fetchTaskCandidates(client, '');
  const hasTasksInRepository = tasks.some(
    ({ repository }) => repository.toLowerCase() === currentRepository.toLowerCase(),
  );
  return hasTasksInRepository ? `${currentRepository}#${argument}` : argument;
}
