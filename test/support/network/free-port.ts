import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

/**
 * Systems assign higher ports automatically, so a port of this range stays free until the test uses it.
 * `fetch` and browsers refuse some lower ports, up to 10080: https://fetch.spec.whatwg.org/#port-blocking
 */
export const testPorts = { first: 10_081, last: 31_999 };

/** A free TCP port on the loopback interface. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(testPorts.first, testPorts.last + 1);
    const server = createServer();
    const isFree = await once(server.listen(port, '127.0.0.1'), 'listening').then(
      () => true,
      () => false,
    );
    if (!isFree) continue;
    await new Promise((resolve) => server.close(resolve));
    return port;
  }
}
