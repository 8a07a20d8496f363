import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readFileOrEmpty } from '../../src/base/files/inspect.ts';
import { noMachineGitConfig } from './git/machine-config.ts';
import { livenessChecks, patientMs, waitFor } from './wait.ts';

/** The built command, which a person runs as `peer`. */
export const cliPath = fileURLToPath(new URL('../../dist/cli.js', import.meta.url));

export interface CliResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export type Env = Readonly<Record<string, string | undefined>>;

/** An environment without this machine's settings, except where its programs are. */
export const cleanEnv = (extra: Env = {}): NodeJS.ProcessEnv => ({
  PATH: `${dirname(process.execPath)}${delimiter}${process.env.PATH}`,
  HOME: process.env.HOME,
  LANG: 'C.UTF-8',
  // Only the tests have one.
  NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
  ...noMachineGitConfig,
  // A home folder of the test's own may have a `.gitconfig`.
  ...(extra.HOME !== undefined && { GIT_CONFIG_GLOBAL: undefined }),
  ...extra,
});

export interface CliOptions {
  /** Takes away the terminal in which the tests run, as a service has none. */
  readonly isDetached?: boolean;
  readonly cwd?: string | undefined;
  /** Another `peer` program to run instead of the built one. It needs a shebang. */
  readonly bin?: string | undefined;
  readonly nodeArgs?: readonly string[];
  /** Set to test what a PC without a sandbox does by default. */
  readonly needsSandbox?: boolean;
}

let hasBubblewrap: boolean | undefined;

/** The agents of tests and of the demo are scripts of this project, so they may run on a PC without a sandbox. */
export function allowMissingSandbox(args: readonly string[], { PEER_HOME, HOME = '' }: Env): readonly string[] {
  const [command = '', ...rest] = args;
  if (!['start', 'run'].includes(command) || rest.some((arg) => arg.startsWith('--sandbox'))) return args;
  hasBubblewrap ??=
    spawnSync('bwrap', ['--unshare-all', '--ro-bind', '/', '/', '--proc', '/proc', 'true']).status === 0;
  const isChosen = readFileOrEmpty(join(PEER_HOME ?? join(HOME, '.issue-mesh'), 'config.json')).includes('"sandbox"');
  return hasBubblewrap || isChosen ? args : [command, '--sandbox', 'auto', ...rest];
}

/** A `peer` command in a process of its own, and what it has printed so far. */
export class CliRun {
  readonly child: ChildProcess;
  stdout = '';
  stderr = '';
  /** Whether a test has ended it, or expects its end. */
  #isEnded = false;
  readonly #death = (): string | null =>
    this.ownEnd && `the peer with the pid ${this.child.pid} has ${this.ownEnd}:\n${this.stderr.slice(-3_000)}`;

  constructor(
    args: readonly string[],
    env: Env,
    { cwd, bin, nodeArgs = [], needsSandbox, isDetached }: CliOptions = {},
  ) {
    const [program, first] = bin === undefined ? [process.execPath, [...nodeArgs, cliPath]] : [bin, []];
    this.child = spawn(program, [...first, ...(needsSandbox ? args : allowMissingSandbox(args, env))], {
      env: cleanEnv(env),
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: isDetached,
      ...(cwd === undefined ? {} : { cwd }),
    });
    this.child.stdout?.on('data', (chunk: Buffer) => {
      this.stdout += chunk.toString();
    });
    this.child.stderr?.on('data', (chunk: Buffer) => {
      this.stderr += chunk.toString();
    });
  }

  get isOver(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  /** How it ended, if no test has ended it. */
  get ownEnd(): string | null {
    return this.isOver && !this.#isEnded ? `ended with ${this.child.exitCode ?? this.child.signalCode}` : null;
  }

  signal(signal: NodeJS.Signals): void {
    this.#isEnded ||= signal !== 'SIGSTOP' && signal !== 'SIGCONT';
    this.child.kill(signal);
  }

  /** Ends the process, also a stopped one, and returns its exit code. */
  async end(signal: NodeJS.Signals = 'SIGKILL'): Promise<number | null> {
    livenessChecks.delete(this.#death);
    if (!this.isOver) {
      // A peer outlives its killed watchdog for a moment, and holds the same pipes until then.
      const ended = once(this.child, 'close');
      this.signal('SIGCONT');
      this.signal(signal);
      await ended;
    }
    return this.child.exitCode;
  }

  /** Waits until it has ended by itself, and has printed everything. Returns its exit code. */
  async ended(): Promise<number | null> {
    this.#isEnded = true;
    const { stdout, stderr } = this.child;
    if (!this.isOver || stdout?.closed === false || stderr?.closed === false) await once(this.child, 'close');
    return this.child.exitCode;
  }

  /** The lines of its log so far, if that is in JSON. */
  events(): readonly Record<string, unknown>[] {
    const whole = this.stderr.split('\n').filter((line) => line.startsWith('{') && line.endsWith('}'));
    return whole.map((line) => JSON.parse(line) as Record<string, unknown>);
  }

  /** Waits for the event that says that a peer is ready. From then on, every wait fails if the peer dies. */
  async ready(): Promise<Record<string, unknown>> {
    const isReady = () => {
      if (this.isOver) throw new Error(`the peer has ended with ${this.child.exitCode}: ${this.stderr}`);
      return this.events().find(({ event }) => event === 'ready');
    };
    const ready = await waitFor('the peer to be ready', isReady, () => this.stderr);
    livenessChecks.add(this.#death);
    return ready;
  }
}

/** Runs a command to its end. After the deadline it is killed with SIGKILL, and the exit code is null. */
export async function runCli(args: readonly string[], env: Env, options: CliOptions = {}): Promise<CliResult> {
  const run = new CliRun(args, env, options);
  const timer = setTimeout(() => run.child.kill('SIGKILL'), patientMs);
  const code = await run.ended();
  clearTimeout(timer);
  return { code, stdout: run.stdout, stderr: run.stderr };
}
