import { existsSync } from 'node:fs';
import { mkdir, realpath, rename, rm, writeFile } from 'node:fs/promises';
import { homedir, userInfo } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import { hangsAfterMs, run } from '../../base/run.ts';
import { cliPath } from '../../daemon/program/own-program.ts';
import { loadConfig } from '../../peer/home/config.ts';
import { readSecret } from '../../peer/home/files.ts';
import { type Home, openHome } from '../../peer/home/home.ts';
import { loadMesh } from '../../peer/home/mesh.ts';
import { programIn } from '../../sandbox/processes/search-path.ts';
import { type Context, clientOf } from '../context.ts';
import { namesIn, savedEnvironment } from './environment.ts';
import { otherOwner, otherOwnerText, serviceManager } from './manager.ts';
import type { ServiceManager } from './service-manager.ts';
import { ServiceFiles, startScript } from './start-script.ts';

/**
 * Runs the peer as a service from now on, with these options for `peer start`. Nothing changes if they are wrong.
 * @throws CliError
 */
export async function installService(context: Context, options: readonly string[]): Promise<void> {
  const { env } = context;
  if (env.SUDO_USER && process.getuid?.() === 0) {
    throw usageError('the service belongs to you, not to root: run `peer service install` without sudo');
  }
  const manager = await serviceManager(env);
  await manager.check();
  const home = await openHome(env);
  refuseOtherOwner(manager, home);
  if ((await loadMesh(home, env)) === null) {
    throw usageError('this PC is not in a mesh yet: make one with `peer init`, or join one with `peer join CODE`');
  }
  await refuseBesideOther(context, manager, 'install the service');
  await makeFiles(context, home, options);
  await manager.install(join(home.service, ServiceFiles.script));
  await untilRunning(context, manager);
}

function refuseOtherOwner(manager: ServiceManager, home: Home): void {
  const owner = otherOwner(manager, home);
  if (owner !== null) throw usageError(otherOwnerText(owner));
}

/** A service cannot start while a peer runs that a person has started. */
async function refuseBesideOther(context: Context, manager: ServiceManager, then: string): Promise<void> {
  if ((await clientOf(context).isThere()) && !(await manager.isActive()))
    throw usageError(`a peer is running here already: stop it with \`peer stop\`, then ${then}`);
}

/** The service of this state folder. Null if there is none, or if it belongs to another folder. */
export async function serviceOf(home: Home, env: Context['env']): Promise<ServiceManager | null> {
  if (!existsSync(join(home.service, ServiceFiles.script))) return null;
  const manager = await serviceManager(env);
  return manager.isInstalled() && otherOwner(manager, home) === null ? manager : null;
}

/** Starts the service again, with the keys and the programs that it finds now. */
export async function restartService(context: Context, manager: ServiceManager): Promise<void> {
  await refuseBesideOther(context, manager, 'start the service');
  await manager.restart();
  await untilRunning(context, manager);
}

/** Writes the files to a new folder, which replaces the old one only if a peer could start with them. */
async function makeFiles(context: Context, home: Home, options: readonly string[]): Promise<void> {
  const { env } = context;
  const earlier = await readSecret(join(home.service, ServiceFiles.environment));
  const environment = savedEnvironment(earlier ?? '', env, (await loadConfig(home)).passEnv);
  const folder = `${home.service}.new`;
  const start = { peerHome: home.folder, shell: userInfo().shell || '/bin/sh', node: process.execPath, cli: cliPath };
  const files = {
    [ServiceFiles.script]: startScript({ ...start, isOnPath: await isOnPath(env), options }),
    [ServiceFiles.environment]: environment,
    [ServiceFiles.path]: env.PATH ?? '',
  };
  try {
    await rm(folder, { recursive: true, force: true });
    await mkdir(folder, { mode: 0o700 });
    for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text, { mode: 0o600 });
    await checkStart(context, join(folder, ServiceFiles.script));
    await rm(home.service, { recursive: true, force: true });
    await rename(folder, home.service);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
  const names = namesIn(environment);
  if (names.length > 0) {
    const file = join(home.service, ServiceFiles.environment);
    context.err(`the service uses ${names.join(', ')} from ${file}, which only you can read`);
  }
}

/** Whether `peer` in a terminal is this program. */
async function isOnPath(env: Context['env']): Promise<boolean> {
  const found = await programIn((env.PATH ?? '').split(delimiter), 'peer');
  return found !== null && (await realpath(found)) === cliPath;
}

/**
 * Lets the script check the options in the same way as the service runs it: with a minimal environment and no terminal.
 */
async function checkStart({ env, cwd, err }: Context, script: string): Promise<void> {
  const { username } = userInfo();
  const {
    failed,
    exitCode,
    stdout,
    stderr,
    reason: why,
  } = await run('/bin/sh', [script, '--check'], {
    env: { HOME: env.HOME || homedir(), USER: username, LOGNAME: username, PATH: '/usr/local/bin:/usr/bin:/bin' },
    // Relative paths in the options start here.
    cwd,
  });
  if (!failed) return err([stderr, stdout].filter((text) => text !== '').join('\n'));
  const reason =
    stderr
      .split('\n')
      .at(-1)
      ?.replace(/^peer: /, '') || why;
  throw new CliError(exitCode === ExitCodes.usage ? ExitCodes.usage : ExitCodes.failed, reason);
}

async function untilRunning(context: Context, manager: ServiceManager): Promise<void> {
  const client = clientOf(context);
  const end = performance.now() + hangsAfterMs;
  while (!(await client.isThere())) {
    if (performance.now() > end || !(await manager.isActive())) {
      throw new CliError(
        ExitCodes.failed,
        `the service is installed, but its peer does not start: \`${manager.logCommand}\` says why`,
      );
    }
    await delay(100);
  }
}

/** Stops the peer and removes the service; false if there is none. The state folder stays, without the keys. */
export async function uninstallService({ env }: Context, home: Home): Promise<boolean> {
  const manager = await serviceManager(env);
  if (!manager.isInstalled()) return false;
  refuseOtherOwner(manager, home);
  await manager.uninstall();
  await rm(home.service, { recursive: true, force: true });
  return true;
}
