import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { quoted } from '../base/console-text.ts';

export type RemoteFailure =
  /** The server rejects this PC's login, or asks for one. */
  | 'auth'
  /** The server accepts the login, but does not allow the operation. */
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
  /** The server answered, so the reason is elsewhere. */
  | 'failed';

/** Machine-readable output of one git command and its helpers: the HTTP headers and ssh's exit code. */
export interface Trace {
  /** Makes git write the trace, without credentials and content. */
  readonly variables: Readonly<Record<string, string>>;
  read(): string;
  remove(): void;
}

let traceFolder = tmpdir();

/** A peer empties its own temporary folder at each start, so the traces of a killed peer do not pile up. */
export function keepTracesIn(folder: string): void {
  traceFolder = folder;
}

export function openTrace(): Trace {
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
 * A command line for GIT_SSH_COMMAND that adds ssh's exit code to the trace. Exit code 255 means that ssh itself
 * failed. The trace then also has the address that the person's ssh configuration leads to.
 */
export const tracedSsh = (ssh: string | undefined): string =>
  [
    'f() { s=$(git config --get core.sshCommand) || s=ssh',
    ...(ssh === undefined ? [] : [`s=${quoted(ssh)}`]),
    'eval "$s -oBatchMode=yes \\"\\$@\\""; c=$?',
    'echo "ssh $c" >>"$GIT_TRACE_CURL"',
    '[ $c != 255 ] || eval "$s -G \\"\\$@\\"" >>"$GIT_TRACE_CURL" 2>/dev/null',
    '[ $c != 127 ] || (set -- $s; command -v "$1" >/dev/null) || echo "ssh missing" >>"$GIT_TRACE_CURL"',
    'return $c; }; f',
  ].join('; ');

/**
 * Finds out why a command that contacted `url` failed, from HTTP statuses and exit codes. `url` is the address after
 * git applied its `insteadOf` rules.
 */
export async function whyRemoteFailed(url: string, trace: string): Promise<RemoteFailure> {
  const answer = [...trace.matchAll(/<= Recv header: HTTP\/[\d.]+ (\d{3})/g)].at(-1);
  // The last request got no answer.
  if (answer !== undefined && trace.lastIndexOf('=> Send header:') > answer.index) return 'network';
  if (answer !== undefined) return failureOfStatus(Number(answer[1]));
  const ssh = /^ssh (\d+)$/m.exec(trace)?.[1];
  if (ssh === '255') return failureOfSsh(trace);
  if (/^ssh missing$/m.test(trace)) return 'no-ssh';
  // ssh connected, and git on the server ended by itself.
  if (ssh !== undefined) return ssh === '0' ? 'failed' : 'not-found';
  if (!URL.canParse(url)) return failureOfFolder(url);
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, '');
  switch (protocol) {
    case 'https:':
      // If the server answers when certificates are not checked, the certificate is the problem.
      return (await answersTls(host, Number(port || 443))) ? 'certificate' : 'network';
    case 'git:':
      return (await answersTcp(host, Number(port || 9418))) ? 'not-found' : 'network';
    default:
      return 'network';
  }
}

function failureOfStatus(status: number): RemoteFailure {
  if (status < 300) return 'failed';
  // A redirect counts as not found, because the login is never sent to another address.
  if (status < 400 || status === 404 || status === 410) return 'not-found';
  if (status === 401 || status === 407) return 'auth';
  if (status === 403 || status === 451) return 'forbidden';
  return status === 413 ? 'rejected' : 'network';
}

/** ssh has the same exit code for an unreachable server and for a rejected login. */
async function failureOfSsh(trace: string): Promise<RemoteFailure> {
  const setting = (key: string): string | undefined => new RegExp(`^${key} (\\S+)`, 'm').exec(trace)?.[1];
  const host = setting('hostname');
  const isDirect = [undefined, 'none'].includes(setting('proxycommand')) && setting('proxyjump') === undefined;
  if (host === undefined || !isDirect) return 'auth';
  return (await answersTcp(host, Number(setting('port') ?? 22))) ? 'auth' : 'network';
}

const failureOfFolder = (path: string): RemoteFailure =>
  ['HEAD', '.git'].some((name) => existsSync(join(path, name))) ? 'failed' : 'not-found';

const probeMs = 5_000;

const answersTcp = (host: string, port: number): Promise<boolean> => answers(connectTcp({ host, port }), 'connect');

const answersTls = (host: string, port: number): Promise<boolean> =>
  answers(
    connectTls({ host, port, ...(isIP(host) ? {} : { servername: host }), rejectUnauthorized: false }),
    'secureConnect',
  );

function answers(socket: Socket, event: string): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  socket.setTimeout(probeMs, () => resolve(false));
  socket.once(event, () => resolve(true));
  socket.once('error', () => resolve(false));
  return promise.finally(() => socket.destroy());
}
