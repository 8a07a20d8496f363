import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';

/** One page of a list, newest first. */
export interface Page<Item> {
  readonly items: readonly Item[];
  readonly etag: string | null;
  readonly hasNext: boolean;
}

/** Access to a paginated list that GitHub sorts by time. */
export interface FeedSource<Item> {
  /**
   * Fetches a page. Returns null if the page still has this ETag. Such a 304 response does not count against the rate
   * limit.
   */
  readonly fetchPage: (pageNumber: number, etag: string | null) => Promise<Page<Item> | null>;
  readonly timeOf: (item: Item) => WallMs;
  /** Returns an id that is stable until the item changes. */
  readonly idOf: (item: Item) => string;
}

/** Each read overlaps the previous read by this duration, because GitHub may list items out of order. */
const overlapMs = 5 * 60_000;

/**
 * Incrementally reads the new items of a paginated list. After handling the items of a read, the caller must call the
 * `commit` function that came with them.
 */
export class Feed<Item> {
  readonly #source: FeedSource<Item>;
  #etag: string | null = null;
  /** Time of the newest committed item. */
  #newestAt = 0;
  #committedIds: ReadonlySet<string> = new Set();

  constructor(source: FeedSource<Item>) {
    this.#source = source;
  }

  /**
   * Returns the items that are not committed yet and not older than `notBefore`. Later reads return the same items
   * again until the caller calls `commit`. `isUnchanged` is true if GitHub answered 304.
   */
  async read(
    notBefore: WallMs,
  ): Promise<{ readonly items: readonly Item[]; readonly isUnchanged: boolean; readonly commit: () => void }> {
    const since = Math.max(notBefore, this.#newestAt - overlapMs);
    const items: Item[] = [];
    let etag = this.#etag;
    let isUnchanged = true;
    for (let pageNumber = 1; ; pageNumber += 1) {
      const page = await this.#source.fetchPage(pageNumber, pageNumber === 1 ? etag : null);
      if (page === null) break;
      isUnchanged = false;
      if (pageNumber === 1) etag = page.etag;
      const recentItems = page.items.filter((item) => this.#source.timeOf(item) >= since);
      items.push(...recentItems);
      if (recentItems.length < page.items.length || !page.hasNext) break;
    }
    return {
      items: items.filter((item) => !this.#committedIds.has(this.#source.idOf(item))),
      isUnchanged,
      commit: () => this.#commit(items, etag),
    };
  }

  #commit(items: readonly Item[], etag: string | null): void {
    this.#etag = etag;
    if (items.length === 0) return;
    this.#newestAt = Math.max(this.#newestAt, ...items.map(this.#source.timeOf));
    const recentItems = items.filter((item) => this.#source.timeOf(item) >= wallMs(this.#newestAt - overlapMs));
    this.#committedIds = new Set(recentItems.map(this.#source.idOf));
  }
}
