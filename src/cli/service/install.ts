import { existsSync } from 'node:fs';
import { mkdir, realpath, rename, rm, writeFile } from 'node:fs/promises';
import { homedir, userInfo } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { CliError, ExitCodes, failedError, usageError } from '../../base/exit.ts';
import { cleanUp } from '../../base/files/remove.ts';
import { lastLine } from '../../base/lines.ts';
import { defaultCommandTimeoutMs, run } from '../../base/processes/run.ts';
import { listDeviceVariables } from '../../base/systems/devices.ts';
import { cliPath } from '../../daemon/updater/cli-path.ts';
import { loadConfig } from '../../peer/home/config.ts';
import { readSecret } from '../../peer/home/files.ts';
import { type Home, openHome } from '../../peer/home/home.ts';
import { loadMesh } from '../../peer/home/mesh.ts';
import { permissionsOf } from '../../sandbox/permissions.ts';
import { findExecutable } from '../../sandbox/processes/search-path.ts';
import { type Context, clientOf } from '../context.ts';
import { detectServiceManager, findOtherServiceHome, formatOtherHomeMessage } from './detect-manager.ts';
import { mergeEnvironmentFile, parseVariableNames } from './environment.ts';
import type { ServiceManager } from './service-manager.ts';
import { generateStartScript, ServiceFiles } from './start-script.ts';

/**
 * Installs and starts the peer as a service. `startArgs` are the options for `peer start`. Changes nothing if they are
 * invalid.
 * @throws CliError
 */
export async function installService(context: Context, startArgs: readonly string[]): Promise<void> {
  const { env } = context;
  if (env.SUDO_USER && process.getuid?.() === 0) {
    throw usageError('the service belongs to you, not to root: run `peer service install` without sudo');
  }
  const manager = await detectServiceManager(env);
  await manager.assertUsable();
  const home = await openHome(env);
  assertServiceBelongsToHome(manager, home);
  await assertNoManualPeer(context, manager, 'install the service');
  await writeServiceFiles(context, home, startArgs);
  await manager.install(join(home.service, ServiceFiles.script));
  await waitUntilRunning(context, manager);
}

function assertServiceBelongsToHome(manager: ServiceManager, home: Home): void {
  const otherHome = findOtherServiceHome(manager, home);
  if (otherHome !== null) throw usageError(formatOtherHomeMessage(otherHome));
}

/** Throws if a manually started peer is running, because the service cannot start next to it. */
async function assertNoManualPeer(context: Context, manager: ServiceManager, nextStep: string): Promise<void> {
  if ((await clientOf(context).isPeerRunning()) && !(await manager.isActive()))
    throw usageError(`a peer is already running on this PC: stop it with \`peer stop\`, then ${nextStep}`);
}

/**
 * Returns the manager of this state folder's service. Returns null if no service is installed or it belongs to another
 * folder.
 */
export async function findInstalledService(home: Home, env: Context['env']): Promise<ServiceManager | null> {
  if (!existsSync(join(home.service, ServiceFiles.script))) return null;
  const manager = await detectServiceManager(env);
  return manager.isInstalled() && findOtherServiceHome(manager, home) === null ? manager : null;
}

/** Restarts the service and waits for its peer. A restart rereads the saved environment variables and the PATH. */
export async function restartService(context: Context, manager: ServiceManager): Promise<void> {
  await assertNoManualPeer(context, manager, 'start the service');
  await manager.restart();
  await waitUntilRunning(context, manager);
}

/**
 * Writes the service's start script, environment and PATH files. Stages them in a temporary folder, and replaces the
 * current files only if `start.sh --check` succeeds and this PC is in a mesh.
 */
async function writeServiceFiles(context: Context, home: Home, startArgs: readonly string[]): Promise<void> {
  const { env } = context;
  const previousEnvironment = await readSecret(join(home.service, ServiceFiles.environment));
  const { passEnv, allowDevices } = permissionsOf(await loadConfig(home));
  const environment = mergeEnvironmentFile(previousEnvironment ?? '', env, [
    ...passEnv,
    ...listDeviceVariables(allowDevices),
  ]);
  const stagingFolder = `${home.service}.new`;
  const launchOptions = {
    peerHome: home.folder,
    shell: userInfo().shell || '/bin/sh',
    nodePath: process.execPath,
    cliEntryPath: cliPath,
  };
  const files = {
    [ServiceFiles.script]: generateStartScript({
      ...launchOptions,
      isOnPath: await isThisCliOnPath(env),
      startArgs,
    }),
    [ServiceFiles.environment]: environment,
    [ServiceFiles.path]: env.PATH ?? '',
  };
  try {
    await rm(stagingFolder, { recursive: true, force: true });
    await mkdir(stagingFolder, { mode: 0o700 });
    for (const [name, text] of Object.entries(files)) await writeFile(join(stagingFolder, name), text, { mode: 0o600 });
    await verifyStartScript(context, join(stagingFolder, ServiceFiles.script));
    await createMeshIfNone(context, home, startArgs);
    await rm(home.service, { recursive: true, force: true });
    await rename(stagingFolder, home.service);
  } finally {
    await cleanUp(stagingFolder);
  }
  const names = parseVariableNames(environment);
  if (names.length > 0) {
    const file = join(home.service, ServiceFiles.environment);
    context.err(`the service uses ${names.join(', ')} from ${file}, which only you can read`);
  }
}

/** Does the first step of `peer start` here, because the service could tell only its log that it has found a mesh. */
async function createMeshIfNone(context: Context, home: Home, startArgs: readonly string[]): Promise<void> {
  if ((await loadMesh(home, context.env)) !== null) return;
  const [{ createFirstMesh }, { loadSavedStartFlags }] = await Promise.all([
    import('../../daemon/mesh/first-mesh.ts'),
    import('../start/saved-flags.ts'),
  ]);
  const [flags, config] = [await loadSavedStartFlags(context), await loadConfig(home)];
  const usesMdns = !startArgs.includes('--no-mdns') && flags.mdns && config.mdns !== false;
  await createFirstMesh(context, home, usesMdns, async () => {});
}

/** Whether `peer` on the PATH resolves to this CLI. */
async function isThisCliOnPath(env: Context['env']): Promise<boolean> {
  const executable = await findExecutable((env.PATH ?? '').split(delimiter), 'peer');
  return executable !== null && (await realpath(executable)) === cliPath;
}

/**
 * Runs the start script with `--check`, in a minimal environment and without a terminal, as the service manager would.
 * @throws CliError if the check fails.
 */
async function verifyStartScript({ env, cwd, err }: Context, script: string): Promise<void> {
  const { username } = userInfo();
  const {
    failed,
    exitCode,
    stdout,
    stderr,
    reason: failureReason,
  } = await run('/bin/sh', [script, '--check'], {
    env: { HOME: env.HOME || homedir(), USER: username, LOGNAME: username, PATH: '/usr/local/bin:/usr/bin:/bin' },
    // Relative paths in the options resolve against this directory.
    cwd,
  });
  if (!failed) return err([stderr, stdout].filter((text) => text !== '').join('\n'));
  const reason = lastLine(stderr).replace(/^peer: /, '') || failureReason;
  throw new CliError(exitCode === ExitCodes.usage ? ExitCodes.usage : ExitCodes.failed, reason);
}

const socketPollIntervalMs = 100;
/** Each question to the service manager starts a process. */
const managerPollIntervalMs = 2_000;

async function waitUntilRunning(context: Context, manager: ServiceManager): Promise<void> {
  const client = clientOf(context);
  const deadline = performance.now() + defaultCommandTimeoutMs;
  let askedAtMs = performance.now();
  while (!(await client.isPeerRunning())) {
    const isDue = performance.now() - askedAtMs >= managerPollIntervalMs;
    if (isDue) askedAtMs = performance.now();
    if (performance.now() > deadline || (isDue && !(await manager.isActive()))) {
      throw failedError(
        `the service is installed, but its peer did not start. To see why, run \`${manager.logCommand}\`.`,
      );
    }
    await delay(socketPollIntervalMs);
  }
}

/**
 * Stops the peer and removes the service, including its saved environment variables. Keeps the rest of the state
 * folder. Returns false if no service is installed.
 */
export async function uninstallService({ env }: Context, home: Home): Promise<boolean> {
  const manager = await detectServiceManager(env);
  if (!manager.isInstalled()) return false;
  assertServiceBelongsToHome(manager, home);
  await manager.uninstall();
  await rm(home.service, { recursive: true, force: true });
  return true;
}
