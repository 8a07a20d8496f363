import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';

/** Lists the git commands that code in this process starts as the peer does. What git starts itself is not listed. */
export class GitCalls implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'git-calls-'));
  readonly #path = process.env.PATH;

  constructor() {
    const real = execFileSync('/bin/sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim();
    const program = join(this.#folder, 'git');
    // Only the peer sets this variable: neither a person of a test does, nor the git server.
    const note = `[ -z "$GIT_ATTR_NOSYSTEM" ] || printf '%s\\n' "$*" >> '${this.#list}'`;
    writeFileSync(program, `#!/bin/sh\n${note}\nexec '${real}' "$@"\n`);
    chmodSync(program, 0o755);
    writeFileSync(this.#list, '');
    process.env.PATH = `${this.#folder}${delimiter}${this.#path}`;
  }

  get #list(): string {
    return join(this.#folder, 'list');
  }

  /** The commands since the last call of this, each with its arguments. */
  take(): readonly string[] {
    const lines = readFileSync(this.#list, 'utf8').split('\n');
    writeFileSync(this.#list, '');
    return lines.filter((line) => line !== '');
  }

  [Symbol.dispose](): void {
    process.env.PATH = this.#path;
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
