import type { Environment } from '../process-context.ts';
import { findFormatRanges } from './formats.ts';
import { SecretMatcher, type SecretVariant, type TextRange } from './secret-matcher.ts';
import { base64Variants, encodingsOf, minSecretLength, secretsInVariable, splitSecret } from './values.ts';

const mask = '***';
/**
 * Maximum number of secrets stored under one name. The oldest are dropped, which is safe: tokens rotate hourly and old
 * ones have expired. A private key needs about 50 entries, one per line.
 */
const maxSecretsPerName = 200;
/**
 * When scanning a file, a truncated secret must have at least this many characters to count. A shorter match could be
 * just the prefix that all tokens of a service share.
 */
const minPartialLengthInFile = 24;

/**
 * Fields that are never redacted. They are identifiers, so a mask would make them refer to a different repository,
 * branch or file.
 */
const identifierFields = new Set([
  'owner',
  'repo',
  'repository',
  'fork',
  'watch',
  'branch',
  'base',
  'head',
  'head_repo',
  'ref',
  'key',
  'keys',
  'labels',
  'model',
  'url',
  'baseUrl',
  'keptIn',
]);

/** All searches read the original text, because a mask on one part of a secret would hide the rest from the next search. */
function maskRanges(text: string, ranges: readonly TextRange[]): string {
  let masked = '';
  let end = 0;
  for (const { from, to } of ranges.toSorted((a, b) => a.from - b.from)) {
    if (from >= end) masked += text.slice(end, from) + mask;
    end = Math.max(end, to);
  }
  return masked + text.slice(end);
}

/**
 * A registry of secrets that must not leave this PC. Finds and redacts them in text. Each secret is registered under
 * the name of its source, such as `GITHUB_TOKEN`.
 */
export class Secrets {
  /** Each secret's source name and encoded variants, in the order of registration. */
  readonly #entries = new Map<string, { readonly name: string; readonly variants: readonly string[] }>();
  #matcher: SecretMatcher | null = null;

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** Registers the environment variables that count as secrets by the rule in docs/reference/sandbox.md. */
  registerVariables(env: Environment): void {
    for (const [name, value = ''] of Object.entries(env))
      for (const secret of secretsInVariable(name, value)) this.#add(name, secret, () => encodingsOf(secret));
  }

  /** Registers a value as a secret, whatever it looks like. */
  register(name: string, secret: string | Uint8Array): void {
    if (typeof secret !== 'string') {
      const hex = Buffer.from(secret).toString('hex');
      this.#add(name, hex, () => [...encodingsOf(hex), ...base64Variants(secret)]);
    } else for (const part of splitSecret(secret)) this.#add(name, part, () => encodingsOf(part));
  }

  /** Registers the secrets of one file. They do not expire, so none is dropped. */
  registerAll(name: string, values: readonly string[]): void {
    for (const secret of values) {
      if (this.#entries.has(secret)) continue;
      this.#entries.set(secret, { name, variants: encodingsOf(secret) });
      this.#matcher = null;
    }
  }

  #add(name: string, secret: string, getVariants: () => readonly string[]): void {
    if (this.#entries.has(secret)) return;
    this.#entries.set(secret, { name, variants: getVariants() });
    const entriesOfName = [...this.#entries].filter(([, entry]) => entry.name === name);
    for (const [oldSecret] of entriesOfName.slice(0, -maxSecretsPerName)) this.#entries.delete(oldSecret);
    this.#matcher = null;
  }

  /**
   * Redacts registered secrets, but not other text that looks like a token. Use this for text that tools or agents
   * process.
   */
  redactRegistered(text: string): string {
    return maskRanges(text, this.#findRegistered(text));
  }

  /** Like `redactRegistered`, for pieces that are read as one text. Masks a secret in each piece that has a part of it. */
  redactPieces(pieces: readonly string[]): readonly string[] {
    const matches = this.#findRegistered(pieces.join(''));
    let end = 0;
    return pieces.map((piece) => {
      const start = end;
      end += piece.length;
      return matches
        .filter(({ from, to }) => Math.max(from, start) < Math.min(to, end))
        .reduceRight(
          (text, { from, to }) => text.slice(0, Math.max(0, from - start)) + mask + text.slice(to - start),
          piece,
        );
    });
  }

  /** Redacts registered secrets and anything else that is clearly a token or key. Use this for text shown to users. */
  redact(text: string): string {
    return maskRanges(text, [...this.#findRegistered(text), ...findFormatRanges(text, false)]);
  }

  /**
   * Like `redact`, for text that a user gives to an agent. Keeps the credentials in example URLs, which the agent may
   * need.
   */
  redactUserInput(text: string): string {
    return maskRanges(text, [...this.#findRegistered(text), ...findFormatRanges(text, true)]);
  }

  /** Recursively redacts the strings in plain data. Skips `identifierFields`. */
  redactDeep<Data>(data: Data, redactText = (text: string): string => this.redact(text)): Data {
    const redactValue = (value: unknown): unknown => {
      if (typeof value === 'string') return redactText(value);
      if (Array.isArray(value)) return value.map(redactValue);
      if (value === null || typeof value !== 'object' || Object.getPrototypeOf(value) !== Object.prototype)
        return value;
      return Object.fromEntries(
        Object.entries(value).map(([key, fieldValue]) => [
          key,
          identifierFields.has(key) ? fieldValue : redactValue(fieldValue),
        ]),
      );
    };
    return redactValue(data) as Data;
  }

  /** Returns the registered secrets found in a chunk of a file, each with the matched text. */
  findInFileChunk(text: string): readonly SecretVariant[] {
    return [...this.#getMatcher().findAll(text, minPartialLengthInFile)].map(({ from, to, name }) => ({
      name,
      text: text.slice(from, to),
    }));
  }

  #findRegistered(text: string): readonly TextRange[] {
    return [...this.#getMatcher().findAll(text, minSecretLength)];
  }

  #getMatcher(): SecretMatcher {
    this.#matcher ??= new SecretMatcher(
      [...this.#entries.values()].flatMap(({ name, variants }) => variants.map((text) => ({ name, text }))),
    );
    return this.#matcher;
  }
}

/** The process-wide registry. All text that leaves the process is redacted through it. */
export const secrets = new Secrets();
