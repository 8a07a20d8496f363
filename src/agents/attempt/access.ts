import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { oneLine } from '../../base/lines.ts';
import { folderId } from '../../git/folder-id.ts';
import type { Mirrors } from '../../git/mirror.ts';
import type { Aptitude } from '../../protocol/agent.ts';
import type { Cause } from '../../protocol/causes.ts';
import type { Repository } from '../../protocol/record.ts';
import type { HostId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { ForgeFor } from '../forge/forge.ts';

/** How long a result is cached. */
const LookForMs = 1_000;

/** Knows which repositories this PC can work on. It answers at once, because bids wait for the answer. */
export class RepositoryAccess {
  readonly #host: HostId;
  readonly #forgeFor: ForgeFor;
  readonly #mirrors: Mirrors;
  readonly #looked = new Map<string, { readonly aptitude: Aptitude; readonly untilMs: number }>();

  constructor(host: HostId, forgeFor: ForgeFor, mirrors: Mirrors) {
    this.#host = host;
    this.#forgeFor = forgeFor;
    this.#mirrors = mirrors;
  }

  aptitude(repository: Repository): Aptitude {
    const key = keyOf(repository);
    const nowMs = performance.now();
    const known = this.#looked.get(key);
    if (known !== undefined && nowMs < known.untilMs) return known.aptitude;
    const aptitude = this.#look(repository);
    this.#forgetOld(nowMs);
    this.#looked.set(key, { aptitude, untilMs: nowMs + LookForMs });
    return aptitude;
  }

  /** Call it after the repository was cloned. */
  lookAgain(repository: Repository): void {
    this.#looked.delete(keyOf(repository));
  }

  #look(repository: Repository): Aptitude {
    const elsewhere = this.#elsewhere(repository);
    if (elsewhere !== null) return { noAccess: elsewhere, warm: false };
    const forge = this.#forgeFor(repository);
    if ('noAccess' in forge) return { noAccess: forge.noAccess, warm: false };
    return { noAccess: null, warm: this.#mirrors.has(forge.url) };
  }

  /**
   * Why this PC does not have the repository; null if it does, or if the repository is on a server. PCs that were set
   * up from one disk image have the same names and paths. A path therefore counts only if the task was submitted on
   * this PC, or if the folder has the same id.
   */
  #elsewhere(repository: Repository): Cause | null {
    if (repository.type !== 'path') return null;
    const isHere = repository.host === this.#host || repository.folder === (folderId(repository.path) ?? '');
    if (!isHere) return { code: 'other-pc' };
    if (!isFolder(repository.path)) return { code: 'no-folder', path: oneLine(repository.path, Limits.line - 1) };
    return mayPushTo(repository.path) ? null : { code: 'git-read-only' };
  }

  #forgetOld(nowMs: number): void {
    for (const [key, { untilMs }] of this.#looked) if (untilMs <= nowMs) this.#looked.delete(key);
  }
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}

/** Two users of one PC may each run a peer. */
function mayPushTo(folder: string): boolean {
  try {
    accessSync(existsSync(join(folder, '.git')) ? join(folder, '.git') : folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** GitHub ignores the case of names. */
function keyOf(repository: Repository): string {
  switch (repository.type) {
    case 'github':
      return `github:${repository.owner}/${repository.name}`.toLowerCase();
    case 'git':
      return `git:${repository.url}`;
    case 'path':
      return `path:${repository.host}:${repository.path}`;
  }
}
