import { messageOf } from '../../base/exit.ts';
import { locateHome } from '../../peer/home/home.ts';
import { readIdentity } from '../../peer/home/identity.ts';
import { loadMesh } from '../../peer/home/mesh.ts';
import type { Context } from '../context.ts';
import { findMesh, openClient, type TemporaryClient } from './client-mode.ts';
import { briefDiscoveryMs, chooseDiscoveryTimeoutMs } from './discovery.ts';
import { addOwnFiles, addOwnTasks, isStoredOnlyBy, readStoredState } from './stored-tasks.ts';

/**
 * Opens a client for a command that only reads, while the peer on this PC is off. It shows the mesh together with this
 * PC's own runs, or what this PC has stored if no other answers. Returns null if this PC has stored no task.
 */
export async function openReader(
  context: Context,
  taskArgument: string | undefined,
): Promise<(TemporaryClient & { readonly isOffline: boolean }) | null> {
  const { env } = context;
  const home = locateHome(env);
  const mesh = await loadMesh(home, env);
  const self = (await readIdentity(home))?.peer;
  if (self === undefined) return null;
  const state = await readStoredState(home).catch((error: unknown) => {
    context.err(`note: the tasks of this PC cannot be read: ${messageOf(error)}`);
    return null;
  });
  if (state === null || state.stored.tasks.length + state.stored.tombstones.length === 0) return null;
  const offline = await openClient(context, { state });
  const stored = offline.service.view();
  const prepare = (reader: TemporaryClient) => {
    addOwnFiles(reader.service, home);
    return { ...reader, isOffline: reader === offline };
  };
  if (mesh === null) return prepare(offline);

  const isOwnTask =
    taskArgument !== undefined &&
    taskArgument.length >= 8 &&
    stored.tasks().some((view) => view.task.id.startsWith(taskArgument) && isStoredOnlyBy(self, view));
  const timeoutMs = isOwnTask ? briefDiscoveryMs : await chooseDiscoveryTimeoutMs(env, mesh, async () => state);
  const online = await findMesh(context, mesh, { needsTasks: true, timeoutMs }).catch(async (error: unknown) => {
    await offline[Symbol.asyncDispose]();
    throw error;
  });
  if (online === null) {
    context.err('note: no other PC responded. Showing the state from the last time that the peer on this PC ran.');
    return prepare(offline);
  }
  addOwnTasks(online.service, stored, self);
  await offline[Symbol.asyncDispose]();
  return prepare(online);
}
