import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shellQuote } from '../base/console-text.ts';

/** The reason why a git command that contacts a remote failed. */
export type RemoteFailure =
  /** The server rejected the credentials, or requires credentials. */
  | 'auth'
  /** The server accepted the credentials, but does not allow the operation. */
  | 'forbidden'
  /** The repository does not exist, or this PC may not see it. */
  | 'not-found'
  /** The remote needs `ssh`, which is not installed on this PC. */
  | 'no-ssh'
  /** git does not trust the server's certificate. */
  | 'certificate'
  /** The server is unreachable or overloaded, or the connection broke. */
  | 'network'
  /** The server refused the push because of one of its own rules. */
  | 'rejected'
  /** The server responded normally, so the failure has another cause. */
  | 'failed';

/** A temporary log file of one git command. Contains the HTTP headers and SSH's exit code. */
export interface GitTrace {
  /** Environment variables that make git write the trace, without credentials or bodies. */
  readonly variables: Readonly<Record<string, string>>;
  read(): string;
  remove(): void;
}

let traceFolder = tmpdir();

/**
 * Sets the folder for trace files. Pass a folder that is cleared at startup, so that the traces of a killed process do
 * not accumulate.
 */
export function setTraceFolder(folder: string): void {
  traceFolder = folder;
}

export function openTrace(): GitTrace {
  const path = join(traceFolder, `git-trace-${randomUUID()}`);
  mkdirSync(traceFolder, { recursive: true, mode: 0o700 });
  writeFileSync(path, '', { mode: 0o600 });
  return {
    variables: { GIT_TRACE_CURL: path, GIT_TRACE_CURL_NO_DATA: '1' },
    read: () => readFileSync(path, 'latin1'),
    remove: () => rmSync(path, { force: true }),
  };
}

/**
 * Returns a GIT_SSH_COMMAND that appends SSH's exit code to the trace. Exit code 255 means that SSH itself failed. In
 * that case the command also appends the resolved SSH config, which includes the host and port.
 */
export const tracedSshCommand = (userSshCommand: string | undefined): string =>
  [
    'f() { s=$(git config --get core.sshCommand) || s=ssh',
    ...(userSshCommand === undefined ? [] : [`s=${shellQuote(userSshCommand)}`]),
    'eval "$s -oBatchMode=yes \\"\\$@\\""; c=$?',
    'echo "ssh $c" >>"$GIT_TRACE_CURL"',
    '[ $c != 255 ] || eval "$s -G \\"\\$@\\"" >>"$GIT_TRACE_CURL" 2>/dev/null',
    '[ $c != 127 ] || (set -- $s; command -v "$1" >/dev/null) || echo "ssh missing" >>"$GIT_TRACE_CURL"',
    'return $c; }; f',
  ].join('; ');

/**
 * Classifies a failed remote command by its HTTP status or SSH exit code. `url` is the address after git applied its
 * `insteadOf` rules.
 */
export async function classifyRemoteFailure(url: string, trace: string): Promise<RemoteFailure> {
  const lastResponse = [...trace.matchAll(/<= Recv header: HTTP\/[\d.]+ (\d{3})/g)].at(-1);
  // The last request got no response.
  if (lastResponse !== undefined && trace.lastIndexOf('=> Send header:') > lastResponse.index) return 'network';
  if (lastResponse !== undefined) return classifyHttpStatus(Number(lastResponse[1]));
  const sshExitCode = /^ssh (\d+)$/m.exec(trace)?.[1];
  if (sshExitCode === '255') return classifySshFailure(trace);
  if (/^ssh missing$/m.test(trace)) return 'no-ssh';
  // SSH connected, so the exit code comes from git on the server.
  if (sshExitCode !== undefined) return sshExitCode === '0' ? 'failed' : 'not-found';
  if (!URL.canParse(url)) return classifyLocalFailure(url);
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, '');
  switch (protocol) {
    case 'https:':
      // No HTTP response arrived. If a TLS handshake succeeds with certificate validation disabled, the certificate is
      // the cause.
      return (await canConnectTls(host, Number(port || 443))) ? 'certificate' : 'network';
    case 'git:':
      return (await canConnectTcp(host, Number(port || 9418))) ? 'not-found' : 'network';
    default:
      return 'network';
  }
}

function classifyHttpStatus(status: number): RemoteFailure {
  if (status < 300) return 'failed';
  // A redirect counts as not found. Redirects are disabled, so that credentials are never sent to another address.
  if (status < 400 || status === 404 || status === 410) return 'not-found';
  if (status === 401 || status === 407) return 'auth';
  if (status === 403 || status === 451) return 'forbidden';
  return status === 413 ? 'rejected' : 'network';
}

/**
 * Classifies SSH exit code 255, which can mean an unreachable server or rejected credentials. Connects to the host to
 * tell the two apart.
 */
async function classifySshFailure(trace: string): Promise<RemoteFailure> {
  const readSetting = (key: string): string | undefined => new RegExp(`^${key} (\\S+)`, 'm').exec(trace)?.[1];
  const host = readSetting('hostname');
  const isDirect = [undefined, 'none'].includes(readSetting('proxycommand')) && readSetting('proxyjump') === undefined;
  if (host === undefined || !isDirect) return 'auth';
  return (await canConnectTcp(host, Number(readSetting('port') ?? 22))) ? 'auth' : 'network';
}

const classifyLocalFailure = (path: string): RemoteFailure =>
  ['HEAD', '.git'].some((name) => existsSync(join(path, name))) ? 'failed' : 'not-found';

const probeTimeoutMs = 5_000;

const canConnectTcp = (host: string, port: number): Promise<boolean> =>
  waitForConnect(connectTcp({ host, port }), 'connect');

function canConnectTls(host: string, port: number): Promise<boolean> {
  // Every command that runs git imports this module, and few need TLS.
  const { connect } = process.getBuiltinModule('node:tls');
  const socket = connect({ host, port, ...(isIP(host) ? {} : { servername: host }), rejectUnauthorized: false });
  return waitForConnect(socket, 'secureConnect');
}

function waitForConnect(socket: Socket, event: string): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  socket.setTimeout(probeTimeoutMs, () => resolve(false));
  socket.once(event, () => resolve(true));
  socket.once('error', () => resolve(false));
  return promise.finally(() => socket.destroy());
}
