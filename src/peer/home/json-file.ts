import type { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { formatFileLocation } from '../../base/user-input/text-file.ts';
import { HomeError, type HomeErrorCode } from './errors.ts';

export type SchemaIssue = z.core.$ZodIssue;

/** Describes how to validate one kind of JSON file and how to report its errors. */
export interface JsonFileSpec<T> {
  readonly code: HomeErrorCode;
  readonly schema: z.ZodType<T>;
  /** Additional validation beyond the schema. */
  readonly extraIssues?: (value: unknown) => readonly SchemaIssue[];
  /** Maximum number of errors to report. One is enough for a machine-written file. */
  readonly maxErrors: number;
  /** Converts lenient user input to the form that the schema expects. */
  readonly normalize?: (raw: unknown) => unknown;
  /** Formats an issue: what is wrong and what is expected. `raw` is the file's content. */
  readonly formatIssue: (issue: SchemaIssue, raw: unknown) => string;
  readonly fix: string;
}

/**
 * Parses and validates a hand-edited JSON file. Allows comments, trailing commas and single quotes.
 * @throws HomeError with the code of `spec`. It lists the errors in the file, each with its line, cause and fix.
 */
export async function parseJsonFile<T>(path: string, text: string, spec: JsonFileSpec<T>): Promise<T> {
  const { normalize = (input) => input, extraIssues = () => [] } = spec;
  const raw = hasDuplicateKey(text) ? undefined : parseJson(text);
  const strictResult = raw === undefined ? null : spec.schema.safeParse(normalize(raw));
  if (strictResult?.success === true && extraIssues(raw).length === 0) return strictResult.data;
  const { parseLenientJson } = await import('../../base/user-input/json.ts');
  const lenient = parseLenientJson(text);
  const value = normalize(lenient.value);
  const { data, error } = spec.schema.safeParse(value);
  const allIssues = [...extraIssues(value), ...(error?.issues ?? [])].flatMap(splitByKey);
  if (data !== undefined && allIssues.length + lenient.problems.length === 0) return data;
  const syntaxErrorLines = lenient.problems.map(({ line }) => line);
  const issues = allIssues
    .map((issue) => ({
      line: lenient.lineOf([...issue.path, ...unknownKeysOf(issue)]),
      what: spec.formatIssue(issue, value),
    }))
    // Drop schema issues that may only be side effects of a syntax error.
    .filter(
      ({ line }) =>
        syntaxErrorLines.length === 0 ||
        (line !== null && line < lenient.firstUnreliableLine && !syntaxErrorLines.includes(line)),
    );
  const errors = [
    ...lenient.problems.map(({ line, message }) => ({ line, what: ` is not JSON (${message}): ${spec.fix}` })),
    ...issues.map(({ line, what }) => ({ line, what: `: ${what}; ${spec.fix}` })),
  ].sort((a, b) => (a.line ?? 0) - (b.line ?? 0));
  const texts = [...new Set(errors.map(({ line, what }) => formatFileLocation(path, line) + what))];
  const omittedCount = texts.length - spec.maxErrors;
  const messages = [
    ...texts.slice(0, spec.maxErrors),
    ...(omittedCount > 0 && spec.maxErrors > 1 ? [`${path} has ${omittedCount} more mistakes`] : []),
  ];
  throw new HomeError(spec.code, path, messages, { cause: error });
}

const unknownKeysOf = (issue: SchemaIssue): readonly string[] => (issue.code === 'unrecognized_keys' ? issue.keys : []);

/** Splits an issue about several unknown keys into one issue per key. */
const splitByKey = (issue: SchemaIssue): readonly SchemaIssue[] =>
  issue.code === 'unrecognized_keys' ? issue.keys.map((key) => ({ ...issue, keys: [key] })) : [issue];

/** Detects duplicate keys, for which `JSON.parse` silently keeps the last value. */
function hasDuplicateKey(text: string): boolean {
  const keyStack: Set<string>[] = [];
  for (const [token, key] of text.matchAll(/("(?:\\.|[^"\\])*")\s*:|"(?:\\.|[^"\\])*"|[{}]/g)) {
    if (token === '{') keyStack.push(new Set());
    else if (token === '}') keyStack.pop();
    else if (key !== undefined && keyStack.at(-1)?.has(key) === true) return true;
    else if (key !== undefined) keyStack.at(-1)?.add(key);
  }
  return false;
}

/** Returns the line number of the value at `path`, or null. */
export async function findLineNumber(text: string, path: readonly PropertyKey[]): Promise<number | null> {
  const { parseLenientJson } = await import('../../base/user-input/json.ts');
  return parseLenientJson(text).lineOf(path);
}
