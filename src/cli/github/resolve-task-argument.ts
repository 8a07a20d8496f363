import type { ControlClient } from '../../peer/control/client.ts';
import { fetchTaskCandidates } from '../completion/tasks.ts';
import type { Context } from '../context.ts';

/**
 * Resolves a bare issue number. In a clone, `7` means issue 7 of that repository, as in `peer submit`. If the mesh has
 * no tasks for that repository (a fork, for example), the number is left unchanged and matches any repository.
 */
export async function resolveTaskArgument(
  { cwd, env }: Context,
  client: ControlClient,
  argument: string,
): Promise<string> {
  if (!/^\d{1,7}$/.test(argument)) return argument;
  const { findCurrentRepository } = await import('./rights.ts');
  const currentRepository = await findCurrentRepository(cwd, env);
  if (currentRepository === null) return argument;
  const tasks = await fetchTaskCandidates(client, '');
  const hasTasksInRepository = tasks.some(
    ({ repository }) => repository.toLowerCase() === currentRepository.toLowerCase(),
  );
  return hasTasksInRepository ? `${currentRepository}#${argument}` : argument;
}
