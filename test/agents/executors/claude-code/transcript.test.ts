import { describe, expect, test, vi } from 'vitest';
import { ClaudeTranscript } from '../../../../src/agents/executors/claude-code/output/transcript.ts';
import { maxLineLength } from '../../../../src/base/lines.ts';
import { hear, ofType, recorded } from './support.ts';

describe('a transcript of the real CLI gives', () => {
  test('a line of progress for each step', () => {
    const { events } = hear(recorded('finished'));
    expect(ofType(events, 'progress').map(({ text }) => text)).toEqual([
      'I shall write it.',
      'Write b.txt',
      'Bash cat b.txt',
      'All done.',
    ]);
  });

  test.each([
    ['denied', 'make forbidden.txt'],
    ['no-such-tool', 'touch forbidden.txt'],
  ])('each denied tool call once (%s)', (name, detail) => {
    expect(ofType(hear(recorded(name)).events, 'denied')).toEqual([{ type: 'denied', tool: 'Bash', detail }]);
  });

  test('a line of progress for a retry', () => {
    const progress = ofType(hear(recorded('overloaded')).events, 'progress');
    expect(progress[0]).toMatchObject({ text: 'the API answers 529; try 1 of 1' });
  });

  test('a readable log', () => {
    const lines = ofType(hear(recorded('finished')).events, 'output').map(({ line }) => line);
    expect(lines).toMatchInlineSnapshot(`
      [
        "session ? (claude-haiku-5-5)",
        "I shall write it.",
        "> Write b.txt",
        "  + b",
        "  File created successfully at: /clone/b.txt (file state is current in your context — no need to Read it back)",
        "> Bash cat b.txt",
        "  b",
        "All done.",
        "Two files were written.",
      ]
    `);
  });

  test('the results of tools, shortened if they are long', () => {
    const content = [{ type: 'text', text: Array.from({ length: 50 }, (_, i) => `line ${i}`).join('\n') }];
    const user = { type: 'user', message: { content: [{ type: 'tool_result', tool_use_id: 'a', content }] } };
    const lines = ofType(hear([JSON.stringify(user)]).events, 'output').map(({ line }) => line);
    expect([lines[0], ...lines.slice(39)]).toEqual(['  line 0', '  line 39', '  (10 more lines)']);
  });

  test('unknown events as they are', () => {
    const line = '{"type":"of next year"}';
    expect(hear([line]).events).toEqual([{ type: 'output', line }]);
  });
});

describe('a line counts as progress', () => {
  const isProgress = (...lines: readonly string[]): boolean => hear(lines).transcript.madeProgress;

  test('if it comes from the model or its tools', () => {
    for (const line of recorded('finished')) expect(isProgress(line)).toBe(!line.includes('"type":"system"'));
  });

  test.each([
    '{"type":"tool_progress","tool_use_id":"t-heartbeat-0","tool_name":"Bash","elapsed_time_seconds":30,"heartbeat":true}',
    '{"type":"system","subtype":"api_retry","attempt":1,"max_retries":10,"retry_delay_ms":500,"error_status":529}',
    '{"type":"system","subtype":"status","status":"requesting"}',
    '{"type":"rate_limit_event","rate_limit_info":{"status":"allowed"}}',
    '{"type":"of next year"}',
    'not an event',
    '{"type":"assistant","message":"of another shape"}',
  ])('but not if it is %s', (line) => {
    expect(isProgress(line)).toBe(false);
  });

  test('but not if it comes on stderr', () => {
    const transcript = new ClaudeTranscript('/clone');
    expect(transcript.push('a warning', 'stderr')).toEqual([{ type: 'output', line: 'a warning' }]);
    expect(transcript.madeProgress).toBe(false);
  });
});

describe('a line that the CLI prints in pieces', () => {
  const long = 'x'.repeat(3 * maxLineLength);
  const line = JSON.stringify({ type: 'result', subtype: 'success', is_error: false, result: `${long}}` });
  const pieces = (length: number): readonly string[] =>
    Array.from({ length: Math.ceil(line.length / length) }, (_, i) => line.slice(i * length, (i + 1) * length));

  test.each([maxLineLength + 1, maxLineLength + 40_000, line.length])('of %i characters is put together', (length) => {
    const { transcript } = hear(pieces(length));
    expect(transcript.result?.result).toBe(`${long}}`);
  });

  test('ends at its last brace, whatever braces its strings contain', () => {
    const odd = { result: `${'\\"}{'.repeat(maxLineLength)}`, errors: ['}', '"{'] };
    const text = JSON.stringify({ type: 'result', subtype: 'success', is_error: false, ...odd });
    for (const length of [
      maxLineLength + 1,
      maxLineLength + 2,
      maxLineLength + 3,
      maxLineLength + 4,
      maxLineLength + 5,
    ]) {
      const cut = Array.from({ length: Math.ceil(text.length / length) }, (_, i) =>
        text.slice(i * length, (i + 1) * length),
      );
      // Also where the last piece is as long as one that goes on.
      expect(hear([...cut, ...recorded('finished').slice(0, 3)]).transcript.result?.errors).toEqual(odd.errors);
    }
  });

  test('is parsed only once, even if each piece ends with a brace', () => {
    const parse = vi.spyOn(JSON, 'parse');
    hear(['{"a":"', ...Array.from({ length: 200 }, () => '}')].map((end) => end.padStart(maxLineLength + 1, '{')));
    expect(parse.mock.calls.length).toBeLessThanOrEqual(1);
    parse.mockRestore();
  });

  test('and does not finish is dropped, and the next lines are read', () => {
    const { transcript } = hear([`{${'x'.repeat(maxLineLength)}`, 'y', ...recorded('finished')]);
    expect(transcript.result?.is_error).toBe(false);
  });

  test('without an end is given up, and the next lines are read', () => {
    const endless = Array.from({ length: 300 }, () => `{${'x'.repeat(maxLineLength)}`);
    expect(hear(endless).transcript.result).toBeNull();
    expect(hear([...endless, 'y', ...recorded('finished')]).transcript.result?.is_error).toBe(false);
  });
});

test('narration in a thinking block is logged and shown, and hidden reasoning is not', () => {
  const content = ['', 'Found it.\nNow the test.'].map((thinking) => ({ type: 'thinking', thinking, signature: 'x' }));
  expect(
    new ClaudeTranscript('/clone').push(JSON.stringify({ type: 'assistant', message: { content } }), 'stdout'),
  ).toEqual([
    { type: 'output', line: 'Found it.' },
    { type: 'output', line: 'Now the test.' },
    { type: 'progress', text: 'Found it.' },
  ]);
});
