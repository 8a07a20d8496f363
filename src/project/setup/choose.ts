import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { oneLine } from '../../base/lines.ts';
import { parseAs } from '../../base/parse-json.ts';
import { given, isHere } from './given.ts';
import { detectInstalls, type Install, read } from './installs.ts';

/** A person's settings for all tasks on this PC, by repository: `owner/name`, URL or path. */
export interface SetupSettings {
  /** The command that prepares a clone for its agent. False: run none. */
  readonly commands: Readonly<Record<string, string | false>>;
  /** Files of this PC for the clone: path in the clone → path on this PC. */
  readonly lend: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

export const defaultSetup: SetupSettings = { commands: {}, lend: {} };

export type Step = Pick<Install, 'name' | 'line' | 'folder'>;

export interface ChosenSetup {
  readonly steps: readonly Step[];
  /** What this PC cannot run, one sentence each. */
  readonly skipped: readonly string[];
}

/**
 * The command in the settings, else the one in the repository's own file, else the usual ones for its lock files. The
 * first two are for the whole repository, so they run at its top. The second was written for a machine that is thrown
 * away, so it needs a sandbox.
 */
export async function chooseSetup(
  set: string | false | null,
  where: { readonly clone: string; readonly cwd: string },
  isConfined: boolean,
): Promise<ChosenSetup> {
  const [clone, cwd] = [await realpath(where.clone), await realpath(where.cwd)];
  if (set === false) return { steps: [], skipped: [] };
  const line = set ?? (isConfined ? await ownCommand(clone) : null);
  const found =
    line === null ? await detectInstalls(clone, cwd) : [{ ...given(line, clone), name: oneLine(line, 200) }];
  const steps: Step[] = [];
  const skipped: string[] = [];
  for (const step of found) {
    const { name, program } = step;
    if (program === null || (await isHere(program, step))) steps.push(step);
    else skipped.push(`\`${name}\` is skipped: it needs \`${program}\`, which is not on this PC`);
  }
  return { steps, skipped };
}

/** `install` is the command that Cursor's agents run in a new clone. Many repositories have this file. */
const environmentSchema = z.object({ install: z.string().min(1).max(10_000).regex(/\S/) });

async function ownCommand(clone: string): Promise<string | null> {
  const folder = join(clone, '.cursor');
  // It could be a link to a folder of the person.
  if ((await realpath(folder).catch(() => null)) !== folder) return null;
  return parseAs(environmentSchema, (await read(folder, 'environment.json')) ?? '')?.install ?? null;
}
