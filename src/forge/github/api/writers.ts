import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { ForgeError } from '../../errors.ts';
import type { RepositoryName } from '../logins/login.ts';
import { nullIfNotFound, parseResponse } from './responses.ts';

/**
 * A user's permission in a repository. GitHub reports the maintain role as `write` and the triage role as `read`.
 * Custom organization roles also map to one of these values.
 */
export type Permission = 'admin' | 'write' | 'read' | 'none';
const responseSchema = z.object({ permission: z.enum(['admin', 'write', 'read', 'none']) });

/**
 * Fetches a user's permission in a repository. GitHub answers only if our own token has write access.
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

/**
 * Checks that this PC's token has write access to the repository.
 *
 * @throws ForgeError
 */
export async function requireWriteAccess(octokit: Octokit, repository: RepositoryName): Promise<void> {
  try {
    // Any username works here: GitHub rejects every permission query from a token without write access.
    await fetchPermission(octokit, repository, repository.owner);
  } catch (error) {
    if (!(error instanceof ForgeError) || error.code !== 'forbidden') throw error;
    const problem = `this PC's GitHub login may not write to ${repository.owner}/${repository.name}`;
    const fix = 'log in with an account or token that may';
    throw new ForgeError('forbidden', problem, fix, error.status, { cause: error });
  }
}

/** Checks which users have write access to a repository. Caches the result for each user. */
export class WriteAccessChecker {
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
   * Whether the user has write access. `username` is null for a deleted account.
   *
   * `association` is a comment's `author_association`. Only the value `OWNER` is trusted: GitHub often reports `NONE`
   * for organization members whose membership is private.
   */
  async hasWriteAccess(username: string | null, association?: string): Promise<boolean> {
    if (username === null) return false;
    if (association === 'OWNER') return true;
    const key = username.toLowerCase();
    const result = this.#cache.get(key) ?? this.#query(username);
    this.#cache.set(key, result);
    return result;
  }

  async #query(username: string): Promise<boolean> {
    if (username.toLowerCase() === this.#repository.owner.toLowerCase()) return true;
    if (!this.#canQuery) return false;
    try {
      return ['admin', 'write'].includes(await fetchPermission(this.#octokit, this.#repository, username));
    } catch (error) {
      if (!(error instanceof ForgeError) || (error.code !== 'forbidden' && error.code !== 'unauthorized')) throw error;
      this.#canQuery = false;
      return false;
    }
  }
}
