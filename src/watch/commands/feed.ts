import { type WallMs, wallMs } from '../../protocol/values/ids.ts';

/** Each read overlaps the previous read by this duration, because a forge may list items out of order. */
const overlapMs = 5 * 60_000;

/** Finds the new items of a list. An item that has changed has a new time, and counts as new. */
export class Feed<Item extends { readonly id: string | number }> {
  readonly #listSince: (since: WallMs) => Promise<readonly Item[]>;
  readonly #timeOf: (item: Item) => WallMs;
  #newestAt = 0;
  #committedKeys: ReadonlySet<string> = new Set();

  constructor(listSince: (since: WallMs) => Promise<readonly Item[]>, timeOf: (item: Item) => WallMs) {
    this.#listSince = listSince;
    this.#timeOf = timeOf;
  }

  /** Returns the new items from `notBefore` on. Later reads return them again until the caller calls `commit`. */
  async read(notBefore: WallMs): Promise<{ readonly items: readonly Item[]; readonly commit: () => void }> {
    const listed = await this.#listSince(wallMs(Math.max(notBefore, this.#newestAt - overlapMs)));
    const keyOf = (item: Item): string => `${item.id} ${this.#timeOf(item)}`;
    const commit = (): void => {
      if (listed.length === 0) return;
      this.#newestAt = listed.reduce((newest, item) => Math.max(newest, this.#timeOf(item)), this.#newestAt);
      this.#committedKeys = new Set(listed.map(keyOf));
    };
    return { items: listed.filter((item) => !this.#committedKeys.has(keyOf(item))), commit };
  }
}
