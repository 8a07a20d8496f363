import { nameText } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import type { Home } from '../../peer/home/home.ts';
import type { MeshCredentials } from '../../peer/home/join-code.ts';
import { initMesh } from '../../peer/home/mesh.ts';
import { listenForMeshes } from '../../peer/network/discovery/beacon.ts';

const listenForMeshesMs = 3_000;
const mostMeshesNamed = 5;

/**
 * Makes a mesh for a PC that is in none. Keeps the options before the error: the next start follows on `peer join`.
 * @throws CliError if a mesh is found nearby: this PC most likely belongs to that one.
 */
export async function firstMesh(
  context: ProcessContext,
  home: Home,
  mdns: boolean,
  keepOptions: () => Promise<void>,
): Promise<MeshCredentials> {
  if (mdns) {
    context.err('this PC is not in a mesh yet; looking for one nearby …');
    const heard = await listenForMeshes(listenForMeshesMs);
    if (heard.length > 0) {
      await keepOptions();
      const which = `${heard.length === 1 ? 'the mesh' : 'the meshes'} ${meshNames(heard)}`;
      throw usageError(
        `found ${which} nearby: run \`peer invite\` on one of its PCs and \`peer join CODE\` here, or make a separate mesh with \`peer init\``,
      );
    }
  }
  const mesh = await initMesh(home);
  context.err(`made the mesh ${nameText(mesh.name)}`);
  return mesh;
}

/** Names only a few meshes: anybody on the network can send any number of names. */
function meshNames(heard: readonly string[]): string {
  const rest = heard.length - mostMeshesNamed;
  return [...heard.slice(0, mostMeshesNamed).map(nameText), ...(rest > 0 ? [`${rest} more`] : [])].join(', ');
}
