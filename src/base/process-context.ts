/** What the program uses of the process it runs in. */
export interface ProcessContext {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly version: string;
  /** Both stdout and stderr are terminals. */
  readonly isTerminal: boolean;
  /** The width of the terminal; null if stdout is not a terminal. */
  readonly columns: number | null;
  /** The width of the person's terminal, also if stdout is a pipe to `cat` or `less`. */
  readonly screenColumns: number | null;
  /** Prints one or more lines on stdout, without secrets. */
  readonly out: (text: string) => void;
  /** The same on stderr. */
  readonly err: (text: string) => void;
}

/**
 * The watchdog that runs this process as its child, and the program that it wants to run (null: the installed one).
 * Null if there is no watchdog. Other values of the variable ask for one: `background` and `crashed`.
 */
export function watchdogOf(
  env: ProcessContext['env'],
): { readonly pid: number; readonly program: string | null } | null {
  const [, pid, program] = /^(\d+):(\w*)$/.exec(env.PEER_WATCHDOG ?? '') ?? [];
  return pid === undefined ? null : { pid: Number(pid), program: program || null };
}

/** The process that a person or a service manager has started. It stays while the peer starts again. */
export const peerPid = (): number => watchdogOf(process.env)?.pid ?? process.pid;
