/** Decides how long a command searches for other PCs while the peer on this PC is off. */
import type { Environment } from '../../base/process-context.ts';
import { loadConfig } from '../../peer/home/config.ts';
import { locateHome } from '../../peer/home/home.ts';
import { readIdentity } from '../../peer/home/identity.ts';
import type { MeshCredentials } from '../../peer/home/join-code.ts';
import type { RestoredState } from '../../peer/restore.ts';

/** Timeout for finding the first peer. On a busy PC, the handshake alone can take 10 s. */
const fullDiscoveryMs = 15_000;

/**
 * Timeout if other PCs probably do not exist, or have nothing to add. It is not 0, because a PC can join with the mesh
 * key while this PC is off.
 */
export const briefDiscoveryMs = 2_000;

/** Without a stored state, this PC may have just joined, so it cannot know yet who else is in the mesh. */
export async function chooseDiscoveryTimeoutMs(
  env: Environment,
  mesh: MeshCredentials,
  readState: () => Promise<RestoredState | null>,
): Promise<number> {
  const home = locateHome(env);
  const addresses = [...mesh.addresses, ...((await loadConfig(home)).peers ?? [])];
  if (env.PEER_MESH_KEY || addresses.length > 0) return fullDiscoveryMs;
  const self = (await readIdentity(home))?.peer;
  const isAlone = (await readState())?.stored.peers.every(({ peer }) => peer === self) ?? false;
  return isAlone ? briefDiscoveryMs : fullDiscoveryMs;
}
