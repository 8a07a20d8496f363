// @module-tag slow

import { Dispatcher, fetch } from 'undici';
import { expect, test } from 'vitest';
import { testPorts } from './free-port.ts';

const accepted = new Error('the request would be sent');

class SendsNothing extends Dispatcher {
  override dispatch(): boolean {
    throw accepted;
  }
}

test('fetch accepts every port that a test can get', async () => {
  const dispatcher = new SendsNothing();
  const refused: number[] = [];
  for (let port = testPorts.first; port <= testPorts.last; port++) {
    const cause = await fetch(`http://127.0.0.1:${port}`, { dispatcher }).catch((error: Error) => error.cause);
    if (cause !== accepted) refused.push(port);
  }
  expect(refused).toEqual([]);
});
