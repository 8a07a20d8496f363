import { run } from '../../../base/processes/run.ts';
import type { AgentExecutable } from '../cli/executable.ts';
import { ProbeCache } from '../cli/probe-cache.ts';
import { type CliProduct, parseCliVersion } from '../cli/version.ts';
import type { UnusableReason } from '../executor.ts';
import type { UserClaudeCli } from './settings.ts';

/** The capabilities that one version of the CLI reports. */
export interface CliCapabilities {
  /** For example, `2.1.356`. */
  readonly version: string;
  /** Whether the CLI supports this option. */
  supports(option: string): boolean;
}

export const claudeCode: CliProduct = {
  name: 'Claude Code',
  executableName: 'claude',
  pathVariable: 'CLAUDE_CODE_PATH',
  // npm 12 would skip the script that puts the program in place.
  installCommand: 'npm install -g --allow-scripts=@anthropic-ai/claude-code @anthropic-ai/claude-code',
  updateCommand: 'claude update',
  minVersion: '2.1.290',
  maxTestedVersion: [2, 1],
};

/** Documented options that `--help` does not list. They are assumed to be supported until the CLI rejects them. */
const unlistedOptions = ['--append-system-prompt-file', '--max-turns'];

/** Probes the CLI for its version and options, and caches the result. */
export class ClaudeCapabilityProbe {
  readonly #userCli: Pick<UserClaudeCli, 'home' | 'env'>;
  readonly #cache = new ProbeCache((file) => this.#probe(file));
  /** Options that the CLI rejected, although it appeared to support them. */
  readonly #rejectedOptions = new Set<string>();

  constructor(userCli: Pick<UserClaudeCli, 'home' | 'env'>) {
    this.#userCli = userCli;
  }

  get({ file }: AgentExecutable): Promise<CliCapabilities | UnusableReason> {
    return this.#cache.get(file);
  }

  /**
   * Records that the CLI rejected an option. Returns true if the rejection is new, so the caller should retry without
   * the option. The probe can be wrong: `--help` omits some options, and a wrapper script may start a different
   * version.
   */
  markUnsupported(option: string): boolean {
    if (this.#rejectedOptions.has(option)) return false;
    this.#rejectedOptions.add(option);
    return true;
  }

  async #probe(file: string): Promise<CliCapabilities | UnusableReason> {
    this.#rejectedOptions.clear();
    const [versionOutput, help] = await Promise.all([this.#run(file, ['--version']), this.#run(file, ['--help'])]);
    const version = parseCliVersion(claudeCode, file, versionOutput);
    if (typeof version !== 'string') return version;
    const listedOptions = new Set(help.stdout.match(/--[a-zA-Z][\w-]*/g));
    const isDocumented = (option: string): boolean => listedOptions.has(option) || unlistedOptions.includes(option);
    return { version, supports: (option) => isDocumented(option) && !this.#rejectedOptions.has(option) };
  }

  #run(file: string, args: readonly string[]) {
    const { home, env } = this.#userCli;
    return run(file, args, { cwd: home, env });
  }
}

/** Returns the option named in the CLI's "unknown option" error, or null if there is no such error. */
export const parseUnknownOption = (stderr: string): string | null =>
  /^error: unknown option '(--[\w-]+)'/m.exec(stderr)?.[1] ?? null;
