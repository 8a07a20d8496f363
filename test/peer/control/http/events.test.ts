import { EventSourceParserStream } from 'eventsource-parser/stream';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { alpha, beta, FakeService, makeView } from '../fake-service.ts';
import { Served } from './served.ts';

const view = makeView('Fix it');
let service: FakeService;
let served: Served;

beforeEach(async () => {
  service = new FakeService(view);
  served = await Served.start(service);
});
afterEach(() => served[Symbol.asyncDispose]());

interface Received {
  readonly id: string;
  readonly event: string;
  readonly data: unknown;
}

/** Connects, calls `meanwhile` once the response has started, and disconnects after this many events. */
async function receive(count: number, lastId: string | null, meanwhile = () => {}): Promise<readonly Received[]> {
  const response = await served.ask('/api/events', { headers: lastId === null ? {} : { 'last-event-id': lastId } });
  expect(response.headers.get('content-type')).toMatch(/^text\/event-stream/);
  meanwhile();
  const received: Received[] = [];
  const events = response.body?.pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream());
  for await (const { id = '', event = '', data } of events ?? []) {
    received.push({ id, event, data: JSON.parse(data) });
    if (received.length === count) break;
  }
  return received;
}

const up = { type: 'peer-up', peer: beta, name: 'beta' } as const;

it('a reader that reconnects gets the events that it has missed', async () => {
  const first = await receive(2, null, () => service.emit(up));
  expect(first.map(({ event }) => event)).toEqual(['hello', 'peer-up']);
  // While no reader is connected.
  service.change(view);
  service.change(view);
  service.emit({ type: 'peer-down', peer: beta, name: 'beta' });
  const missed = await receive(2, first[1]?.id ?? '');
  expect(missed.map(({ event }) => event)).toEqual(['task', 'peer-down']);
  expect(missed[0]?.data).toMatchObject({ id: view.task.id, title: 'Fix it' });
});

it('a reader that has missed too much, or sends an unknown id, starts again with hello', async () => {
  const [hello] = await receive(1, null);
  expect(hello).toMatchObject({ event: 'hello', data: { peer: alpha } });
  for (let count = 0; count <= 1_000; count += 1) service.emit(up);
  const again = await receive(2, hello?.id ?? '', () => service.change(view));
  expect(again.map(({ event }) => event)).toEqual(['hello', 'task']);
  for (const unknown of ['0', 'x-1', '-', `${hello?.id}999999`, '%00']) {
    expect(await receive(1, unknown), unknown).toMatchObject([{ event: 'hello' }]);
  }
});

it('a waiting task is sent again when a PC is no longer connected', async () => {
  const known = service.peers();
  service.peers = () => known.map((peer) => ({ ...peer, connected: true }));
  const received = await receive(3, null, () => {
    service.peers = () => known;
    service.emit({ type: 'peer-down', peer: beta, name: 'beta' });
  });
  expect(received.map(({ event }) => event)).toEqual(['hello', 'peer-down', 'task']);
});
