import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../logins/login.ts';
import { ForgeError } from './errors.ts';
import { nullIfNotFound, parseResponse } from './responses.ts';

/**
 * GitHub maps the maintain role to `write` and the triage role to `read`. Custom organization roles also map to one of
 * these values.
 */
export type Permission = 'admin' | 'write' | 'read' | 'none';
const responseSchema = z.object({ permission: z.enum(['admin', 'write', 'read', 'none']) });

/**
 * Fetches a user's permission in a repository. The login needs write access to ask.
 *
 * @throws ForgeError
 */
export async function fetchPermission(
  octokit: Octokit,
  { owner, name: repo }: RepositoryName,
  username: string,
): Promise<Permission> {
  const response = await nullIfNotFound(octokit.rest.repos.getCollaboratorPermissionLevel({ owner, repo, username }));
  return response === null ? 'none' : parseResponse(responseSchema, response.data).permission;
}

/** Checks that this PC's login may write to the repository. @throws ForgeError */
export async function requireWriteAccess(octokit: Octokit, repository: RepositoryName): Promise<void> {
  try {
    // The username does not matter: without write access, GitHub rejects the request itself.
    await fetchPermission(octokit, repository, repository.owner);
  } catch (error) {
    if (!(error instanceof ForgeError) || error.code !== 'forbidden') throw error;
    const problem = `this PC's GitHub login may not write to ${repository.owner}/${repository.name}`;
    const fix = 'log in with an account or token that may';
    throw new ForgeError('forbidden', problem, fix, error.status, { cause: error });
  }
}

/** Checks which users have write access to a repository. Caches the result for each user. */
export class Writers {
  readonly #octokit: Octokit;
  readonly #repository: RepositoryName;
  readonly #cache = new Map<string, Promise<boolean>>();
  /** False after GitHub has denied a permission query. From then on, only the owner counts as a writer. */
  #canQuery = true;

  constructor(octokit: Octokit, repository: RepositoryName) {
    this.#octokit = octokit;
    this.#repository = repository;
  }

  /**
   * Whether the user has write access. `login` is null for a deleted account.
   *
   * `association` is a comment's `author_association`. Only `OWNER` is conclusive: most tokens see `NONE` for
   * organization members whose membership is private.
   */
  async has(login: string | null, association?: string): Promise<boolean> {
    if (login === null) return false;
    if (association === 'OWNER') return true;
    const key = login.toLowerCase();
    const result = this.#cache.get(key) ?? this.#query(login);
    this.#cache.set(key, result);
    return result;
  }

  async #query(login: string): Promise<boolean> {
    if (login.toLowerCase() === this.#repository.owner.toLowerCase()) return true;
    if (!this.#canQuery) return false;
    try {
      return ['admin', 'write'].includes(await fetchPermission(this.#octokit, this.#repository, login));
    } catch (error) {
      if (!(error instanceof ForgeError) || (error.code !== 'forbidden' && error.code !== 'unauthorized')) throw error;
      this.#canQuery = false;
      return false;
    }
  }
}
