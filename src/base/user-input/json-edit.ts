/**
 * Edits hand-written JSON in place. Comments, line ends, indentation, order and trailing commas stay. The text may have
 * all that `parseLenientJson` accepts, so the same parser provides the positions.
 */
import { isCollection, isMap, isNode, isPair, isScalar, isSeq, parseDocument, type YAMLMap, type YAMLSeq } from 'yaml';
import { listComments, toYamlSyntax } from './json.ts';

export type JsonPath = readonly (string | number)[];

interface Entry {
  readonly key: string | number;
  readonly start: number;
  readonly valueStart: number;
  readonly end: number;
  readonly value: unknown;
}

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
  let node: unknown = source.root;
  for (const [depth, key] of path.entries()) {
    if (!isCollection(node)) throw new Error('bug: the text is not a JSON object');
    const [entries, rest] = [entriesOf(node), path.slice(depth + 1)];
    const entry = entries.find((one) => one.key === key);
    if (entry === undefined)
      return value === undefined ? text : source.append(node, formatEntry(key, nestUnder(rest, value)));
    const canDescend = typeof rest[0] === 'number' ? isSeq(entry.value) : isMap(entry.value);
    if (rest.length > 0 && canDescend) node = entry.value;
    else if (value !== undefined) return source.replace(entry, formatJson(nestUnder(rest, value)));
    else return rest.length === 0 ? source.remove(entry, entries[entries.indexOf(entry) - 1]) : text;
  }
  return text;
}

const rangeOf = (node: unknown): readonly [number, number, number] => (isNode(node) && node.range) || [0, 0, 0];

const entriesOf = ({ items }: YAMLMap | YAMLSeq): readonly Entry[] =>
  items.map((item, index) => {
    const [keyNode, value] = isPair(item) ? [item.key, item.value] : [item, item];
    const key = isPair(item) && isScalar(keyNode) ? String(keyNode.value) : index;
    return { key, start: rangeOf(keyNode)[0], valueStart: rangeOf(value)[0], end: rangeOf(value)[1], value };
  });

const splice = (text: string, start: number, end: number, inserted: string): string =>
  text.slice(0, start) + inserted + text.slice(end);

class JsonSource {
  readonly root: unknown;
  readonly #text: string;
  /** The text with spaces in place of its comments. It has the same length. */
  readonly #code: string;
  readonly #lineEnd: string;

  constructor(text: string) {
    this.#text = text;
    this.#code = toYamlSyntax(text.replaceAll(/\r(?!\n)/g, '\n'));
    this.#lineEnd = /\r\n?|\n/.exec(text)?.[0] ?? '\n';
    this.root = parseDocument(this.#code, { logLevel: 'error', uniqueKeys: false }).contents;
  }

  replace(entry: Entry, json: string): string {
    const replaced = splice(this.#text, entry.valueStart, entry.end, json);
    return splice(replaced, entry.start, entry.start, this.#rescueComments(entry.valueStart, entry));
  }

  append(collection: YAMLMap | YAMLSeq, json: string): string {
    const [open, afterClose] = rangeOf(collection);
    const last = entriesOf(collection).at(-1);
    const content = this.#text.slice(open + 1, afterClose - 1);
    // The new entry follows a comment at the end of the last line.
    const at = open + 1 + content.trimEnd().length;
    const hasTrailingComma = last !== undefined && this.#findComma(last.end) !== null;
    const entry = hasTrailingComma ? `${json},` : json;
    if (last === undefined && !/[\r\n]/.test(content)) {
      const lines = collection === this.root ? `${this.#lineEnd}  ${entry}${this.#lineEnd}` : entry;
      return splice(this.#text, at, afterClose - 1, lines);
    }
    const indent = last === undefined ? `${this.#indentAt(open)}  ` : this.#indentAt(last.start);
    const separator = /[\r\n]/.test(content) ? this.#lineEnd + indent : ' ';
    const appended = splice(this.#text, at, at, separator + entry);
    return last === undefined || hasTrailingComma ? appended : splice(appended, last.end, last.end, ',');
  }

  remove(entry: Entry, previous: Entry | undefined): string {
    const comma = this.#findComma(entry.end);
    const text = comma === null ? this.#text : splice(this.#text, comma, comma + 1, '');
    let before = text.slice(0, entry.start) + this.#rescueComments(entry.start, entry);
    let after = text.slice(entry.end);
    const earlierComma = comma === null && previous !== undefined ? this.#findComma(previous.end) : null;
    if (earlierComma !== null) before = splice(before, earlierComma, earlierComma + 1, '');
    const isAtLineStart = /[\r\n][ \t]*$/.test(before);
    const isAtLineEnd = /^[ \t]*[\r\n]/.test(after);
    if (isAtLineStart && isAtLineEnd) before = before.replace(/(?:\r\n?|\n)[ \t]*$/, '');
    else if (isAtLineStart || previous === undefined) after = after.replace(/^[ \t]+/, '');
    else before = before.replace(/[ \t]+$/, '');
    return before + after;
  }

  /** Returns the comments from `start` to the entry's end, as lines to put before the entry. */
  #rescueComments(start: number, entry: Entry): string {
    const comments = listComments(this.#text).filter(({ index }) => index >= start && index < entry.end);
    return comments.map(([comment]) => comment + this.#lineEnd + this.#indentAt(entry.start)).join('');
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
