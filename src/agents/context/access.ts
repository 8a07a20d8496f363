import { accessSync, constants, existsSync } from 'node:fs';
import { join } from 'node:path';
import { isFolder } from '../../base/files/inspect.ts';
import { oneLine } from '../../base/lines.ts';
import type { ForgeResolver } from '../../forge/forge.ts';
import { folderId } from '../../git/folder-id.ts';
import type { Mirrors } from '../../git/remote/mirror.ts';
import type { RepositoryFitness } from '../../protocol/agent.ts';
import type { Cause } from '../../protocol/causes.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import type { HostId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';

const cacheTtlMs = 1_000;

/**
 * Checks the fitness of this PC for a repository: whether the PC can access it, and whether the PC has already cloned
 * it. The checks are synchronous and cached, because the peer needs the answer before it can bid for a task.
 */
export class RepositoryAccess {
  readonly #host: HostId;
  readonly #forgeFor: ForgeResolver;
  readonly #mirrors: Mirrors;
  readonly #cache = new Map<string, { readonly fitness: RepositoryFitness; readonly expiresAtMs: number }>();

  constructor(host: HostId, forgeFor: ForgeResolver, mirrors: Mirrors) {
    this.#host = host;
    this.#forgeFor = forgeFor;
    this.#mirrors = mirrors;
  }

  fitness(repository: Repository): RepositoryFitness {
    const key = cacheKeyOf(repository);
    const nowMs = performance.now();
    const cached = this.#cache.get(key);
    if (cached !== undefined && nowMs < cached.expiresAtMs) return cached.fitness;
    const fitness = this.#checkAccess(repository);
    this.#evictExpired(nowMs);
    this.#cache.set(key, { fitness, expiresAtMs: nowMs + cacheTtlMs });
    return fitness;
  }

  /** Drops the cached result. Call this after cloning the repository. */
  invalidate(repository: Repository): void {
    this.#cache.delete(cacheKeyOf(repository));
  }

  #checkAccess(repository: Repository): RepositoryFitness {
    const problem = this.#findLocalAccessProblem(repository);
    if (problem !== null) return { noAccess: problem, warm: false };
    const forge = this.#forgeFor(repository);
    if ('noAccess' in forge) return { noAccess: forge.noAccess, warm: false };
    return { noAccess: null, warm: this.#mirrors.has(forge.url) };
  }

  /**
   * Returns why this PC cannot use a local repository. Returns null if the repository is usable or remote.
   * A matching path is not enough, because PCs cloned from one disk image have the same paths. The task must have been
   * submitted on this PC, or the folder's unique id must match the id in the task.
   */
  #findLocalAccessProblem(repository: Repository): Cause | null {
    if (repository.type !== 'path') return null;
    const isOnThisPc = repository.host === this.#host || repository.folder === (folderId(repository.path) ?? '');
    if (!isOnThisPc) return { code: 'other-pc' };
    if (!isFolder(repository.path)) return { code: 'no-folder', path: oneLine(repository.path, Limits.line - 1) };
    return canPushTo(repository.path) ? null : { code: 'git-read-only' };
  }

  #evictExpired(nowMs: number): void {
    for (const [key, { expiresAtMs }] of this.#cache) if (expiresAtMs <= nowMs) this.#cache.delete(key);
  }
}

/** Checks write permission: the repository may belong to another user who also runs a peer on this PC. */
function canPushTo(folder: string): boolean {
  try {
    accessSync(existsSync(join(folder, '.git')) ? join(folder, '.git') : folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Returns the cache key. GitHub names are case-insensitive, so they are lowercased. */
function cacheKeyOf(repository: Repository): string {
  switch (repository.type) {
    case 'github':
      return `${repository.server ?? 'github'}:${repository.owner}/${repository.name}`.toLowerCase();
    case 'git':
      return `git:${repository.url}`;
    case 'path':
      return `path:${repository.host}:${repository.path}`;
  }
}
