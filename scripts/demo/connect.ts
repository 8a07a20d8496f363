import type { Mesh } from '../../test/support/mesh.ts';
import { freePort } from '../../test/support/network/free-port.ts';
import { waitFor } from '../../test/support/wait.ts';

export type Discovery = 'mdns' | 'loopback';

/** With multicast, the first peers meet within a second of their start. */
const mdnsTimeoutMs = 10_000;

/** Starts the peers, and waits until they all see each other. Returns how they have met. */
export async function connectPeers(mesh: Mesh, onNoMdns: () => void): Promise<Discovery> {
  await Promise.all(mesh.peers.map((peer) => peer.start()));
  const discovery = await awaitFirstLink(mesh);
  if (discovery === 'loopback') {
    onNoMdns();
    await giveLoopbackAddresses(mesh);
  }
  await mesh.makeWhole();
  return discovery;
}

function awaitFirstLink({ peers }: Mesh): Promise<Discovery> {
  const deadline = performance.now() + mdnsTimeoutMs;
  return waitFor('the first link', async () => {
    const isLate = performance.now() > deadline;
    const statuses = await Promise.all(peers.map((peer) => peer.status()));
    if (statuses.some((status) => status.peers.length > 1)) return 'mdns';
    return isLate && 'loopback';
  });
}

/** Stops the peers. At their next start, each has a fixed port, and the addresses of the others. */
async function giveLoopbackAddresses({ peers }: Mesh): Promise<void> {
  await Promise.all(peers.map((peer) => peer.end('SIGTERM')));
  const addresses = new Set<string>();
  while (addresses.size < peers.length) addresses.add(`127.0.0.1:${await freePort()}`);
  for (const [index, peer] of peers.entries())
    peer.addArgs(
      '--no-mdns',
      ...[...addresses].flatMap((address, at) => [at === index ? '--listen' : '--peer', address]),
    );
}
