import { existsSync, readFileSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { agentVariables, type VariableKind } from '../agents/profiles.ts';
import type { Environment } from '../process-context.ts';
import { decodeText } from './text-file.ts';

const agentVariablesOf = (kind: VariableKind): readonly string[] =>
  [...agentVariables.keys()].filter((name) => agentVariables.get(name) === kind);

/** Variables that hold a token, key or id, none of which can contain a space. */
const tokenVariables: readonly string[] = [
  'GH_TOKEN',
  'GITHUB_TOKEN',
  'GITHUB_APP_ID',
  'GITEA_TOKEN',
  ...agentVariablesOf('token'),
  'PEER_MESH_KEY',
  'PEER_API_TOKEN',
];
const secretVariables: readonly string[] = [...tokenVariables, 'GITHUB_WEBHOOK_SECRET'];
const urlVariables: readonly string[] = [
  'GITHUB_API_URL',
  'GITHUB_SERVER_URL',
  'GITEA_SERVER_URL',
  ...agentVariablesOf('url'),
];
const pathVariables: readonly string[] = ['GITHUB_APP_PRIVATE_KEY_FILE', ...agentVariablesOf('path')];

/** Maximum size of a secret file. The longest real secret is a token of a few hundred bytes. */
const maxSecretBytes = 16 * 1024;

/**
 * Returns the environment with issue-mesh's variables cleaned up. Values from `.env` files or pasted shell lines may
 * contain leftovers, which are removed: quotes, newlines, comments and `export NAME=`. A secret variable may hold a
 * file path, as with Docker and systemd secrets. The path is then replaced by the file's content.
 */
export function normalizeEnv(env: Environment): Environment {
  const mapVariables = (names: readonly string[], transform: (value: string, name: string) => string): Environment =>
    Object.fromEntries(
      names.flatMap((name) => (env[name] ? [[name, transform(cleanValue(name, env[name]), name)]] : [])),
    );
  return {
    ...env,
    ...mapVariables(secretVariables, (value, name) =>
      value.startsWith('/') ? (readSecretFile(value, name) ?? value) : value,
    ),
    ...mapVariables(urlVariables, (value) => withProtocol(value).replace(/\/+$/, '')),
    // Anthropic's clients append `/v1` themselves, unlike OpenAI's.
    ...mapVariables(['ANTHROPIC_BASE_URL'], (value) => withProtocol(value).replace(/(?:\/v1(?:\/messages)?)?\/*$/, '')),
    ...mapVariables(pathVariables, expandTilde),
    ...mapVariables(agentVariablesOf('text'), (value) => value),
  };
}

export const expandTilde = (path: string): string => path.replace(/^~(?=\/)/, () => homedir());

/**
 * Normalizes the value of PEER_HOME, the path of the state folder. If a folder with exactly that name exists, the path
 * is used as is: earlier versions created folders with a literal `~` or quotes in the name.
 */
export const normalizeHomePath = (path: string): string =>
  existsSync(path) ? path : expandTilde(cleanValue('PEER_HOME', path));

/**
 * Cleans up a value: `export NAME="value"` becomes `value`. Token variables also lose a `Bearer` prefix and a trailing
 * `# comment`.
 */
function cleanValue(name: string, text: string): string {
  const value = text
    .replaceAll(/^[\s\uFEFF\u200B]+|[\s\uFEFF\u200B]+$/g, '')
    .replace(new RegExp(`^(?:export\\s+)?${name}\\s*=\\s*`), '');
  if (!tokenVariables.includes(name)) return unquote(value);
  return unquote(value.replace(/\s+#.*$/s, '')).replace(/^(?:Authorization:\s*)?(?:Bearer|token)\s+/i, '');
}

const unquote = (text: string): string => text.replace(/^(["'`“])(.*)(?:\1|”)$/s, '$2').trim();

/**
 * Reads a secret from a file. Returns null if there is no such file: `path` may be a random secret that happens to
 * begin with a slash.
 */
function readSecretFile(path: string, name: string): string | null {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats?.isFile() !== true || stats.size > maxSecretBytes) return null;
  try {
    const text = decodeText(readFileSync(path), { maxBytes: maxSecretBytes, replacesInvalidBytes: true });
    return tokenVariables.includes(name) ? cleanValue(name, text) : text.trim();
  } catch {
    return null;
  }
}

const loopbackPattern = /^(?:localhost|127(?:\.\d+){3}|\[::1\])(?:[:/]|$)/i;
/** Matches a host name that has a dot or a port. */
const hostPattern = /^(?:(?:[a-z\d-]{1,63}\.)+[a-z\d]{1,24}(?::\d+)?|[a-z\d-]{1,63}:\d{1,5})(?:\/|$)/i;

/**
 * Adds the scheme to a bare host: `github.example.org` becomes `https://github.example.org`. Other text is left
 * unchanged: it could be a secret in the wrong variable, and a DNS lookup would leak it.
 */
function withProtocol(text: string): string {
  if (loopbackPattern.test(text)) return `http://${text}`;
  return hostPattern.test(text) ? `https://${text}` : text;
}
