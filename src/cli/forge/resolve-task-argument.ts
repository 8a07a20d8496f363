import { basename } from 'node:path';
import { sanitizeLine } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { fetchTaskCandidates } from '../completion/tasks.ts';
import type { Context } from '../context.ts';

const bareNumberPattern = /^\d{1,7}$/;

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
  if (!bareNumberPattern.test(argument)) return argument;
  const { findCurrentRepository } = await import('./permissions.ts');
  const currentRepository = await findCurrentRepository(cwd, env);
  if (currentRepository === null) return argument;
  const tasks = await fetchTaskCandidates(client, '');
  const hasTasksInRepository = tasks.some(
    ({ repository }) => repository.toLowerCase() === currentRepository.toLowerCase(),
  );
  return hasTasksInRepository ? `${currentRepository}#${argument}` : argument;
}

/**
 * Like `resolveTaskArgument`, for a command that changes the task. In a clone, a bare number then matches only a
 * repository with the same name as one of the clone's remotes, so that it still works in the clone of a fork.
 *
 * @throws CliError if the number matches the task of an unrelated repository.
 */
export async function resolveTaskToChange(context: Context, client: ControlClient, argument: string): Promise<string> {
  const reference = await resolveTaskArgument(context, client, argument);
  if (!bareNumberPattern.test(reference)) return reference;
  const { findLocalClone, listRemotes } = await import('../../git/local/clone.ts');
  const clone = await findLocalClone(context.cwd);
  const urls = clone === null ? [] : (await listRemotes(clone)).map(({ url }) => url);
  const task = urls.length === 0 ? null : await client.task(reference).catch(() => null);
  if (task === null || urls.some((url) => nameOf(url) === nameOf(task.repository))) return reference;
  const fullName = `${sanitizeLine(task.repository)}#${reference}`;
  throw usageError(
    `nothing was changed: this clone's repository has no task ${reference}. If you mean ${fullName}, give that name.`,
  );
}

/** Returns `widgets` for `acme/widgets` and for `git@github.com:ann/Widgets.git`. */
const nameOf = (address: string): string => basename(address.toLowerCase(), '.git');
