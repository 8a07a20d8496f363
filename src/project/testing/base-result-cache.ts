import { setBounded } from '../../protocol/values/set-bounded.ts';
import type { CheckRun } from './check.ts';

/** Cached failures expire, because they may be caused by a temporary outage. */
const failureTtlMs = 60 * 60_000;
const maxResults = 500;

/** Keeps the runs of checks on a base commit, so that a check that does not work here costs its time only once. */
export class BaseCommitResultCache {
  readonly #results = new Map<string, { readonly run: CheckRun; readonly atMs: number }>();

  get(key: string): CheckRun | undefined {
    const cached = this.#results.get(key);
    return cached?.run.type === 'failed' && Date.now() - cached.atMs > failureTtlMs ? undefined : cached?.run;
  }

  set(key: string, run: CheckRun): void {
    // A project holds a list of all its files.
    const check = { ...run.check, project: null };
    setBounded(this.#results, key, { run: { ...run, check }, atMs: Date.now() }, maxResults);
  }
}
