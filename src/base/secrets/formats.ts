import type { TextRange } from './secret-matcher.ts';

/** Token and key formats of well-known services. These patterns find secrets that were never registered by value. */
const tokenPatterns: readonly RegExp[] = [
  // A GitHub App or workflow: `ghs_APPID_HEADER.PAYLOAD.SIGNATURE`
  /\bghs_\w+_eyJ[\w-]+(?:\.[\w-]+){0,2}/,
  // Other tokens of GitHub
  /\b(?:gh[oprsu]_|github_pat_)\w{10,}/,
  // Anthropic, OpenAI, Stripe
  /\bsk-(?:ant|proj)-[\w-]{16,}|\b[rs]k_(?:live|test)_\w{16,}/,
  // Other `sk-` keys, npm, PyPI, Hugging Face. Requires a long sequence of random characters, so that ordinary names
  // such as `pypi-package-template` do not match.
  /\b(?:sk-|npm_|pypi-|hf_)[\w-]{0,60}?(?:[A-Za-z\d]{20}|[\da-f]{8}-[\da-f]{4}-)[\w-]*/,
  // GitLab, Slack, Google, AWS
  /\b(?:glpat-|xox[abeoprs]-|AIza)[\w-]{16,}|\b(?:AKIA|ASIA)[A-Z\d]{16}\b/,
  // A mesh join code
  /\bim\d-[\w-]{40,}/,
  // A private key, even if it is truncated or its newlines are escaped
  /-----BEGIN [A-Z ]*PRIVATE KEY(?: BLOCK)?-----(?:(?:\s|\\n)*(?:Proc-Type|DEK-Info): [\w,-]+)*(?:[\w+/=\s]|\\[nr])*(?:-----END [A-Z ]*PRIVATE KEY(?: BLOCK)?-----)?/,
];
/** All formats in one pattern, which is twice as fast as separate passes. */
const anyTokenPattern = new RegExp(tokenPatterns.map(({ source }) => source).join('|'), 'g');

/** Matches the credentials in `https://user:password@host/`. */
const urlCredentialsPattern = /:\/\/[^/@\s:"'`]*:[^/@\s"'`]+@/g;

/**
 * Like `urlCredentialsPattern`, but skips hosts that are typical of examples and tests, such as
 * `postgres://app:app@localhost` or `@db:5432`.
 */
const realUrlCredentialsPattern = new RegExp(
  String.raw`${urlCredentialsPattern.source}(?=[\w-]+\.)(?!127\.|(?:[\w-]+\.)*example\.)`,
  'g',
);

/** Returns where a text has tokens, and credentials in URLs. The ranges may overlap. */
export function findFormatRanges(text: string, keepExamples: boolean): readonly TextRange[] {
  const tokens = text.matchAll(anyTokenPattern);
  const urls = text.matchAll(keepExamples ? realUrlCredentialsPattern : urlCredentialsPattern);
  return [
    ...tokens.map(({ index, 0: match }) => ({ from: index, to: index + match.length })),
    ...urls.map(({ index, 0: match }) => ({ from: index + '://'.length, to: index + match.length - '@'.length })),
  ];
}

/**
 * Returns the tokens found in a text. A private key is represented by its first line of data, because source code often
 * contains the header without a key.
 */
export const findSecretTokens = (text: string): readonly string[] =>
  [...text.matchAll(anyTokenPattern)].flatMap(([match]) =>
    match.startsWith('-----') ? (/[\w+/]{40,}/.exec(match)?.[0] ?? []) : match,
  );
