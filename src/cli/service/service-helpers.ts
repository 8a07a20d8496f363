import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { failedError, messageOf } from '../../base/exit.ts';
import { lastLine } from '../../base/lines.ts';
import { run } from '../../base/processes/run.ts';
import { writeAtomically } from '../../peer/home/files.ts';
import type { Context } from '../context.ts';

type Argv = readonly [file: string, ...args: string[]];

/** Runs a service manager command and returns its stdout, or null if it fails. */
export async function tryRunManagerCommand(env: Context['env'], [file, ...args]: Argv): Promise<string | null> {
  const { failed, stdout } = await run(file, args, { env });
  return failed ? null : stdout;
}

/**
 * Runs a service manager command.
 * @throws CliError with the last line of stderr and `hint` if the command fails.
 */
export async function runManagerCommand(env: Context['env'], command: Argv, hint: string): Promise<void> {
  const [file, ...args] = command;
  const { failed, stderr, reason: failureReason } = await run(file, args, { env });
  if (!failed) return;
  const reason = lastLine(stderr) || failureReason;
  throw failedError(`\`${command.join(' ')}\` fails (${reason}): ${hint}`);
}

/**
 * Writes a unit file or plist atomically, and creates its folder if needed.
 * @throws CliError
 */
export async function writeServiceDefinition(file: string, text: string): Promise<void> {
  try {
    await mkdir(dirname(file), { recursive: true });
    await writeAtomically(file, text);
  } catch (error) {
    const message = `cannot write ${file} (${messageOf(error)}): make ${dirname(file)} a folder that you own`;
    throw failedError(message);
  }
}
