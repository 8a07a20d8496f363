/** A forge sometimes reports 0 changed files for a pull request that has many. The mesh would then advise closing it. */

import { createTempFolder } from '../../base/files/temp-folder.ts';
import { GitError, git } from '../../git/git.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { findMergeBaseWithBranch } from '../code-host.ts';
import { fetchCommits } from '../git/fetch-commits.ts';
import type { Revision } from '../git/undone-change.ts';
import { PullRequestForge } from '../pull-request-forge.ts';
import type { Pull } from '../reviews.ts';
import type { ForgeRepository } from '../server.ts';

const retryDelayMs = 60_000;
const maxComparisons = 200;

/** Checks the forge's word with git, once for each head and merge base. */
export class EmptyPulls {
  readonly #forge: ForgeRepository;
  readonly #now: () => number;
  /** `isEmpty` is null if git has failed. */
  readonly #comparisons = new Map<string, { readonly isEmpty: boolean | null; readonly at: number }>();

  constructor(forge: ForgeRepository, now: () => number) {
    this.#forge = forge;
    this.#now = now;
  }

  /** Until git has answered, the result is neither empty nor mergeable. @throws ForgeError */
  async correct(pull: Pull): Promise<Pull> {
    if (!pull.isEmpty || pull.state !== 'open') return pull;
    const isEmpty = await this.#isEmpty(
      pull.head,
      await findMergeBaseWithBranch(this.#forge.host, pull.base, pull.head),
    );
    if (isEmpty) return pull;
    const isMergeable = isEmpty === null && pull.isMergeable ? null : pull.isMergeable;
    return { ...pull, isEmpty: false, isMergeable };
  }

  async #isEmpty(head: CommitId, mergeBase: CommitId | null): Promise<boolean | null> {
    if (mergeBase === null) return null;
    if (mergeBase === head) return true;
    const key = `${mergeBase} ${head}`;
    const known = this.#comparisons.get(key);
    if (known && (known.isEmpty !== null || Math.abs(this.#now() - known.at) < retryDelayMs)) return known.isEmpty;
    const isEmpty = await this.#haveSameTree({ head, mergeBase }).catch((error) =>
      error instanceof GitError ? null : Promise.reject(error),
    );
    setBounded(this.#comparisons, key, { isEmpty, at: this.#now() }, maxComparisons);
    return isEmpty;
  }

  async #haveSameTree({ head, mergeBase }: Revision): Promise<boolean> {
    await using folder = await createTempFolder('empty-');
    const options = await fetchCommits(
      await new PullRequestForge(this.#forge).remote(),
      [head, mergeBase],
      folder.path,
    );
    const { stdout } = await git(['rev-parse', `${head}^{tree}`, `${mergeBase}^{tree}`], options);
    return new Set(stdout.trim().split('\n')).size === 1;
  }
}
