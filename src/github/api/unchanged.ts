import type { Octokit } from '@octokit/rest';
import { keepNewest } from '../../protocol/values/keep-newest.ts';
import { ForgeError } from './errors.ts';

type Answer = Awaited<ReturnType<Octokit['request']>>;

interface Kept {
  readonly etag: string;
  readonly answer: Answer;
}

/** Enough for 300 open pull requests, with six answers each. With too few, every poll would read all of them again. */
const mostKept = 2_000;

/** Makes repeated reads conditional. If nothing has changed, a read costs no rate limit and returns the last answer. */
export function keepAnswers(octokit: Octokit): void {
  const kept = new Map<string, Kept>();
  octokit.hook.wrap('request', async (request, options) => {
    if (options.method !== 'GET' || options.headers['if-none-match'] !== undefined) return request(options);
    const { url } = octokit.request.endpoint.parse(options);
    const known = kept.get(url);
    if (known !== undefined) options.headers['if-none-match'] = known.etag;
    try {
      const answer = await request(options);
      const { etag } = answer.headers;
      // A log may have many megabytes.
      const isSmall = typeof answer.data !== 'string';
      if (etag !== undefined && isSmall) keepNewest(kept, url, { etag, answer: structuredClone(answer) }, mostKept);
      return answer;
    } catch (error) {
      if (known === undefined || !(error instanceof ForgeError && error.status === 304)) throw error;
      keepNewest(kept, url, known, mostKept);
      // Octokit changes the answer when it joins pages.
      return withNextPage(structuredClone(known.answer), new URL(url));
    }
  });
}

/** An ETag covers only the body. A full last page keeps it when another page begins, so that one is always asked for. */
function withNextPage(answer: Answer, url: URL): Answer {
  const { data, headers } = answer;
  const isFull = Array.isArray(data) && data.length === Number(url.searchParams.get('per_page'));
  if (!isFull || headers.link?.includes('rel="next"')) return answer;
  url.searchParams.set('page', `${Number(url.searchParams.get('page') ?? 1) + 1}`);
  return { ...answer, headers: { ...headers, link: `<${url.href}>; rel="next"` } };
}
