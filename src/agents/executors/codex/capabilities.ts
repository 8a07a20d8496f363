import { run } from '../../../base/processes/run.ts';
import { type CliProduct, parseCliVersion, unsupportedVersionReason } from '../cli/version.ts';
import type { UnusableReason } from '../executor.ts';
import type { UserCodexCli } from './settings.ts';

export const codex: CliProduct = {
  name: 'Codex',
  executableName: 'codex',
  pathVariable: 'CODEX_PATH',
  installCommand: 'npm install -g @openai/codex',
  updateCommand: 'npm install -g @openai/codex',
  minVersion: '0.150',
  maxTestedVersion: [0, 182],
};

const requiredOptions = ['--json', '--cd', '--skip-git-repo-check'];

export interface CodexVersion {
  /** For example, `0.177.3`. */
  readonly version: string;
  /** Versions with `--web-search` warn about the older way to choose the search. */
  readonly hasSearchOption: boolean;
}

/** Probes the CLI for its version, and checks that it supports the required options. */
export async function probeCodexVersion(
  file: string,
  { home: cwd, env }: UserCodexCli,
): Promise<CodexVersion | UnusableReason> {
  const runCli = (...args: string[]) => run(file, args, { cwd, env });
  const [versionOutput, help] = await Promise.all([runCli('--version'), runCli('exec', '--help')]);
  const version = parseCliVersion(codex, file, versionOutput);
  if (typeof version !== 'string') return version;
  const missingOption = requiredOptions.find((option) => !help.stdout.includes(option));
  return missingOption === undefined
    ? { version, hasSearchOption: help.stdout.includes('--web-search') }
    : unsupportedVersionReason(codex, `Codex ${version} has no option ${missingOption}`);
}
