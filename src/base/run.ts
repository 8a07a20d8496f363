import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import type { Readable } from 'node:stream';

export interface RunOptions {
  readonly cwd?: string | undefined;
  /** The whole environment. By default, the peer's own. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly input?: string | undefined;
  /** A file that becomes standard input. */
  readonly inputFile?: string | undefined;
  /** Gets standard output as it arrives. `Ran.stdout` is then empty. */
  readonly onOutput?: ((bytes: Buffer) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
  /** For a program that works for a while. The default only ends a program that hangs. */
  readonly timeoutMs?: number | undefined;
}

/** How a program ended. */
export interface Ran {
  /** Anything but exit code 0. */
  readonly failed: boolean;
  /** Null if the program was killed or did not start. */
  readonly exitCode: number | null;
  /** Whether the program was stopped because it ran longer than `timeoutMs`. */
  readonly isLate: boolean;
  /** Why the program did not start, such as `ENOENT` if it does not exist; null if it started. */
  readonly errno: string | null;
  /** Such as `exit code 1`, or why the program did not start. */
  readonly reason: string;
  /** Without the last line end. */
  readonly stdout: string;
  readonly stderr: string;
}

/** Larger than any output that we read. A string can hold about five times as much. */
const maxOutputBytes = 100 * 1024 ** 2;
const killAfterMs = 2_000;

/**
 * After this time, a program that usually answers at once hangs. On a busy PC it may take a hundred times as long as
 * usual, and an answer that is given up is often taken for a no.
 */
export const hangsAfterMs = 120_000;

/** Runs a program that ends by itself, and returns what it printed. Never throws. */
export async function run(file: string, args: readonly string[], options: RunOptions = {}): Promise<Ran> {
  const { cwd, env = process.env, input, inputFile } = options;
  let stdin: number | null = null;
  try {
    if (inputFile !== undefined) stdin = openSync(inputFile, 'r');
    const stdio = [stdin ?? (input === undefined ? 'ignore' : 'pipe'), 'pipe', 'pipe'] as const;
    // Its own process group, so that its helpers (ssh, git-remote-https) are killed with it.
    const child = spawn(file, args, { cwd, env, detached: true, stdio: [...stdio] });
    // The program may end before it has read everything.
    child.stdin?.on('error', () => {}).end(input);
    return await outcomeOf(child, options);
  } catch (error) {
    // The arguments may be too long for the system.
    return notStarted(error as NodeJS.ErrnoException);
  } finally {
    if (stdin !== null) closeSync(stdin);
  }
}

async function outcomeOf(
  child: ChildProcess,
  { onOutput, signal, timeoutMs = hangsAfterMs }: RunOptions,
): Promise<Ran> {
  let force: NodeJS.Timeout | undefined;
  // SIGTERM comes first, so that git removes its locks.
  const stop = (): void => {
    killGroup(child.pid, 'SIGTERM');
    force ??= setTimeout(() => killGroup(child.pid, 'SIGKILL'), killAfterMs);
  };
  let isLate = false;
  const deadline = setTimeout(() => {
    isLate = true;
    stop();
  }, timeoutMs);
  signal?.addEventListener('abort', stop, { once: true });
  if (onOutput !== undefined) child.stdout?.on('data', onOutput);
  const [stdout, stderr] = [collect(onOutput ? null : child.stdout, stop), collect(child.stderr, stop)];
  const { promise, resolve } = Promise.withResolvers<Ran>();
  child.once('error', (error) => resolve(notStarted(error)));
  child.once('close', (exitCode, killedBy) => {
    const isWhole = stdout.isWhole() && stderr.isWhole();
    const end = exitCode === null ? `ended by ${killedBy}` : `exit code ${exitCode}`;
    const reason = isWhole ? end : 'it printed more than 100 MiB';
    const texts = { stdout: stdout.text(), stderr: stderr.text() };
    resolve({ failed: exitCode !== 0 || !isWhole, exitCode, isLate, errno: null, reason, ...texts });
  });
  return promise.finally(() => {
    clearTimeout(deadline);
    clearTimeout(force);
    signal?.removeEventListener('abort', stop);
  });
}

const notStarted = ({ code, message }: NodeJS.ErrnoException): Ran => ({
  failed: true,
  exitCode: null,
  isLate: false,
  errno: code ?? null,
  reason: message,
  stdout: '',
  stderr: '',
});

function collect(stream: Readable | null, onTooMuch: () => void) {
  const chunks: Buffer[] = [];
  let bytes = 0;
  stream?.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes <= maxOutputBytes) chunks.push(chunk);
    else onTooMuch();
  });
  return {
    isWhole: () => bytes <= maxOutputBytes,
    text: () =>
      Buffer.concat(chunks)
        .toString()
        .replace(/\r?\n$/, ''),
  };
}

/** Does nothing if the process did not start. */
export function killGroup(pid: number | undefined, signal: 'SIGTERM' | 'SIGKILL'): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, signal);
  } catch {
    // The process has already ended.
  }
}
