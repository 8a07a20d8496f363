import { firstLine, oneLine } from '../../../base/lines.ts';
import { editLines, resultLines, shortPath } from '../cli/output.ts';

const maxDetail = 200;

/** Input fields that describe a tool call. The first one present is used. */
const telling = ['file_path', 'notebook_path', 'path', 'command', 'url', 'query', 'pattern', 'description', 'skill'];
const paths = new Set(['file_path', 'notebook_path', 'path']);

/** Describes a tool call in a few words, such as its file or command. Empty if no field describes it. */
export function describeInput(input: Readonly<Record<string, unknown>>, cwd: string): string {
  const name = telling.find((field) => typeof input[field] === 'string');
  if (name === undefined) return '';
  const value = String(input[name]).trim();
  return paths.has(name) ? oneLine(shortPath(value, cwd), maxDetail) : firstLine(value, maxDetail);
}

/** What `describeInput` leaves out: the lines that a call writes into a file, or the rest of a long command. */
export function changedLines(input: Readonly<Record<string, unknown>>): readonly string[] {
  const { command, file_path: file, old_string: before, new_string: after, content } = input;
  if (typeof before === 'string' && typeof after === 'string') return editLines(before, after);
  if (typeof file === 'string' && typeof content === 'string') return editLines('', content);
  const [, ...rest] = typeof command === 'string' ? command.trim().split('\n') : [];
  return rest.length === 0 ? [] : resultLines(rest.map((line) => `| ${line}`).join('\n'));
}
