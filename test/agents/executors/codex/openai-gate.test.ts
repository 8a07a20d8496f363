import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { startApiProxy } from '../../../../src/agents/executors/api-proxy/api-proxy.ts';
import { estimateCall } from '../../../../src/agents/executors/api-proxy/estimate.ts';
import { Meter } from '../../../../src/agents/executors/api-proxy/meter.ts';
import { PriceList } from '../../../../src/agents/executors/api-proxy/prices.ts';
import type { ApiProxy } from '../../../../src/agents/executors/api-proxy/server.ts';
import { type Usage, zeroUsage } from '../../../../src/agents/executors/api-proxy/usage.ts';
import { toCodexOutcome } from '../../../../src/agents/executors/codex/outcome.ts';
import { ResponsesApi as Dialect } from '../../../../src/agents/executors/codex/responses-api.ts';
import type { ExecutorEvent } from '../../../../src/agents/executors/executor.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { conversation, cutStream, first, says, turn } from '../../../support/messages-api/script.ts';
import { openAiRefusals } from '../../../support/responses-api/refusals.ts';
import { ResponsesApi } from '../../../support/responses-api/server.ts';

const bodyFor = (model: string) =>
  JSON.stringify({
    model,
    stream: true,
    input: [{ type: 'message', role: 'user', content: 'hello' }],
    tools: [{ type: 'function', name: 'exec_command' }],
    settings: { external_web_access: false },
  });
let api: ResponsesApi;
let gate: ApiProxy;
let dialect: Dialect;
let events: ExecutorEvent[];

async function open({ key = 'the key', baseUrl = `${api.url}/v1/`, limitUsd = 5, turns = 99 } = {}): Promise<void> {
  dialect = new Dialect();
  const meter = new Meter(limitUsd, (event) => events.push(event), false, turns);
  gate = await startApiProxy({
    login: { type: 'auth-token', key },
    baseUrl,
    meter,
    dialect,
    onResponse: dialect.recordError,
  });
}

beforeEach(async () => {
  events = [];
  const done = turn([says('all done')], { usage: { input: 1_000, output: 100, cacheRead: 500 } });
  api = await new ResponsesApi(conversation([done]), ['the key']).start();
  await open();
});
afterEach(async () => {
  await gate.close();
  await api.close();
});

const call = (path = '/responses', headers: Record<string, string> = {}, model = 'gpt-6.2-sol') =>
  fetch(`${gate.url}${path}`, {
    method: 'POST',
    headers: { authorization: `Bearer ${gate.sessionToken}`, 'content-type': 'application/json', ...headers },
    body: bodyFor(model),
  });

test('a call with the pass is made with the key, and counted', async () => {
  const answer = await call('/responses', { 'openai-organization': 'another', originator: 'codex_exec' });
  expect(await answer.text()).toContain('all done');
  expect(api.requests).toHaveLength(1);
  const { path, headers, key } = api.requests[0] ?? {};
  expect([path, key, headers?.originator]).toEqual(['/v1/responses', 'the key', 'codex_exec']);
  expect(headers).not.toHaveProperty('openai-organization');
  expect(events).toEqual([{ type: 'usage', inputTokens: 1_500, outputTokens: 100, costUsd: expect.closeTo(0.00305) }]);
});

test('the header that says which form a request has is passed on', async () => {
  await (await call('/responses', { 'x-openai-internal-codex-responses-lite': 'true' })).text();
  expect(api.requests[0]?.headers).toHaveProperty('x-openai-internal-codex-responses-lite', 'true');
});

test.each([
  ['priority', 'priority', 2],
  ['priority', undefined, 2],
  ['priority', 'default', 1],
  [undefined, 'priority', 2],
])('a call for the tier %s that is served as %s costs %d times the price', (asked, served, factor) => {
  const body = Buffer.from(JSON.stringify({ model: 'gpt-6.2-sol', service_tier: asked }));
  const reported: Usage[] = [];
  const observer = dialect.createObserver('', {
    ...estimateCall(body, new PriceList()),
    report: (one) => reported.push(one),
  });
  const response = { model: 'gpt-6.2-sol', service_tier: served, usage: { input_tokens: 100_000, output_tokens: 0 } };
  observer.onChunk(Buffer.from(`event: response.completed\ndata: ${JSON.stringify({ response })}\n\n`));
  expect(reported).toMatchObject([{ costUsd: expect.closeTo(0.2 * factor) }]);
});

test('nothing else is let through', async () => {
  expect((await call('/responses', { authorization: 'Bearer the key' })).status).toBe(401);
  expect((await call('/files')).status).toBe(404);
  expect((await call('/responses?x')).status).toBe(404);
  expect(api.requests).toEqual([]);
});

test('the last refusal is known until the next good answer', async () => {
  api.script = first([openAiRefusals.rateLimited(7), openAiRefusals.usageLimit(1_800_000_000)], api.script);
  await (await call()).text();
  expect(dialect.lastError).toMatchObject({
    status: 429,
    code: 'rate_limit_exceeded',
    retryAfterSeconds: 7,
    resetsAtSeconds: null,
  });
  await (await call()).text();
  expect(dialect.lastError).toMatchObject({ code: 'usage_limit_reached', resetsAtSeconds: 1_800_000_000 });
});

/** How a run of Codex ends after this answer of the API. */
function endAfter(status: number, headers: Readonly<Record<string, string>>, text: string) {
  const read = new Dialect();
  read.recordError({ status, headers, errorBody: text });
  read
    .createObserver('', { report: () => {}, priceUsage: () => zeroUsage, estimateUsage: () => zeroUsage })
    .onChunk(Buffer.from(text));
  return toCodexOutcome({
    exit: { type: 'exited', code: 1, signal: null, ranMs: 1 },
    transcript: {
      turnEnd: { type: 'failed', message: 'stream disconnected' },
      report: { summary: null },
      hasStarted: true,
    },
    sessionLog: null,
    apiError: read.lastError,
    stderrTail: [],
    isResumed: false,
    now: wallMs(1),
    limits: { wallMs: 1, idleMs: 1, billedUsd: 15, turns: 9, costUsd: null },
    login: { type: 'api-key', key: 'the key', origin: 'CODEX_API_KEY' },
  });
}

test('an API in maintenance for an hour is not waited for', () => {
  const why = { code: 'api-down', said: 'Back soon' };
  const text = JSON.stringify({ error: { message: 'Back soon' } });
  expect(endAfter(503, { 'retry-after': '3600' }, text)).toEqual({ type: 'quota', until: null, why });
  expect(endAfter(503, { 'retry-after': '60' }, text)).toMatchObject({ type: 'again', minDelayMs: 60_000 });
});

test.each([
  ['rate_limit_exceeded', { type: 'again' }],
  ['server_error', { type: 'again' }],
  ['insufficient_quota', { type: 'quota', why: { code: 'no-credit' } }],
  ['credit_balance_exhausted', { type: 'quota', why: { code: 'no-credit' } }],
  ['invalid_prompt', { type: 'refused', reason: 'Please try again in 11.054s.' }],
])('the error %s in the middle of an answer means the same as in its place', (code, outcome) => {
  const error = { code, message: 'Please try again in 11.054s.' };
  const event = { type: 'response.failed', response: { id: 'resp_1', status: 'failed', error, usage: null } };
  expect(endAfter(200, {}, `event: response.failed\ndata: ${JSON.stringify(event)}\n\n`)).toMatchObject(outcome);
});

test('of ten calls at once on the last 5 cents, only as many are made as it takes to spend them', async () => {
  const cents = turn([says('cheap')], { usage: { input: 1_000, output: 4_000 } });
  api.script = () => cents;
  await gate.close();
  await open({ limitUsd: 0.05 });
  const statuses = await Promise.all(
    Array.from({ length: 10 }, async () => {
      const answer = await call();
      await answer.text();
      return answer.status;
    }),
  );
  expect(statuses.filter((status) => status === 200)).toHaveLength(2);
  expect(api.requests).toHaveLength(2);
});

test.each([
  ['an API that is out of reach', 'http://127.0.0.1:9', 'the key', { status: 502, message: /cannot be reached/ }],
  ['a key that was not pasted as a whole', 'http://127.0.0.1:9', 'sk-…', { status: 401, message: /no key has/ }],
])('%s is known too', async (_, baseUrl, key, { status, message }) => {
  await gate.close();
  await open({ key, baseUrl });
  expect((await call()).status).toBe(status);
  expect(dialect.lastError).toMatchObject({ status, message: expect.stringMatching(message) });
});

test('a closed gate lets nothing through', async () => {
  await gate.close();
  await expect(call()).rejects.toThrow();
  await open();
});

const statusOf = async (model?: string): Promise<number> => {
  const answer = await call('/responses', {}, model);
  await answer.text().catch(() => {});
  return answer.status;
};

test('a call of a model without a price is estimated, and the budget still holds', async () => {
  api.script = () => turn([says('dear')], { usage: { input: 0, output: 200_000 } });
  expect([await statusOf(), await statusOf('some-model'), await statusOf()]).toEqual([200, 200, 400]);
  expect(events.at(-1)).toMatchObject({ costUsd: 2 + 25 });
});

test('a stream that breaks off is estimated', async () => {
  api.script = () => cutStream();
  await statusOf();
  await gate.close();
  expect(events.at(-1)).toMatchObject({ inputTokens: Math.ceil(bodyFor('gpt-6.2-sol').length / 3) });
  await open();
});

test('no call is made after the last turn', async () => {
  await gate.close();
  await open({ turns: 1 });
  expect([await statusOf(), await statusOf()]).toEqual([200, 400]);
});

test.each([
  [200, [{ type: 'usage', costUsd: 0.01 }]],
  [403, []],
])(
  'a web search with the status %i is forwarded, costs a cent if it works, and never blames the key',
  async (status, usage) => {
    await using server = createServer(({ url }, response) => response.writeHead(status).end(JSON.stringify({ url })));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await gate.close();
    await open({ baseUrl: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1` });
    expect(await (await call('/alpha/search')).json()).toEqual({ url: '/v1/alpha/search' });
    expect(events).toMatchObject(usage);
    expect(dialect.lastError).toBeNull();
  },
);
