import { firstLine, oneLine } from '../../../../base/lines.ts';
import { formatEditLines, formatResultLines, shortPath } from '../../cli/output.ts';

const maxDetailLength = 200;

/** Input fields that describe a tool call. The first one present is used. */
const descriptiveFields = [
  'file_path',
  'notebook_path',
  'path',
  'command',
  'url',
  'query',
  'pattern',
  'description',
  'skill',
];
const pathFields = new Set(['file_path', 'notebook_path', 'path']);

/**
 * Describes a tool call in a few words, such as its file or command. Returns an empty string if no field describes it.
 */
export function describeInput(input: Readonly<Record<string, unknown>>, cwd: string): string {
  const name = descriptiveFields.find((field) => typeof input[field] === 'string');
  if (name === undefined) return '';
  const value = String(input[name]).trim();
  return pathFields.has(name) ? oneLine(shortPath(value, cwd), maxDetailLength) : firstLine(value, maxDetailLength);
}

/**
 * Returns the details that `describeInput` omits: the lines written to a file, or the remaining lines of a multi-line
 * command.
 */
export function formatInputDetails(input: Readonly<Record<string, unknown>>): readonly string[] {
  const { command, file_path: file, old_string: oldText, new_string: newText, content } = input;
  if (typeof oldText === 'string' && typeof newText === 'string') return formatEditLines(oldText, newText);
  if (typeof file === 'string' && typeof content === 'string') return formatEditLines('', content);
  const [, ...remainingLines] = typeof command === 'string' ? command.trim().split('\n') : [];
  return remainingLines.length === 0 ? [] : formatResultLines(remainingLines.map((line) => `| ${line}`).join('\n'));
}
