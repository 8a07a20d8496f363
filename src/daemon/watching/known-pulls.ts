import { z } from 'zod';
import { every } from '../../base/supervisor.ts';
import { tryReadFile, writeAtomically } from '../../peer/home/files.ts';
import type { PeerService } from '../../peer/service.ts';
import { isRealPull } from '../../protocol/stored/old-pulls.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { inBatches, type PullRequestStatus, pullIdOf, pullStatusSchema } from '../../protocol/watching/watch.ts';

const saveIntervalMs = 10_000;

/**
 * The last status of each pull request, also from before this peer's start. The mesh keeps statuses only in memory.
 * Without their digests, a restart of all PCs would cost about ten requests for each open pull request.
 */
export class KnownPulls {
  readonly #path: string;
  readonly #listCurrent: () => readonly PullRequestStatus[];
  readonly #restored: readonly PullRequestStatus[];
  #savedText: string;

  private constructor(
    path: string,
    listCurrent: () => readonly PullRequestStatus[],
    restored: readonly PullRequestStatus[],
  ) {
    this.#path = path;
    this.#listCurrent = listCurrent;
    this.#restored = restored;
    this.#savedText = JSON.stringify(restored);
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

  /** Lets `peer status` show the open pull requests as they were, until the next poll. A newer status wins. */
  async restore(service: Pick<PeerService, 'sendCommand'>): Promise<void> {
    const current = new Set(this.#listCurrent().map(pullIdOf));
    const open = this.#restored.filter((pull) => pull.state === 'open' && !current.has(pullIdOf(pull)));
    for (const pulls of inBatches(open)) await service.sendCommand({ type: 'pulls', pulls });
  }

  /** Returns a function that stops the saving. */
  keepSaving(): () => void {
    return every('saving the statuses of pull requests', saveIntervalMs, () => this.save());
  }

  async save(): Promise<void> {
    const pulls = this.list()
      .toSorted((a, b) => b.at - a.at)
      .slice(0, Limits.pulls);
    const text = JSON.stringify(pulls);
    if (text === this.#savedText) return;
    await writeAtomically(this.#path, text);
    this.#savedText = text;
  }
}
