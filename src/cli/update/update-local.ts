import { statSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import { buildIdOf, readChoice, writeChoice } from '../../daemon/updater/choice.ts';
import { cliPath } from '../../daemon/updater/cli-path.ts';
import { addProgram, inspectPackage, type Program } from '../../daemon/updater/package.ts';
import { type Home, openHome } from '../../peer/home/home.ts';
import { type Context, clientOf } from '../context.ts';
import { withProgress } from '../output/progress.ts';
import { restart, validateStartupFiles } from '../start/restart.ts';
import { resolveTarball } from './source.ts';

const pollIntervalMs = 100;
/** Longer than the time that a new version is given to become ready. */
const trialTimeoutMs = 90_000;

/**
 * Fetches a package and unpacks it next to the running version. Runs no code from the package before `confirm`
 * resolves.
 */
export async function installPackage(context: Context, source: string, confirm: ConfirmPackage): Promise<Program> {
  if (cliPath.endsWith('.ts')) throw usageError('this program runs from its sources: update them instead');
  const home = await openHome(context.env);
  // Use the system's temp folder: in the state folder, an interrupted update would leave the files behind forever.
  const tempFolder = await mkdtemp(join(tmpdir(), 'peer-update-'));
  try {
    if (statSync(resolve(context.cwd, source), { throwIfNoEntry: false })?.isDirectory()) await confirm(null);
    const tarball = await withProgress(context, 'getting the package', resolveTarball(context, source, tempFolder));
    await confirm(await inspectPackage(tarball));
    const unpacking = addProgram(home, tarball, readChoice(home, buildIdOf(cliPath)));
    return await withProgress(context, 'unpacking the package', unpacking);
  } finally {
    await rm(tempFolder, { recursive: true, force: true });
  }
}

/** Asks for confirmation. `program` is null when npm is about to pack a folder, which runs that folder's scripts. */
type ConfirmPackage = (program: Program | null) => Promise<void>;

export type LocalUpdateResult = 'current' | 'updated' | 'at-next-start';

/**
 * Switches this PC to the given version. A running peer hands over its work and restarts.
 * @throws CliError if the new version did not become ready and the peer rolled back.
 */
export async function activateVersion(context: Context, { hash, version }: Program): Promise<LocalUpdateResult> {
  const home = await openHome(context.env);
  const choice = readChoice(home, buildIdOf(cliPath));
  if (choice.current === hash && choice.trial === null) return 'current';
  const isRunning = await clientOf(context).isPeerRunning();
  // Validate before selecting the new version. `restart` rejects invalid files too, but only after the choice is saved.
  if (isRunning) await validateStartupFiles(home);
  writeChoice(home, { ...choice, trial: { program: hash, starts: 0 }, failed: null });
  if (!isRunning) return 'at-next-start';
  const { advert } = await withProgress(context, 'handing over the work of this PC', restart(context));
  if (await waitForTrialResult(home, hash)) return 'updated';
  const rollbackText = `the peer runs version ${advert?.version} again`;
  throw new CliError(ExitCodes.failed, `version ${version} did not get ready: ${rollbackText}, and its log says why`);
}

/**
 * Waits for the version's trial to end, and returns whether the version was accepted. The peer accepts it once it is
 * ready.
 */
async function waitForTrialResult(home: Home, hash: string): Promise<boolean> {
  const deadline = performance.now() + trialTimeoutMs;
  while (performance.now() < deadline) {
    const { current, trial } = readChoice(home, buildIdOf(cliPath));
    if (trial === null) return current === hash;
    await delay(pollIntervalMs);
  }
  return false;
}
