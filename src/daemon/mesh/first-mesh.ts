import { limitList, sanitizeName } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import type { Home } from '../../peer/home/home.ts';
import type { MeshCredentials } from '../../peer/home/join-code.ts';
import { initMesh } from '../../peer/home/mesh.ts';
import { listenForMeshes } from '../../peer/network/discovery/beacon.ts';

const discoveryTimeoutMs = 3_000;
const maxListedMeshes = 5;

/**
 * Creates a new mesh for a PC that does not belong to any.
 * @throws CliError if mDNS finds an existing mesh, because the user probably wants to join that mesh. Calls
 * `saveOptions` before throwing, so the user need not repeat the start options after `peer join`.
 */
export async function createFirstMesh(
  context: ProcessContext,
  home: Home,
  useMdns: boolean,
  saveOptions: () => Promise<void>,
): Promise<MeshCredentials> {
  if (useMdns) {
    context.err('this PC is not in a mesh yet; looking for one on the local network …');
    const nearbyMeshes = await listenForMeshes(discoveryTimeoutMs);
    if (nearbyMeshes.length > 0) {
      await saveOptions();
      const meshesText = `${nearbyMeshes.length === 1 ? 'the mesh' : 'the meshes'} ${formatMeshNames(nearbyMeshes)}`;
      throw usageError(
        `found ${meshesText} on the local network. To join, run \`peer invite\` on a PC of that mesh, then \`peer join CODE\` here. To create a separate mesh, run \`peer init\`.`,
      );
    }
  }
  const mesh = await initMesh(home);
  context.err(`created the mesh ${sanitizeName(mesh.name)}`);
  return mesh;
}

/** Lists only the first few names, because anyone on the network can announce any number of meshes. */
const formatMeshNames = (nearbyMeshes: readonly string[]): string =>
  limitList(nearbyMeshes.map(sanitizeName), maxListedMeshes).join(', ');
