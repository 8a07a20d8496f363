import { expect, test } from 'vitest';
import { SubagentCalls } from '../../../../src/agents/executors/claude-code/output/subagent-calls.ts';
import { ClaudeTranscript } from '../../../../src/agents/executors/claude-code/output/transcript.ts';

const message = (subagent: string | null, id: number, type = 'tool_use', more: object = {}): string =>
  JSON.stringify({
    type: 'assistant',
    parent_tool_use_id: subagent,
    message: { id: `msg_${id}`, content: [{ type, name: 'Glob', text: 'Hello' }] },
    ...more,
  });
const calls = (subagent: string | null, count: number) =>
  Array.from({ length: count }, (_, id) => message(subagent, id));
const team = (size: number, count: number) => Array.from({ length: size }, (_, n) => calls(`s${n}`, count)).flat();

test.each([
  ['299 calls of one subagent', calls('a', 299), null],
  ['300 calls of one subagent', calls('a', 300), 'a subagent was not done after 300 model calls'],
  ['a subagent that ends with its 300th call', [...calls('a', 299), message('a', 299, 'text')], null],
  ['several tools in each of 200 calls', calls('a', 200).flatMap((line) => [line, line]), null],
  ['the calls of the main agent', calls(null, 1_500), null],
  ['1,499 calls in total', team(10, 150).slice(1), null],
  ['1,500 calls in total', team(10, 150), 'the subagents were not done after 1500 model calls in total'],
])('%s', (_, lines, reason) => {
  const subagentCalls = new SubagentCalls(300);
  const transcript = new ClaudeTranscript('/clone', { subagentCalls });
  for (const line of lines) transcript.push(line, 'stdout');
  expect(subagentCalls.stopReason).toBe(reason);
});

test("a subagent's text and API errors are not taken for the main agent's", () => {
  const transcript = new ClaudeTranscript('/clone');
  expect(transcript.push(message('a', 1, 'text', { error: 'rate_limit' }), 'stdout')).toEqual([]);
  expect(transcript.apiError).toBeNull();
});
