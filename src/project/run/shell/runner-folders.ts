import { posix } from 'node:path';
import type { Sandbox } from '../../../sandbox/sandbox.ts';

/** Holds each step's script and command files. Every sandbox can write there, and no linter looks there. */
export const runnerFolder = '.git/runner';

/** Returns the folder that steps know as `RUNNER_TEMP`. */
export const runnerTempOf = (sandbox: Sandbox, cloneDir: string): string =>
  sandbox.isInPlace ? posix.join(cloneDir, runnerFolder, 'temp') : '/tmp/runner';
