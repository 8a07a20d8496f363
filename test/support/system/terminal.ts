import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import headless from '@xterm/headless';
import { cleanEnv, cliPath, type Env } from '../cli.ts';
import { waitFor } from '../wait.ts';

/** A `peer` command in a pseudo-terminal, which `script` of util-linux provides, and what a person would see of it. */
export class TerminalRun implements AsyncDisposable {
  readonly screen = new headless.Terminal({ cols: 80, rows: 24, allowProposedApi: true });
  readonly #child: ChildProcess;
  /** The command has ended, and everything that it wrote has arrived. */
  readonly #closed: Promise<unknown>;
  /** Everything that was written to the terminal. */
  output = '';

  /** `after` is run by the same shell once the command has ended, or was stopped by Ctrl-Z. */
  constructor(args: string, env: Env, after = 'true', { cols, rows } = { cols: 80, rows: 24 }) {
    this.screen.resize(cols, rows);
    const line = `set -m; stty cols ${cols} rows ${rows}; echo "tty=$(tty)="; "${process.execPath}" "${cliPath}" ${args}; ${after}`;
    this.#child = spawn('script', ['-qfec', line, '/dev/null'], {
      env: cleanEnv({ TERM: 'xterm-256color', SHELL: '/bin/sh', ...env }),
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#closed = once(this.#child, 'close');
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.output += text;
      this.screen.write(text);
    });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** The lines that the terminal shows now. */
  get lines(): readonly string[] {
    const { active } = this.screen.buffer;
    return Array.from({ length: this.screen.rows }, (_, row) =>
      (active.getLine(active.viewportY + row)?.translateToString(true) ?? '').trimEnd(),
    );
  }

  /** The lines in reverse: what is selected. */
  get selected(): readonly string[] {
    const { active } = this.screen.buffer;
    return this.lines.filter((_, row) =>
      active
        .getLine(active.viewportY + row)
        ?.getCell(1)
        ?.isInverse(),
    );
  }

  press(keys: string): void {
    this.#child.stdin?.write(keys);
  }

  /** Resizes the window. The kernel signals this to the command (SIGWINCH). */
  resize(cols: number, rows: number): void {
    const [, tty = ''] = /tty=(\S+)=/.exec(this.output) ?? [];
    this.screen.resize(cols, rows);
    execFileSync('stty', ['-F', tty, 'cols', `${cols}`, 'rows', `${rows}`]);
  }

  async shows(pattern: RegExp): Promise<void> {
    await waitFor(
      `the terminal shows ${pattern}`,
      () => pattern.test(this.lines.join('\n')),
      () => this.lines,
    );
  }

  async ended(): Promise<void> {
    await this.#closed;
    // The terminal reads what it gets a little later.
    await new Promise<void>((resolve) => this.screen.write('', resolve));
  }

  /** Closes the window. The kernel signals this to the command (SIGHUP). */
  hangUp(): void {
    this.#child.kill('SIGKILL');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.hangUp();
    await this.ended();
  }
}
