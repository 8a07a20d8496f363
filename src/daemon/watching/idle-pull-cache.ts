import { z } from 'zod';
import { readFileOrEmpty } from '../../base/files/inspect.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { writeAtomically } from '../../peer/home/files.ts';
import { type PullRequestStatus, pullIdOf, pullStatusSchema } from '../../protocol/watch.ts';

/**
 * Caches the open pull requests that needed no action at the last poll, so that the poller can skip the unchanged ones
 * after a restart. Losing the cache only costs forge requests.
 */
export class IdlePullCache {
  readonly #path: string;
  #pulls: ReadonlyMap<string, PullRequestStatus>;

  constructor(path: string) {
    this.#path = path;
    this.#pulls = indexById(parseJsonAs(z.array(pullStatusSchema), readFileOrEmpty(path)) ?? []);
  }

  get(pull: Pick<PullRequestStatus, 'repository' | 'number'>): PullRequestStatus | null {
    return this.#pulls.get(pullIdOf(pull)) ?? null;
  }

  /**
   * Replaces the cache with the idle pull requests among `followedPulls`. Only an idle pull request has a `digest` (a
   * hash of its state). Skips the file write if no digest has changed.
   */
  async save(followedPulls: readonly PullRequestStatus[]): Promise<void> {
    const pulls = indexById(followedPulls.filter(({ digest }) => digest !== undefined));
    const isUnchanged = [...pulls].every(([id, { digest }]) => this.#pulls.get(id)?.digest === digest);
    if (isUnchanged && pulls.size === this.#pulls.size) return;
    await writeAtomically(this.#path, JSON.stringify([...pulls.values()]));
    this.#pulls = pulls;
  }
}

const indexById = (pulls: readonly PullRequestStatus[]) => new Map(pulls.map((pull) => [pullIdOf(pull), pull]));
