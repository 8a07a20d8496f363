import { isUtf8 } from 'node:buffer';
import { parseEnv } from 'node:util';
import { decodeAnyText, encodingOf } from '../user-input/text-file.ts';
import { secrets } from './secrets.ts';
import { minSecretLength, secretNamePattern, secretsInVariable, splitSecret } from './values.ts';

const privateKeyPattern = /-----BEGIN [\s\S]+?-----END [^-]+-----/g;
const uuidPattern = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/i;
/** A line of `.pgpass`: `host:port:database:user:password`. */
const pgpassPattern = /^[^\s:]+:(?:\d+|\*):[^\s:]+:[^\s:]+:(.+)/gm;
const alphabets = '0123456789abcdefghijklmnopqrstuvwxyz'.repeat(2);
/** A quoted string, a URL, or a word between the punctuation of any settings file. */
const wordPattern = /"((?:[^"\\]|\\.)*)"|'([^']*)'|\b[a-z][\w+]{1,20}:\/\/[^\s"'<>]+|[^\s"'<>=,;:]+/g;

/** Registers the secrets of a file that the user has named as private, in whatever syntax and encoding. */
export function registerFileSecrets(fileName: string, content: string | Buffer): void {
  for (const text of typeof content === 'string' ? [content] : listReadings(content)) {
    registerSettings(fileName, text);
    registerTokens(fileName, text, minSecretLength);
  }
}

/**
 * No single encoding fits a binary file, or a UTF-8 file to which Windows PowerShell's `>>` has appended UTF-16. A
 * reading too many costs nothing here, but a missing one leaks a secret.
 */
const listReadings = (bytes: Buffer): ReadonlySet<string> =>
  new Set([
    readAsUtf16(bytes) ?? decodeAnyText(bytes, isUtf8(bytes) ? 'utf-8' : 'latin1'),
    decodeAnyText(bytes, 'utf-8').replaceAll('\0', ''),
    decodeAnyText(bytes, 'utf-8'),
  ]);

/** Returns null unless the bytes look like UTF-16. Without a byte order mark, an ASCII character's zero byte tells. */
export function readAsUtf16(bytes: Buffer): string | null {
  const encoding = ['utf-16be', 'utf-16le'][bytes.subarray(0, 2).indexOf(0)] ?? encodingOf(bytes);
  const text = encoding === 'utf-8' ? null : decodeAnyText(bytes, encoding);
  // A binary file may begin in the same way.
  return text?.includes('\0') ? null : text;
}

/** Registers the values that need not look random, because a word such as `password` stands before them. */
export function registerSettings(fileName: string, text: string): void {
  // `${NPM_TOKEN}` only refers to a secret.
  const register = (name: string, value: string): void =>
    secrets.registerAll(
      /^\w+$/.test(name) && secretNamePattern.test(name) && !isTokenLike(name) ? name : fileName,
      /^\$(?:\{.*\}|[A-Z_]+)$/.test(value) || alphabets.includes(value) ? [] : secretsInVariable(name, value),
    );
  for (const [key] of text.matchAll(privateKeyPattern)) secrets.registerAll(fileName, splitSecret(key));
  for (const [name, value = ''] of Object.entries(parseEnv(text))) if (/^[\w.-]+$/.test(name)) register(name, value);
  for (const [, password = ''] of text.matchAll(pgpassPattern))
    register('PGPASSWORD', password.replaceAll(/\\(.)/g, '$1'));
  for (const line of text.split('\n')) {
    const words = [...line.matchAll(wordPattern)].map(([word, double, single]) => double ?? single ?? word);
    const isComment = /^\s*(?:[#;]|\/\/ )/.test(line);
    for (const [index, word] of words.entries())
      if (!isComment || /\d/.test(word)) register((words[index - 1] ?? '').replaceAll('-', '_'), word);
  }
  // A file with one word is a bare password.
  if (/^[^\s=:]+$/.test(text.trim())) register(`${fileName} PASSWORD`, text.trim());
}

/** Registers every string of at least `minLength` characters that looks like a token. */
export function registerTokens(fileName: string, text: string, minLength: number): void {
  const words = text.split(/\\[nrt]|[\s"'`<>=,;:()[\]{}\\]+/);
  // Of a path or URL, only a segment can be a token. Base64 has slashes too.
  const candidates = words.flatMap((word) => [
    ...(/^[^/]*$|^\w[\w+/]*$/.test(word) ? [word] : []),
    ...word.split(/[^\w+-]+/),
  ]);
  // All JSON web tokens start with one of a few headers.
  const isJwtHeader = (word: string): boolean => /^eyJ(?:hbGci|0eXAi)[^.]*$/.test(word);
  secrets.registerAll(
    fileName,
    candidates.filter((word) => word.length >= minLength && isTokenLike(word) && !isJwtHeader(word)),
  );
}

const countGroups = (run: string): number => run.match(/[A-Z]?[a-z]+|[A-Z]+(?![a-z])|\d+/g)?.length ?? 0;

/**
 * Whether a run is mostly words that can be spoken, such as `internationalization` or `HTMLTextAreaElement`. Of random
 * runs of 22 letters in both cases, one in a hundred passes.
 */
function isMadeOfWords(run: string): boolean {
  const words = run.match(/[A-Z]?[a-z]+/g)?.filter((word) => /[aeiouy]/i.test(word) && !/[^aeiouy]{5}/i.test(word));
  return (
    (words?.join('').length ?? 0) >= 0.6 * run.length &&
    run.length >= 3.3 * countGroups(run) &&
    (run.match(/[aeiouy]/gi)?.length ?? 0) >= run.length / 4 &&
    !/(?:\d\D*){4}/.test(run)
  );
}

/** Whether a machine seems to have made the word: it has a long unbroken run, or often switches case and digits. */
export function isTokenLike(word: string): boolean {
  const randomRuns = (word.match(/[a-z\d]+/gi) ?? []).filter(
    (run) => new Set(run).size > 2 && !alphabets.includes(run.toLowerCase()) && !isMadeOfWords(run),
  );
  const switches = randomRuns.reduce((sum, run) => sum + countGroups(run) - 1, 0);
  return (
    (uuidPattern.test(word) && randomRuns.length > 0) ||
    switches >= Math.max(3, word.length / 4) ||
    randomRuns.some((run) => run.length >= (countGroups(run) > 1 ? 16 : 20))
  );
}
