import { expect, test } from 'vitest';
import { CodexTranscript } from '../../../../src/agents/executors/codex/output/transcript.ts';
import { recorded } from './support.ts';

function hear(lines: readonly string[]) {
  const transcript = new CodexTranscript('/clone');
  const events = lines.flatMap((line) => transcript.push(line, 'stdout'));
  const texts = (type: 'progress' | 'output') =>
    events.flatMap((event) =>
      event.type === type ? [event.type === 'progress' ? event.text : (event as { line: string }).line] : [],
    );
  return { transcript, events, progress: texts('progress'), log: texts('output') };
}

test('a finished turn has a last message, and its log reads like a terminal', () => {
  const { transcript, progress, log } = hear(recorded('finished'));
  expect(transcript).toMatchObject({ turnEnd: { type: 'completed' }, hasStarted: true });
  expect(transcript.report).toEqual({ summary: 'all done', messageBeforeLast: 'I shall look.' });
  expect(progress).toEqual(['I shall look.', 'echo b > b.txt; ls; exit 3', 'all done']);
  expect(log).toEqual([
    expect.stringMatching(/^session [0-9a-f-]{36}$/),
    'I shall look.',
    '> echo b > b.txt; ls; exit 3',
    '  b.txt',
    '  (exit code 3)',
    'all done',
  ]);
});

test('further tries to reach the API are shown, but are no progress', () => {
  const { transcript, progress } = hear(recorded('rejected'));
  expect(transcript.turnEnd).toEqual({ type: 'failed', message: expect.stringContaining('401 Unauthorized') });
  expect(progress[0]).toMatch(/^Reconnecting/);
  const [retry = ''] = recorded('rejected').filter((line) => line.includes('Reconnecting'));
  transcript.push(retry, 'stdout');
  expect(transcript.madeProgress).toBe(false);
});

test.each([
  ['file_change', { changes: [{ path: '/clone/src/a.ts', kind: 'update' }] }, 'update src/a.ts'],
  ['web_search', { query: 'how to' }, 'search how to'],
  ['mcp_tool_call', { server: 'docs', tool: 'read' }, 'docs read'],
  ['command_execution', { command: `/bin/bash -lc 'echo '"'"'a b'"'"''` }, `echo 'a b'`],
])('%s is told in a few words', (type, fields, expected) => {
  const line = JSON.stringify({ type: 'item.started', item: { id: '1', type, status: 'in_progress', ...fields } });
  expect(hear([line]).progress).toEqual([expected]);
});

test('a command that the CLI has declined is reported', () => {
  const item = { id: '1', type: 'command_execution', command: 'rm -rf /', status: 'declined' };
  expect(hear([JSON.stringify({ type: 'item.completed', item })]).events).toContainEqual({
    type: 'denied',
    tool: 'command_execution',
    detail: 'rm -rf /',
  });
});

test('anything else on standard output goes to the log', () => {
  expect(hear(['a warning', '{"type":"unknown.event"}']).log).toEqual(['a warning']);
});
