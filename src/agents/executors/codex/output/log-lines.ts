import { formatResultLines, shortPath } from '../../cli/output.ts';
import type { CodexEvent, CodexItem } from './events.ts';

/** Formats an event for the attempt's log: the model's text, each command with its output, and each changed file. */
export function formatCodexEvent(event: CodexEvent, cwd: string): readonly string[] {
  switch (event.type) {
    case 'thread.started':
      return [`session ${event.thread_id}`];
    case 'turn.completed':
      return [];
    case 'turn.failed':
      return event.error.message.split('\n');
    case 'error':
      return [event.message];
    case 'item.started':
      return event.item.type === 'command_execution' ? [`> ${describeItem(event.item, cwd)}`] : [];
    case 'item.completed':
      return formatCompletedItem(event.item, cwd);
  }
}

function formatCompletedItem(item: CodexItem, cwd: string): readonly string[] {
  switch (item.type) {
    case 'agent_message':
      return (item.text ?? '').split('\n');
    case 'reasoning':
      return [];
    case 'error':
      return [item.message ?? ''];
    case 'command_execution':
      return [
        ...formatResultLines(item.aggregated_output ?? ''),
        ...(item.exit_code ? [`  (exit code ${item.exit_code})`] : []),
      ];
    default:
      return [`> ${describeItem(item, cwd)}`];
  }
}

/** Describes a tool call by its command, files or query. */
export function describeItem(item: CodexItem, cwd: string): string {
  switch (item.type) {
    case 'command_execution':
      return unwrapShellCommand(item.command ?? '');
    case 'file_change':
      return (item.changes ?? []).map(({ path, kind }) => `${kind} ${shortPath(path, cwd)}`).join(', ');
    case 'mcp_tool_call':
      return `${item.server ?? ''} ${typeof item.tool === 'string' ? item.tool : ''}`.trim();
    case 'web_search':
      return `search ${item.query ?? ''}`.trim();
    default:
      return '';
  }
}

/** Strips the shell wrapper that the CLI reports: `/bin/bash -lc 'npm test'` becomes `npm test`. */
function unwrapShellCommand(command: string): string {
  const [, quoted, unquoted] = /^\S*sh -l?c (?:'((?:[^']|'"'"')*)'|(\S+))$/s.exec(command) ?? [];
  return quoted?.replaceAll(`'"'"'`, "'") ?? unquoted ?? command;
}
