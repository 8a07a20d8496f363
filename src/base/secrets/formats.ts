/** What well-known services write into their tokens and keys. So these are recognized although nobody has named them. */
const formats: readonly RegExp[] = [
  // GitHub
  /\b(?:gh[oprsu]_|github_pat_)\w{10,}/,
  // Anthropic, OpenAI, Stripe
  /\bsk-(?:ant|proj)-[\w-]{16,}|\b[rs]k_(?:live|test)_\w{16,}/,
  // Others like them, npm, PyPI, Hugging Face. Names begin like this too, but have no long run: `pypi-package-template`.
  /\b(?:sk-|npm_|pypi-|hf_)[\w-]{0,60}?(?:[A-Za-z\d]{20}|[\da-f]{8}-[\da-f]{4}-)[\w-]*/,
  // GitLab, Slack, Google, AWS
  /\b(?:glpat-|xox[abeoprs]-|AIza)[\w-]{16,}|\b(?:AKIA|ASIA)[A-Z\d]{16}\b/,
  // A join code of a mesh
  /\bim\d-[\w-]{40,}/,
  // A private key, as far as it goes, also with its line ends written as `\n`
  /-----BEGIN [A-Z ]*PRIVATE KEY(?: BLOCK)?-----(?:(?:\s|\\n)*(?:Proc-Type|DEK-Info): [\w,-]+)*(?:[\w+/=\s]|\\[nr])*(?:-----END [A-Z ]*PRIVATE KEY(?: BLOCK)?-----)?/,
];
/** One pass for all of them takes half the time. */
const anyFormat = new RegExp(formats.map(({ source }) => source).join('|'), 'g');

/** The login in `https://user:password@host/`. */
const login = /:\/\/[^/@\s:"'`]*:[^/@\s"'`]+@/g;

/** The same without the hosts of examples and tests, such as `postgres://app:app@localhost` or `@db:5432`. */
const remoteLogin = new RegExp(String.raw`${login.source}(?=[\w-]+\.)(?!127\.|(?:[\w-]+\.)*example\.)`, 'g');

export const withoutFormats = (text: string, mask: string, keepsExamples = false): string =>
  text.replaceAll(anyFormat, mask).replaceAll(keepsExamples ? remoteLogin : login, `://${mask}@`);

/** The tokens in a file. Of a private key, its first line of data: source code has such headers without a key. */
export const tokensIn = (text: string): readonly string[] =>
  [...text.matchAll(anyFormat)].flatMap(([found]) =>
    found.startsWith('-----') ? (/[\w+/]{40,}/.exec(found)?.[0] ?? []) : found,
  );
