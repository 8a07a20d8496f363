import type { DurableRecord } from '../../../src/peer/core/step/stored.ts';
import type { Store } from '../../../src/peer/store/store.ts';
import type { TaskState } from '../../../src/protocol/state.ts';
import { encodeCbor } from '../../../src/protocol/values/cbor.ts';

/** A store that reports each record as soon as it is durable, before the peer acts on it. */
export class WatchedStore implements Store {
  readonly #store: Store;
  readonly #onDurable: (record: DurableRecord) => void;

  constructor(store: Store, onDurable: (record: DurableRecord) => void) {
    this.#store = store;
    this.#onDurable = onDurable;
  }

  open(): ReturnType<Store['open']> {
    return this.#store.open();
  }

  recordStart(aside: readonly string[]): Promise<number> {
    return this.#store.recordStart(aside);
  }

  async write(records: readonly DurableRecord[]): Promise<void> {
    await this.#store.write(records);
    for (const record of records) this.#onDurable(record);
  }

  compact(): Promise<void> {
    return this.#store.compact();
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}

/** Each peer decodes its own copy of a value. The oracles need the same object for equal values. */
export class Values {
  readonly #known = new Map<string, TaskState>();

  same(value: TaskState): TaskState {
    const key = Buffer.from(encodeCbor(value)).toString('latin1');
    const known = this.#known.get(key) ?? value;
    this.#known.set(key, known);
    return known;
  }
}
