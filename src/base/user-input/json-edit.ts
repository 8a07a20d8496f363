/**
 * Edits hand-written JSON in place. Comments, line ends, indentation, order and trailing commas stay. The editor of
 * `jsonc-parser` would lose the comments beside a removed entry.
 */
import { type Node, parseTree, visit } from 'jsonc-parser';
import { entriesOf, type JsonEntry } from './json.ts';

export type JsonPath = readonly (string | number)[];

/** Formats a value on one line, as people write it. */
export function formatJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatJson).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const entries = Object.entries(value).map(([key, one]) => formatEntry(key, one));
  return entries.length === 0 ? '{}' : `{ ${entries.join(', ')} }`;
}

export const formatEntry = (key: string | number, value: unknown): string =>
  typeof key === 'number' ? formatJson(value) : `${JSON.stringify(key)}: ${formatJson(value)}`;

export const nestUnder = (path: JsonPath, value: unknown): unknown =>
  path.reduceRight((inner, key) => (typeof key === 'number' ? [inner] : { [key]: inner }), value);

/** Sets the value at `path`, or removes it if `value` is undefined. An index past the end of a list appends. */
export function editJson(text: string, path: JsonPath, value: unknown): string {
  const source = new JsonSource(text);
  let node = source.root;
  for (const [depth, key] of path.entries()) {
    if (node?.children === undefined) throw new Error('bug: the text is not a JSON object');
    const entries = entriesOf(node);
    const rest = path.slice(depth + 1);
    const entry = entries.find((one) => one.key === key);
    if (entry === undefined)
      return value === undefined ? text : source.append(node, formatEntry(key, nestUnder(rest, value)));
    const canDescend = entry.value.type === (typeof rest[0] === 'number' ? 'array' : 'object');
    if (rest.length > 0 && canDescend) node = entry.value;
    else if (value !== undefined) return source.replace(entry, formatJson(nestUnder(rest, value)));
    else return rest.length === 0 ? source.remove(entry, entries[entries.indexOf(entry) - 1]) : text;
  }
  return text;
}

const endOf = ({ value }: JsonEntry): number => value.offset + value.length;

const splice = (text: string, start: number, end: number, inserted: string): string =>
  text.slice(0, start) + inserted + text.slice(end);

class JsonSource {
  readonly root: Node | undefined;
  readonly #text: string;
  readonly #comments: { readonly start: number; readonly end: number }[] = [];
  /** The text with spaces in place of its comments. It has the same length. */
  readonly #code: string;
  readonly #lineEnd: string;

  constructor(text: string) {
    this.#text = text;
    visit(text, { onComment: (start, length) => void this.#comments.push({ start, end: start + length }) });
    this.#code = this.#comments.reduce(
      (code, { start, end }) => splice(code, start, end, ' '.repeat(end - start)),
      text,
    );
    this.#lineEnd = /\r\n?|\n/.exec(text)?.[0] ?? '\n';
    this.root = parseTree(text, [], { allowTrailingComma: true });
  }

  replace(entry: JsonEntry, json: string): string {
    const replaced = splice(this.#text, entry.value.offset, endOf(entry), json);
    return splice(replaced, entry.offset, entry.offset, this.#rescueComments(entry.value.offset, entry));
  }

  append(collection: Node, json: string): string {
    const open = collection.offset;
    const afterClose = open + collection.length;
    const last = entriesOf(collection).at(-1);
    const content = this.#text.slice(open + 1, afterClose - 1);
    // The new entry follows a comment at the end of the last line.
    const at = open + 1 + content.trimEnd().length;
    const hasTrailingComma = last !== undefined && this.#findComma(endOf(last)) !== null;
    const entry = hasTrailingComma ? `${json},` : json;
    if (last === undefined && !/[\r\n]/.test(content)) {
      const lines = collection === this.root ? `${this.#lineEnd}  ${entry}${this.#lineEnd}` : entry;
      return splice(this.#text, at, afterClose - 1, lines);
    }
    const indent = last === undefined ? `${this.#indentAt(open)}  ` : this.#indentAt(last.offset);
    const separator = /[\r\n]/.test(content) ? this.#lineEnd + indent : ' ';
    const appended = splice(this.#text, at, at, separator + entry);
    return last === undefined || hasTrailingComma ? appended : splice(appended, endOf(last), endOf(last), ',');
  }

  remove(entry: JsonEntry, previous: JsonEntry | undefined): string {
    const comma = this.#findComma(endOf(entry));
    const text = comma === null ? this.#text : splice(this.#text, comma, comma + 1, '');
    let before = text.slice(0, entry.offset) + this.#rescueComments(entry.offset, entry);
    let after = text.slice(endOf(entry));
    const earlierComma = comma === null && previous !== undefined ? this.#findComma(endOf(previous)) : null;
    if (earlierComma !== null) before = splice(before, earlierComma, earlierComma + 1, '');
    const isAtLineStart = /[\r\n][ \t]*$/.test(before);
    const isAtLineEnd = /^[ \t]*[\r\n]/.test(after);
    if (isAtLineStart && isAtLineEnd) before = before.replace(/(?:\r\n?|\n)[ \t]*$/, '');
    else if (isAtLineStart || previous === undefined) after = after.replace(/^[ \t]+/, '');
    else before = before.replace(/[ \t]+$/, '');
    return before + after;
  }

  /** Returns the comments from `start` to the entry's end, as lines to put before the entry. */
  #rescueComments(start: number, entry: JsonEntry): string {
    return this.#comments
      .filter((comment) => comment.start >= start && comment.start < endOf(entry))
      .map((comment) => this.#text.slice(comment.start, comment.end) + this.#lineEnd + this.#indentAt(entry.offset))
      .join('');
  }

  #findComma(offset: number): number | null {
    const match = /^\s*,/.exec(this.#code.slice(offset));
    return match && offset + match[0].length - 1;
  }

  #indentAt(offset: number): string {
    const lineStart = Math.max(this.#text.lastIndexOf('\n', offset), this.#text.lastIndexOf('\r', offset)) + 1;
    return /^[ \t]*/.exec(this.#text.slice(lineStart))?.[0] ?? '';
  }
}
