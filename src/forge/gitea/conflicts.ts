import { z } from 'zod';
import { nullIfFailed } from '../errors.ts';
import type { GiteaApi } from './api.ts';
import { type GiteaPull, listOf } from './schemas.ts';

/**
 * How long Gitea gets to look for conflicts. After a merge it does that for all open pull requests, which takes a busy
 * server minutes. A conflict without a file that both sides change is rare: a moved folder can cause one.
 */
const searchMs = { withCommonFile: 20_000, without: 10 * 60_000 };

const filesSchema = listOf(z.object({ filename: z.string(), previous_filename: z.string().optional() }));
const comparisonSchema = z.object({ commits: listOf(z.object({ files: filesSchema })) });

interface Search {
  /** The head and the base. */
  readonly commits: string;
  readonly since: number;
  hasCommonFile?: boolean;
}

/** Gitea reports a pull request as not mergeable both for a conflict, and while it looks for one. */
export class Conflicts {
  readonly #api: GiteaApi;
  readonly #path: string;
  readonly #searches = new Map<number, Search>();

  constructor(api: GiteaApi, path: string) {
    this.#api = api;
    this.#path = path;
  }

  /** Returns null while that is not known. Gitea does not show the conflict of a draft. */
  async isMergeable(pull: GiteaPull): Promise<boolean | null> {
    const { number, state, mergeable, draft, head, base, merge_base } = pull;
    if (mergeable || draft || state === 'closed') {
      this.#searches.delete(number);
      return true;
    }
    const commits = `${head.sha} ${base.sha}`;
    const known = this.#searches.get(number);
    const search: Search = known?.commits === commits ? known : { commits, since: this.#api.now() };
    this.#searches.set(number, search);
    const elapsedMs = this.#api.now() - search.since;
    if (merge_base === base.sha || elapsedMs < searchMs.withCommonFile) return null;
    search.hasCommonFile ??= (await nullIfFailed(this.#hasCommonFile(pull))) ?? false;
    return search.hasCommonFile || elapsedMs >= searchMs.without ? false : null;
  }

  async #hasCommonFile({ number, base, merge_base }: GiteaPull): Promise<boolean> {
    const own = await this.#api.list(filesSchema, `${this.#path}/pulls/${number}/files`);
    const paths = new Set(own.flatMap(({ filename, previous_filename }) => [filename, previous_filename]));
    const { commits } = await this.#api.get(comparisonSchema, `${this.#path}/compare/${merge_base}...${base.sha}`);
    return commits.some(({ files }) => files.some(({ filename }) => paths.has(filename)));
  }
}
