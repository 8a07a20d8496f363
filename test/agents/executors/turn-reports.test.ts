/** What executors report about the end of a turn. The events have the shapes of Claude Code 2.1 and Codex 0.177. */
import { describe, expect, test } from 'vitest';
import { SessionUpdateTracker } from '../../../src/agents/executors/acp/updates.ts';
import { ClaudeTranscript } from '../../../src/agents/executors/claude-code/output/transcript.ts';
import { CodexTranscript } from '../../../src/agents/executors/codex/output/transcript.ts';

describe('Claude Code', () => {
  const says = (text: string) => ({ type: 'assistant', message: { content: [{ type: 'text', text }] } });
  const hook = { type: 'user', message: { content: [{ type: 'text', text: 'Stop hook feedback:\nChangelog?' }] } };
  const toolResult = (result: object) => ({ type: 'user', message: { content: [] }, tool_use_result: result });
  function reportOf(events: readonly object[], result: string) {
    const transcript = new ClaudeTranscript('/clone');
    for (const event of [...events, says(result), { type: 'result', subtype: 'success', is_error: false, result }])
      transcript.push(JSON.stringify(event), 'stdout');
    return transcript.turn.report;
  }

  test.each([
    ['QUESTION: Cents?', 'No entry yet.', 'QUESTION: Cents?'],
    ['NOTHING TO DO: It exists.', 'No entry.', 'NOTHING TO DO: It exists.'],
    ['PLAN: Two parts.', 'No entry.', 'PLAN: Two parts.'],
    ['Adds b.', 'NOTHING TO DO: No entry.', 'Adds b.\n\nNo entry.'],
    ['Adds b.', 'QUESTION: Which version?', 'Adds b.\n\nQUESTION: Which version?'],
    ['REPLY 5\nRenamed.', 'Added an entry.', 'Added an entry.\n\nREPLY 5\nRenamed.'],
  ])('joins %j and, after a Stop hook, %j', (first, reply, summary) => {
    expect(reportOf([says('Let me look.'), toolResult({}), says(first), hook], reply)).toEqual({ summary });
  });

  test('does not let NOTHING TO DO discard work for a Stop hook', () => {
    const { summary } = reportOf([says('NOTHING TO DO: It exists.'), hook, toolResult({})], 'Fixed a test.');
    expect(summary).toBe('Fixed a test.\n\nNOTHING TO DO: It exists.');
  });

  test('does not repeat a question that a note has answered', () => {
    const note = { type: 'user', message: { content: 'A.' }, isReplay: true };
    expect(reportOf([says('QUESTION: A or B?'), hook, note], 'Done with A.').summary).toBe('A or B?\n\nDone with A.');
  });

  test("ignores a subagent's Stop hook", () => {
    const events = [says('QUESTION: Cents?'), hook].map((event) => ({ ...event, parent_tool_use_id: 'call' }));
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
