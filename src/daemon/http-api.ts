import { randomUUID } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { ProcessContext } from '../base/process-context.ts';
import { secrets } from '../base/secrets/secrets.ts';
import { ControlError } from '../peer/control/errors.ts';
import { isPrivateHost, tailscaleAddresses } from '../peer/control/http/encryption.ts';
import type { HttpApi } from '../peer/control/http/server.ts';
import type { Handlers } from '../peer/control/routes.ts';
import type { Log } from '../peer/driver.ts';
import { readIfExists, writeAtomically } from '../peer/home/files.ts';
import type { Home } from '../peer/home/home.ts';
import { lanSourceAddresses, type NetworkInterfaces } from '../peer/network/discovery/multicast.ts';
import type { StartOptions } from './startup/start-options.ts';

/** Imports the server lazily, so a peer without the HTTP API never loads that code. */
export async function startHttpApiIfEnabled(
  { http: address, pageUrl }: Pick<StartOptions, 'http' | 'pageUrl'>,
  home: Home,
  env: ProcessContext['env'],
): Promise<HttpApi | null> {
  if (address === null) return null;
  const { openHttpApi } = await import('../peer/control/http/server.ts');
  const { loadApiToken } = await import('../peer/control/http/token.ts');
  const token = await loadApiToken(home, env);
  secrets.register('the token of the HTTP API', token);
  return openHttpApi({ address, token, pageUrl, salt: (await readIfExists(home.signInSalt)) ?? '' });
}

export const pageHandlers = (http: HttpApi | null, home: Pick<Home, 'signInSalt'>): Handlers => ({
  pageLink: ({ body: { write } }) => {
    if (http === null) {
      const fix = 'stop it, then start it with --http 8080, or with its Tailscale address for your phone';
      throw new ControlError('conflict', `the peer serves no page: ${fix}`);
    }
    const url = pageAddress(http, write);
    if (write && http.pageUrl === null && !isPrivateHost(url.hostname)) {
      const fix = 'give --http the Tailscale address of this PC';
      throw new ControlError(
        'conflict',
        `the way to ${url.host} is not encrypted, so the page cannot act there: ${fix}`,
      );
    }
    return { url: `${url.origin}/?code=${http.authenticator.createCode(write ? 'write' : 'read', Date.now())}`, write };
  },
  signOut: async () => {
    const salt = randomUUID();
    // In this order, a full disk does not keep a lost phone signed in.
    http?.authenticator.signOutAll(salt);
    await writeAtomically(home.signInSalt, salt);
    return {};
  },
});

/** The address at which a notification opens a task. */
export const taskPageUrl = (http: HttpApi, id: string): string => `${pageAddress(http, false).origin}/#/tasks/${id}`;

/** A browser keeps a sign-in for one address, so links and notifications prefer the same one. */
function pageAddress({ url, pageUrl }: HttpApi, mustBeEncrypted: boolean): URL {
  const candidates = [...tailscaleAddresses(), ...(mustBeEncrypted ? [] : lanSourceAddresses(externalInterfaces()))];
  const address = new URL(pageUrl ?? url);
  if (['0.0.0.0', '[::]'].includes(address.hostname)) address.hostname = candidates.find(isIPv4) ?? '127.0.0.1';
  return address;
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
  if (!isPrivateHost(new URL(url).hostname)) log('warn', 'http', { reason: noTlsWarning });
}

const noTlsWarning =
  'other PCs can reach the HTTP API, but it has no TLS, so anybody on the network path can read its token: ' +
  'listen on 127.0.0.1 and use an SSH tunnel or a proxy with TLS, unless you trust the whole network';
