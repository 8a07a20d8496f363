import { setTimeout as delay } from 'node:timers/promises';
import { streamPair as realStreams } from '@libp2p/utils';
import { expect, it } from 'vitest';
import { Link } from '../../../src/peer/network/streams/link.ts';
import { answer } from '../../support/network/neighbour-bench.ts';
import { streamPair } from '../../support/network/stream-pair.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

it('frames that wait here are handled before the end of the link, also if the neighbour has closed it', async () => {
  const [here, there] = streamPair();
  const events: string[] = [];
  const busy = Promise.withResolvers<void>();
  const link = new Link(here, {
    createHello: () => new Uint8Array([1]),
    acceptHello: () => null,
    onUp: () => events.push('up'),
    onFrame: ([first]) => {
      events.push(`frame ${first}`);
      return first === 1 ? busy.promise : undefined;
    },
    onEnd: ({ reason }) => events.push(reason),
  });
  link.start();
  const neighbour = answer(there);
  await turn();
  for (const first of [1, 2, 3]) neighbour.send(new Uint8Array([first]));
  await neighbour.close();
  await turn();
  expect(events).toEqual(['up', 'frame 1']);
  busy.resolve();
  await turn();
  expect(events).toEqual(['up', 'frame 1', 'frame 2', 'frame 3', 'closed by the neighbour']);
});

it('ends if its connection is gone when it reads on', async () => {
  const [here, there] = streamPair();
  const gone = (): void => {
    throw new Error('the connection is gone');
  };
  Object.assign(here, { readStatus: 'paused', resume: gone });
  const busy = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<string>();
  const link = new Link(here, {
    createHello: () => new Uint8Array([1]),
    acceptHello: () => null,
    onUp: () => {},
    onFrame: () => busy.promise,
    onEnd: ({ reason }) => ended.resolve(reason),
  });
  link.start();
  const neighbour = answer(there);
  await turn();
  neighbour.send(new Uint8Array([1]));
  await turn();
  busy.resolve();
  expect(await ended.promise).toBe('the connection is gone');
});

it.each([false, true])(
  'a stream that is closed before the link begins ends it; listens first: %s',
  async (listensFirst) => {
    const [here, there] = await realStreams();
    there.abort(new Error('another stream is preferred'));
    while (here.status === 'open') await delay(1);
    const ends: string[] = [];
    const owner = {
      createHello: () => new Uint8Array([1]),
      acceptHello: () => null,
      onUp: () => {},
      onFrame: () => undefined,
    };
    new Link(here, { ...owner, onEnd: ({ type }) => ends.push(type) }, listensFirst).start();
    await turn();
    expect(ends).toEqual(['lost']);
  },
);
