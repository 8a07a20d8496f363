/**
 * A forge may answer from a replica that lacks a new comment. So a comment that any list has shown counts as deleted
 * only once its own address answers 404.
 */
import { setBounded } from '../protocol/values/set-bounded.ts';
import { ForgeError } from './errors.ts';

const maxLists = 2_000;

interface Listed {
  readonly id: number;
  /** Set if the list lacks the comment, and the request for the comment itself has failed. It may have been deleted. */
  readonly isUnconfirmed?: true;
}

/** Remembers comments, and adds them to the lists that lack them. A list is named by its path in the API. */
export class KnownComments<Item extends Listed> {
  readonly #byList = new Map<string, Map<number, Item>>();

  remember(list: string, comments: readonly Item[]): void {
    const known = this.#byList.get(list) ?? new Map<number, Item>();
    for (const comment of comments) known.set(comment.id, comment);
    if (known.size > 0) setBounded(this.#byList, list, known, maxLists);
  }

  forget(id: number): void {
    for (const known of this.#byList.values()) known.delete(id);
  }

  /** `listed` is the whole list as just read, which also proves that a 404 does not mean a lost access. */
  async complete(
    list: string,
    listed: readonly Item[],
    fetch: (id: number) => Promise<Item>,
  ): Promise<readonly Item[]> {
    const listedIds = new Set(listed.map(({ id }) => id));
    const known = this.#byList.get(list);
    const missing = [...(known?.values() ?? [])].filter(({ id }) => !listedIds.has(id));
    this.remember(list, listed);
    const restored: Item[] = [];
    for (const comment of missing) {
      try {
        restored.push(await fetch(comment.id));
      } catch (error) {
        if (!(error instanceof ForgeError)) throw error;
        // Together with the list, even a 404 that is not confirmed yet is enough.
        if (error.code === 'not-found' || error.status === 404) known?.delete(comment.id);
        else restored.push({ ...comment, isUnconfirmed: true });
      }
    }
    return restored.length === 0 ? listed : [...listed, ...restored].sort((a, b) => a.id - b.id);
  }
}

/** Call it before a decision that would be wrong both with a deleted comment and without a present one. */
export function requireConfirmed(comments: readonly Listed[]): void {
  const { id } = comments.find(({ isUnconfirmed }) => isUnconfirmed) ?? {};
  if (id !== undefined)
    throw new ForgeError(
      'network',
      `the forge does not say whether comment ${id} still exists`,
      'try again later',
      200,
    );
}
