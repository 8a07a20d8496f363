import type { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { formatFileLocation } from '../../base/user-input/text-file.ts';
import { HomeError, type HomeErrorCode } from './errors.ts';

export type SchemaIssue = z.core.$ZodIssue;

/** Describes how to validate one kind of JSON file and how to report its errors. */
export interface JsonFileSpec<T> {
  /** The code of the `HomeError` that is thrown for an invalid file. */
  readonly code: HomeErrorCode;
  readonly schema: z.ZodType<T>;
  /** Runs additional validation that the schema cannot express. */
  readonly findExtraIssues?: (value: unknown) => readonly SchemaIssue[];
  /** Maximum number of errors to report. One is enough for a machine-written file. */
  readonly maxErrors: number;
  /** Converts lenient user input to the form that the schema expects. */
  readonly normalize?: (raw: unknown) => unknown;
  /** Formats an issue: what is wrong and what is expected. `raw` is the file's parsed and normalized value. */
  readonly formatIssue: (issue: SchemaIssue, raw: unknown) => string;
  /** Advice for the user that is appended to each error. */
  readonly fix: string;
}

/**
 * Parses and validates a hand-edited JSON file. Allows comments, trailing commas and single quotes.
 * @throws HomeError with the code `spec.code`. The message lists each error with its line, cause and fix.
 */
export async function parseJsonFile<T>(path: string, text: string, spec: JsonFileSpec<T>): Promise<T> {
  const { normalize = (input) => input, findExtraIssues = () => [] } = spec;
  const raw = hasDuplicateKey(text) ? undefined : parseJson(text);
  const strictResult = raw === undefined ? null : spec.schema.safeParse(normalize(raw));
  if (strictResult?.success === true && findExtraIssues(raw).length === 0) return strictResult.data;
  const { parseLenientJson } = await import('../../base/user-input/json.ts');
  const lenientResult = parseLenientJson(text);
  const value = normalize(lenientResult.value);
  const { data, error } = spec.schema.safeParse(value);
  const allIssues = [...findExtraIssues(value), ...(error?.issues ?? [])].flatMap(splitByKey);
  if (data !== undefined && allIssues.length + lenientResult.problems.length === 0) return data;
  const syntaxErrorLines = lenientResult.problems.map(({ line }) => line);
  const issues = allIssues
    .map((issue) => ({
      line: lenientResult.lineOf([...issue.path, ...unknownKeysOf(issue)]),
      detail: spec.formatIssue(issue, value),
    }))
    // Drop schema issues that may only be side effects of a syntax error.
    .filter(
      ({ line }) =>
        syntaxErrorLines.length === 0 ||
        (line !== null && line < lenientResult.firstUnreliableLine && !syntaxErrorLines.includes(line)),
    );
  const errors = [
    ...lenientResult.problems.map(({ line, message }) => ({ line, detail: ` is not JSON (${message}): ${spec.fix}` })),
    ...issues.map(({ line, detail }) => ({ line, detail: `: ${detail}; ${spec.fix}` })),
  ].sort((a, b) => (a.line ?? 0) - (b.line ?? 0));
  const uniqueMessages = [...new Set(errors.map(({ line, detail }) => formatFileLocation(path, line) + detail))];
  const omittedCount = uniqueMessages.length - spec.maxErrors;
  const messages = [
    ...uniqueMessages.slice(0, spec.maxErrors),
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
