/** Reads JSON that people write: it may have `//` and `/*` comments, and trailing commas. */
import { getNodeValue, type Node, type ParseError, parseTree, printParseErrorCode } from 'jsonc-parser';

export interface ParsedJson {
  readonly value: unknown;
  /** Returns the line of the key or item at `path`, or of its nearest existing ancestor. Null if there is none. */
  readonly lineOf: (path: readonly PropertyKey[]) => number | null;
}

/** The message never quotes the text, which may contain a secret. `line` is null if it concerns the whole text. */
export interface JsonProblem {
  readonly line: number | null;
  readonly message: string;
}

/** Returns the first problem, because the parser may misread what follows it. */
export function parseJsonc(text: string): ParsedJson | JsonProblem {
  const lineStarts = [0, ...[...text.matchAll(/\n/g)].map(({ index }) => index + 1)];
  const lineAt = (offset: number): number => lineStarts.findLastIndex((start) => start <= offset) + 1;
  try {
    const errors: ParseError[] = [];
    const root = parseTree(text, errors, { allowTrailingComma: true, allowEmptyContent: true });
    const [error] = errors;
    if (error !== undefined) return { line: lineAt(error.offset), message: describeError(error, text) };
    if (root === undefined) return { line: null, message: 'the file is empty' };
    const repeatedKey = findRepeatedKey(root);
    if (repeatedKey !== undefined) return { line: lineAt(repeatedKey.offset), message: 'the same name is there twice' };
    const lineOf = (path: readonly PropertyKey[]): number | null => {
      const entry = findEntry(root, path);
      return entry === undefined ? null : lineAt(entry.offset);
    };
    // The parser's objects have no prototype, unlike those of `JSON.parse`.
    return { value: structuredClone(getNodeValue(root)), lineOf };
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return { line: null, message: 'nested too deeply' };
  }
}

/** An item of a list, or a name in an object with its value. */
export interface JsonEntry {
  readonly key: string | number;
  readonly offset: number;
  readonly value: Node;
}

export const entriesOf = ({ type, children = [] }: Node): readonly JsonEntry[] =>
  children.map((child, index) => {
    const [name, value = child] = type === 'object' ? (child.children ?? []) : [];
    return { key: name?.value ?? index, offset: child.offset, value };
  });

function findEntry(node: Node, [key, ...rest]: readonly PropertyKey[]): JsonEntry | undefined {
  const entry = entriesOf(node).find((one) => one.key === key);
  return entry && (findEntry(entry.value, rest) ?? entry);
}

/** The parser would silently keep the last value. */
function findRepeatedKey(node: Node): JsonEntry | undefined {
  const keys = new Set<string | number>();
  for (const entry of entriesOf(node)) {
    const repeated = keys.has(entry.key) ? entry : findRepeatedKey(entry.value);
    if (repeated !== undefined) return repeated;
    keys.add(entry.key);
  }
  return undefined;
}

const escapeMessage = 'in quotes, write a backslash as \\\\';

const messages: Readonly<Record<ReturnType<typeof printParseErrorCode>, string>> = {
  InvalidSymbol: 'write names and texts in straight double quotes ("), and true and false in lower case',
  InvalidNumberFormat: 'a number is malformed',
  UnexpectedEndOfNumber: 'a number is malformed',
  PropertyNameExpected: 'a name in double quotes is missing',
  ValueExpected: 'a value is missing',
  ColonExpected: 'a colon is missing after a name',
  CommaExpected: 'a comma is missing before an entry',
  CloseBraceExpected: 'the closing } is missing',
  CloseBracketExpected: 'the closing ] is missing',
  EndOfFileExpected: 'something follows the closing }',
  InvalidCommentToken: 'a comment is malformed',
  UnexpectedEndOfComment: 'the closing */ is missing',
  UnexpectedEndOfString: 'the closing " is missing',
  InvalidUnicode: escapeMessage,
  InvalidEscapeCharacter: escapeMessage,
  InvalidCharacter: 'in quotes, write a tab as \\t',
  '<unknown ParseErrorCode>': 'something is missing or too much',
};

function describeError({ error, offset, length }: ParseError, text: string): string {
  const code = printParseErrorCode(error);
  if (code === 'CommaExpected' && text[offset] === '}') return messages.CloseBracketExpected;
  const symbol = code === 'InvalidSymbol' ? text.slice(offset, offset + length) : '';
  if (symbol.startsWith('#')) return 'begin a comment with //, not with #';
  if (/^-?(?:NaN|Infinity)$/.test(symbol)) return 'a number must be finite, and written in digits';
  if (symbol.startsWith('```')) return 'remove the Markdown fence around it';
  if (/[\s\p{Cf}]/u.test(symbol)) return 'a no-break space or an invisible character: type the line again';
  return messages[code];
}
