import { isMap, isScalar, LineCounter, parseDocument } from 'yaml';

/**
 * Maximum length of the front matter, in characters. The file is untrusted, and YAML with thousands of keys is slow to
 * parse.
 */
const maxFrontMatterLength = 16 * 1024;

/** Enough YAML aliases for hand-written files, but too few to expand into millions of values. */
const maxAliasCount = 20;

/** A parse error and its 1-based line number. */
export interface ParseProblem {
  readonly line: number;
  readonly message: string;
}

export interface FrontMatter {
  readonly values: Readonly<Record<string, unknown>>;
  /** Returns the line on which a field begins, or null if the field is missing. */
  readonly lineOf: (field: string) => number | null;
  /** The text after the front matter. */
  readonly body: string;
}

/**
 * Splits a Markdown file into its YAML front matter (between the first two `---` lines) and its body. Returns null if
 * the file does not begin with `---`.
 */
export function readFrontMatter(fileText: string): FrontMatter | ParseProblem | null {
  const lines = fileText.split('\n');
  const start = lines.findIndex((line) => line.trim() !== '');
  if (lines[start]?.trimEnd() !== '---') return null;
  const yamlLineCount = lines.slice(start + 1).findIndex((line) => line.trimEnd() === '---');
  if (yamlLineCount < 0) return { line: start + 1, message: 'the front matter is not closed: a line --- must end it' };
  const end = start + 1 + yamlLineCount;
  // Replace tabs in the indentation: YAML forbids them, but users cannot tell tabs from spaces.
  const yamlLines = lines
    .slice(start + 1, end)
    .map((line) => line.replace(/^\s+/, (space) => space.replaceAll('\t', ' ')))
    // YAML wants quotes around `@daily`, but crontabs have none.
    .map((line) => line.replace(/^(cron: +)([@*][^'#]*?) *(?:#.*)?$/, "$1'$2'"));
  if (yamlLines.join('\n').length > maxFrontMatterLength)
    return { line: start + 1, message: `the front matter is longer than ${maxFrontMatterLength} characters` };
  return { ...parseFields(yamlLines, start + 2), body: lines.slice(end + 1).join('\n') };
}

type Fields = Omit<FrontMatter, 'body'>;

/** Parses the YAML as a whole. If that fails, falls back to parsing each known field separately. */
function parseFields(yamlLines: readonly string[], firstLine: number): Fields {
  const strictFields = parseMapping(yamlLines.join('\n'), firstLine);
  if (strictFields !== null) return strictFields;
  const parsedBlocks = splitFieldBlocks(yamlLines, firstLine).map(parseFieldBlock);
  return {
    values: Object.fromEntries(parsedBlocks.flatMap(({ values }) => Object.entries(values))),
    lineOf: (field) => parsedBlocks.map(({ lineOf }) => lineOf(field)).find((line) => line !== null) ?? null,
  };
}

/** Returns null unless the text is a valid YAML mapping. `firstLine` is the line of the file on which it begins. */
function parseMapping(yaml: string, firstLine: number): Fields | null {
  const lineCounter = new LineCounter();
  const document = parseDocument(yaml, { lineCounter, prettyErrors: false, logLevel: 'error' });
  if (document.errors.length > 0 || !isMap(document.contents)) return null;
  const keys = document.contents.items.map(({ key }) => key);
  const lineOf = (field: string): number | null => {
    const offset = keys.find((key) => isScalar(key) && key.value === field)?.range[0];
    return offset === undefined ? null : lineCounter.linePos(offset).line + firstLine - 1;
  };
  try {
    return { values: document.toJS({ maxAliasCount }), lineOf };
  } catch {
    // An alias has no anchor, or stands for too much.
    return null;
  }
}

/**
 * Matches a line that starts a field of Claude Code's subagent format. Only known field names match,
 * because a description may contain lines such as `user: "Fix it"`. So do misspellings such as `allowed-tools`, which
 * need a warning.
 */
const fieldStartPattern =
  /^\s?(?:name|description|(?:(?:[dD]isa|[aA])llowed[-_ ]?)?[tT]ools|[mM]odel|permissionMode|maxTurns|skills|mcpServers|hooks|memory|background|effort|isolation|color|initialPrompt)[:：]/;

interface FieldBlock {
  readonly startLine: number;
  readonly lines: readonly string[];
}

function splitFieldBlocks(yamlLines: readonly string[], firstLine: number): readonly FieldBlock[] {
  const starts = yamlLines.flatMap((line, index) => (fieldStartPattern.test(line) ? [index] : []));
  return starts.map((start, index) => ({
    startLine: firstLine + start,
    lines: yamlLines.slice(start, starts[index + 1]),
  }));
}

/**
 * Leniently parses a single field. Descriptions often contain colons, quotes and examples that are not valid YAML, so
 * the fallback is the raw text.
 */
function parseFieldBlock({ startLine, lines }: FieldBlock): Fields {
  const text = lines.join('\n').trimStart();
  const [, name = '', value = ''] = /^([\w -]+)[:：]\s*(.*)$/s.exec(text) ?? [];
  const parsed = parseMapping(text, startLine);
  if (parsed !== null && name !== 'description') return parsed;
  const fieldValue = parsed?.values[name] ?? (name === 'description' ? value : (value.split('\n', 1)[0] ?? '')).trim();
  return { values: { [name]: fieldValue }, lineOf: (field) => (field === name ? startLine : null) };
}
