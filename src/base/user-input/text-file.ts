import { constants, createReadStream, readFileSync } from 'node:fs';
import { lstat, open, readlink, stat } from 'node:fs/promises';

/**
 * Thrown if input cannot be read as text. The message is one line without the file name, such as `larger than 64 KiB`.
 */
export class TextError extends Error {
  override readonly name = 'TextError';
  /**
   * The system error code, such as `ENOENT`. Null if the content is unusable, or the path is a dangling symlink or not
   * a regular file.
   */
  readonly code: string | null;
  /** 1-based line number. Null if the error concerns the whole file. */
  readonly line: number | null;

  constructor(message: string, { code = null, line = null }: Partial<Pick<TextError, 'code' | 'line'>> = {}) {
    super(message);
    this.code = code;
    this.line = line;
  }
}

/** Formats a file location such as `config.json:3`. */
export const formatFileLocation = (path: string, line: number | null): string =>
  line === null ? path : `${path}:${line}`;

const encodingsByMark: Readonly<Record<string, string>> = { '255,254': 'utf-16le', '254,255': 'utf-16be' };

/** A text is UTF-8, unless it begins with the byte order mark of UTF-16. */
export const encodingOf = (bytes: Uint8Array): string => encodingsByMark[bytes.subarray(0, 2).join()] ?? 'utf-8';

/** Drops the byte order mark, ends lines with LF, and puts U+FFFD in place of invalid bytes. */
export const decodeAnyText = (bytes: Uint8Array, encoding = encodingOf(bytes)): string =>
  new TextDecoder(encoding).decode(bytes).replaceAll(/\r\n?/g, '\n');

export interface DecodeOptions {
  /** Maximum size of the decoded text, in UTF-8 bytes. */
  readonly maxBytes: number;
  /** For the files of other programs, which read them in the same way. */
  readonly replacesInvalidBytes?: boolean;
}

/**
 * Like `decodeAnyText`, but refuses what is too large or is no text.
 * @throws TextError
 */
export function decodeText(bytes: Uint8Array, { maxBytes, replacesInvalidBytes = false }: DecodeOptions): string {
  const text = decodeAnyText(bytes);
  if (text.includes('\0')) throw new TextError('not a text file (it contains NUL characters): save it as UTF-8');
  if (!replacesInvalidBytes && !isWellEncoded(bytes)) {
    const line = text.slice(0, text.indexOf('\uFFFD')).split('\n').length;
    throw new TextError('not UTF-8: save it as UTF-8', { line });
  }
  if (Buffer.byteLength(text) > maxBytes) throw tooLargeError(maxBytes);
  return text;
}

function isWellEncoded(bytes: Uint8Array): boolean {
  try {
    new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
    return true;
  } catch {
    return false;
  }
}

/** Reads a file with `decodeAnyText`. Returns an empty string if the file cannot be read. */
export function readTextOrEmpty(path: string): string {
  try {
    return decodeAnyText(readFileSync(path));
  } catch {
    return '';
  }
}

const tooLargeError = (maxBytes: number): TextError =>
  new TextError(
    `larger than ${maxBytes < 1024 ** 2 ? `${maxBytes / 1024} KiB` : `${maxBytes / 1024 ** 2} MiB`}: shorten it`,
  );

/** Worst-case ratio of input size to decoded UTF-8 size: a CRLF takes 4 bytes in UTF-16, and becomes a 1-byte LF. */
export const maxInputBytesPerTextByte = 4;

/**
 * Reads and decodes a stream. Stops early once the text is certain to exceed `maxBytes`.
 * @throws TextError
 */
export async function readTextStream(source: AsyncIterable<Uint8Array>, options: DecodeOptions): Promise<string> {
  const { maxBytes } = options;
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of source) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > maxInputBytesPerTextByte * maxBytes) throw tooLargeError(maxBytes);
  }
  return decodeText(Buffer.concat(chunks), options);
}

interface ReadTextOptions extends DecodeOptions {
  /** Allows pipes, such as a shell's `<(command)`. Reading a pipe may block forever. */
  readonly allowsPipe?: boolean;
}

/**
 * Reads a text file that the user named or wrote. Follows symlinks.
 * @throws TextError
 */
export async function readText(path: string, { allowsPipe = false, ...options }: ReadTextOptions): Promise<string> {
  try {
    if (allowsPipe && !(await stat(path)).isFile()) return await readTextStream(createReadStream(path), options);
    // O_NONBLOCK: opening a pipe must not block until a writer appears.
    await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
    if (!(await file.stat()).isFile()) throw new TextError('not a regular file');
    return await readTextStream(file.createReadStream({ autoClose: false }), options);
  } catch (error) {
    throw error instanceof TextError ? error : await toTextError(path, error);
  }
}

/** Converts a system error to a `TextError` such as `EACCES: permission denied`, without the path that Node appends. */
async function toTextError(path: string, error: unknown): Promise<TextError> {
  if (!(error instanceof Error && 'code' in error && typeof error.code === 'string')) throw error;
  const isDanglingSymlink = error.code === 'ENOENT' && (await lstat(path).catch(() => null))?.isSymbolicLink() === true;
  if (isDanglingSymlink) return new TextError(`a link to ${await readlink(path)}, which does not exist`);
  return new TextError(error.message.split(', ')[0] ?? '', { code: error.code });
}
