import { isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { ProcessContext } from '../base/process-context.ts';
import { secrets } from '../base/secrets/secrets.ts';
import { ControlError } from '../peer/control/errors.ts';
import type { HttpApi } from '../peer/control/http/server.ts';
import type { Handlers } from '../peer/control/routes.ts';
import type { Log } from '../peer/driver.ts';
import { isLoopback } from '../peer/home/address.ts';
import type { Home } from '../peer/home/home.ts';
import { lanSourceAddresses, type NetworkInterfaces } from '../peer/network/discovery/multicast.ts';
import type { StartOptions } from './startup/start-options.ts';

/** Imports the server lazily, so a peer without the HTTP API never loads that code. */
export async function startHttpApiIfEnabled(
  { http: address }: Pick<StartOptions, 'http'>,
  home: Home,
  env: ProcessContext['env'],
): Promise<HttpApi | null> {
  if (address === null) return null;
  const { openHttpApi } = await import('../peer/control/http/server.ts');
  const { loadApiToken } = await import('../peer/control/http/token.ts');
  const token = await loadApiToken(home, env);
  secrets.register('the token of the HTTP API', token);
  return openHttpApi({ address, token });
}

export const pageHandlers = (http: HttpApi | null): Handlers => ({
  pageLink: () => {
    if (http !== null) return { url: new URL(http.createSignInPath(), toReachableUrl(http.url)).href };
    const fix = 'stop it, then start it with --http 8080, or with --http 0.0.0.0:8080 for your phone';
    throw new ControlError('conflict', `the peer serves no page: ${fix}`);
  },
});

/** Replaces a wildcard host with a LAN address that a phone can open. */
function toReachableUrl(url: string): URL {
  const parsedUrl = new URL(url);
  const isWildcard = parsedUrl.hostname === '0.0.0.0' || parsedUrl.hostname === '[::]';
  if (isWildcard) parsedUrl.hostname = lanSourceAddresses(externalInterfaces()).find(isIPv4) ?? '127.0.0.1';
  return parsedUrl;
}

/**
 * Returns the network interfaces, except the host-only networks of containers and VMs. Docker names its bridges like
 * `br-5f2c1a9be043`.
 */
const externalInterfaces = (): NetworkInterfaces =>
  Object.fromEntries(
    Object.entries(networkInterfaces()).filter(
      ([name]) => !/^(?:docker|br-[\da-f]{12}$|podman|cni|veth|virbr|vmnet|vboxnet)/.test(name),
    ),
  );

/** Returns where the user finds the API token: an environment variable or a file path. */
export const tokenLocation = ({ apiToken }: Home, env: ProcessContext['env']): string =>
  env.PEER_API_TOKEN ? 'PEER_API_TOKEN' : apiToken;

/**
 * Warns if the API listens on a non-loopback address. This is not an error: in a container, the API must listen on all
 * addresses, and the container's host controls access.
 */
export function warnIfApiExposed(url: string, log: Log): void {
  if (!isLoopback(new URL(url).hostname)) log('warn', 'http', { reason: noTlsWarning });
}

const noTlsWarning =
  'other PCs can reach the HTTP API, but it has no TLS, so anybody on the network path can read its token: ' +
  'listen on 127.0.0.1 and use an SSH tunnel or a proxy with TLS, unless you trust the whole network';
