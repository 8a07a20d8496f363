import { randomUUID } from 'node:crypto';
import { mkdir, symlink } from 'node:fs/promises';
import { cleanUp } from '../../base/files/remove.ts';
import type { Environment } from '../../base/process-context.ts';
import { isMac } from '../../base/systems/macos.ts';

/** The variables that an agent inherits from the peer's environment. Using an allow-list keeps tokens and keys out. */
const inheritedNames = new Set(['PATH', 'HOME', 'USER', 'LOGNAME', 'SHELL', 'TERM', 'TZ']);

/**
 * The locale of GitHub's runners. Checks and agents get it instead of the PC's: with German number formats, a test could
 * fail here and pass in CI, or the other way round.
 */
const ciLocale = isMac ? 'en_US.UTF-8' : 'C.UTF-8';

/** Variables that point to CA certificates. Without them, agents cannot verify a company's package registry. */
export const certificateVariables: readonly string[] = [
  'NODE_EXTRA_CA_CERTS',
  'SSL_CERT_FILE',
  'SSL_CERT_DIR',
  'REQUESTS_CA_BUNDLE',
  'CURL_CA_BUNDLE',
  'PIP_CERT',
  'GIT_SSL_CAINFO',
  'CARGO_HTTP_CAINFO',
  'AWS_CA_BUNDLE',
];
const proxyVariablePattern = /^(?:https?|all|no)_proxy$/i;
/** Loopback addresses must bypass any proxy, because the peer serves the agent's model API there. */
const loopbackNoProxyValue = '127.0.0.1,localhost,::1';

const isInherited = (name: string): boolean =>
  inheritedNames.has(name) || certificateVariables.includes(name) || proxyVariablePattern.test(name);

/** Builds the environment for processes in an agent's clone from an allow-list. */
export function buildAgentEnvironment(tmpDir: string, parentEnv: Environment = process.env): Record<string, string> {
  const inheritedEntries = Object.entries(parentEnv).flatMap(([name, value]) =>
    value !== undefined && isInherited(name) ? [[name, value] as const] : [],
  );
  const inheritedEnv: Readonly<Record<string, string>> = Object.fromEntries(inheritedEntries);
  const hasProxy = inheritedEntries.some(([name]) => proxyVariablePattern.test(name));
  const noProxy = [inheritedEnv.no_proxy ?? inheritedEnv.NO_PROXY, loopbackNoProxyValue].filter(Boolean).join(',');
  // Git must not prompt, because nobody can answer. Git must store refs as files, because the peer reads the branches
  // of the repositories that agents clone.
  const gitEnv = { GIT_TERMINAL_PROMPT: '0', GIT_DEFAULT_REF_FORMAT: 'files' };
  return {
    ...inheritedEnv,
    ...(hasProxy && { no_proxy: noProxy, NO_PROXY: noProxy }),
    LANG: ciLocale,
    TMPDIR: tmpDir,
    ...gitEnv,
  };
}

/**
 * Creates `folder`, and returns a path to it for `TMPDIR`. Programs such as Chromium put sockets there, and a socket's
 * path is limited to 103 bytes. A sandbox sets a short `TMPDIR` itself. Without one, the path is a short symlink, so
 * that the files still go away with the attempt if the peer is killed.
 */
export async function openTmpDir(folder: string, isConfined: boolean) {
  await mkdir(folder, { recursive: true });
  if (isConfined) return { path: folder, close: async () => {} };
  const path = `/tmp/peer-${randomUUID().slice(-12)}`;
  await symlink(folder, path);
  return { path, close: () => cleanUp(path) };
}
