import { type ParsedYaml, type ParseProblem, parseYaml } from './yaml.ts';

export interface LenientJsonResult extends Omit<ParsedYaml, 'problems'> {
  /** `line` is null if the text does not look like JSON at all. */
  readonly problems: readonly { readonly line: number | null; readonly message: string }[];
}

/**
 * Matches what must be normalized: comments, non-standard spaces pasted from web pages, and smart quotes. Also matches
 * strings, so that their content is skipped.
 */
const lenientSyntaxPattern = /"(?:\\.|[^"\\\n])*"|'[^'\n]*'|\/\/.*|\/\*[\s\S]*?\*\/|(?<!\S)#.*|[^\S\n\r\t ]|[“”„]/g;

/**
 * Rewrites an escape sequence that JSON does not allow to the invalid `\?`, to force a parse error. The text is parsed
 * as YAML, which has more escapes and would silently read the `\a` in `"C:\agent"` as a bell character.
 */
const invalidateYamlEscape = (escapeSequence: string, character: string): string =>
  '"\\/bfnrtu'.includes(character) ? escapeSequence : `\\?${character}`;

/** Valid text keeps its length, so that positions in the result are positions in the text. */
export const toYamlSyntax = (text: string): string =>
  text.replaceAll(lenientSyntaxPattern, (match) => {
    if (match.startsWith("'")) return match;
    if (match.startsWith('"')) return match.replaceAll(/\\(.)/gs, invalidateYamlEscape);
    return /^[/#\s]/.test(match) ? match.replaceAll(/[^\n]/g, ' ') : '"';
  });

export const listComments = (text: string): readonly RegExpExecArray[] =>
  [...text.matchAll(lenientSyntaxPattern)].filter(([match]) => /^[/#]/.test(match));

/**
 * Parses hand-written JSON leniently, using a YAML parser, and reports every problem. The YAML parser is slow to load,
 * so callers should try `JSON.parse` first.
 */
export function parseLenientJson(text: string): LenientJsonResult {
  const normalized = toYamlSyntax(text);
  if (!/^\s*[{[]/.test(normalized)) {
    const message = text.trim() === '' ? 'the file is empty' : 'it must begin with {';
    return { value: undefined, lineOf: () => null, firstUnreliableLine: 0, problems: [{ line: null, message }] };
  }
  const { lines, lineEndProblems } = repairLineEnds(normalized.split('\n'));
  const parsed = parseYaml(lines.join('\n'));
  const reportedLines = new Set(lineEndProblems.map(({ line }) => line));
  return {
    ...parsed,
    problems: [...lineEndProblems, ...parsed.problems.filter(({ line }) => !reportedLines.has(line))],
  };
}

const stringPattern = /"(?:\\.|[^"\\])*"|'[^']*'/g;
const keyPattern = /^\s*(?:"[^"]*"|'[^']*'|\w+)\s*:/;

/**
 * Inserts the quotes and commas that are missing at line ends, and reports each as a problem. The parser would report
 * these errors several lines too late.
 */
function repairLineEnds(originalLines: readonly string[]) {
  const lineEndProblems: ParseProblem[] = [];
  const lines = [...originalLines];
  let nextNonBlankLine = '';
  for (const [index, line] of [...originalLines.entries()].reverse()) {
    const hasOpenQuote = line.replaceAll(stringPattern, '').includes('"');
    const isCommaMissing = /["'\w\]}]\s*$/.test(line) && keyPattern.test(nextNonBlankLine);
    const message = hasOpenQuote ? 'the closing " is missing' : 'a comma is missing at the end of the line';
    if (hasOpenQuote || isCommaMissing) {
      lineEndProblems.unshift({ line: index + 1, message });
      const lineWithoutComma = line.trimEnd().replace(/,$/, '');
      lines[index] = `${lineWithoutComma}${hasOpenQuote ? '"' : ''}${keyPattern.test(nextNonBlankLine) ? ',' : ''}`;
    }
    if (line.trim() !== '') nextNonBlankLine = line;
  }
  return { lines, lineEndProblems };
}
