import { run } from '../../../base/run.ts';
import { type Product, unfit, versionIn } from '../cli/version.ts';
import type { Unusable } from '../executor.ts';
import type { OwnCodex } from './settings.ts';

export const codex: Product = {
  name: 'Codex',
  program: 'codex',
  variable: 'CODEX_PATH',
  install: 'npm install -g @openai/codex',
  update: 'npm install -g @openai/codex',
  oldest: '0.150',
  tested: [0, 177],
};

/** An agent cannot work without these. */
const needed = ['--json', '--cd', '--skip-git-repo-check'];

export interface CodexVersion {
  /** `0.177.3` */
  readonly version: string;
}

/** Asks the CLI for its version and options. */
export async function askVersion(file: string, { home: cwd, env }: OwnCodex): Promise<CodexVersion | Unusable> {
  const ask = (...args: string[]) => run(file, args, { cwd, env });
  const [told, help] = await Promise.all([ask('--version'), ask('exec', '--help')]);
  const version = versionIn(codex, file, told);
  if (typeof version !== 'string') return version;
  const missing = needed.find((option) => !help.stdout.includes(option));
  return missing === undefined ? { version } : unfit(codex, `Codex ${version} has no option ${missing}`);
}
