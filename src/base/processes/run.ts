import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';

export interface RunOptions {
  readonly cwd?: string | undefined;
  /** The complete environment. Defaults to `process.env`. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly input?: string | undefined;
  readonly inputFile?: string | undefined;
  /** Receives stdout as it arrives. `RunResult.stdout` is then empty. */
  readonly onOutput?: ((bytes: Buffer) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Set this for a long-running command. The default only catches hangs in quick commands. */
  readonly timeoutMs?: number | undefined;
}

export interface RunResult {
  /** True if the process did not exit with code 0, or if its output exceeded the size limit. */
  readonly failed: boolean;
  /** Null if the process was killed or did not start. */
  readonly exitCode: number | null;
  /** Whether the process was killed for exceeding `timeoutMs`. */
  readonly timedOut: boolean;
  /** The spawn error code, such as `ENOENT` for a missing executable. Null if the process started. */
  readonly errno: string | null;
  /** A short description, such as `exit code 1` or the spawn error's message. */
  readonly reason: string;
  /** The standard output, without the trailing newline. */
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Maximum size of stdout or stderr. Larger than any expected output, and about a fifth of Node's maximum string size.
 */
const maxOutputBytes = 100 * 1024 ** 2;
const killGraceMs = 2_000;

/**
 * Default timeout, meant to catch hangs in commands that normally finish at once. It is generous, because a busy PC can
 * be a hundred times slower and callers often cannot tell a timeout from a real failure.
 */
export const defaultCommandTimeoutMs = 120_000;

/** Runs a command to completion and returns its exit status and output. Never throws. */
export async function run(file: string, args: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const { cwd, env = process.env, input, inputFile } = options;
  let stdin: number | null = null;
  try {
    if (options.signal?.aborted) throw new Error('it was stopped before it started');
    if (inputFile !== undefined) stdin = openSync(inputFile, 'r');
    const stdio = [stdin ?? (input === undefined ? 'ignore' : 'pipe'), 'pipe', 'pipe'] as const;
    // Use a new process group, so that subprocesses (ssh, git-remote-https) are killed with the command.
    const child = spawn(file, args, { cwd, env, detached: true, stdio: [...stdio] });
    // Ignore write errors: the process may exit before it has read all input.
    child.stdin?.on('error', () => {}).end(input);
    return await waitForExit(toProcess(child), options);
  } catch (error) {
    // The signal was already aborted, or `spawn` threw, for example because the arguments are too long.
    return spawnFailure(error as NodeJS.ErrnoException);
  } finally {
    if (stdin !== null) closeSync(stdin);
  }
}

/** How a program has ended, or the error that kept it from starting. */
export type Exit = { readonly exitCode: number | null; readonly killedBy: string | null } | NodeJS.ErrnoException;

type OnBytes = (bytes: Buffer) => void;

/** A program that has started, in a process group of its own. */
export interface Process {
  /** The leader of that group. */
  readonly pid: number | undefined;
  readonly onKill?: () => void;
  /** Passes on the output, and resolves after its end. */
  read(onStdout: OnBytes, onStderr: OnBytes): Promise<Exit>;
}

const toProcess = (child: ChildProcess): Process => ({
  pid: child.pid,
  read: (onStdout, onStderr) =>
    new Promise((resolve) => {
      child.stdout?.on('data', onStdout);
      child.stderr?.on('data', onStderr);
      child.once('error', resolve).once('close', (exitCode, killedBy) => resolve({ exitCode, killedBy }));
    }),
});

export async function waitForExit(
  { pid, onKill, read }: Process,
  { onOutput, signal, timeoutMs = defaultCommandTimeoutMs }: RunOptions,
): Promise<RunResult> {
  let killTimer: NodeJS.Timeout | undefined;
  // Send SIGTERM first, so that git can remove its lock files.
  const terminate = (): void => {
    onKill?.();
    killGroup(pid, 'SIGTERM');
    killTimer ??= setTimeout(() => killGroup(pid, 'SIGKILL'), killGraceMs);
  };
  let timedOut = false;
  const timeoutTimer = setTimeout(() => {
    timedOut = true;
    terminate();
  }, timeoutMs);
  signal?.addEventListener('abort', terminate, { once: true });
  const [stdout, stderr] = [collectOutput(terminate), collectOutput(terminate)];
  const exit = await read(onOutput ?? stdout.add, stderr.add);
  clearTimeout(timeoutTimer);
  clearTimeout(killTimer);
  signal?.removeEventListener('abort', terminate);
  if (exit instanceof Error) return spawnFailure(exit);
  const { exitCode, killedBy } = exit;
  const isOutputComplete = stdout.isComplete() && stderr.isComplete();
  const exitDescription = exitCode === null ? `ended by ${killedBy}` : `exit code ${exitCode}`;
  const reason = isOutputComplete ? exitDescription : 'it printed more than 100 MiB';
  const output = { stdout: stdout.text(), stderr: stderr.text() };
  return { failed: exitCode !== 0 || !isOutputComplete, exitCode, timedOut, errno: null, reason, ...output };
}

const spawnFailure = ({ code, message }: NodeJS.ErrnoException): RunResult => ({
  failed: true,
  exitCode: null,
  timedOut: false,
  errno: code ?? null,
  reason: message,
  stdout: '',
  stderr: '',
});

function collectOutput(onOverflow: () => void) {
  const chunks: Buffer[] = [];
  let bytes = 0;
  return {
    add: (chunk: Buffer): void => {
      bytes += chunk.length;
      if (bytes <= maxOutputBytes) chunks.push(chunk);
      else onOverflow();
    },
    isComplete: () => bytes <= maxOutputBytes,
    text: () =>
      Buffer.concat(chunks)
        .toString()
        .replace(/\r?\n$/, ''),
  };
}

/** Sends a signal to a process group. Does nothing if the process never started. */
export function killGroup(pid: number | undefined, signal: 'SIGTERM' | 'SIGKILL'): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, signal);
  } catch {
    // The process has already exited.
  }
}
