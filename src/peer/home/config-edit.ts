/** Changes config.json as its owner would in an editor. */
import { constants } from 'node:fs';
import { access, chmod, readFile, realpath, rename, stat, writeFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { CliError, ExitCodes } from '../../base/exit.ts';
import { writeFileAtomic } from '../../base/files/atomic.ts';
import { codeOf } from '../../base/retry.ts';
import { parseJsonc } from '../../base/user-input/json.ts';
import { editJson, formatEntry, type JsonPath, nestUnder } from '../../base/user-input/json-edit.ts';
import { decodeAnyText, encodingOf } from '../../base/user-input/text-file.ts';
import { parseConfig } from './config.ts';
import { readIfExists } from './files.ts';
import type { Home } from './home.ts';

/** An undefined `value` removes what is at `path`. */
export interface ConfigEdit {
  readonly path: JsonPath;
  readonly value: unknown;
}

/** The file's values as they are written. They may be invalid, and an edit may be the repair. */
export type RawConfig = Readonly<Record<string, unknown>>;

/**
 * Applies the edits that `plan` returns, in order. Returns whether the file has changed.
 * @throws HomeError if the file is not JSON or the result is invalid, and CliError if the file cannot be replaced.
 */
export async function editConfig(home: Home, plan: (config: RawConfig) => readonly ConfigEdit[]): Promise<boolean> {
  const exists = (await readIfExists(home.config)) !== null;
  const path = exists ? await realpath(home.config) : home.config;
  const bytes = exists ? await readFile(path) : Buffer.alloc(0);
  const { text: stored, encode } = decodeReversibly(bytes);
  const text = stored.trim() === '' ? '{}\n' : stored;
  const before = parseText(decodeAnyText(encode(text)));
  if (before === null) parseConfig(home, decodeAnyText(bytes));
  const edits = plan(Object(before));
  const edited = encode(edits.reduce((current, edit) => editJson(current, edit.path, edit.value), text));
  const expected = edits.reduce(applyEdit, before);
  if (isDeepStrictEqual(before, expected)) return false;
  if (!isDeepStrictEqual(parseText(decodeAnyText(edited)), expected))
    throw byHandError(`${home.config} cannot be edited without changing something else`, edits);
  parseConfig(home, decodeAnyText(edited));
  if (exists && !(await isWritable(path))) throw byHandError(`${home.config} is read-only`, edits);
  await replaceFile(path, exists ? bytes : null, edited);
  return true;
}

function parseText(text: string): unknown {
  const parsed = parseJsonc(text);
  return 'value' in parsed && typeof parsed.value === 'object' && !Array.isArray(parsed.value) ? parsed.value : null;
}

function applyEdit(data: unknown, { path: [key, ...rest], value }: ConfigEdit): unknown {
  if (key === undefined) return value;
  const inner = applyEdit(typeof data === 'object' ? Object(data)[key] : undefined, { path: rest, value });
  if (typeof key === 'number')
    return (Array.isArray(data) ? data : []).toSpliced(key, 1, ...(inner === undefined ? [] : [inner]));
  const entries = Object.entries({ ...(typeof data === 'object' && data), [key]: inner });
  return Object.fromEntries(entries.filter(([, one]) => one !== undefined));
}

/** Keeps the byte order mark, the line ends and the encoding. */
function decodeReversibly(bytes: Buffer): { readonly text: string; readonly encode: (text: string) => Buffer } {
  const encoding = encodingOf(bytes);
  const name = encoding === 'utf-8' ? 'utf8' : 'utf16le';
  const inOrder = (buffer: Buffer): Buffer => (encoding === 'utf-16be' ? Buffer.from(buffer).swap16() : buffer);
  const stored = inOrder(bytes).toString(name);
  const mark = stored.startsWith('\uFEFF') ? '\uFEFF' : '';
  return { text: stored.slice(mark.length), encode: (text) => inOrder(Buffer.from(mark + text, name)) };
}

/** Root may write any file, but its mode still says what the owner wants. */
const isWritable = (path: string): Promise<boolean> =>
  access(path, constants.W_OK).then(
    async () => ((await stat(path)).mode & 0o222) !== 0,
    () => false,
  );

function byHandError(problem: string, edits: readonly ConfigEdit[]): CliError {
  const steps = edits.map(({ path: [name = '', ...rest], value }) =>
    value === undefined
      ? `remove ${[name, ...rest].map((key) => JSON.stringify(key)).join(', ')}`
      : `add or extend this line: ${formatEntry(name, nestUnder(rest, value))}`,
  );
  return new CliError(ExitCodes.failed, `${problem}. Where you maintain the file, ${steps.join('; ')}`);
}

async function replaceFile(path: string, expected: Buffer | null, content: Buffer): Promise<void> {
  const requireUnchanged = async (): Promise<void> => {
    if (!isDeepStrictEqual(await readFile(path).catch(() => null), expected))
      throw new CliError(ExitCodes.failed, `another program has changed ${path} meanwhile: run the command again`);
  };
  const moveIntoPlace = async (tempPath: string): Promise<void> => {
    if (expected !== null) await chmod(tempPath, (await stat(path)).mode);
    await requireUnchanged();
    await rename(tempPath, path);
  };
  try {
    await writeFileAtomic(path, content, { moveIntoPlace });
  } catch (error) {
    // A file that is mounted into a container, or that lies in a read-only folder, can only be written in place.
    if (!['EBUSY', 'EACCES', 'EROFS'].includes(String(codeOf(error)))) throw error;
    await requireUnchanged();
    await writeFile(path, content);
  }
}
