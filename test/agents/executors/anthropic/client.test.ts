import { afterEach, expect, test, vi } from 'vitest';
import { createClient } from '../../../../src/agents/executors/anthropic/client.ts';
import { eventsOf, messageOf, sse } from '../../../support/messages-api/events.ts';
import { says, turn } from '../../../support/messages-api/script.ts';

afterEach(() => vi.useRealTimers());

test('a slow model may be silent for an hour in the middle of its reply', async () => {
  vi.useFakeTimers();
  const hourMs = 60 * 60_000;
  const [start = '', ...rest] = eventsOf(messageOf(turn([says('At last.')]), 'local')).map(sse);
  async function* reply() {
    yield Buffer.from(start);
    await new Promise((resolve) => setTimeout(resolve, hourMs));
    yield Buffer.from(rest.join(''));
  }
  const client = createClient({ baseUrl: 'http://127.0.0.1', pass: 'a pass' }).withOptions({
    fetch: async () => new Response(reply(), { headers: { 'content-type': 'text/event-stream' } }),
  });
  const stream = client.beta.messages.stream({ model: 'local', max_tokens: 10, messages: [] });
  await stream.emitted('streamEvent');
  const [text] = await Promise.all([stream.finalText(), vi.advanceTimersByTimeAsync(2 * hourMs)]);
  expect(text).toBe('At last.');
});
