import type { Failure } from '../shell/shell.ts';

/** A failure may come from a service that was down, so it is not believed for ever. */
const keptForMs = 60 * 60_000;
const mostResults = 200;

/** How suites end without a change, by commit and command. Null: it does not fail. */
export class BaseResults {
  readonly #results = new Map<string, { readonly failure: Failure | null; readonly atMs: number }>();

  get(key: string): Failure | null | undefined {
    const kept = this.#results.get(key);
    return kept === undefined || (kept.failure !== null && Date.now() - kept.atMs > keptForMs)
      ? undefined
      : kept.failure;
  }

  set(key: string, failure: Failure | null): void {
    this.#results.delete(key);
    this.#results.set(key, { failure, atMs: Date.now() });
    const [oldest] = this.#results.keys();
    if (oldest !== undefined && this.#results.size > mostResults) this.#results.delete(oldest);
  }
}
