/**
 * Node starts a program by `fork`, which copies the page tables of the whole peer and blocks it meanwhile. That costs
 * twice as much as a git command itself. A launcher is a small shell that stays, and starts one program after another.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { shellQuote } from '../console-text.ts';
import { type Exit, type Process, type RunOptions, type RunResult, run, waitForExit } from './run.ts';
import { type Spare, Spares } from './spares.ts';

/** More is quicker through a pipe of its own, because some shells read their script byte by byte. */
const maxInputLength = 8_192;

const spares = new Spares<Launcher>();

/**
 * Like `run`, for the short commands that each task needs by the dozen. `env` defaults to the PATH alone, and must not
 * have names that mean something to a shell, such as `IFS`. A program that a signal ends has the exit code of a shell.
 */
export async function launch(file: string, args: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const { env = { PATH: process.env.PATH }, input = '', signal } = options;
  const isUnfit = [...args, ...Object.values(env)].some((text) => text?.includes('\0')) || env.PATH === undefined;
  const launcher =
    isUnfit || input.length > maxInputLength || signal?.aborted ? null : (spares.take() ?? Launcher.start());
  if (launcher === null) return run(file, args, { ...options, env });
  const result = await waitForExit(launcher.launch(file, args, { ...options, env }), options);
  if (launcher.isOpen) spares.put(launcher);
  return result;
}

class Launcher implements Spare {
  readonly #shell: ChildProcessWithoutNullStreams;
  #isOpen = true;

  private constructor(shell: ChildProcessWithoutNullStreams) {
    this.#shell = shell;
    shell.stdin.on('error', () => {});
    shell.once('exit', () => this.end());
  }

  /** Returns null if the system starts no process now. */
  static start(): Launcher | null {
    try {
      // It has a process group of its own, so that one signal ends it with its program and what that has started.
      const shell = spawn('/bin/sh', [], { cwd: '/', env: {}, detached: true }).on('error', () => {});
      return shell.pid === undefined ? null : new Launcher(shell);
    } catch {
      return null;
    }
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  setIdle(isIdle: boolean): void {
    const { stdin, stdout, stderr } = this.#shell;
    for (const handle of [this.#shell, ...([stdin, stdout, stderr] as Socket[])])
      isIdle ? handle.unref() : handle.ref();
  }

  /** The shell ends with its input, and so also with this process. */
  end(): void {
    this.#isOpen = false;
    this.#shell.stdin.end();
  }

  launch(file: string, args: readonly string[], options: RunOptions): Process {
    const shell = this.#shell;
    // The program does not know this mark, so no output can pass for its end.
    const mark = randomUUID();
    shell.stdin.write(buildScript(file, args, options, mark));
    return {
      pid: shell.pid,
      onKill: () => this.end(),
      read: async (onStdout, onStderr) => {
        const [status] = await Promise.all([
          readUntil(shell.stdout, mark, onStdout),
          readUntil(shell.stderr, mark, onStderr),
        ]);
        return toExit(file, status);
      },
    };
  }
}

const notStarted = '---';

/** Each stream ends with the mark and three characters: the exit code, or `notStarted`. */
function buildScript(file: string, args: readonly string[], options: RunOptions, mark: string): string {
  const { cwd = process.cwd(), env = {}, input, inputFile = '/dev/null' } = options;
  const variables = Object.entries(env).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${shellQuote(value)}`,
  );
  const command = [...variables, ...[file, ...args].map(shellQuote)].join(' ');
  const isFound = `PATH=${shellQuote(env.PATH ?? '')}; command -v ${shellQuote(file)} >/dev/null`;
  const withInput =
    input === undefined ? `${command} <${shellQuote(inputFile)}` : `printf ${toFormat(input)} | ${command}`;
  // One line of the script: the shell runs nothing of it unless it arrives whole.
  return [
    `if ${isFound} && cd -P -- ${shellQuote(cwd)} 2>/dev/null`,
    `then ${withInput}; s=$?; else s=${notStarted}; fi`,
    `cd /; printf '${mark}%3s' "$s"; printf '${mark}%3s' "$s" >&2\n`,
  ].join('; ');
}

/** A shell's words cannot hold a NUL, but its `printf` writes any byte. */
const toFormat = (text: string): string =>
  shellQuote(
    text.replaceAll(/[\0\\%]|^-/g, (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`),
  );

/** Passes on what comes before the mark. Resolves to the status after it, or to null if the shell has ended. */
function readUntil(stream: Readable, mark: string, onBytes: (bytes: Buffer) => void): Promise<string | null> {
  const endLength = mark.length + notStarted.length;
  const { promise, resolve } = Promise.withResolvers<string | null>();
  let held: Buffer = Buffer.alloc(0);
  const finish = (rest: Buffer, status: string | null): void => {
    stream.off('data', onData).off('close', onClose);
    if (rest.length > 0) onBytes(rest);
    resolve(status);
  };
  const onClose = (): void => finish(held, null);
  const onData = (chunk: Buffer): void => {
    held = held.length === 0 ? chunk : Buffer.concat([held, chunk]);
    const index = held.indexOf(mark);
    if (index >= 0 && held.length >= index + endLength)
      return finish(held.subarray(0, index), held.toString('latin1', index + mark.length, index + endLength));
    if (held.length <= endLength) return;
    onBytes(held.subarray(0, -endLength));
    held = held.subarray(-endLength);
  };
  if (stream.closed) onClose();
  else stream.on('data', onData).once('close', onClose);
  return promise;
}

function toExit(file: string, status: string | null): Exit {
  if (status === notStarted) return Object.assign(new Error(`spawn ${file} ENOENT`), { code: 'ENOENT' });
  return status === null ? { exitCode: null, killedBy: 'a signal' } : { exitCode: Number(status), killedBy: null };
}
