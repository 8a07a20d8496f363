import { isCollection, isNode, isPair, isScalar, Lexer, LineCounter, parseDocument, visit, type YAMLError } from 'yaml';

/**
 * Enough YAML aliases for hand-written files, but too few to expand into millions of values (a "billion laughs"
 * attack).
 */
const maxAliasCount = 20;

/** The parser needs seconds to give up on 100,000 open brackets, and then blames one of them. */
const maxBracketDepth = 100;

/** A parse error and its 1-based line number. */
export interface ParseProblem {
  readonly line: number;
  readonly message: string;
}

export interface ParsedYaml {
  readonly value: unknown;
  /** Returns the line of the key or item at `path`, or of its nearest existing ancestor. Null if there is none. */
  readonly lineOf: (path: readonly PropertyKey[]) => number | null;
  readonly problems: readonly ParseProblem[];
  /** The line of the first fatal error, or infinity. From this line on, `value` is unreliable. */
  readonly firstUnreliableLine: number;
}

/**
 * Parses YAML. Also serves as a lenient JSON parser, because JSON is valid YAML. `firstLine` is the line of the file on
 * which the YAML begins.
 */
export function parseYaml(yaml: string, firstLine = 1): ParsedYaml {
  const deepLine = findTooDeepLine(yaml, firstLine);
  if (deepLine !== null) {
    const problems = [{ line: deepLine, message: `nested more than ${maxBracketDepth} levels deep` }];
    return { value: undefined, lineOf: () => null, problems, firstUnreliableLine: firstLine };
  }
  const lineCounter = new LineCounter();
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line + firstLine - 1;
  // Disable the parser's duplicate key check, which takes quadratic time. `findInvalidKeys` replaces it.
  const options = { lineCounter, prettyErrors: false, logLevel: 'error', uniqueKeys: false } as const;
  const document = parseDocument(yaml, options);
  const errors = document.errors.toSorted((a, b) => a.pos[0] - b.pos[0]);
  // Only a bad escape is recoverable. After any other error, the parser may misread the rest of the file.
  const fatalError = errors.find(({ code }) => code !== 'BAD_DQ_ESCAPE');
  const firstUnreliableLine = fatalError === undefined ? Number.POSITIVE_INFINITY : lineAt(fatalError.pos[0]);
  const problems = [
    ...errors
      .filter(({ pos }) => fatalError === undefined || pos[0] <= fatalError.pos[0])
      .map((error) => ({ line: lineAt(error.pos[0]), message: describeYamlError(error, yaml) })),
    ...findInvalidKeys(document)
      .map(({ offset, message }) => ({ line: lineAt(offset), message }))
      .filter(({ line }) => line < firstUnreliableLine),
  ];
  const offsetOf = createOffsetFinder(document);
  const lineOf = (path: readonly PropertyKey[]): number | null => {
    const offset = offsetOf(path);
    return offset === null ? null : lineAt(offset);
  };
  try {
    return { value: document.toJS({ maxAliasCount }), lineOf, problems, firstUnreliableLine };
  } catch (thrown) {
    const isUnresolvedAlias = thrown instanceof ReferenceError && /unresolved/i.test(thrown.message);
    const message = isUnresolvedAlias ? 'a value that begins with * needs quotes' : 'its aliases stand for too much';
    return {
      value: undefined,
      lineOf,
      problems: [...problems, { line: firstLine, message }],
      firstUnreliableLine: firstLine,
    };
  }
}

function findTooDeepLine(yaml: string, firstLine: number): number | null {
  let [line, depth] = [firstLine, 0];
  for (const token of new Lexer().lex(yaml)) {
    if (token === '{' || token === '[') depth += 1;
    else if (token === '}' || token === ']') depth = Math.max(0, depth - 1);
    else line += token.split('\n').length - 1;
    if (depth > maxBracketDepth) return line;
  }
  return null;
}

/** Finds duplicate keys, and JSON keys without a value: `{"usd": 5,50}` would otherwise parse as 5 plus a key `50`. */
function findInvalidKeys(document: ReturnType<typeof parseDocument>) {
  const problems: { readonly offset: number; readonly message: string }[] = [];
  const isJson = isCollection(document.contents) && document.contents.flow === true;
  visit(document, {
    Map: (_, { items }) => {
      const keys = new Set<string>();
      for (const { key, value } of items) {
        const name = keyName(key);
        const offset = isNode(key) ? (key.range?.[0] ?? 0) : 0;
        if (keys.has(name) && isScalar(key)) problems.push({ offset, message: 'the same name is there twice' });
        else if (isJson && value === null) problems.push({ offset, message: 'a name has no colon and no value' });
        keys.add(name);
      }
    },
  });
  return problems;
}

/** The source offset and the value node of each key or item in a collection. */
type ChildIndex = ReadonlyMap<PropertyKey, { readonly offset: number | null; readonly valueNode: unknown }>;

function indexChildren(node: unknown): ChildIndex {
  const items = isCollection(node) ? node.items : [];
  return new Map(
    items.map((item, index) => {
      const [name, positionNode, valueNode] = isPair(item)
        ? [keyName(item.key), item.key, item.value]
        : [index, item, item];
      return [name, { offset: isNode(positionNode) ? (positionNode.range?.[0] ?? null) : null, valueNode }];
    }),
  );
}

const keyName = (key: unknown): string => (isScalar(key) ? String(key.value) : '');

/**
 * Returns a function that finds the source offset of the key or item at a path, or of its nearest existing ancestor.
 */
function createOffsetFinder(
  document: ReturnType<typeof parseDocument>,
): (path: readonly PropertyKey[]) => number | null {
  // Cache the index of each node: a file with thousands of settings can cause thousands of lookups.
  const cache = new Map<unknown, ChildIndex>();
  return (path) => {
    let node: unknown = document.contents;
    let offset: number | null = null;
    for (const key of path) {
      const children = cache.get(node) ?? indexChildren(node);
      cache.set(node, children);
      const child = children.get(key);
      if (child === undefined) return offset;
      offset = child.offset ?? offset;
      node = child.valueNode;
    }
    return offset;
  };
}

/** Returns a user-facing message for a parser error. Never quotes the file, which may contain a secret. */
function describeYamlError({ code, message, pos: [offset] }: YAMLError, yaml: string): string {
  if (/call stack/.test(message)) return 'nested too deeply';
  switch (code) {
    case 'BAD_DQ_ESCAPE':
      return 'in quotes, write a backslash as \\\\';
    case 'TAB_AS_INDENT':
      return 'a tab begins the line: use spaces';
    case 'MISSING_CHAR':
    case 'BAD_INDENT':
      return describeMissingCharacter(message);
    case 'BLOCK_IN_FLOW':
    case 'MULTILINE_IMPLICIT_KEY':
      return 'a comma, a colon or quotes are missing';
    case 'BLOCK_AS_IMPLICIT_KEY':
      return 'a second colon: put the value in quotes';
    case 'BAD_ALIAS':
    case 'BAD_SCALAR_START':
      return `a value that begins with ${yaml[offset] ?? 'this'} needs quotes`;
    default: {
      const [punctuation] = /^[{}[\],:;`]/.exec(yaml.slice(offset)) ?? [];
      return punctuation === undefined ? 'something is missing or too much' : `unexpected ${punctuation}`;
    }
  }
}

function describeMissingCharacter(message: string): string {
  const [, character = ''] = /(?:end with a|closing) ([}\]"'])/.exec(message) ?? [];
  return character === '' ? 'a comma or a colon is missing' : `the closing ${character} is missing`;
}
