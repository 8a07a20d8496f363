/** Compares a bot's pull request with its earlier ones, because Dependabot opens a new one for each version. */
import { tmpdir } from 'node:os';
import type { CommitId } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { readFiles, readPatches } from '../git/update-patches.ts';
import { PullRequestForge } from '../pull-request-forge.ts';
import type { Pull } from '../reviews.ts';
import type { ForgeRepository } from '../server.ts';
import { hasVersions, listRepeatedVersions, listSharedDependencies, parseUpdate, type Update } from './update.ts';

/** Enough for several bots and base branches. */
const maxCachedUpdates = 10_000;
/** A year has over a thousand updates. After a rate limit or a timeout, the next poll reads only the remaining batches. */
const batchSize = 100;

/** A pull request that updates one of the same dependencies. */
export interface RelatedUpdate extends Pick<Pull, 'number' | 'state' | 'endedAt'> {
  readonly sharedDependencies: readonly string[];
  /** Whether this merged update has brought one of the same versions, which the base branch no longer has. */
  readonly isReverted: boolean;
}

/** The updates in one repository. */
export class UpdateHistory {
  readonly #forge: ForgeRepository;
  /** A commit never changes, so each head commit is read only once. */
  readonly #updatesByHead = new Map<CommitId, Update>();

  constructor(forge: ForgeRepository) {
    this.#forge = forge;
  }

  /**
   * Lists the related updates among the author's last pull requests into the same base branch, newest first. The list
   * includes `pull` itself, unless the author has no other pull request. It misses none that was opened after `since`.
   *
   * @throws ForgeError or GitError
   */
  async listRelated(
    pull: Pick<Pull, 'number' | 'author' | 'base' | 'head'>,
    baseTip: CommitId | null,
    since: number,
  ): Promise<readonly RelatedUpdate[]> {
    const listed = await this.#forge.reviews.listPullsBy(pull.author, since);
    const others = listed.filter(({ number, base }) => number !== pull.number && base === pull.base);
    if (others.length === 0) return [];
    const updateOf = await this.#readUpdates([pull, ...others]);
    const related: RelatedUpdate[] = [];
    for (const { number, state, endedAt, head } of [{ ...pull, state: 'open', endedAt: null } as const, ...others]) {
      const [update, other] = [updateOf(pull.head), updateOf(head)];
      const sharedDependencies = listSharedDependencies(update, other);
      const isReverted = state === 'merged' && (await this.#isReverted(update, other, baseTip));
      if (sharedDependencies.length > 0 || isReverted)
        related.push({ number, state, endedAt, sharedDependencies, isReverted });
    }
    return related;
  }

  async #readUpdates(pulls: readonly Pick<Pull, 'number' | 'head'>[]): Promise<(head: CommitId) => Update> {
    const updates = new Map(this.#updatesByHead);
    const unread = pulls.filter(({ head }) => !updates.has(head));
    for (let start = 0; start < unread.length; start += batchSize)
      for await (const [head, update] of this.#readBatch(unread.slice(start, start + batchSize))) {
        updates.set(head, update);
        setBounded(this.#updatesByHead, head, update, maxCachedUpdates);
      }
    return (head) => updates.get(head) as Update;
  }

  async *#readBatch(pulls: readonly Pick<Pull, 'number' | 'head'>[]): AsyncGenerator<readonly [CommitId, Update]> {
    const messages = new Map<CommitId, readonly string[]>();
    for (const { number, head } of pulls) messages.set(head, await this.#forge.reviews.listCommitMessages(number));
    // A forge may list no commit of a new pull request yet, but its head is one.
    const commitCounts = new Map([...messages].map(([head, { length }]) => [head, Math.max(length, 1)]));
    for await (const [head, patch] of readPatches(await this.#remote(), commitCounts, tmpdir()))
      yield [head, parseUpdate(messages.get(head) ?? [], patch)];
  }

  /** A group and a single update may bring the same version at about the same time, so look at the base branch. */
  async #isReverted(update: Update, merged: Update, baseTip: CommitId | null): Promise<boolean> {
    const linesByPath = Map.groupBy(listRepeatedVersions(update, merged), ({ path }) => path);
    if (linesByPath.size === 0 || baseTip === null) return false;
    const texts = await readFiles(await this.#remote(), baseTip, [...linesByPath.keys()], tmpdir());
    return [...linesByPath].some(([path, lines]) => !hasVersions(texts.get(path) ?? '', lines));
  }

  #remote() {
    return new PullRequestForge(this.#forge).remote();
  }
}
