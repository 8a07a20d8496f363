/** How long a helper process waits for its next use. The commands of one task follow each other within seconds. */
const maxIdleMs = 15_000;

/** A helper process that costs more to start than to keep for a moment. */
export interface Spare {
  /** Whether it still runs. */
  readonly isOpen: boolean;
  /** A process that is only waiting must not keep this one from exiting. */
  setIdle(isIdle: boolean): void;
  end(): void;
}

/**
 * Keeps helper processes between two uses. One with another `key` does not fit. Their number needs no limit: a helper is
 * started only if none is waiting, so all of them were busy at the same time.
 */
export class Spares<Item extends Spare> {
  readonly #waiting = new Map<Item, { readonly key: string; readonly timer: NodeJS.Timeout }>();

  has(key = ''): boolean {
    return [...this.#waiting].some(([item, { key: its }]) => its === key && item.isOpen);
  }

  /** Returns the one that was used last, so that the others expire. */
  take(key = ''): Item | undefined {
    const [item, entry] = [...this.#waiting].findLast(([one, { key: its }]) => its === key && one.isOpen) ?? [];
    if (item === undefined) return undefined;
    clearTimeout(entry?.timer);
    this.#waiting.delete(item);
    item.setIdle(false);
    return item;
  }

  put(item: Item, key = ''): void {
    item.setIdle(true);
    const timer = setTimeout(() => {
      if (this.#waiting.get(item)?.timer === timer && this.#waiting.delete(item)) item.end();
    }, maxIdleMs).unref();
    this.#waiting.set(item, { key, timer });
  }
}
