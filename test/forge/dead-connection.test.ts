// @module-tag slow

import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../src/base/processes/run.ts';
import { useFolder } from '../agents/support.ts';
import { issueCertificate } from '../support/system/certificate.ts';

const folder = useFolder();

/** Gives up its first request once the server has got it, as a timeout does, and then repeats it. */
const client = `
  const { createProxyAwareFetch } = await import('${new URL('../../src/forge/http/http.ts', import.meta.url)}');
  const [url, signalUrl] = process.argv.slice(1);
  const send = createProxyAwareFetch({});
  const timeout = new AbortController();
  const first = send(url, { signal: timeout.signal }).catch(() => {});
  await createProxyAwareFetch({})(signalUrl, {});
  timeout.abort();
  await first;
  console.log(await (await send(url, {})).text());
`;

test('with the newest Node, a request is not repeated on the connection that has timed out', async ({ skip }) => {
  skip((await run('openssl', ['version'])).failed, 'it needs openssl');
  const { authority, key, cert } = issueCertificate(folder.path, ['localhost']);
  const firstPort = Promise.withResolvers<number | undefined>();
  let requestCount = 0;
  const listen = async (handle: Parameters<typeof createSecureServer>[1]): Promise<string> => {
    const server = createSecureServer({ key, cert, allowHTTP1: true }, handle).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    return `https://localhost:${(server.address() as AddressInfo).port}/`;
  };
  const url = await listen(async ({ socket }, response) => {
    requestCount += 1;
    if (requestCount === 1) firstPort.resolve(socket.remotePort);
    else response.end(socket.remotePort === (await firstPort.promise) ? 'the same connection' : 'a new connection');
  });
  const signalUrl = await listen((_, response) => void firstPort.promise.then(() => response.end()));
  const args = ['--input-type=module', '-e', client, url, signalUrl];
  const { stdout, stderr } = await run(process.execPath, args, { env: { NODE_EXTRA_CA_CERTS: authority } });
  expect(stdout, stderr).toBe('a new connection');
});
