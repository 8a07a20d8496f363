/** The process environment and output streams that commands use. */
export interface ProcessContext {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly version: string;
  /** Whether both stdout and stderr are terminals. */
  readonly isTerminal: boolean;
  /** The width of the terminal; null if stdout is not a terminal. */
  readonly columns: number | null;
  /** The width of the user's terminal, even if stdout is piped to `cat` or `less`. */
  readonly screenColumns: number | null;
  /** Prints one or more lines to stdout, with secrets redacted. */
  readonly out: (text: string) => void;
  /** Like `out`, but prints to stderr. */
  readonly err: (text: string) => void;
}

/**
 * Parses `PEER_WATCHDOG`. Returns the pid of the parent watchdog and the build that it wants to run (`program`, null
 * for the installed build). Returns null if there is no watchdog. The variable's other values, `background` and
 * `crashed`, request a watchdog.
 */
export function watchdogOf(
  env: ProcessContext['env'],
): { readonly pid: number; readonly program: string | null } | null {
  const [, pid, program] = /^(\d+):(\w*)$/.exec(env.PEER_WATCHDOG ?? '') ?? [];
  return pid === undefined ? null : { pid: Number(pid), program: program || null };
}

/**
 * Returns the pid of the process that the user or service manager started. This pid stays the same when the peer
 * restarts.
 */
export const peerPid = (): number => watchdogOf(process.env)?.pid ?? process.pid;
