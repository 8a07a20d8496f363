import { locateHome } from '../../peer/home/home.ts';
import type { Context } from '../context.ts';

/** Says what must come before `peer answer` or `peer retry` while no peer runs. */
export async function startPeerHint({ env }: Context): Promise<string> {
  const { findFullDisk } = await import('../full-disk.ts');
  if ((await findFullDisk(env)) !== null) return "first free some space on this PC's disk, which is full";
  const { loadMesh } = await import('../../peer/home/mesh.ts');
  // `peer start` refuses to make a mesh if it finds another one nearby.
  const init = (await loadMesh(locateHome(env), env)) === null ? '`peer init`, then ' : '';
  return `first start a peer: ${init}\`peer start --background\``;
}
