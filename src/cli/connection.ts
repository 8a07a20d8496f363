import { CliError, ExitCodes } from '../base/exit.ts';
import type { ControlClient } from '../peer/control/client.ts';
import { locateHome } from '../peer/home/home.ts';
import { type Context, clientOf } from './context.ts';
import { withProgress } from './output/progress.ts';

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
  const { joinAsClient } = await import('./client-mode.ts');
  const progressText = 'no peer is running on this PC: looking for the others of the mesh';
  // Joining can take 15 s. Show progress even if the output is piped, so that the command does not appear to hang.
  const joining = joinAsClient(context, mesh, needsTasks);
  return { ...(await withProgress({ ...context, isTerminal: true }, progressText, joining)), isTemporaryClient: true };
}
