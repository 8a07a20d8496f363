import { setTimeout as delay } from 'node:timers/promises';
import { readCatalogue } from '../../agents/specialists/catalogue.ts';
import { formatSpecialistProblem } from '../../agents/specialists/specialist.ts';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import { defaultCommandTimeoutMs } from '../../base/run.ts';
import { type ControlClient, ControlError } from '../../peer/control/client.ts';
import type { NodeJson } from '../../peer/control/shapes.ts';
import { loadConfig } from '../../peer/home/config.ts';
import { type Home, locateHome } from '../../peer/home/home.ts';
import { type Context, clientOf } from '../context.ts';
import { findInstalledService, restartService } from '../service/install.ts';
import { isAlive } from './alive.ts';

const pollIntervalMs = 100;

/**
 * Restarts the local peer in its current mode (service or manual) and returns the new peer's status. If its config
 * files are invalid, the running peer is left untouched.
 */
export async function restart(context: Context): Promise<NodeJson> {
  const client = clientOf(context);
  const home = locateHome(context.env);
  await validateStartupFiles(home);
  const service = await findInstalledService(home, context.env);
  // The user may have started a peer manually while the service was stopped.
  if (service !== null && ((await service.isActive()) || !(await client.isPeerRunning()))) {
    await restartService(context, service);
    return client.node();
  }
  const { startedAt } = await client.node();
  const { pid } = await requestRestart(client);
  const node = await waitForNewPeer(client, startedAt, pid);
  if (node !== null) return node;
  const hint = `its terminal or ${home.log} says why`;
  throw new CliError(ExitCodes.failed, `the peer stopped and did not start again: ${hint}`);
}

/**
 * Validates the user-edited files that a peer reads only at startup.
 * @throws HomeError or CliError if they would prevent a start.
 */
export async function validateStartupFiles(home: Home): Promise<void> {
  await loadConfig(home);
  const { problems } = await readCatalogue(home.folder);
  const messages = problems.map((problem) => `${formatSpecialistProblem(problem)}: fix or remove it`);
  if (messages.length > 0) throw usageError(messages.join('; '));
}

async function requestRestart(client: ControlClient): Promise<{ readonly pid: number }> {
  try {
    return await client.restart();
  } catch (error) {
    if (!(error instanceof ControlError) || error.code !== 'not-found') throw error;
    throw usageError('the running peer has an older version: run `peer stop`, then `peer start --background`');
  }
}

/** Waits until a peer with a different start time answers. Returns null on timeout or if the process exits. */
async function waitForNewPeer(client: ControlClient, previousStartedAt: string, pid: number): Promise<NodeJson | null> {
  const deadline = performance.now() + defaultCommandTimeoutMs;
  while (performance.now() < deadline && isAlive(pid)) {
    const node = (await client.isPeerRunning()) ? await client.node().catch(() => null) : null;
    if (node !== null && node.startedAt !== previousStartedAt) return node;
    await delay(pollIntervalMs);
  }
  return null;
}
