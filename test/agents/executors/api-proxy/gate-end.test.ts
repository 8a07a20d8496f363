import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { startApiProxy } from '../../../../src/agents/executors/api-proxy/api-proxy.ts';
import { Meter } from '../../../../src/agents/executors/api-proxy/meter.ts';
import type { ApiProxy } from '../../../../src/agents/executors/api-proxy/server.ts';
import type { ExecutorEvent } from '../../../../src/agents/executors/executor.ts';
import { type LocalServer, listenLocally } from '../../../support/git/git-server.ts';
import { eventsOf, messageOf, sse } from '../../../support/messages-api/events.ts';
import { says, turn } from '../../../support/messages-api/script.ts';
import { waitFor } from '../../../support/wait.ts';

const model = 'claude-opus-5';
const request = { model, max_tokens: 10_000, messages: [{ role: 'user', content: 'x'.repeat(30_000) }] };
/** The estimate for the request: a little over ten thousand tokens each way. */
const mostUsd = 0.3;
const answer = messageOf(turn([says('done')], { usage: { input: 400, output: 20 } }), model);
const events = eventsOf(answer).map(sse);

const servers: LocalServer[] = [];
let gate: ApiProxy;
let told: ExecutorEvent[] = [];
let calls: ServerResponse[] = [];
afterEach(() => Promise.all(servers.splice(0).map((one) => one.close())));

/** A gate to an API whose answers are written by the test. */
async function open({ limitUsd = 100, idleTimeoutMs = 60_000, closeTimeoutMs = 100 } = {}): Promise<void> {
  [told, calls] = [[], []];
  const api = await listenLocally(async (request, response) => {
    request.resume();
    await once(request, 'end');
    calls.push(response);
    await once(response, 'close');
  });
  servers.push(api);
  const login = { type: 'api-key', key: 'a key' } as const;
  const meter = new Meter(limitUsd, (event) => told.push(event));
  gate = await startApiProxy({ login, baseUrl: api.origin, meter, idleTimeoutMs, closeTimeoutMs });
}
const ask = (more: object = {}, signal?: AbortSignal) =>
  fetch(`${gate.url}/v1/messages`, {
    method: 'POST',
    headers: { 'x-api-key': gate.sessionToken },
    body: JSON.stringify({ ...request, ...more }),
    ...(signal === undefined ? {} : { signal }),
  });
const used = () => {
  const last = told.at(-1);
  return last?.type === 'usage' ? last : { inputTokens: 0, outputTokens: 0, costUsd: 0 };
};
const costUsd = (): number => used().costUsd ?? Number.NaN;
const called = (times: number) =>
  waitFor(
    'the calls',
    () => calls.length >= times,
    () => calls.length,
  );
const json = { 'content-type': 'application/json' };
const stream = { 'content-type': 'text/event-stream' };

test('calls that are open when the gate closes cost their estimate, and no other call passes', async () => {
  await open();
  const answers = Array.from({ length: 4 }, () => ask().catch(() => null));
  await called(4);
  await gate.close();
  await Promise.all(answers);
  expect(costUsd()).toBeGreaterThan(4 * mostUsd);
  expect(costUsd()).toBeLessThan(4 * mostUsd * 1.1);
  await expect(ask()).rejects.toThrow();
  expect(calls).toHaveLength(4);
});

test('calls that an agent leaves open when it ends use up the budget of its next runs', async () => {
  let spentUsd = 0;
  for (const letThrough of [3, 1, 0]) {
    await open({ limitUsd: 1 - spentUsd });
    const answers = Array.from({ length: 20 }, () => ask().catch(() => null));
    await called(letThrough);
    // Without a budget, all are refused. Otherwise the others wait until the gate closes.
    if (letThrough === 0) await Promise.all(answers);
    await gate.close();
    await Promise.all(answers);
    expect(calls).toHaveLength(letThrough);
    spentUsd += costUsd();
  }
  expect(spentUsd).toBeGreaterThan(1);
  expect(spentUsd).toBeLessThan(1 + mostUsd);
});

test('a call that reports its usage while the gate closes costs what it reports', async () => {
  await open({ closeTimeoutMs: 600_000 });
  const asked = ask().catch(() => null);
  await called(1);
  const closed = gate.close();
  await asked;
  calls[0]?.writeHead(200, json).end(JSON.stringify(answer));
  await closed;
  expect(used()).toMatchObject({ inputTokens: 400, outputTokens: 20 });
});

test('a stream that is open when the gate closes costs what it has reported, and what can have been written since', async () => {
  await open();
  const asked = ask({ stream: true });
  await called(1);
  calls[0]?.writeHead(200, stream).write(events[0]);
  await (await asked).body?.getReader().read();
  await gate.close();
  expect(used().inputTokens).toBe(400);
  // A model may write 25 tokens in the 100 ms until the gate gives up.
  expect(used().outputTokens).toBeGreaterThanOrEqual(25);
  expect(used().outputTokens).toBeLessThan(request.max_tokens);
});

test('without open calls, the gate closes at once', async () => {
  await open({ closeTimeoutMs: 600_000 });
  const asked = ask();
  await called(1);
  calls[0]?.writeHead(200, json).end(JSON.stringify(answer));
  await (await asked).text();
  await gate.close();
});

test.each([
  ['has no answer yet', () => {}],
  ['has begun to answer', (call: ServerResponse) => call.writeHead(200, stream).write(events[0])],
])('a call that %s is ended after a silence if the agent has left, and its cost is counted', async (_, begin) => {
  await open({ idleTimeoutMs: 100 });
  const gone = new AbortController();
  const asked = ask({ stream: true }, gone.signal);
  await called(1);
  const call = calls[0] as ServerResponse;
  begin(call);
  if (call.headersSent) await (await asked).body?.getReader().read();
  const isGivenUp = once(call, 'close');
  gone.abort();
  await asked.catch(() => {});
  await isGivenUp;
  await waitFor('its cost', () => used().inputTokens >= 400 && used().outputTokens > 20, used);
  await gate.close();
});

test('a silent call is not ended while the agent waits for it', async () => {
  await open({ idleTimeoutMs: 1 });
  const asked = ask();
  await called(1);
  await new Promise((resolve) => setTimeout(resolve, 100));
  calls[0]?.writeHead(200, json).end(JSON.stringify(answer));
  expect(await (await asked).json()).toEqual(answer);
  await gate.close();
});

test('calls that the budget does not cover together wait for their turn', async () => {
  await open({ limitUsd: 7 * mostUsd });
  const answers = Array.from({ length: 12 }, async () => (await ask()).status);
  await called(6);
  expect(calls).toHaveLength(6);
  for (let answered = 0; answered < 12; answered += 1) {
    await called(answered + 1);
    expect(calls.length - answered).toBeLessThanOrEqual(6);
    calls[answered]?.writeHead(200, json).end(JSON.stringify(answer));
  }
  expect(new Set(await Promise.all(answers))).toEqual(new Set([200]));
  await gate.close();
});

test.each([
  ['compressed', { ...json, 'content-encoding': 'gzip' }, Buffer.from(JSON.stringify(answer))],
  ['of an unknown type', { 'content-type': 'application/x-unknown' }, Buffer.from(JSON.stringify(answer))],
  ['too long', json, Buffer.from(JSON.stringify({ ...answer, more: 'A'.repeat(17 * 2 ** 20) }))],
])('an answer that is %s costs the estimate of its request', async (_, headers, body) => {
  await open();
  const asked = ask();
  await called(1);
  calls[0]?.writeHead(200, headers).end(body);
  await (await asked).arrayBuffer().catch(() => {});
  expect(costUsd()).toBeGreaterThan(mostUsd);
  expect(costUsd()).toBeLessThan(mostUsd * 1.1);
  await gate.close();
});

test('pipelined calls are metered to their end, even if their connection was closed', async () => {
  const long = `event: ping\ndata: ${'x'.repeat(100)}\n\n`.repeat(5_000);
  await open();
  const { port } = new URL(gate.url);
  const socket = connect(Number(port), '127.0.0.1');
  const body = JSON.stringify({ ...request, stream: true });
  const head = `POST /v1/messages HTTP/1.1\r\nhost: a\r\nx-api-key: ${gate.sessionToken}\r\ncontent-length: ${body.length}\r\n\r\n`;
  socket.write((head + body).repeat(3));
  await called(3);
  const [, ...others] = calls;
  for (const call of others) call.writeHead(200, stream).write(events[0] + long);
  await waitFor('their beginning', () => used().inputTokens === 800, used);
  socket.destroy();
  for (const call of others) call.end(events.slice(1).join(''));
  await waitFor('their end', () => used().outputTokens === 40, used);
  await gate.close();
});
