import type { Octokit } from '@octokit/rest';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { ForgeError } from '../../errors.ts';

type OctokitResponse = Awaited<ReturnType<Octokit['request']>>;

interface CacheEntry {
  readonly etag: string;
  readonly response: OctokitResponse;
}

/** Enough for 300 open pull requests with six responses each. A cache that is too small would miss on every poll. */
const maxCacheEntries = 2_000;

/**
 * Adds an ETag cache to GET requests. If nothing has changed, a request returns the cached response and does not count
 * against the rate limit.
 */
export function installEtagCache(octokit: Octokit): void {
  const cache = new Map<string, CacheEntry>();
  octokit.hook.wrap('request', async (request, options) => {
    if (options.method !== 'GET') return request(options);
    const { url } = octokit.request.endpoint.parse(options);
    const cacheEntry = cache.get(url);
    if (cacheEntry !== undefined) options.headers['if-none-match'] = cacheEntry.etag;
    try {
      const response = await request(options);
      const { etag } = response.headers;
      // Do not cache text responses: a log can be many megabytes.
      const isCacheable = typeof response.data !== 'string';
      if (etag !== undefined && isCacheable)
        setBounded(cache, url, { etag, response: structuredClone(response) }, maxCacheEntries);
      return response;
    } catch (error) {
      if (cacheEntry === undefined || !(error instanceof ForgeError && error.status === 304)) throw error;
      setBounded(cache, url, cacheEntry, maxCacheEntries);
      // Clone the response, because Octokit mutates it during pagination.
      return withNextPageLink(structuredClone(cacheEntry.response), new URL(url));
    }
  });
}

/**
 * Adds a `next` link to a cached page that is full, so that pagination also checks the following page. The cached
 * `Link` header may be stale: the ETag covers only the body, and does not change when a following page appears.
 */
function withNextPageLink(response: OctokitResponse, url: URL): OctokitResponse {
  const { data, headers } = response;
  const isFull = Array.isArray(data) && data.length === Number(url.searchParams.get('per_page'));
  if (!isFull || headers.link?.includes('rel="next"')) return response;
  url.searchParams.set('page', `${Number(url.searchParams.get('page') ?? 1) + 1}`);
  return { ...response, headers: { ...headers, link: `<${url.href}>; rel="next"` } };
}
