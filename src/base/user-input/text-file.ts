import { isUtf8 } from 'node:buffer';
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

export interface DecodedText {
  /** Line endings are normalized to LF. */
  readonly text: string;
  /** A warning if the encoding had to be guessed, otherwise null. */
  readonly warning: string | null;
}

/** Magic bytes of RTF, PDF and DOCX files. TextEdit saves RTF by default. */
const documentSignatures = ['{\\rtf', '%PDF-', 'PK\x03\x04'];

const guessedEncodingWarning = 'not UTF-8, so it is read as Western European text (Windows-1252): save it as UTF-8';

/**
 * Decodes UTF-8 or UTF-16 (with or without a byte-order mark), or Windows-1252, a superset of Latin-1. `maxBytes`
 * limits the size of the text in UTF-8.
 * @throws TextError
 */
export function decodeText(bytes: Uint8Array, maxBytes: number): DecodedText {
  const header = Buffer.from(bytes.subarray(0, 8)).toString('latin1');
  if (documentSignatures.some((signature) => header.startsWith(signature)))
    throw new TextError('a document with formatting (RTF, PDF or DOCX): save it as plain text');
  const encoding = detectEncoding(bytes);
  const isGuessed = encoding === 'windows-1252';
  if (isGuessed) assertWesternText(bytes);
  const text = decodeAnyText(bytes, encoding);
  if (text.includes('\0')) throw new TextError('not a text file (it contains NUL characters): save it as UTF-8');
  if (Buffer.byteLength(text) > maxBytes) throw tooLargeError(maxBytes);
  return { text, warning: isGuessed ? guessedEncodingWarning : null };
}

/** Like `decodeText`, but never refuses. It is for the files of other programs, whose mistakes are not ours to report. */
export const decodeAnyText = (bytes: Uint8Array, encoding = detectEncoding(bytes)): string =>
  new TextDecoder(encoding).decode(bytes).replaceAll(/\r\n?/g, '\n');

/** Reads a file with `decodeAnyText`. Returns an empty string if the file cannot be read. */
export function readTextOrEmpty(path: string): string {
  try {
    return decodeAnyText(readFileSync(path));
  } catch {
    return '';
  }
}

/** A binary file may begin like UTF-16 too, but it has NUL characters then. */
export const isUtf16 = (bytes: Uint8Array): boolean =>
  detectEncoding(bytes).startsWith('utf-16') && !decodeAnyText(bytes).includes('\0');

export function detectEncoding(bytes: Uint8Array): string {
  const [first, second] = bytes;
  // Without a byte-order mark, detect UTF-16 by the zero byte that each ASCII character has.
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return isUtf8(bytes) ? 'utf-8' : 'windows-1252';
}

/**
 * Throws unless the bytes are plausible Windows-1252. Western European words rarely have several accented letters in a
 * row. Several in a row indicate another alphabet or corrupt UTF-8, which would silently decode to the wrong letters.
 */
function assertWesternText(bytes: Uint8Array): void {
  const lines = Buffer.from(bytes)
    .toString('latin1')
    .split(/\r\n?|\n/);
  const badLineIndex = lines.findIndex((line) =>
    /[\xc0-\xff]{3}|[\x80-\xff]{4}|\xc3[\x80-\xbf]|\xe2[\x80-\x82]/.test(line),
  );
  if (badLineIndex >= 0) throw new TextError('not UTF-8: save the file as UTF-8', { line: badLineIndex + 1 });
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
export async function readTextStream(source: AsyncIterable<Uint8Array>, maxBytes: number): Promise<DecodedText> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of source) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > maxInputBytesPerTextByte * maxBytes) throw tooLargeError(maxBytes);
  }
  return decodeText(Buffer.concat(chunks), maxBytes);
}

interface ReadTextOptions {
  /** Maximum size of the decoded text, in UTF-8 bytes. */
  readonly maxBytes: number;
  /** Allows pipes, such as a shell's `<(command)`. Reading a pipe may block forever. */
  readonly allowsPipe?: boolean;
}

/**
 * Reads a text file that the user named or wrote. Follows symlinks.
 * @throws TextError
 */
export async function readText(path: string, { maxBytes, allowsPipe = false }: ReadTextOptions): Promise<DecodedText> {
  try {
    if (allowsPipe && !(await stat(path)).isFile()) return await readTextStream(createReadStream(path), maxBytes);
    // O_NONBLOCK: opening a pipe must not block until a writer appears.
    await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
    if (!(await file.stat()).isFile()) throw new TextError('not a regular file');
    return await readTextStream(file.createReadStream({ autoClose: false }), maxBytes);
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
