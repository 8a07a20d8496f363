import type { WallMs } from '../../../protocol/values/ids.ts';
import type { Fact, FactRequest, FactSource, Rule } from './fact.ts';

interface CacheEntry {
  readonly value: unknown;
  readonly pollNumber: number;
  readonly loadedAt: number;
}

export interface Poll {
  readonly number: number;
  readonly source: FactSource;
  readonly now: WallMs;
}

/** Runs the rules of one pull request, and loads and caches the facts that they ask for. */
export class FactDriver {
  readonly #cache = new Map<Fact, Map<string, CacheEntry>>();

  /** @throws ForgeError */
  async run<Result>(rule: Rule<Result>, poll: Poll): Promise<Result> {
    let step = rule.next();
    while (!step.done) {
      const { value } = this.#findFresh(step.value, poll) ?? (await this.#load(step.value, poll));
      step = rule.next(value);
    }
    return step.value;
  }

  /** Like `run`, but sends no request. Returns undefined if the rule asks for a fact that would have to be loaded. */
  runFromCache<Result>(rule: Rule<Result>, poll: Poll): Result | undefined {
    let step = rule.next();
    while (!step.done) {
      const entry = this.#findFresh(step.value, poll);
      if (entry === undefined) return undefined;
      step = rule.next(entry.value);
    }
    return step.value;
  }

  forgetAll(): void {
    this.#cache.clear();
  }

  forgetVolatile(): void {
    for (const fact of this.#cache.keys()) if (fact.isReloadedBeforeMerge) this.#cache.delete(fact);
  }

  #findFresh({ fact, args }: FactRequest, { number, source, now }: Poll): CacheEntry | undefined {
    const entry = this.#cache.get(fact)?.get(JSON.stringify(fact.key(source, ...args)));
    if (entry === undefined) return undefined;
    const isYoung = Math.abs(now - entry.loadedAt) < fact.lifetimeMs(entry.value, source, ...args);
    return isYoung || entry.pollNumber === number ? entry : undefined;
  }

  async #load({ fact, args }: FactRequest, { number, source, now }: Poll): Promise<CacheEntry> {
    const value = await fact.load(source, ...args);
    const entry = { value, pollNumber: number, loadedAt: now };
    const entries = (fact.keepsEveryKey && this.#cache.get(fact)) || new Map<string, CacheEntry>();
    this.#cache.set(fact, entries.set(JSON.stringify(fact.key(source, ...args)), entry));
    return entry;
  }
}
