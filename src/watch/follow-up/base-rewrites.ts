import { nullIfRefused } from '../../forge/errors.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';

/**
 * Notices force pushes to base branches. A new tip makes the poller read no pull request, but after a force push each
 * may contain a removed commit. It costs one request for each move of a branch.
 */
export class BaseRewrites {
  readonly #forge: ForgeRepository;
  /** By pull request: the tip that was last compared, the one of the last poll, and the one after the last force push. */
  readonly #tips = new Map<number, { compared: CommitId; seen: CommitId; rewritten?: CommitId }>();

  constructor(forge: ForgeRepository) {
    this.#forge = forge;
  }

  noteTip(pull: number, tip: string | null): void {
    const seen = commitIdSchema.safeParse(tip).data;
    if (seen !== undefined) this.#tips.set(pull, { compared: seen, ...this.#tips.get(pull), seen });
  }

  keepOnly(pulls: ReadonlySet<number>): void {
    for (const pull of this.#tips.keys()) if (!pulls.has(pull)) this.#tips.delete(pull);
  }

  /** Returns values that change when the pull request must be read again. */
  stateOf(pull: number): readonly CommitId[] {
    return [this.#tips.get(pull)?.rewritten ?? []].flat();
  }

  /** @throws ForgeError */
  async compareTips(): Promise<void> {
    const moved = [...this.#tips.values()].filter(({ compared, seen }) => compared !== seen);
    for (const entries of Map.groupBy(moved, ({ compared, seen }) => `${compared} ${seen}`).values()) {
      const { compared, seen } = entries[0] as (typeof moved)[number];
      const shared = await nullIfRefused(this.#forge.host.findMergeBase(seen, compared));
      for (const entry of entries) {
        entry.compared = seen;
        // After a rewrite from the first commit, the tips share none.
        if (shared !== compared) entry.rewritten = seen;
      }
    }
  }
}
