import { syncBuiltinESMExports } from 'node:module';
import os, { type NetworkInterfaceInfo } from 'node:os';
import { afterEach, expect, it, vi } from 'vitest';
import { pageHandlers } from '../../src/daemon/http-api.ts';
import { createControlApp, stubControlDeps } from '../../src/peer/control/app.ts';
import { FakeService } from '../peer/control/fake-service.ts';

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

/** The link to the page on a PC with these networks. */
async function linkWith(addresses: Readonly<Record<string, string>>): Promise<unknown> {
  const one = (address: string) => [{ address, family: 'IPv4', internal: address === '127.0.0.1' }];
  const all = Object.fromEntries(Object.entries(addresses).map(([name, address]) => [name, one(address)]));
  vi.spyOn(os, 'networkInterfaces').mockReturnValue(all as NodeJS.Dict<NetworkInterfaceInfo[]>);
  syncBuiltinESMExports();
  const http = {
    url: 'http://0.0.0.0:8080',
    createSignInPath: () => '/?code=x',
    serve: () => {},
    close: async () => {},
  };
  const app = createControlApp(new FakeService(), () => {}, { ...stubControlDeps, handlers: pageHandlers(http) });
  return (await app.request('/api/page-link', { method: 'POST' })).json();
}

it('the link for a phone does not lead to a network of containers on this PC', async () => {
  const lo = '127.0.0.1';
  const home = { url: 'http://192.168.1.10:8080/?code=x' };
  expect(await linkWith({ lo, eth0: '192.168.1.10', docker0: '172.17.0.1', 'br-5f2c1a9be043': '172.18.0.1' })).toEqual(
    home,
  );
  expect(await linkWith({ lo, 'br-lan': '192.168.1.10' })).toEqual(home);
  expect(await linkWith({ lo, virbr0: '10.0.3.1', wlan0: '192.168.1.10' })).toEqual(home);
  expect(await linkWith({ lo })).toEqual({ url: 'http://127.0.0.1:8080/?code=x' });
});
