import { buffer } from 'node:stream/consumers';
import { limitBytes } from '../../base/chunks.ts';
import type { Environment } from '../../base/process-context.ts';
import { proxyAgentOptions } from '../../base/proxy-agent-options.ts';

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/**
 * Returns a `fetch` that honors `http_proxy`, `https_proxy` and `no_proxy`, as git and `gh` do, and speaks only HTTP/1.1.
 *
 * Node's own `fetch` ignores these variables. It also speaks HTTP/2 over TLS.
 */
export function createProxyAwareFetch(env: Environment): Fetch {
  const readVariable = (name: string): string => env[name] || env[name.toUpperCase()] || '';
  const [httpProxy = '', httpsProxy = ''] = ['http_proxy', 'https_proxy'].map((name) => withScheme(readVariable(name)));
  let undiciFetch: Promise<Fetch> | undefined;
  const loadUndiciFetch = async (): Promise<Fetch> => {
    // Import undici lazily, because it is slow to load. Its proxy agent works only with undici's own `fetch`. The casts
    // are safe: undici's types are equivalent to Node's.
    const undici = await import('undici');
    const noProxy = readVariable('no_proxy');
    const dispatcher = new undici.EnvHttpProxyAgent({ httpProxy, httpsProxy, noProxy, ...proxyAgentOptions });
    return (url, init) => undici.fetch(url, { ...(init as object), dispatcher }) as Promise<Response>;
  };
  return async (url, init) => {
    if (httpProxy === '' && httpsProxy === '' && url.startsWith('http:')) return fetch(url, init);
    undiciFetch ??= loadUndiciFetch();
    return (await undiciFetch)(url, init);
  };
}

/** Adds a default scheme, so that `proxy:3128` works as it does in curl. */
const withScheme = (proxy: string): string => (proxy === '' || proxy.includes('://') ? proxy : `http://${proxy}`);

const downloadTimeoutMs = 60_000;
export const maxDownloadBytes = 25 * 1024 ** 2;

/**
 * Downloads a file. Returns null if the file is missing or too large. A redirect cannot leak the token to another
 * origin, because `fetch` drops it.
 */
export async function download(fetch: Fetch, url: string, token: string | null = null): Promise<Uint8Array | null> {
  try {
    const headers = token === null ? {} : { authorization: `Bearer ${token}` };
    const response = await fetch(url, { headers, signal: AbortSignal.timeout(downloadTimeoutMs) });
    // Without access to a file, a forge redirects to its login page.
    if (!response.ok || response.body === null || /^(?:.*\/user)?\/login$/.test(new URL(response.url).pathname))
      return null;
    return await buffer(limitBytes(response.body, maxDownloadBytes));
  } catch {
    return null;
  }
}
