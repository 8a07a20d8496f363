/** What executors report about the end of a turn. The events have the shapes of Claude Code 2.1 and Codex 0.177. */
import { describe, expect, test } from 'vitest';
import { SessionUpdateTracker } from '../../../src/agents/executors/acp/updates.ts';
import { ClaudeTranscript } from '../../../src/agents/executors/claude-code/output/transcript.ts';
import { CodexTranscript } from '../../../src/agents/executors/codex/output/transcript.ts';

describe('Claude Code', () => {
  const says = (text: string) => ({ type: 'assistant', message: { content: [{ type: 'text', text }] } });
  const stops = (stop_reason: string) => ({
    type: 'stream_event',
    event: { type: 'message_delta', delta: { stop_reason } },
  });
  const ends = (text: string) => [says(text), stops('end_turn')];
  const hook = { type: 'user', message: { content: [{ type: 'text', text: 'Stop hook feedback:\nChangelog?' }] } };
  const toolResult = (result: object) => ({ type: 'user', message: { content: [] }, tool_use_result: result });
  const usesTool = [
    { type: 'assistant', message: { content: [{ type: 'tool_use' }] } },
    stops('tool_use'),
    toolResult({}),
  ];
  const success = (result: string, more = {}) => ({
    type: 'result',
    subtype: 'success',
    is_error: false,
    result,
    ...more,
  });
  function turnOf(events: readonly (object | 'note')[]) {
    const transcript = new ClaudeTranscript('/clone');
    for (const event of events)
      if (event === 'note') transcript.turn.startAnswer();
      else transcript.push(JSON.stringify(event), 'stdout');
    return transcript.turn;
  }
  const reportOf = (events: readonly (object | 'note')[], last: string) =>
    turnOf([...events, ...ends(last), success(last)]).report;

  test.each([
    ['QUESTION: Cents?', 'No entry yet.', 'QUESTION: Cents?'],
    ['NOTHING TO DO: It exists.', 'No entry.', 'NOTHING TO DO: It exists.'],
    ['PLAN: Two parts.', 'No entry.', 'PLAN: Two parts.'],
    ['Adds b.', 'NOTHING TO DO: No entry.', 'Adds b.\n\nNo entry.'],
    ['Adds b.', 'QUESTION: Which version?', 'Adds b.\n\nQUESTION: Which version?'],
    ['REPLY 5\nRenamed.', 'Added an entry.', 'Added an entry.\n\nREPLY 5\nRenamed.'],
  ])('joins %j and, after a Stop hook, %j', (first, reply, summary) => {
    // A hook may block, give advice without an event, or wake the agent after the result.
    for (const between of [[hook], [], [success(first)], [success(first), { ...hook, isReplay: true }]])
      expect(reportOf([says('Let me look.'), ...usesTool, ...ends(first), ...between], reply)).toEqual({
        summary,
        messageBeforeLast: 'Let me look.',
      });
  });

  const halt = [...usesTool, success('', { terminal_reason: 'hook_stopped', stop_reason: 'tool_use' })];
  test.each([
    ['after a tool call', true, halt],
    ['before the first message', true, [success('Operation stopped by hook', { num_turns: 0 })]],
    ['in the work for another hook', true, [...ends('Adds b.'), hook, ...halt]],
    ['after a question', false, [...ends('QUESTION: Cents?'), hook, ...halt]],
    ['at its end', false, [...ends('Adds b.'), success('Adds b.', { terminal_reason: 'stop_hook_prevented' })]],
  ])('a turn that a hook stops %s is unfinished: %s', (_, isHalted, events) => {
    expect(turnOf(events).isHalted).toBe(isHalted);
  });

  test('does not let NOTHING TO DO discard work for a Stop hook', () => {
    const { summary } = reportOf([...ends('NOTHING TO DO: It exists.'), hook, ...usesTool], 'Fixed a test.');
    expect(summary).toBe('Fixed a test.\n\nNOTHING TO DO: It exists.');
  });

  test('does not repeat a question that a note has answered', () => {
    expect(reportOf([...ends('QUESTION: A or B?'), hook, 'note'], 'Done with A.').summary).toBe(
      'A or B?\n\nDone with A.',
    );
  });

  test("ignores a subagent's Stop hook", () => {
    const events = [...ends('QUESTION: Cents?'), hook].map((event) => ({ ...event, parent_tool_use_id: 'call' }));
    expect(reportOf(events, 'Adds b.')).toEqual({ summary: 'Adds b.' });
  });

  test('reports unfinished steps and created files', () => {
    const results = [
      { task: { id: '1', subject: 'Write it' } },
      { task: { id: '2', subject: 'Test it' } },
      { taskId: '1', statusChange: { to: 'completed' } },
      { type: 'create', filePath: '/clone/new.js' },
      { type: 'update', filePath: '/clone/old.js' },
    ];
    expect(reportOf(results.map(toolResult), 'Done.')).toEqual({
      summary: 'Done.',
      openSteps: ['Test it'],
      createdPaths: ['/clone/new.js'],
    });
  });
});

test('Codex reports running commands, unfinished steps, created files and a missing final answer', () => {
  const transcript = new CodexTranscript('/clone');
  const push = (type: string, item: object) => transcript.push(JSON.stringify({ type, item }), 'stdout');
  for (const id of ['ls', 'make']) push('item.started', { id, type: 'command_execution', command: `bash -c ${id}` });
  push('item.completed', { id: 'ls', type: 'command_execution', status: 'completed' });
  push('item.completed', { id: '1', type: 'file_change', changes: [{ path: '/clone/new.js', kind: 'add' }] });
  push('item.completed', { id: '2', type: 'agent_message', text: 'It runs.', phase: 'commentary' });
  push('item.completed', { id: '3', type: 'todo_list', items: [{ text: 'Test it', completed: false }] });
  expect(transcript.report).toEqual({
    summary: 'It runs.',
    isOnlyCommentary: true,
    runningCommands: ['make'],
    openSteps: ['Test it'],
    createdPaths: ['/clone/new.js'],
  });
});

test.each([
  ['a question', 'QUESTION: Cents?', 'QUESTION: Cents?'],
  ['a plan', 'PLAN: Use cents.', 'PLAN: Use cents.'],
  ['a reply', 'Renamed.\n\nREPLY 5\nDone.', 'Renamed.\n\nNo entry yet.\n\nREPLY 5\nDone.'],
])('what Codex says after it has ended with %s does not replace that', (_, ending, summary) => {
  const transcript = new CodexTranscript('/clone');
  for (const [text, phase] of [
    [ending, 'final_answer'],
    ['I look at the change log.', 'commentary'],
    ['No entry yet.', 'final_answer'],
  ]) {
    const item = { id: text, type: 'agent_message', text, phase };
    transcript.push(JSON.stringify({ type: 'item.completed', item }), 'stdout');
  }
  expect(transcript.report).toEqual({ summary });
});

test('an ACP agent reports its plan and the files that it edits, but not those that it reads', () => {
  const tracker = new SessionUpdateTracker(() => {});
  tracker.handle({ sessionUpdate: 'plan', entries: [{ content: 'Test it', status: 'pending', priority: 'low' }] });
  for (const kind of ['edit', 'read'] as const) {
    tracker.handle({ sessionUpdate: 'tool_call', toolCallId: kind, title: kind, kind });
    tracker.handle({
      sessionUpdate: 'tool_call_update',
      toolCallId: kind,
      status: 'completed',
      locations: [{ path: `${kind}.js` }],
    });
  }
  expect([tracker.openSteps, [...tracker.editedPaths]]).toEqual([['Test it'], ['edit.js']]);
});
