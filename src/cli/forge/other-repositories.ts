/** Turns the values of `--with` into the ids that tasks and watches store. */

import { usageError } from '../../base/exit.ts';
import { resolveRepository } from '../../daemon/requests/draft.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import { type RepositoryName, slugOf } from '../../forge/names.ts';
import { type ControlClient, ControlError } from '../../peer/control/client.ts';
import type { WatchJson } from '../../peer/control/schemas/watch.ts';
import { describeOffForge, type Repository } from '../../protocol/task/repository.ts';
import type { Context } from '../context.ts';
import { isWatched } from './is-watched.ts';
import { fetchPeerLogin } from './peer-queries.ts';

/** Each value is `owner/name` or a URL. */
export function parseOtherRepositories(context: Context, texts: readonly string[]): Promise<RepositoryName[]> {
  return Promise.all(
    texts.map(async (repo) => {
      const other = await resolveRepository(context, { repo }, {});
      if (other.type === 'github') return { owner: other.owner, name: other.name };
      const { url } = forgeAddress(context.env);
      throw usageError(`--with needs a repository on ${url}, and ${describeOffForge(other)}: give OWNER/NAME`);
    }),
  );
}

/** @throws CliError unless the task's own repository is on the forge. */
export function requireOnForge({ env }: Context, repository: Repository): RepositoryName {
  if (repository.type === 'github') return { owner: repository.owner, name: repository.name };
  const problem = `--with works only for a repository on ${forgeAddress(env).url}`;
  throw usageError(`${problem}, and ${describeOffForge(repository)}: give --repo OWNER/NAME`);
}

export async function findWatchJson(client: ControlClient, name: RepositoryName): Promise<WatchJson | undefined> {
  const { watches } = await client.call('watches');
  return watches.find((watch) => isWatched(slugOf(name), [watch]));
}

/** Checks the other repositories of a task, and returns the field of its draft. */
export async function resolveGrant(
  context: Context,
  client: ControlClient,
  repository: Repository,
  texts: readonly string[] = [],
): Promise<{ readonly with?: readonly number[] }> {
  if (texts.length === 0) return {};
  const own = requireOnForge(context, repository);
  const others = await lookUp(context, client, own, await parseOtherRepositories(context, texts));
  const watch = await findWatchJson(client, own);
  const missing = watch && others.find(({ id }) => !watch.with?.some((granted) => granted.id === id));
  if (watch === undefined || missing === undefined) return { with: others.map(({ id }) => id) };
  const slugs = new Set([...(watch.with ?? []).flatMap((one) => one.repository ?? []), ...others.map(slugOf)]);
  const command = ['peer watch --repo', watch.repository, ...[...slugs].map((slug) => `--with ${slug}`)].join(' ');
  throw usageError(
    `${watch.repository} is watched, so its tasks can read only the repositories that \`peer watch --with\` allows. To allow ${slugOf(missing)}, run \`${command}\`.`,
  );
}

/** Asks the peer, whose login the attempts use. A temporary client has none, so this shell's login must do. */
async function lookUp(context: Context, client: ControlClient, repository: RepositoryName, others: RepositoryName[]) {
  try {
    return await client.call('forgeOthers', { body: { repository, others } });
  } catch (error) {
    if (!(error instanceof ControlError && error.code === 'not-found')) throw error;
  }
  if ((await fetchPeerLogin(client)) !== null)
    throw usageError('the running peer is too old for --with: run `peer stop` and `peer start`');
  const { openForge } = await import('../../forge/open.ts');
  const { resolveOtherRepositories } = await import('../../forge/other-repositories.ts');
  return resolveOtherRepositories(openForge(context.env).repository(repository), others);
}
