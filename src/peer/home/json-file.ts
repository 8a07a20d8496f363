import type { z } from 'zod';
import { parseJsonc } from '../../base/user-input/json.ts';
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
 * Parses and validates a hand-edited JSON file.
 * @throws HomeError with the code `spec.code`. The message lists each error with its line, cause and fix.
 */
export function parseJsonFile<T>(path: string, text: string, spec: JsonFileSpec<T>): T {
  const { normalize = (input) => input, findExtraIssues = () => [], maxErrors, fix } = spec;
  const parsed = parseJsonc(text);
  if ('message' in parsed)
    throw new HomeError(
      spec.code,
      path,
      `${formatFileLocation(path, parsed.line)} is not JSON (${parsed.message}): ${fix}`,
    );
  const value = normalize(parsed.value);
  const { data, error } = spec.schema.safeParse(value);
  const issues = [...findExtraIssues(value), ...(error?.issues ?? [])].flatMap(splitByKey);
  if (data !== undefined && issues.length === 0) return data;
  const messages = issues
    .slice(0, maxErrors)
    .map((issue) => ({ issue, line: parsed.lineOf([...issue.path, ...unknownKeysOf(issue)]) }))
    .toSorted((a, b) => (a.line ?? 0) - (b.line ?? 0))
    .map(({ issue, line }) => `${formatFileLocation(path, line)}: ${spec.formatIssue(issue, value)}; ${fix}`);
  if (issues.length > maxErrors && maxErrors > 1)
    messages.push(`${path} has ${issues.length - maxErrors} more mistakes`);
  throw new HomeError(spec.code, path, [...new Set(messages)], { cause: error });
}

const unknownKeysOf = (issue: SchemaIssue): readonly string[] => (issue.code === 'unrecognized_keys' ? issue.keys : []);

/** Splits an issue about several unknown keys into one issue per key. */
const splitByKey = (issue: SchemaIssue): readonly SchemaIssue[] =>
  issue.code === 'unrecognized_keys' ? issue.keys.map((key) => ({ ...issue, keys: [key] })) : [issue];
