import { setBounded } from '../../../protocol/values/set-bounded.ts';
import type { Answer, ApiRequest } from '../../http/api.ts';

interface CacheEntry {
  readonly etag: string;
  readonly answer: Answer;
}

/** The poller's is enough for 300 open pull requests with six answers each. A smaller one would miss on every poll. */
const maxEntriesByClient = { poller: 2_000, other: 100 };

const keyOf = ({ method, path, query, headers }: ApiRequest): string => JSON.stringify([method, path, query, headers]);

/** Keeps the answers to reads. If nothing has changed, GitHub answers 304, which does not count against the rate limit. */
export class EtagCache {
  readonly #entries = new Map<string, CacheEntry>();
  readonly #maxEntries: number;

  constructor(client: keyof typeof maxEntriesByClient) {
    this.#maxEntries = maxEntriesByClient[client];
  }

  find(request: ApiRequest): CacheEntry | undefined {
    return this.#entries.get(keyOf(request));
  }

  /** Returns the answer to use. `cached` is the entry whose ETag the request has sent. */
  update(answer: Answer, cached: CacheEntry | undefined): Answer {
    const { request, status, headers } = answer;
    if (status === 304 && cached !== undefined) {
      setBounded(this.#entries, keyOf(request), cached, this.#maxEntries);
      // The date and the token's scopes are not part of what the ETag covers.
      const current = new Headers(Object.fromEntries([...cached.answer.headers, ...headers]));
      // A 304 may have `"x"` where the 200 had `W/"x"`, and callers compare ETags to find changes.
      current.set('etag', cached.etag);
      return { ...answer, status: cached.answer.status, data: cached.answer.data, headers: current, isCached: true };
    }
    const etag = headers.get('etag');
    // A log can have many megabytes.
    if (etag !== null && status === 200 && request.method === 'GET' && !request.isFile)
      setBounded(this.#entries, keyOf(request), { etag, answer }, this.#maxEntries);
    return answer;
  }
}
