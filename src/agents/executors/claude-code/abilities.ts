import { run } from '../../../base/run.ts';
import { Asked } from '../cli/asked.ts';
import type { AgentProgram } from '../cli/program.ts';
import { type Product, versionIn } from '../cli/version.ts';
import type { Unusable } from '../executor.ts';
import type { OwnCli } from './settings.ts';

/** What one version of the CLI can do, by its own account. */
export interface CliCapabilities {
  /** `2.1.356` */
  readonly version: string;
  /** Whether the CLI has this option. */
  knows(option: string): boolean;
}

export const claudeCode: Product = {
  name: 'Claude Code',
  program: 'claude',
  variable: 'CLAUDE_CODE_PATH',
  install: 'npm install -g @anthropic-ai/claude-code',
  update: 'claude update',
  oldest: '2.1.290',
  tested: [2, 1],
};

/** The CLI documents these, but its help does not list them. They are used until the CLI refuses them. */
const unlisted = ['--append-system-prompt-file', '--max-turns'];

/** Asks the CLI for its version and options. */
export class AskedAbilities {
  readonly #own: Pick<OwnCli, 'home' | 'env'>;
  readonly #asked = new Asked((file) => this.#ask(file));
  /** Options that the CLI has refused, although it seemed to know them. */
  readonly #refused = new Set<string>();

  constructor(own: Pick<OwnCli, 'home' | 'env'>) {
    this.#own = own;
  }

  of({ file }: AgentProgram): Promise<CliCapabilities | Unusable> {
    return this.#asked.of(file);
  }

  /**
   * Takes note of an option that the CLI has refused, and returns whether it is worth trying again without it. The help
   * does not list all options, and a script may start another version than before.
   */
  refuse(option: string): boolean {
    if (this.#refused.has(option)) return false;
    this.#refused.add(option);
    return true;
  }

  async #ask(file: string): Promise<CliCapabilities | Unusable> {
    this.#refused.clear();
    const [told, help] = await Promise.all([this.#run(file, ['--version']), this.#run(file, ['--help'])]);
    const version = versionIn(claudeCode, file, told);
    if (typeof version !== 'string') return version;
    const listed = new Set(help.stdout.match(/--[a-zA-Z][\w-]*/g));
    const has = (option: string): boolean => listed.has(option) || unlisted.includes(option);
    return { version, knows: (option) => has(option) && !this.#refused.has(option) };
  }

  #run(file: string, args: readonly string[]) {
    const { home, env } = this.#own;
    return run(file, args, { cwd: home, env });
  }
}

/** The option that the CLI says it does not have; null if it has said nothing like this. */
export const refusedOption = (said: string): string | null =>
  /^error: unknown option '(--[\w-]+)'/m.exec(said)?.[1] ?? null;
