import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { parseAs } from '../../base/parse-json.ts';
import { writeAtomically } from '../../peer/home/files.ts';
import { type PullFacts, pullFactsSchema, pullIdOf } from '../../protocol/watch.ts';

/**
 * A cache of the open pull requests that needed nothing at the last poll. With it, a PC that starts to poll after a
 * restart reads only those that have changed since. Without it, nothing is lost but some quota.
 */
export class RestingPulls {
  readonly #path: string;
  #pulls: ReadonlyMap<string, PullFacts>;

  constructor(path: string) {
    this.#path = path;
    this.#pulls = byId(parseAs(z.array(pullFactsSchema), textOf(path)) ?? []);
  }

  get(pull: Pick<PullFacts, 'repository' | 'number'>): PullFacts | null {
    return this.#pulls.get(pullIdOf(pull)) ?? null;
  }

  /** `known` are all pull requests that the mesh follows. Writes only if a digest has changed. */
  async save(known: readonly PullFacts[]): Promise<void> {
    const pulls = byId(known.filter(({ digest }) => digest !== undefined));
    const isSame = [...pulls].every(([id, { digest }]) => this.#pulls.get(id)?.digest === digest);
    if (isSame && pulls.size === this.#pulls.size) return;
    await writeAtomically(this.#path, JSON.stringify([...pulls.values()]));
    this.#pulls = pulls;
  }
}

const byId = (pulls: readonly PullFacts[]) => new Map(pulls.map((pull) => [pullIdOf(pull), pull]));

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
