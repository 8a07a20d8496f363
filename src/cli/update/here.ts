import { statSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import { idOf, readChoice, writeChoice } from '../../daemon/program/choice.ts';
import { cliPath } from '../../daemon/program/own-program.ts';
import { addProgram, inspect, type Program } from '../../daemon/program/package.ts';
import { type Home, openHome } from '../../peer/home/home.ts';
import { type Context, clientOf } from '../context.ts';
import { withProgress } from '../output/progress.ts';
import { checkFiles, restart } from '../start/restart.ts';
import { tarballOf } from './source.ts';

const lookEveryMs = 100;
/** Longer than a new program has to get ready. */
const decidedMs = 90_000;

/** Gets a package and unpacks it beside the program that runs now. Nothing of it runs before `confirm` has returned. */
export async function addFrom(context: Context, source: string, confirm: Confirm): Promise<Program> {
  if (cliPath.endsWith('.ts')) throw usageError('this program runs from its sources: update them instead');
  const home = await openHome(context.env);
  // Not in the state folder: who interrupts this would leave it there for ever.
  const folder = await mkdtemp(join(tmpdir(), 'peer-update-'));
  try {
    if (statSync(resolve(context.cwd, source), { throwIfNoEntry: false })?.isDirectory()) await confirm(null);
    const tarball = await withProgress(context, 'getting the package', tarballOf(context, source, folder));
    await confirm(await inspect(tarball));
    const added = addProgram(home, tarball, readChoice(home, idOf(cliPath)));
    return await withProgress(context, 'unpacking the package', added);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Null: npm is about to pack a folder, which runs the scripts there. */
type Confirm = (program: Program | null) => Promise<void>;

export type Updated = 'current' | 'updated' | 'at-next-start';

/**
 * Lets this PC use the program from now on. A running peer hands over its work and starts again with it.
 * @throws CliError if the peer did not get ready and went back to the program from before.
 */
export async function useHere(context: Context, { hash, version }: Program): Promise<Updated> {
  const home = await openHome(context.env);
  const choice = readChoice(home, idOf(cliPath));
  if (choice.current === hash && choice.trial === null) return 'current';
  const isRunning = await clientOf(context).isThere();
  // `restart` refuses mistakes there. By then, the new program would be chosen already.
  if (isRunning) await checkFiles(home);
  writeChoice(home, { ...choice, trial: { program: hash, starts: 0 }, failed: null });
  if (!isRunning) return 'at-next-start';
  const { advert } = await withProgress(context, 'handing over the work of this PC', restart(context));
  if (await isChosen(home, hash)) return 'updated';
  const now = `the peer runs version ${advert?.version} again`;
  throw new CliError(ExitCodes.failed, `version ${version} did not get ready: ${now}, and its log says why`);
}

/** The peer decides this once it is ready. */
async function isChosen(home: Home, hash: string): Promise<boolean> {
  const end = performance.now() + decidedMs;
  while (performance.now() < end) {
    const { current, trial } = readChoice(home, idOf(cliPath));
    if (trial === null) return current === hash;
    await delay(lookEveryMs);
  }
  return false;
}
