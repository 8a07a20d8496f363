import { type WallMs, wallMs } from '../../protocol/values/ids.ts';

/** One page of a list, newest first. */
export interface Page<Item> {
  readonly items: readonly Item[];
  readonly etag: string | null;
  readonly hasNext: boolean;
}

/** How to read a list that GitHub sorts by time. */
export interface FeedSource<Item> {
  /** Null if the page still has this ETag. Such an answer costs no rate limit. */
  readonly page: (number: number, etag: string | null) => Promise<Page<Item> | null>;
  readonly timeOf: (item: Item) => WallMs;
  /** Stays the same while the item does not change. */
  readonly idOf: (item: Item) => string;
}

/** How far back to read again, because GitHub may list an item later than a newer one. */
const overlapMs = 5 * 60_000;

/** Reads what is new in a list, across pages and pauses. */
export class Feed<Item> {
  readonly #source: FeedSource<Item>;
  #etag: string | null = null;
  /** The time of the newest item that was handled. */
  #newest = 0;
  #handled: ReadonlySet<string> = new Set();

  constructor(source: FeedSource<Item>) {
    this.#source = source;
  }

  /**
   * Returns the items since the last `done`, or since `start` before the first. Until `done` is called, the next read
   * returns them again. `isSame`: GitHub says that the list has not changed.
   */
  async read(
    start: WallMs,
  ): Promise<{ readonly items: readonly Item[]; readonly isSame: boolean; readonly done: () => void }> {
    const since = Math.max(start, this.#newest - overlapMs);
    const items: Item[] = [];
    let etag = this.#etag;
    let isSame = true;
    for (let number = 1; ; number += 1) {
      const page = await this.#source.page(number, number === 1 ? etag : null);
      if (page === null) break;
      isSame = false;
      if (number === 1) etag = page.etag;
      const recent = page.items.filter((item) => this.#source.timeOf(item) >= since);
      items.push(...recent);
      if (recent.length < page.items.length || !page.hasNext) break;
    }
    return {
      items: items.filter((item) => !this.#handled.has(this.#source.idOf(item))),
      isSame,
      done: () => this.#keep(items, etag),
    };
  }

  #keep(items: readonly Item[], etag: string | null): void {
    this.#etag = etag;
    if (items.length === 0) return;
    this.#newest = Math.max(this.#newest, ...items.map(this.#source.timeOf));
    const recent = items.filter((item) => this.#source.timeOf(item) >= wallMs(this.#newest - overlapMs));
    this.#handled = new Set(recent.map(this.#source.idOf));
  }
}
