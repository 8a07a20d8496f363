import { mkdirSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os, { type NetworkInterfaceInfo } from 'node:os';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { run } from '../../src/cli/main.ts';
import { pageHandlers, startHttpApiIfEnabled, taskPageUrl } from '../../src/daemon/http-api.ts';
import { stubControlDeps } from '../../src/peer/control/app.ts';
import { isEncrypted } from '../../src/peer/control/http/encryption.ts';
import type { HttpApi } from '../../src/peer/control/http/server.ts';
import { PageAuthenticator } from '../../src/peer/control/http/sign-in.ts';
import { locateHome } from '../../src/peer/home/home.ts';
import { CliWorld } from '../cli/world.ts';
import { FakeService } from '../peer/control/fake-service.ts';

let world: CliWorld;
beforeEach(() => {
  world = new CliWorld();
});
afterEach(async () => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  await world[Symbol.asyncDispose]();
});

type Networks = Readonly<Record<string, string>>;
const lan = { lo: '127.0.0.1', eth0: '192.168.1.10' };
const withTailscale = { ...lan, tailscale0: '100.101.1.2' };

function useNetworks(networks: Networks): void {
  const one = (address: string) => ({ address, family: 'IPv4', internal: address === '127.0.0.1' });
  const all = Object.fromEntries(Object.entries(networks).map(([name, list]) => [name, list.split(' ').map(one)]));
  vi.spyOn(os, 'networkInterfaces').mockReturnValue(all as NodeJS.Dict<NetworkInterfaceInfo[]>);
  syncBuiltinESMExports();
}

/** An API that listens nowhere. */
const apiAt = (host: string, pageUrl = ''): HttpApi => ({
  url: `http://${host}:8080`,
  pageUrl: URL.parse(pageUrl),
  authenticator: new PageAuthenticator('a secret token'),
  serve: () => {},
  close: async () => {},
});

const home = () => locateHome(world.context().env);
const serve = (api: HttpApi) =>
  world.serve(new FakeService(), { ...stubControlDeps, handlers: pageHandlers(api, home()) });

it.each<[string, Networks, string]>([
  ['', { ...lan, docker0: '172.17.0.1', 'br-5f2c1a9be043': '172.18.0.1' }, '192.168.1.10'],
  ['', { lo: '127.0.0.1', 'br-lan': '192.168.1.10' }, '192.168.1.10'],
  ['', { virbr0: '10.0.3.1', ...lan }, '192.168.1.10'],
  ['', { lo: '127.0.0.1' }, '127.0.0.1'],
  ['', withTailscale, '100.101.1.2'],
  ['--write', lan, '127.0.0.1'],
  ['--write', withTailscale, '100.101.1.2'],
  ['--write', { ...lan, utun4: '100.101.1.2 fd7a:115c:a1e0::1' }, '100.101.1.2'],
  ['--write', { ...lan, wwan0: '100.101.1.2' }, '127.0.0.1'],
])('`peer status --link %s` on a PC with %j leads to %s', async (flag, networks, host) => {
  useNetworks(networks);
  const api = apiAt('0.0.0.0');
  await serve(api);
  await world.run(`status --link ${flag}`.trim().split(' '));
  const link = new URL(world.stdout.join());
  expect(link.origin).toBe(`http://${host}:8080`);
  // A browser keeps a sign-in for one address, so notifications must lead there too.
  if (!flag) expect(taskPageUrl(api, 'abc')).toBe(`${link.origin}/#/tasks/abc`);
  expect(world.stderr.join().includes('The connection is not encrypted')).toBe(host === '192.168.1.10');
  expect(api.authenticator.redeemCode(link.searchParams.get('code') ?? '', Date.now())).toBe(flag ? 'write' : 'read');
});

it('there is no link to act at an address of the local network', async () => {
  useNetworks(withTailscale);
  await serve(apiAt('192.168.1.10'));
  await world.run(['status', '--link', '--write']);
  expect(world.stdout).toEqual([]);
  expect(world.stderr.join()).toContain('the way to 192.168.1.10:8080 is not encrypted');
});

it('a terminal shows the link of the TLS proxy below its QR code', async () => {
  await serve(apiAt('127.0.0.1', 'https://mesh.example.org'));
  await run(['status', '--link', '--write'], { ...world.context(), isTerminal: true });
  expect(world.stdout).toEqual([
    expect.stringMatching(/█.*▄/s),
    expect.stringMatching(/^https:\/\/mesh.example.org\/\?code=/),
  ]);
});

it('a notification leads to the address at which a phone can act', () => {
  useNetworks(withTailscale);
  expect(taskPageUrl(apiAt('0.0.0.0'), 'abc')).toBe('http://100.101.1.2:8080/#/tasks/abc');
});

it.each([
  ['http://localhost:8080', '127.0.0.1', true],
  ['http://[::1]:8080', '::1', true],
  ['http://100.101.1.2:8080', '::ffff:100.101.1.2', true],
  ['https://mesh.example.org', '127.0.0.1', true],
  ['http://192.168.1.10:8080', '192.168.1.10', false],
  // A proxy without TLS, a proxy on another PC, and a forged origin.
  ['http://192.168.1.10', '127.0.0.1', false],
  ['https://mesh.example.org', '192.168.1.10', false],
  ['http://localhost:8080', '192.168.1.10', false],
])('the way from a page at %s to the address %s is encrypted: %s', (origin, localAddress, expected) => {
  useNetworks(withTailscale);
  expect(isEncrypted(origin, localAddress)).toBe(expected);
});

it.each(['running', 'stopped'])('`peer status --sign-out` with a %s peer lasts over its next start', async (state) => {
  mkdirSync(world.home, { recursive: true });
  const start = async (): Promise<HttpApi> => {
    const api = await startHttpApiIfEnabled({ http: { host: '127.0.0.1', port: 0 }, pageUrl: null }, home(), {});
    await api?.close();
    return api as HttpApi;
  };
  const first = await start();
  const before = first.authenticator.createKey('read', 0);
  if (state === 'running') await serve(first);
  await world.run(['status', '--sign-out']);
  expect(world.stdout.join()).toContain('signed out');
  const { authenticator } = await start();
  expect(authenticator.accessOf(before, 0)).toBeNull();
  if (state === 'stopped') return;
  expect(first.authenticator.accessOf(before, 0)).toBeNull();
  expect(authenticator.accessOf(first.authenticator.createKey('read', 0), 0)).toBe('read');
});
