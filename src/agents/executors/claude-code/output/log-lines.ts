import { formatResultLines } from '../../cli/output.ts';
import type { ClaudeEvent, ContentBlock } from './events.ts';
import { describeInput, formatInputDetails } from './tool-uses.ts';

/** Formats an event for the attempt's log: the model's text, each tool call and its result. */
export function formatClaudeEvent(event: ClaudeEvent, cwd: string): readonly string[] {
  switch (event.type) {
    case 'assistant':
      return event.message.content.flatMap((block) => formatAssistantBlock(block, cwd));
    case 'user':
      return typeof event.message.content === 'string' ? [] : event.message.content.flatMap(formatToolResult);
    case 'system':
      return event.subtype === 'init' ? [`session ${event.session_id ?? '?'} (${event.model ?? 'some model'})`] : [];
    case 'result':
      return event.is_error ? [...event.errors, event.result ?? ''].flatMap((text) => text.split('\n')) : [];
    case 'control_request':
    case 'stream_event':
    case 'rate_limit_event':
      return [];
  }
}

function formatAssistantBlock(
  { type, text = '', thinking, name, input = {} }: ContentBlock,
  cwd: string,
): readonly string[] {
  if (type === 'text') return text.split('\n');
  if (thinking) return thinking.trim().split('\n');
  return type === 'tool_use' && name !== undefined
    ? [`> ${name} ${describeInput(input, cwd)}`.trimEnd(), ...formatInputDetails(input)]
    : [];
}

const formatToolResult = ({ type, content }: ContentBlock): readonly string[] =>
  type === 'tool_result' ? formatResultLines(textOf(content)) : [];

/** Extracts the text of a tool result, which is a string or an array of blocks. */
function textOf(content: unknown): string {
  if (typeof content === 'string') return content;
  if (!Array.isArray(content)) return '';
  return content
    .map((block: unknown) =>
      typeof block === 'object' && block !== null && 'text' in block && typeof block.text === 'string'
        ? block.text
        : '',
    )
    .join('\n');
}
