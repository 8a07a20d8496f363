import type { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { placeText } from '../../base/typed/text-file.ts';
import { HomeError, type HomeErrorCode } from './errors.ts';

export type SchemaIssue = z.core.$ZodIssue;

/** How to read one kind of file, and how to describe its errors. */
export interface JsonFile<T> {
  readonly code: HomeErrorCode;
  readonly schema: z.ZodType<T>;
  /** Other mistakes than those that the schema finds. */
  readonly more?: (value: unknown) => readonly SchemaIssue[];
  /** How many mistakes to name. In a file that programs write, the first one says enough. */
  readonly most: number;
  /** Turns what people write into what the schema expects. */
  readonly tidy?: (raw: unknown) => unknown;
  /** Says what is wrong, and what is expected instead. `raw` is the file's content. */
  readonly trouble: (issue: SchemaIssue, raw: unknown) => string;
  readonly fix: string;
}

/**
 * The parsed content of a JSON file that people edit. Comments, a comma after the last item and single quotes are no
 * mistakes.
 * @throws HomeError with the file's code. It names every mistake in the file, with its line, cause and fix.
 */
export async function parseJsonFile<T>(path: string, text: string, of: JsonFile<T>): Promise<T> {
  const { tidy = (given) => given, more = () => [] } = of;
  const raw = hasRepeatedKey(text) ? undefined : parseJson(text);
  const quick = raw === undefined ? null : of.schema.safeParse(tidy(raw));
  if (quick?.success === true && more(raw).length === 0) return quick.data;
  const { parseTypedJson } = await import('../../base/typed/json.ts');
  const typed = parseTypedJson(text);
  const value = tidy(typed.value);
  const { data, error } = of.schema.safeParse(value);
  const found = [...more(value), ...(error?.issues ?? [])].flatMap(eachKey);
  if (data !== undefined && found.length + typed.problems.length === 0) return data;
  const broken = typed.problems.map(({ line }) => line);
  const issues = found
    .map((issue) => ({ line: typed.lineOf([...issue.path, ...keysOf(issue)]), what: of.trouble(issue, value) }))
    // What was put together from broken lines may be wrong for another reason.
    .filter(({ line }) => broken.length === 0 || (line !== null && line < typed.readTo && !broken.includes(line)));
  const mistakes = [
    ...typed.problems.map(({ line, message }) => ({ line, what: ` is not JSON (${message}): ${of.fix}` })),
    ...issues.map(({ line, what }) => ({ line, what: `: ${what}; ${of.fix}` })),
  ].sort((a, b) => (a.line ?? 0) - (b.line ?? 0));
  const texts = [...new Set(mistakes.map(({ line, what }) => placeText(path, line) + what))];
  const rest = texts.length - of.most;
  const told = [...texts.slice(0, of.most), ...(rest > 0 && of.most > 1 ? [`${path} has ${rest} more mistakes`] : [])];
  throw new HomeError(of.code, path, told, { cause: error });
}

const keysOf = (issue: SchemaIssue): readonly string[] => (issue.code === 'unrecognized_keys' ? issue.keys : []);

/** Each unknown setting is a mistake of its own. */
const eachKey = (issue: SchemaIssue): readonly SchemaIssue[] =>
  issue.code === 'unrecognized_keys' ? issue.keys.map((key) => ({ ...issue, keys: [key] })) : [issue];

/** Of two settings with one name, `JSON.parse` silently takes the last. */
function hasRepeatedKey(text: string): boolean {
  const open: Set<string>[] = [];
  for (const [token, key] of text.matchAll(/("(?:\\.|[^"\\])*")\s*:|"(?:\\.|[^"\\])*"|[{}]/g)) {
    if (token === '{') open.push(new Set());
    else if (token === '}') open.pop();
    else if (key !== undefined && open.at(-1)?.has(key) === true) return true;
    else if (key !== undefined) open.at(-1)?.add(key);
  }
  return false;
}

/** The line of a setting, or of an item in its list. */
export async function lineIn(text: string, path: readonly PropertyKey[]): Promise<number | null> {
  const { parseTypedJson } = await import('../../base/typed/json.ts');
  return parseTypedJson(text).lineOf(path);
}
