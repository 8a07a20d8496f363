import { describe, expect, test } from 'vitest';
import { ClaudeTranscript } from '../../../../src/agents/executors/claude-code/output/transcript.ts';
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

test('the pieces of a line that is too long for an event are logged, and the next lines are read', () => {
  const { events, transcript } = hear(['{"type":"user","message":"xx', 'xx"}', ...recorded('finished')]);
  expect(events[0]).toEqual({ type: 'output', line: '{"type":"user","message":"xx' });
  expect(transcript.result?.is_error).toBe(false);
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
