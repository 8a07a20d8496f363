import { afterEach, describe, expect, test } from 'vitest';
import { startApiProxy } from '../../../../src/agents/executors/api-proxy/api-proxy.ts';
import { Meter } from '../../../../src/agents/executors/api-proxy/meter.ts';
import { detectRefusal, RefusalTracker } from '../../../../src/agents/executors/api-proxy/refusals.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { type LocalServer, listenLocally } from '../../../support/git/git-server.ts';

const now = wallMs(Date.parse('2026-11-30T12:00:00Z'));
const nextMonth = wallMs(Date.parse('2026-12-01T00:00:00Z'));
const regain = 'You will regain access on 2026-12-01 at 00:00 UTC.';
const error = (message: string, type = 'invalid_request_error') =>
  JSON.stringify({ type: 'error', error: { type, message }, request_id: 'req_1' });
const said = (message: string, status = 400) => detectRefusal({ status, headers: {}, errorBody: error(message) }, now);

describe('a refusal of this PC by the API is recognized', () => {
  test.each([
    ['Your credit balance is too low to access the Anthropic API.', null],
    [
      'Your credit balance is too low to access the Anthropic API. Please go to Plans & Billing to upgrade or purchase credits.',
      null,
    ],
    [
      'Your credit balance is too low to access the Claude API. Please go to Plans & Billing to upgrade or purchase credits.',
      null,
    ],
    ["You're out of extra usage. Add more at claude.ai/settings/usage and keep going.", null],
    [`You have reached your specified API usage limits. ${regain}`, nextMonth],
    [`You have reached your specified workspace API usage limits. ${regain}`, nextMonth],
  ])('by the message: %s', (message, until) => {
    expect(said(message)).toEqual({ resetsAt: until });
  });

  test('but an end in the distant future is ignored', () => {
    for (const day of ['2099-12-31', '2026-99-99']) {
      expect(said(`You have reached your specified API usage limits. ${regain.replace('2026-12-01', day)}`)).toEqual({
        resetsAt: null,
      });
    }
    const headers = {
      'anthropic-ratelimit-unified-status': 'rejected',
      'anthropic-ratelimit-unified-reset': '4102444800',
    };
    expect(detectRefusal({ status: 429, headers, errorBody: '' }, now)).toEqual({ resetsAt: null });
  });

  test('by some status codes alone, and by 403 only if the API itself sent it', () => {
    for (const status of [401, 402, 429]) expect(said('no', status)).toEqual({ resetsAt: null });
    expect(said('no', 403)).toEqual({ resetsAt: null });
    expect(
      detectRefusal({ status: 403, headers: {}, errorBody: '<html>Sorry, you have been blocked</html>' }, now),
    ).toBeNull();
  });
});

test.each([400, 403, 429])('a spending limit with the status %i is a wait of at most an hour', (status) => {
  const day = new Date(Date.now() + 9 * 86_400_000).toISOString().slice(0, 10);
  const message = `You have reached your specified API usage limits. ${regain.replace('2026-12-01', day)}`;
  const refusals = new RefusalTracker();
  refusals.onResponse({ status, headers: {}, errorBody: error(message) });
  expect(refusals.signal.aborted).toBe(true);
  expect(refusals.adjustOutcome({ type: 'interrupted' })).toEqual({
    type: 'quota',
    until: expect.toSatisfy((until: number) => until <= Date.now() + 3_600_000),
    why: { code: 'usage-limit', said: message },
  });
});

describe('an error is not taken for a refusal', () => {
  test.each([
    `usage limits. ${regain}: Extra inputs are not permitted`,
    `You have reached your specified API usage limits. ${regain}: Extra inputs are not permitted`,
    `metadata: You have reached your specified API usage limits. ${regain}`,
    `You have reached your specified API usage limits\n. ${regain}`,
    'Your credit balance is too low: Extra inputs are not permitted',
  ])('if it quotes the agent: %s', (message) => {
    expect(said(message)).toBeNull();
  });

  test('if it is not in the format of the API', () => {
    const text = `You have reached your specified API usage limits. ${regain}`;
    expect(detectRefusal({ status: 400, headers: {}, errorBody: text }, now)).toBeNull();
  });
});

test('a key that was not pasted as a whole is one that the API refuses', async () => {
  const refusals = new RefusalTracker();
  const login = { type: 'api-key', key: 'sk-ant-…' } as const;
  const meter = new Meter(5, () => {});
  const gate = await startApiProxy({ login, baseUrl: 'http://127.0.0.1:9', meter, onResponse: refusals.onResponse });
  const headers = { 'x-api-key': gate.sessionToken };
  await (await fetch(`${gate.url}/v1/messages`, { method: 'POST', headers, body: '{}' })).text();
  await gate.close();
  const why = { code: 'login-rejected', login: 'api-key', said: 'the key contains …' } as const;
  expect(refusals.adjustOutcome({ type: 'quota', until: null, why })).toEqual({ type: 'quota', until: null, why });
});

describe('a run that fails while the API is out of service', () => {
  const failed = { type: 'failed', reason: 'tried 6 times' } as const;
  const outcomeOf = (...statuses: readonly number[]) => {
    const refusals = new RefusalTracker();
    for (const status of statuses) refusals.onResponse({ status, headers: {}, errorBody: '' });
    return refusals.adjustOutcome(failed);
  };

  test.each([502, 503, 529])('does not count, with the status %i', (status) => {
    const why = { code: 'api-down', said: 'tried 6 times' };
    expect(outcomeOf(200, status)).toEqual({ type: 'quota', until: null, why });
  });

  test.each([500, 504])('leaves it to the core whether the task has caused the status %i', (status) => {
    expect(outcomeOf(200, status)).toMatchObject({ type: 'quota', why: { code: 'api-down' }, mayBeTaskFault: true });
  });

  test('counts if the API has answered since, or has rejected the request', () => {
    for (const statuses of [[529, 200], [500, 200], [400], []]) expect(outcomeOf(...statuses)).toEqual(failed);
  });
});

describe('an agent cannot stop its PC from taking tasks', () => {
  const good = 'sk-ant-good';
  const why = { code: 'login-rejected', login: 'api-key', said: 'the API key was rejected' } as const;
  const quota = { type: 'quota', until: null, why } as const;
  let api: LocalServer;
  afterEach(() => api.close());

  /** Like the real API, it accepts a key only in its own header, and quotes the name of an unknown parameter. */
  async function outcomeAfter(headers: (pass: string) => Record<string, string>, body: object) {
    api = await listenLocally(async (request, response) => {
      const chunks: Buffer[] = [];
      for await (const chunk of request) chunks.push(chunk as Buffer);
      const answer = (status: number, message: string): void => {
        response.writeHead(status, { 'content-type': 'application/json' });
        response.end(error(message));
      };
      if (request.headers['x-api-key'] !== good) return answer(401, 'invalid bearer token');
      if (request.headers.origin !== undefined) return answer(401, 'CORS requests are not allowed');
      const [odd] = Object.keys(JSON.parse(Buffer.concat(chunks).toString())).filter((one) => one !== 'model');
      answer(odd === undefined ? 500 : 400, `${odd}: Extra inputs are not permitted`);
    });
    const refusals = new RefusalTracker();
    const meter = new Meter(5, () => {});
    const login = { type: 'api-key', key: good } as const;
    const gate = await startApiProxy({ login, baseUrl: api.origin, meter, onResponse: refusals.onResponse });
    const init = { method: 'POST', headers: headers(gate.sessionToken), body: JSON.stringify(body) };
    await (await fetch(`${gate.url}/v1/messages`, init)).text();
    await gate.close();
    return refusals.adjustOutcome(quota);
  }

  test('for good when it makes the API hang up', async () => {
    api = await listenLocally(async (request) => void request.socket.destroy());
    const refusals = new RefusalTracker();
    const login = { type: 'api-key', key: good } as const;
    const gate = await startApiProxy({
      login,
      baseUrl: api.origin,
      meter: new Meter(5, () => {}),
      onResponse: refusals.onResponse,
    });
    await fetch(`${gate.url}/v1/messages`, { method: 'POST', headers: { 'x-api-key': gate.sessionToken }, body: '{}' });
    await gate.close();
    expect(refusals.adjustOutcome({ type: 'failed', reason: 'no' })).toMatchObject({ mayBeTaskFault: true });
  });

  test.each([
    ['sends its pass in another header', (pass: string) => ({ authorization: `Bearer ${pass}` }), {}],
    ['sends the header of a web page', (pass: string) => ({ 'x-api-key': pass, origin: 'https://a.example' }), {}],
    [
      'has its own words quoted in an error',
      (pass: string) => ({ 'x-api-key': pass }),
      { [`usage limits. ${regain}`]: 1 },
    ],
  ])('when it %s', async (_, headers, more) => {
    expect(await outcomeAfter(headers, { model: 'm', ...more })).toMatchObject({ type: 'failed' });
  });
});
