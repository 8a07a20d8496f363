import { z } from 'zod';
import { every } from '../../base/supervisor.ts';
import { tryReadFile, writeAtomically } from '../../peer/home/files.ts';
import { isRealPull } from '../../protocol/stored/old-pulls.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type PullRequestStatus, pullIdOf, pullStatusSchema } from '../../protocol/watching/watch.ts';

const saveIntervalMs = 10_000;

/**
 * The last status of each pull request, also from before this peer's start. The mesh keeps statuses only in memory.
 * Without their digests, a restart of all PCs would cost about ten requests for each open pull request.
 */
export class KnownPulls {
  readonly #path: string;
  readonly #listCurrent: () => readonly PullRequestStatus[];
  readonly #restored: readonly PullRequestStatus[];
  #savedVersion: string;

  private constructor(
    path: string,
    listCurrent: () => readonly PullRequestStatus[],
    restored: readonly PullRequestStatus[],
  ) {
    this.#path = path;
    this.#listCurrent = listCurrent;
    this.#restored = restored;
    this.#savedVersion = versionOf(restored);
  }

  /** A missing or damaged file only costs those requests. */
  static async open(path: string, listCurrent: () => readonly PullRequestStatus[]): Promise<KnownPulls> {
    const restored = await tryReadFile(path)
      .then((text) => z.array(pullStatusSchema).parse(JSON.parse(text ?? '[]')))
      .catch(() => []);
    return new KnownPulls(path, listCurrent, restored.filter(isRealPull));
  }

  list(): readonly PullRequestStatus[] {
    return [...new Map([...this.#restored, ...this.#listCurrent()].map((pull) => [pullIdOf(pull), pull])).values()];
  }

  /** Returns a function that stops the saving. */
  keepSaving(): () => void {
    return every('saving the statuses of pull requests', saveIntervalMs, () => this.save());
  }

  /** Writes the file if more than a status's time has changed. */
  async save(): Promise<void> {
    const pulls = this.list()
      .toSorted((a, b) => b.at - a.at)
      .slice(0, Limits.pulls);
    const version = versionOf(pulls);
    if (version === this.#savedVersion) return;
    await writeAtomically(this.#path, JSON.stringify(pulls));
    this.#savedVersion = version;
  }
}

const versionOf = (pulls: readonly PullRequestStatus[]): string =>
  pulls
    .map((pull) => `${pullIdOf(pull)} ${pull.state} ${pull.digest} ${pull.wait}`)
    .sort()
    .join('\n');
