import { CliError, ExitCodes } from '../base/exit.ts';
import type { ControlClient } from '../peer/control/client.ts';
import { locateHome } from '../peer/home/home.ts';
import { type Context, clientOf } from './context.ts';
import { joinAsGuest } from './run/guests.ts';

export interface MeshConnection extends AsyncDisposable {
  readonly client: ControlClient;
  /** True if no peer is running on this PC and the command joined the mesh as a temporary client. */
  readonly isTemporaryClient: boolean;
}

/**
 * Connects to the local peer. If none is running, joins the mesh as a temporary client until the command ends. With
 * `needsTasks`, the temporary client first waits until the mesh's tasks have synced.
 * @throws CliError with exit code 4 if no peer is found.
 */
export async function connectToMesh(
  context: Context,
  { needsTasks }: { readonly needsTasks: boolean },
): Promise<MeshConnection> {
  const client = clientOf(context);
  if (await client.isPeerRunning()) return { client, isTemporaryClient: false, [Symbol.asyncDispose]: async () => {} };
  const { loadMesh } = await import('../peer/home/mesh.ts');
  const mesh = await loadMesh(locateHome(context.env), context.env);
  if (mesh === null) {
    const fix = 'start one with `peer start`, or join a mesh with `peer join CODE`';
    throw new CliError(ExitCodes.noPeer, `no peer is running here, and this PC is not in a mesh: ${fix}`);
  }
  const { joinAsClient } = await import('./client/client-mode.ts');
  return { ...(await joinAsClient(context, mesh, needsTasks)), isTemporaryClient: true };
}

export interface ReadingConnection extends MeshConnection {
  /** True if no peer has answered. The tasks are those that this PC has stored, and cannot change. */
  readonly isOffline?: boolean;
}

/** Like `connectToMesh`, for a command that only reads. It needs no peer at all if this PC has stored tasks. */
export async function connectToRead(context: Context, taskArgument?: string): Promise<ReadingConnection> {
  const client = clientOf(context);
  const guest = await joinAsGuest(client, context.env);
  if (guest !== null) return { ...guest, client, isTemporaryClient: false };
  const { openReader } = await import('./client/reader.ts');
  const reader = await openReader(context, taskArgument);
  return reader === null ? connectToMesh(context, { needsTasks: true }) : { ...reader, isTemporaryClient: true };
}
