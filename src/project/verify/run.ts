import { howItFailed, type LineRun, runLine } from '../setup/run-line.ts';
import type { Verdict } from './verdict.ts';

/** The shell's exit code for an unknown command. */
const notFound = 127;

/** An exit code that no test runner uses. */
const noTestsCode = 93;

/** The command that must pass before a result is published, or the reason why there is none. */
export type Chosen =
  | {
      readonly type: 'command';
      readonly name: string;
      readonly line: string;
      readonly folder: string;
      readonly noTests?: string;
    }
  /** `lacks`: the test command that this PC cannot run. */
  | { readonly type: 'none'; readonly reason: string; readonly lacks?: string };

export interface VerifyRun extends Omit<LineRun, 'line' | 'cwd'> {
  readonly command: Extract<Chosen, { type: 'command' }>;
}

/** Runs the repository's test command in the agent's clone. */
export async function runVerify(run: VerifyRun): Promise<Verdict | { readonly type: 'interrupted' }> {
  const { command } = run;
  const { exit, tail } = await runLine({ ...run, line: scriptOf(command), cwd: command.folder });
  if (exit.type === 'interrupted') return exit;
  const { name } = command;
  const code = exit.type === 'exited' ? exit.code : null;
  if (code === noTestsCode) return { type: 'not-run', reason: 'there are no tests' };
  // An agent cannot install a program that is missing on this PC.
  if (code === notFound)
    return {
      type: 'not-run',
      reason: `\`${name}\` needs a program that is not on the PC that did the work`,
      lacks: name,
    };
  const how = howItFailed(exit, run.limits);
  return how === null ? { type: 'passed', command: name } : { type: 'failed', command: name, how, tail };
}

const scriptOf = ({ line, noTests }: VerifyRun['command']): string =>
  noTests === undefined ? line : `(${line}\n)\ncode=$?\nif ${noTests}; then exit ${noTestsCode}; fi\nexit $code`;
