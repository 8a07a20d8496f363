import { messageOf } from '../../base/exit.ts';
import { loadConfig } from '../../peer/home/config.ts';
import { locateHome } from '../../peer/home/home.ts';
import { readIdentity } from '../../peer/home/identity.ts';
import { loadMesh } from '../../peer/home/mesh.ts';
import type { Context } from '../context.ts';
import { discoveryTimeoutMs, findMesh, openClient, type TemporaryClient } from './client-mode.ts';
import { addOwnFiles, addOwnTasks, isStoredOnlyBy, readStoredTasks } from './stored-tasks.ts';

/** How long to look for other PCs if they probably have nothing to add. */
const briefDiscoveryMs = 2_000;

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
  const state = await readStoredTasks(home).catch((error: unknown) => {
    context.err(`note: the tasks of this PC cannot be read: ${messageOf(error)}`);
    return null;
  });
  if (state === null) return null;
  const offline = await openClient(context, { state });
  const stored = offline.service.view();
  const prepare = (reader: TemporaryClient) => {
    addOwnFiles(reader.service, home);
    return { ...reader, isOffline: reader === offline };
  };
  if (mesh === null) return prepare(offline);

  const knowsOthers =
    Boolean(env.PEER_MESH_KEY) ||
    [...mesh.addresses, ...((await loadConfig(home)).peers ?? [])].length > 0 ||
    state.stored.peers.some(({ peer }) => peer !== self);
  const isOwnTask =
    taskArgument !== undefined &&
    taskArgument.length >= 8 &&
    stored.tasks().some((view) => view.task.id.startsWith(taskArgument) && isStoredOnlyBy(self, view));
  const timeoutMs = knowsOthers && !isOwnTask ? discoveryTimeoutMs : briefDiscoveryMs;
  const online = await findMesh(context, mesh, { needsTasks: true, timeoutMs }).catch(async (error: unknown) => {
    await offline[Symbol.asyncDispose]();
    throw error;
  });
  if (online === null) {
    context.err('note: no other PC has answered, so this is what this PC knew when its peer last ran');
    return prepare(offline);
  }
  addOwnTasks(online.service, stored, self);
  await offline[Symbol.asyncDispose]();
  return prepare(online);
}
