import { isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Hono } from 'hono';
import type { ProcessContext } from '../base/process-context.ts';
import { secrets } from '../base/secrets/secrets.ts';
import { failure } from '../peer/control/app.ts';
import type { HttpApi } from '../peer/control/http/server.ts';
import type { Log } from '../peer/driver.ts';
import { isLoopback } from '../peer/home/address.ts';
import type { Home } from '../peer/home/home.ts';
import { type Interfaces, lanInterfaces } from '../peer/network/discovery/multicast.ts';
import { isContainer } from '../sandbox/why-not.ts';
import type { StartOptions } from './start-options.ts';

/** Nothing of it is loaded where nobody asks for it. */
export async function openHttp(
  { http: address }: Pick<StartOptions, 'http'>,
  home: Home,
  env: ProcessContext['env'],
): Promise<HttpApi | null> {
  if (address === null) return null;
  const { openHttpApi } = await import('../peer/control/http/server.ts');
  const { apiToken } = await import('../peer/control/http/token.ts');
  const token = await apiToken(home, env);
  secrets.learn('the token of the HTTP API', token);
  return openHttpApi({ address, token });
}

/** Makes links to the page with the state of the mesh. Only this PC can ask for one, over the control socket. */
export const pageLinks =
  (http: HttpApi | null) =>
  (app: Hono): void => {
    app.post('/api/page-link', (c) => {
      if (http !== null) return c.json({ url: new URL(http.signInPath(), reachable(http.url)).href });
      return failure(
        c,
        'conflict',
        'the peer serves no page: stop it, then start it with --http 8080, or with --http 0.0.0.0:8080 for your phone',
      );
    });
  };

/** An address that listens everywhere is not one that a phone can open. */
function reachable(url: string): URL {
  const at = new URL(url);
  const isEverywhere = at.hostname === '0.0.0.0' || at.hostname === '[::]';
  if (isEverywhere) at.hostname = lanInterfaces(outside()).find(isIPv4) ?? '127.0.0.1';
  return at;
}

/**
 * Without the networks of containers and virtual machines, which are only on this PC. Docker gives them names such as
 * `br-5f2c1a9be043`.
 */
const outside = (): Interfaces =>
  Object.fromEntries(
    Object.entries(networkInterfaces()).filter(
      ([name]) => !/^(?:docker|br-[\da-f]{12}$|podman|cni|veth|virbr|vmnet|vboxnet)/.test(name),
    ),
  );

/** Where people find the token. */
export const tokenPlace = ({ apiToken }: Home, env: ProcessContext['env']): string =>
  env.PEER_API_TOKEN ? 'PEER_API_TOKEN' : apiToken;

/** A container has to listen on all its addresses: who can reach them is decided outside. */
export function warnOfOpenApi(url: string, log: Log, inContainer = isContainer()): void {
  if (isLoopback(new URL(url).hostname)) return;
  if (inContainer) log('info', 'http', { reason: containerHint });
  else log('warn', 'http', { reason: warning });
}

const containerHint = 'the HTTP API has no TLS: publish its port on 127.0.0.1 only, as compose.yaml does';

const warning =
  'other PCs can reach the HTTP API, but it has no TLS, so anybody on the network path can read its token: ' +
  'listen on 127.0.0.1 and use an SSH tunnel or a proxy with TLS, unless you trust the whole network';
