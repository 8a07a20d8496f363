import { createHash, timingSafeEqual } from 'node:crypto';
import { unescape as percentDecode } from 'node:querystring';
import { escapeXml } from '../console-text.ts';

/** Minimum length of a secret. A shorter value is too likely to appear in ordinary text. */
export const minSecretLength = 8;

/** Matches variable names that suggest a secret: `OPENAI_API_KEY`, `DB_PASSWORD`, `NPM_TOKEN_2`. */
export const secretNamePattern =
  /(?:KEY|TOKEN|SECRET|PASS|PASSWORD|PASSWD|PASSPHRASE|_PWD|CREDENTIAL|AUTH|COOKIE|PAT|DSN)S?_?\d*(?:_|$)/i;
/** Matches variable names whose values look random but are public. */
const publicNamePattern = /(?:SHA\d*|COMMIT|HASH|DIGEST|CHECKSUM|ID|ADDRESS)(?:_|$)/i;
/** Matches variable names that only say where or for what a secret is used: `AUTH_URL`, `COOKIE_DOMAIN`. */
const addressNamePattern = /_(?:UR[IL]|HOST|DOMAIN|EMAIL|SCOPES?|PATH|NAME)$/i;

const wordsPattern = /^[a-z]+(?:[-_. /:][a-z]+)*$/i;
const numberPattern = /^[\d.,:+-]+$/;
const pathPattern = /^(?:~|\.{1,2})?\//;
const urlPattern = /^(?:jdbc:)?[a-z][a-z\d+.-]*:\/\//i;

/** Whether the text has 16 or more consecutive alphanumeric characters that mix letters and digits. */
const looksRandom = (text: string): boolean =>
  (text.match(/[a-z\d]{16,}/gi) ?? []).some((sequence) => /\d/.test(sequence) && /[a-z]/i.test(sequence));

/** Whether the text is an ordinary word, number or path, such as `production`, `8080`, `/usr/bin` or `eu-west`. */
export const isOrdinaryText = (text: string): boolean =>
  (text.length < 20 && (wordsPattern.test(text) || numberPattern.test(text))) ||
  /^[0-]+$/.test(text) ||
  (pathPattern.test(text) && !looksRandom(text));

/**
 * Returns the secrets in an environment variable's value: usually the whole value, or nothing for variables such as
 * `CI` and `PORT`. See docs/reference/sandbox.md for the rule.
 */
export function secretsInVariable(name: string, value: string): readonly string[] {
  // `docker run --env-file` keeps the quotes around a value.
  const text = value.trim().replace(/^(["'])(.*)\1$/s, '$2');
  if (urlPattern.test(text) || (secretNamePattern.test(name) && addressNamePattern.test(name)))
    return secretsInUrl(text);
  const isSecret = secretNamePattern.test(name)
    ? !isOrdinaryText(text)
    : looksRandom(text) && !pathPattern.test(text) && !publicNamePattern.test(name);
  return isSecret ? splitSecret(text) : [];
}

/**
 * Splits a secret into the strings to search for: its lines, and the random-looking tokens within them. An escaped
 * newline also ends a line, as in a private key stored in JSON.
 */
export function splitSecret(text: string): readonly string[] {
  const lines = text.split(/\r?\n|\\r|\\n/).map((line) => line.trim());
  const secretLines =
    lines.length === 1 ? lines : lines.filter((line) => /^[\w+/=-]+$/.test(line) && !isOrdinaryText(line));
  const randomTokens = lines.flatMap((line) => line.split(/[\s"',;=&]+/).filter(looksRandom));
  return dropShortAndDuplicateParts([...secretLines, ...randomTokens]);
}

/**
 * Returns the password in `postgres://app:password@host/db` or `?password=…`, and any random-looking segments, such as
 * a webhook's token.
 */
function secretsInUrl(text: string): readonly string[] {
  const [, password = ''] = /(?:^|:\/\/)[^/@\s]*?:([^/@\s]+)@/.exec(text) ?? [];
  const parameters = [...text.matchAll(/[?&;](\w+)=(?!\$)([^&;#]+)/g)].flatMap(([, name = '', value = '']) =>
    secretsInVariable(name, value),
  );
  const randomSegments = text.split(/[/?&=#:@]+/).filter(looksRandom);
  return dropShortAndDuplicateParts([
    ...[password, ...parameters].flatMap((part) => (isOrdinaryText(part) ? [] : [part, percentDecode(part)])),
    ...randomSegments,
  ]);
}

const dropShortAndDuplicateParts = (parts: readonly string[]): readonly string[] => [
  ...new Set(parts.filter((part) => part.length >= minSecretLength)),
];

/** Returns one character for each byte. Without its last byte, Western text matches in both byte orders. */
export const toUtf16Bytes = (text: string): string => Buffer.from(text, 'utf16le').toString('latin1').slice(0, -1);

/** Returns the text and its common encodings: UTF-16, JSON, URL, XML, and base64 at each of the three byte alignments. */
export function encodingsOf(text: string): readonly string[] {
  const encoded = encodeURIComponent(text);
  const variants = [
    text,
    // Git objects are searched as bytes.
    Buffer.from(text).toString('latin1'),
    toUtf16Bytes(text),
    JSON.stringify(text).slice(1, -1),
    encoded,
    encoded.replaceAll(/%../g, (code) => code.toLowerCase()),
    escapeXml(text).replaceAll('"', '&quot;'),
    ...base64Variants(Buffer.from(text)),
  ];
  return [...new Set(variants)];
}

/**
 * Returns the base64 forms of `bytes` at each of the three byte alignments. The characters at both ends that depend on
 * neighbouring bytes are dropped, so the forms also match inside longer base64 text.
 */
export const base64Variants = (bytes: Uint8Array): readonly string[] =>
  [0, 1, 2].flatMap((alignment) => {
    const padded = Buffer.concat([Buffer.alloc(alignment), bytes]);
    const start = Math.ceil((alignment * 8) / 6);
    const end = Math.floor((padded.length * 8) / 6);
    return [padded.toString('base64'), padded.toString('base64url')].map((text) => text.slice(start, end));
  });

/** Compares two tokens in constant time. Hashing them first hides differences in length. */
export const isSameToken = (candidate: string, token: string): boolean =>
  timingSafeEqual(digest(candidate), digest(token));

const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
