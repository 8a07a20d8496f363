export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** Node's `fetch` ignores the proxy variables that git and `gh` obey. */
export function fetchFor(env: Readonly<Record<string, string | undefined>>): Fetch {
  const setting = (name: string): string => env[name] || env[name.toUpperCase()] || '';
  const [httpProxy = '', httpsProxy = ''] = ['http_proxy', 'https_proxy'].map((name) => withScheme(setting(name)));
  if (httpProxy === '' && httpsProxy === '') return (url, init) => fetch(url, init);
  let proxied: Promise<Fetch> | undefined;
  const load = async (): Promise<Fetch> => {
    // Slow to load. Its dispatchers work only with its own `fetch`, whose types differ from Node's in name only.
    const undici = await import('undici');
    const dispatcher = new undici.EnvHttpProxyAgent({ httpProxy, httpsProxy, noProxy: setting('no_proxy') });
    return (url, init) => undici.fetch(url, { ...(init as object), dispatcher }) as Promise<Response>;
  };
  return async (url, init) => {
    proxied ??= load();
    return (await proxied)(url, init);
  };
}

/** Like curl, this takes `proxy:3128`. */
const withScheme = (proxy: string): string => (proxy === '' || proxy.includes('://') ? proxy : `http://${proxy}`);
