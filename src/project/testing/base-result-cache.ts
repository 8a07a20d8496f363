import { setBounded } from '../../protocol/values/set-bounded.ts';
import type { CheckRun } from './check.ts';

/** A failure may be caused by a temporary outage. */
const ttlMs = 60 * 60_000;
const maxResults = 200;

/**
 * Keeps the failures of checks on a base commit, so that a check that does not work here costs its time only once. A pass
 * is not kept: `npm audit` may fail tomorrow, and the change would get the blame.
 */
export class BaseCommitResultCache {
  readonly #results = new Map<string, { readonly run: CheckRun; readonly atMs: number }>();

  get(key: string): CheckRun | undefined {
    const cached = this.#results.get(key);
    return cached !== undefined && Date.now() - cached.atMs <= ttlMs ? cached.run : undefined;
  }

  set(key: string, run: CheckRun): void {
    // A project holds a list of all its files.
    const check = { ...run.check, project: null };
    if (run.type === 'failed') setBounded(this.#results, key, { run: { ...run, check }, atMs: Date.now() }, maxResults);
  }
}
