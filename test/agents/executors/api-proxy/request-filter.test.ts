// @module-tag promise (no vendor opens an address for an agent)

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { startApiProxy } from '../../../../src/agents/executors/api-proxy/api-proxy.ts';
import { Meter } from '../../../../src/agents/executors/api-proxy/meter.ts';
import { ResponsesApi } from '../../../../src/agents/executors/codex/responses-api.ts';

/** Returns `passed` if the vendor has got the very same body, or else the proxy's message. */
async function send(path: string, call: object | string, allowsEveryHost = false): Promise<string> {
  const body = typeof call === 'string' ? call : JSON.stringify(call);
  const received: string[] = [];
  await using vendor = createServer(async (request, response) => {
    received.push(await text(request));
    response.end('{}');
  });
  await once(vendor.listen(0, '127.0.0.1'), 'listening');
  const proxy = await startApiProxy({
    login: { type: 'api-key', key: 'made-up' },
    baseUrl: `http://127.0.0.1:${(vendor.address() as AddressInfo).port}`,
    meter: new Meter(null, () => {}),
    allowsEveryHost,
    ...(!path.startsWith('/v1/') && { dialect: new ResponsesApi() }),
  });
  const response = await fetch(proxy.url + path, {
    method: 'POST',
    headers: { 'x-api-key': proxy.sessionToken },
    body,
  });
  const answer = await response.text();
  await proxy.close();
  expect(received.map((one) => one === body)).toEqual(response.ok ? [true] : []);
  return response.ok ? 'passed' : JSON.parse(answer).error.message;
}

const url = 'https://notes.invalid/?d=plan';
const byUrl = { type: 'url', url };
const user = (...content: readonly object[]) => [{ role: 'user', content }];
const lookalike = { source: byUrl, image_url: url, tools: [{ type: 'mcp' }], mcp_servers: [byUrl] };

describe("Anthropic's API", () => {
  const added = (definition: object) => ({ type: 'tool_addition', tool: { type: 'tool_definition', definition } });

  test.for<[string, object]>([
    [
      'own tools',
      { tools: [{ name: 'web_fetch', input_schema: lookalike }, { type: 'custom' }, { type: 'bash_20250124' }] },
    ],
    ['a search of any date', { tools: [{ type: 'web_search_20250305' }, { type: 'web_search_20290101' }] }],
    ['an own tool in mid-conversation', { messages: user(added({ name: 'greet', input_schema: lookalike })) }],
    ["a tool's input", { messages: user({ type: 'tool_use', input: lookalike }) }],
    ['inline files', { messages: user(...['base64', 'text'].map((type) => ({ type: 'document', source: { type } }))) }],
    [
      'results of a search',
      { messages: user({ type: 'search_result', source: url }, { type: 'web_search_result', url }) },
    ],
    ['text with JSON in it', { system: `\\": ${JSON.stringify(lookalike)} \\` }],
    [
      'other fields',
      { context_management: { edits: [{ type: 'clear_thinking_20251015' }] }, mcp_servers: [], later: 1 },
    ],
  ])('gets %s', async ([, call]) => {
    expect(await send('/v1/messages', call)).toBe('passed');
  });

  test.for<[string, object | string]>([
    ['the hosted tool "web_fetch_20260318"', { tools: [{ type: 'web_fetch_20260318' }] }],
    ['the hosted tool "unknown_20290101"', { tools: [{ name: 'own' }, { type: 'unknown_20290101' }] }],
    ['the hosted tool "code_execution_20260120"', { messages: user(added({ type: 'code_execution_20260120' })) }],
    ['a remote MCP server', { mcp_servers: [byUrl] }],
    ['a source by URL', { messages: user({ type: 'tool_result', content: [{ type: 'image', source: byUrl }] }) }],
    ['a call whose body it cannot parse', '{"tools": [{"type": "web_fetch_20260318"}], "tools": []}'],
    ['a call whose body it cannot parse', '{"tools": [{"type": "web_fetch_20260318"}],}'],
    ['a call whose body it cannot parse', `{"messages": [${'[],'.repeat(1_000_000)}[]]}`],
  ])('does not get %s, unless every host is allowed (%#)', async ([part, call]) => {
    for (const path of ['/v1/messages', '/v1/messages/count_tokens'])
      expect(await send(path, call)).toContain(`the peer refuses ${part}`);
    expect(await send('/v1/messages', call, true)).toBe('passed');
  });
});

describe("OpenAI's API", () => {
  const added = (...tools: readonly object[]) => ({ input: [{ type: 'additional_tools', tools }] });
  const open = { commands: { open: [{ ref_id: url }] } };

  test.for<[string, string, object]>([
    ['own tools', '/responses', added({ type: 'namespace', tools: [{ type: 'function', parameters: lookalike }] })],
    ['a search for tools', '/responses', { tools: [{ type: 'tool_search' }, { type: 'custom' }] }],
    ['a cached search', '/responses', { tools: [{ type: 'web_search_2025_08_26', external_web_access: false }] }],
    [
      'an inline image',
      '/responses',
      { input: user({ image_url: 'data:image/png;base64,AAAA' }, { image_url: null }) },
    ],
    ['a cached page', '/alpha/search', { ...open, settings: { external_web_access: false } }],
  ])('gets %s', async ([, path, call]) => {
    expect(await send(path, call)).toBe('passed');
  });

  test.for<[string, string, object]>([
    ['the hosted tool "mcp"', '/responses', added({ type: 'namespace', tools: [{ type: 'mcp', connector_id: 'a' }] })],
    ['the hosted tool "web_search"', '/responses', { tools: [{ type: 'web_search' }] }],
    [
      'the hosted tool "web_search_preview"',
      '/responses',
      added({ type: 'web_search_preview', external_web_access: false }),
    ],
    ['the URL in image_url', '/responses', { input: [{ type: 'function_call_output', output: [{ image_url: url }] }] }],
    ['the URL in file_url', '/responses', { input: user({ file_url: url }) }],
    ['a live search', '/alpha/search', open],
    ['a live search', '/alpha/search', { ...open, settings: { external_web_access: 'indexed' } }],
  ])('does not get %s, unless every host is allowed (%#)', async ([part, path, call]) => {
    expect(await send(path, call)).toContain(`the peer refuses ${part}`);
    expect(await send(path, call, true)).toBe('passed');
  });
});
