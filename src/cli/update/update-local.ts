import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { failedError, usageError } from '../../base/exit.ts';
import { createTempFolder } from '../../base/files/temp-folder.ts';
import { pollUntil } from '../../base/retry.ts';
import { cliPath } from '../../daemon/updater/cli-path.ts';
import { addVersion, inspectPackage, type PackageVersion } from '../../daemon/updater/package.ts';
import { buildIdOf, readVersionChoice, writeVersionChoice } from '../../daemon/updater/version-choice.ts';
import { type Home, openHome } from '../../peer/home/home.ts';
import { type Context, clientOf } from '../context.ts';
import { withProgress } from '../output/progress.ts';
import { restart, validateStartupFiles } from '../start/restart.ts';
import { resolveTarball } from './source.ts';

/**
 * How long to wait for the result of a trial (the first start of a new version). Must exceed the peer's own timeout for
 * becoming ready.
 */
const trialTimeoutMs = 90_000;

/**
 * Fetches a package and unpacks it next to the running version. Runs no code from the package before `confirm`
 * resolves.
 */
export async function installPackage(
  context: Context,
  source: string,
  confirm: ConfirmPackage,
): Promise<PackageVersion> {
  if (cliPath.endsWith('.ts'))
    throw usageError('issue-mesh is running from its source code: update that checkout instead');
  const home = await openHome(context.env);
  // Use the system's temp folder. Nothing would delete an interrupted update's files from the state folder.
  await using tempFolder = await createTempFolder('peer-update-');
  if (statSync(resolve(context.cwd, source), { throwIfNoEntry: false })?.isDirectory()) await confirm(null);
  const tarball = await withProgress(context, 'getting the package', resolveTarball(context, source, tempFolder.path));
  await confirm(await inspectPackage(tarball));
  const unpacking = addVersion(home, tarball, readVersionChoice(home, buildIdOf(cliPath)));
  return await withProgress(context, 'unpacking the package', unpacking);
}

/**
 * Asks the user for confirmation. `packageInfo` is null before a source folder is packed. In that case the user
 * confirms `npm pack`, which runs that folder's scripts.
 */
type ConfirmPackage = (packageInfo: PackageVersion | null) => Promise<void>;

export type LocalUpdateResult = 'current' | 'updated' | 'at-next-start';

/**
 * Switches this PC to the given version. A running peer hands over its work and restarts.
 * @throws CliError if the new version did not become ready and the peer rolled back.
 */
export async function activateVersion(context: Context, { hash, version }: PackageVersion): Promise<LocalUpdateResult> {
  const home = await openHome(context.env);
  const versionSelection = readVersionChoice(home, buildIdOf(cliPath));
  if (versionSelection.current === hash && versionSelection.trial === null) return 'current';
  const isPeerRunning = await clientOf(context).isPeerRunning();
  // Validate the config files before saving the new selection. `restart` validates them too, but by then the selection
  // is already saved.
  if (isPeerRunning) await validateStartupFiles(home);
  writeVersionChoice(home, { ...versionSelection, trial: { program: hash, starts: 0 }, failed: null });
  if (!isPeerRunning) return 'at-next-start';
  const { advert } = await withProgress(context, 'handing over the work of this PC', restart(context));
  if (await waitForTrialResult(home, hash)) return 'updated';
  const rollbackText = `the peer rolled back to version ${advert?.version}`;
  throw failedError(`version ${version} did not start, so ${rollbackText}. For the reason, see the peer's log.`);
}

/**
 * Waits until the peer has accepted or rolled back the new version. Returns true if it was accepted, which happens when
 * the peer becomes ready.
 */
async function waitForTrialResult(home: Home, hash: string): Promise<boolean> {
  const readChoice = () => readVersionChoice(home, buildIdOf(cliPath));
  return (await pollUntil(() => readChoice().trial === null, trialTimeoutMs)) && readChoice().current === hash;
}
