/** Reads CI checks on the base branch and on earlier commits, to compare them with the checks of a pull request. */

import type { CommitId, WallMs } from '../../protocol/values/ids.ts';
import { findMergeBaseWithBranch } from '../code-host.ts';
import { nullIfRefused } from '../errors.ts';
import { type CheckedHead, failsAlike, hasFailed, type PullCheck } from '../reviews.ts';
import type { ForgeRepository } from '../server.ts';
import { type CheckSelection, readChecks, selectCountedChecks } from './counted-checks.ts';

/** A release adds a commit or two with `[skip ci]` to the base branch. */
const maxUncheckedCommits = 2;

/** Returns only the checks that count for pull requests into one base branch. All methods throw ForgeError. */
export class BaseChecks {
  readonly #forge: ForgeRepository;
  readonly #base: string;
  readonly #selection: CheckSelection;
  readonly #now: () => WallMs;

  constructor(forge: ForgeRepository, base: string, selection: CheckSelection, now: () => WallMs) {
    this.#forge = forge;
    this.#base = base;
    this.#selection = selection;
    this.#now = now;
  }

  async listOn(commit: CommitId | null): Promise<readonly PullCheck[]> {
    return commit === null ? [] : (await readChecks(this.#forge.reviews, commit, this.#now(), this.#selection)).checks;
  }

  async listOnMergeBase(head: CommitId): Promise<readonly PullCheck[]> {
    return this.listOn(await this.#findMergeBase(head));
  }

  /** Lists the checks of the merge base, or of its nearest ancestor on which any check has run. */
  async listNearMergeBase(head: CommitId): Promise<readonly PullCheck[]> {
    let commit = await this.#findMergeBase(head);
    for (let skipped = 0; commit !== null; skipped += 1) {
      const checks = await this.listOn(commit);
      if (checks.some(({ isSkipped }) => !isSkipped)) return checks;
      commit = skipped < maxUncheckedCommits ? await nullIfRefused(this.#forge.host.findParent(commit)) : null;
    }
    return [];
  }

  /** Lists the checks that have failed on one of the commits, but not on that commit's merge base. */
  async listOwnFailures(commits: readonly CommitId[]): Promise<readonly PullCheck[]> {
    const own: PullCheck[] = [];
    for (const commit of commits) {
      // A force push may have removed the commit.
      const failed = (await nullIfRefused(this.listOn(commit)))?.filter(hasFailed) ?? [];
      const inherited = failed.length === 0 ? [] : await this.listOnMergeBase(commit);
      own.push(...failed.filter((check) => !failsAlike(inherited, check)));
    }
    return own;
  }

  /** Returns null if the forge does not tell. */
  async listUnstartedWorkflows(pull: CheckedHead, baseTip: CommitId | null): Promise<readonly PullCheck[] | null> {
    const workflows = baseTip && (await this.#forge.reviews.listUnstartedWorkflows?.(pull, baseTip));
    return workflows ? selectCountedChecks(workflows, this.#selection) : null;
  }

  /** Returns the first of the commits that still exists and has any checks. */
  async findFirstChecked(commits: readonly CommitId[]) {
    for (const commit of commits) {
      const checks = await nullIfRefused(this.listOn(commit));
      if (checks?.length) return { commit, checks };
    }
    return null;
  }

  #findMergeBase(head: CommitId): Promise<CommitId | null> {
    return nullIfRefused(findMergeBaseWithBranch(this.#forge.host, this.#base, head));
  }
}
