import { mkdtemp } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { inWords, type LimitedExit, runLimited, type TimeLimits } from '../../sandbox/limits/limited.ts';
import { agentEnvironment } from '../../sandbox/processes/environment.ts';
import type { OutputStream } from '../../sandbox/processes/supervised.ts';
import type { Confine } from '../../sandbox/sandbox.ts';
import { Tail } from './tail.ts';

/** In characters: enough to see what fails, and short enough for an agent's context. */
const tailLength = 8 * 1024;

export interface LineRun {
  readonly line: string;
  /** The folder in the clone to run it in. */
  readonly cwd: string;
  /** An existing folder of the attempt, outside of the clone. */
  readonly folder: string;
  readonly mark: string;
  readonly limits: TimeLimits;
  readonly confine: Confine;
  readonly signal: AbortSignal;
  readonly onLine: (line: string, stream: OutputStream) => void;
}

/**
 * Runs a command of the repository in the agent's clone: its setup, or its tests. A stranger or the agent could have
 * written it, so it runs in the same sandbox as the agent, and with the same environment.
 */
export async function runLine(run: LineRun): Promise<{ readonly exit: LimitedExit; readonly tail: string }> {
  const { line, cwd, mark, limits, confine, signal, onLine } = run;
  // The name is random, because the agent may have left something at any path that it could guess.
  const folder = await mkdtemp(join(run.folder, 'line-'));
  const inherited = agentEnvironment(folder);
  const env = {
    ...inherited,
    PATH: [join(cwd, '.venv', 'bin'), inherited.PATH ?? ''].join(delimiter),
    // Without it, some programs ask questions or wait for changes instead of ending.
    CI: 'true',
  };
  const confined = await confine(
    { file: '/bin/sh', args: ['-c', line], cwd, env, mark, stdin: '/dev/null' },
    { readable: [], writable: [], hosts: [] },
  );
  const tail = new Tail(tailLength);
  const exit = await runLimited(confined, limits, signal, (line, stream) => {
    tail.push(line);
    onLine(line, stream);
  });
  return { exit, tail: tail.text };
}

/** How a command failed, in words that follow its name. Null if it did not. */
export function howItFailed(exit: Exclude<LimitedExit, { type: 'interrupted' }>, limits: LineRun['limits']) {
  switch (exit.type) {
    case 'exited':
      return exit.code === 0 ? null : `ended with ${exit.signal ?? `exit code ${exit.code}`}`;
    case 'not-started':
      return `could not run: ${exit.reason}`;
    case 'over-time':
      return `was stopped after ${inWords(limits.wallMs)}`;
    case 'silent':
      return `was stopped after ${inWords(limits.idleMs)} without output`;
  }
}
