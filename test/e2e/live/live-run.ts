import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CliRun, type Env } from '../../support/cli.ts';
import { patientMs } from '../../support/wait.ts';

const script = fileURLToPath(new URL('../../../scripts/live.ts', import.meta.url));

/** The shorter pauses between polls save minutes. */
export const quickPeer = (): readonly string[] => ['--program', process.env.QUICK_PEER ?? ''];

/** One run of `npm run test:live`, with a temporary folder and a working folder of its own. */
export class LiveRun implements AsyncDisposable {
  readonly process: CliRun;
  readonly #folder = mkdtempSync(join(tmpdir(), 'live-'));
  readonly #tmp = join(this.#folder, 'tmp');

  constructor(args: readonly string[], env: Env) {
    mkdirSync(this.#tmp);
    const deadlines = ['--timeout', '--ci-timeout'].flatMap((flag) => [flag, `${patientMs / 1_000}s`]);
    const folders = { TMPDIR: this.#tmp, INIT_CWD: this.#folder };
    this.process = new CliRun([script, ...deadlines, ...args], { ...env, ...folders }, { bin: process.execPath });
  }

  get output(): string {
    return this.process.stdout + this.process.stderr;
  }

  /** The outcome of each step, by its name. */
  get outcomes(): Readonly<Record<string, string>> {
    const lines = this.process.stdout.matchAll(/^(passed |FAILED |skipped|not run) {2}(.{12})/gm);
    return Object.fromEntries([...lines].map(([, outcome = '', name = '']) => [name.trim(), outcome.trim()]));
  }

  /** The steps that have not passed. */
  get exceptions(): Readonly<Record<string, string>> {
    return Object.fromEntries(Object.entries(this.outcomes).filter(([, outcome]) => outcome !== 'passed'));
  }

  get report(): string {
    const name = readdirSync(this.#folder).find((one) => /^live-test-\w+\.md$/.test(one)) ?? 'no report';
    return readFileSync(join(this.#folder, name), 'utf8');
  }

  /** What it has left in the temporary folder. */
  get leftovers(): readonly string[] {
    return readdirSync(this.#tmp);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.process.end('SIGTERM');
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
