/**
 * The variables that an agent inherits from the peer's environment. It gets no others, and in particular no tokens or
 * keys.
 */
const Inherited = new Set(['PATH', 'HOME', 'USER', 'LOGNAME', 'SHELL', 'LANG', 'TERM', 'TZ']);

/** Files or folders of certificates. Without them, agents cannot trust a company's package registry. */
export const certificateVariables: readonly string[] = [
  ...['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE', 'SSL_CERT_DIR', 'REQUESTS_CA_BUNDLE', 'CURL_CA_BUNDLE', 'PIP_CERT'],
  ...['GIT_SSL_CAINFO', 'CARGO_HTTP_CAINFO', 'AWS_CA_BUNDLE'],
];
const proxyVariable = /^(?:https?|all|no)_proxy$/i;
/** These addresses must bypass any proxy, because the peer serves the agent's model there. */
const loopback = '127.0.0.1,localhost,::1';

const isInherited = (name: string): boolean =>
  Inherited.has(name) || name.startsWith('LC_') || certificateVariables.includes(name) || proxyVariable.test(name);

/** The environment of everything that runs in an agent's clone, built from an allow-list. */
export function agentEnvironment(
  tmp: string,
  from: Readonly<Record<string, string | undefined>> = process.env,
): Record<string, string> {
  const inherited = Object.entries(from).flatMap(([name, value]) =>
    value !== undefined && isInherited(name) ? [[name, value] as const] : [],
  );
  const all: Readonly<Record<string, string>> = Object.fromEntries(inherited);
  const hasProxy = inherited.some(([name]) => proxyVariable.test(name));
  const direct = [all.no_proxy ?? all.NO_PROXY, loopback].filter(Boolean).join(',');
  // Git must not prompt, because nobody could answer. The peer reads the branches of what agents clone: see `isDownload`.
  const forGit = { GIT_TERMINAL_PROMPT: '0', GIT_DEFAULT_REF_FORMAT: 'files' };
  return { ...all, ...(hasProxy && { no_proxy: direct, NO_PROXY: direct }), TMPDIR: tmp, ...forGit };
}
