import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { DownloadFilter } from '../../src/sandbox/network/npm/download-filter.ts';
import { issueCertificate } from '../../src/sandbox/network/npm/issue-certificate.ts';

const host = 'registry.npmjs.org';

/** Runs in a thread of its own, and sets `answered` once it has sent its half of a handshake. */
const registry = `const { parentPort, workerData: { key, cert, answered } } = require('node:worker_threads');
const server = require('node:https').createServer({ key, cert }, (_, response) => response.end('a package'));
server.on('keylog', () => setImmediate(() => { Atomics.store(answered, 0, 1); Atomics.notify(answered, 0); }));
server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));`;

test('the first download gets its answer from a registry that is faster than the peer', async () => {
  const { authority: ca, key, cert } = await issueCertificate([host]);
  const answered = new Int32Array(new SharedArrayBuffer(4));
  await using worker = new Worker(registry, { eval: true, workerData: { key, cert, answered } });
  const [port] = await once(worker, 'message');
  const filter = new DownloadFilter({
    getOwnContext: async () => createSecureContext({ key, cert }),
    getRegistryContext: async () => {
      // The filter begins its handshake before this tick, and then stands still until the answer is there.
      process.nextTick(() => Atomics.wait(answered, 0, 0, 10_000));
      return createSecureContext({ ca });
    },
    onDenied: (_, { message }) => expect.unreachable(message),
  });
  const socket = await filter.connect({ host, port: 443 }, async () => {
    const upstream = connect(port, '127.0.0.1');
    await once(upstream, 'connect');
    return upstream;
  });
  const client = connectTls({ socket, servername: host, ca });
  const [response] = await once(get({ host, path: '/tiny', createConnection: () => client }), 'response');
  expect(await text(response as IncomingMessage)).toBe('a package');
  socket.destroy();
});
