import { nullIfNotFound } from '../errors.ts';
import type { ForgeRepository } from '../server.ts';

/**
 * Reads a list of a pull request's issue. The list of a deleted issue is empty, so that the pull request goes on.
 *
 * @throws ForgeError for every other failure, because the issue may have a stop or an objection.
 */
export async function listUnlessGone<T>(
  { host }: Pick<ForgeRepository, 'host'>,
  listing: Promise<readonly T[]>,
): Promise<readonly T[]> {
  const list = await nullIfNotFound(listing);
  // A token that has lost the repository gets the same 404.
  if (list === null) await host.fetchInfo();
  return list ?? [];
}
