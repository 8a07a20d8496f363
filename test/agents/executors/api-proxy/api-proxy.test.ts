import { afterEach, expect, test } from 'vitest';
import { type BilledLogin, startApiProxy } from '../../../../src/agents/executors/api-proxy/api-proxy.ts';
import { Meter } from '../../../../src/agents/executors/api-proxy/meter.ts';
import type { ApiProxy } from '../../../../src/agents/executors/api-proxy/server.ts';
import {
  conversation,
  cutStream,
  first,
  noCredit,
  rateLimited,
  says,
  turn,
} from '../../../support/messages-api/script.ts';
import { MessagesApi } from '../../../support/messages-api/server.ts';

const key = 'sk-ant-secret';
const login = { type: 'api-key', key } as const;
const meter = new Meter(null, () => {});
let api: MessagesApi;
let gate: ApiProxy;
afterEach(async () => {
  await gate.close();
  await api.close();
});

async function open(
  script = conversation([turn([says('hello')])]),
  login: BilledLogin = { type: 'api-key', key },
): Promise<void> {
  api = await new MessagesApi(script, [key]).start();
  gate = await startApiProxy({ login, baseUrl: `${api.url}/`, meter });
}
const body = JSON.stringify({
  model: 'm',
  max_tokens: 1,
  stream: true,
  tools: [{ name: 'bash' }],
  messages: [{ role: 'user', content: 'hi' }],
});
const post = (headers: Record<string, string>, path = '/v1/messages?beta=true'): Promise<Response> =>
  fetch(`${gate.url}${path}`, { method: 'POST', headers: { 'content-type': 'application/json', ...headers }, body });

const passIn = {
  authorization: (pass: string) => ({ authorization: `Bearer ${pass}` }),
  'x-api-key': (pass: string) => ({ 'x-api-key': pass }),
};

test.each(['authorization', 'x-api-key'] as const)(
  'the gate accepts its pass in %s, and calls the API with the key',
  async (place) => {
    await open();
    const response = await post({ ...passIn[place](gate.sessionToken), 'anthropic-version': '2023-06-01' });
    expect(response.status).toBe(200);
    expect(response.headers.get('content-type')).toMatch(/event-stream/);
    expect(await response.text()).toContain('message_stop');
    expect(api.requests).toMatchObject([
      { key, path: '/v1/messages', headers: { 'x-api-key': key, 'anthropic-version': '2023-06-01' } },
    ]);
    expect(api.requests[0]?.body).toEqual(JSON.parse(body));
  },
);

test.each([
  ['api-key', { 'x-api-key': key, authorization: undefined, 'anthropic-beta': 'one' }],
  ['auth-token', { 'x-api-key': undefined, authorization: `Bearer ${key}`, 'anthropic-beta': 'one' }],
] as const)(
  'the gate sends the %s in the header that the API expects, and drops unexpected headers of the agent',
  async (type, expected) => {
    await open(undefined, { type, key });
    const odd = {
      origin: 'https://evil.example',
      cookie: 'a=b',
      'x-forwarded-for': '8.8.8.8',
      'content-encoding': 'gzip',
    };
    for (const login of Object.values(passIn)) {
      await (await post({ ...login(gate.sessionToken), ...odd, 'anthropic-beta': 'one' })).text();
    }
    expect(api.requests).toHaveLength(2);
    for (const { headers } of api.requests) {
      for (const [name, value] of Object.entries(expected)) expect(headers[name]).toBe(value);
      for (const name of Object.keys(odd)) expect(headers).not.toHaveProperty(name);
    }
  },
);

test.each([{}, { 'x-api-key': 'guess' }, { authorization: `Bearer ${key}` }])(
  'the gate rejects a call with %j',
  async (login) => {
    await open();
    expect((await post(login)).status).toBe(401);
    expect(api.requests).toEqual([]);
  },
);

test.each([
  '/v1/organizations/keys',
  '/v1/messages?beta=true&x=../../etc/passwd',
  '/v1/messages/batches',
  '/v1/messages/../models',
  '/',
])('the gate does not forward a call to %s', async (path) => {
  await open();
  expect((await post({ 'x-api-key': gate.sessionToken }, path)).status).toBe(404);
  expect(api.requests).toEqual([]);
});

test('an answer that the API breaks off is also broken off for the agent', async () => {
  await open(first([cutStream()], conversation([])));
  const response = await post({ 'x-api-key': gate.sessionToken });
  expect(response.status).toBe(200);
  await expect(response.text()).rejects.toThrow();
});

test('an API that cannot be reached is reported with its address', async () => {
  await open();
  await gate.close();
  gate = await startApiProxy({ login, baseUrl: 'http://127.0.0.1:9', meter });
  const response = await post({ 'x-api-key': gate.sessionToken });
  expect(response.status).toBe(502);
  expect(await response.text()).toContain('127.0.0.1:9 cannot be reached');
});

test.each(['sk-ant-\nsecret', 'sk-ant-…'])(
  'a key that was not pasted as a whole is the cause, not the API: %j',
  async (key) => {
    await open(undefined, { type: 'api-key', key });
    const response = await post({ 'x-api-key': gate.sessionToken });
    expect(response.status).toBe(401);
    expect(await response.text()).toContain('the key contains characters that no key has');
  },
);

test('a closed gate accepts no calls', async () => {
  await open();
  await gate.close();
  await expect(post({ 'x-api-key': gate.sessionToken })).rejects.toThrow();
  gate = await startApiProxy({ login, baseUrl: api.url, meter });
});

test('the gate reports each answer of the API to its observer', async () => {
  const seen: unknown[] = [];
  api = await new MessagesApi(first([rateLimited(77), noCredit()], conversation([turn([says('hello')])])), [
    key,
  ]).start();
  gate = await startApiProxy({
    login,
    baseUrl: api.url,
    meter,
    onResponse: ({ status, headers, errorBody }) =>
      seen.push([status, headers['retry-after'], errorBody.includes('credit balance')]),
  });
  for (let i = 0; i < 3; i++) await (await post({ 'x-api-key': gate.sessionToken })).text();
  // An error is reported at once, and again with its text.
  expect(seen).toEqual([
    [429, '77', false],
    [429, '77', false],
    [400, undefined, false],
    [400, undefined, true],
    [200, undefined, false],
  ]);
});
