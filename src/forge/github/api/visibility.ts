import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../logins/login.ts';
import { nullIfInaccessible, parseResponse } from './responses.ts';

export const slugOf = ({ owner, name }: RepositoryName): string => `${owner}/${name}`;
export const isSameRepository = (a: RepositoryName, b: RepositoryName): boolean =>
  slugOf(a).toLowerCase() === slugOf(b).toLowerCase();

/**
 * Whether text from one repository may be quoted in another. Text from a private repository must not appear in a public
 * one.
 *
 * @throws ForgeError
 */
export async function canQuoteAcross(
  octokit: Octokit,
  source: RepositoryName,
  target: RepositoryName,
): Promise<boolean> {
  if (isSameRepository(source, target)) return true;
  const [isSourcePrivate, isTargetPrivate] = await Promise.all(
    [source, target].map((repository) => isPrivate(octokit, repository)),
  );
  return isSourcePrivate === false || isTargetPrivate === true;
}

/** Whether the repository is private. Returns null if the token cannot see the repository. */
async function isPrivate(octokit: Octokit, { owner, name: repo }: RepositoryName): Promise<boolean | null> {
  const response = await nullIfInaccessible(octokit.rest.repos.get({ owner, repo }));
  return response && parseResponse(z.object({ private: z.boolean() }), response.data).private;
}
