import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { makeBareRepository } from '../../support/git/repository.ts';
import type { PeerProcess } from '../../support/mesh.ts';
import { Hosts, whyNoHosts } from '../../support/network/hosts.ts';
import { waitFor } from '../../support/wait.ts';

const reason = whyNoHosts();
if (reason !== null) console.log(`home and office networks are not tested: ${reason}`);

const args = ['--executor', 'command', '--command', 'true'];
const port = 4001;

/** Like Docker, VPNs and virtual machines: listed before the LAN, and unreachable from other PCs. */
const otherNetworks = (host: number): readonly string[] =>
  Array.from({ length: 14 }, (_, index) => [
    `link add net${index} type veth peer name far${index}`,
    `addr add 172.${16 + host}.${index}.1/24 dev net${index}`,
    `link set net${index} up`,
    `link set far${index} up`,
  ]).flat();

const problems = async (peer: PeerProcess): Promise<readonly string[]> => {
  const { problems: all } = await peer.json<{ problems: readonly { text: string }[] }>(['status']);
  return all.map(({ text }) => text);
};

describe.skipIf(reason !== null)('two PCs', () => {
  it('with many other networks, public addresses and a firewall meet, and meet again when an address changes', async () => {
    await using hosts = await Hosts.create();
    const peers = ['left', 'right'].map((name, index) =>
      hosts.add({ name, args }, {}, { before: otherNetworks(index + 1), address: `20.30.40.${index + 1}/24` }),
    );
    // With a default route, connections to other networks get no answer instead of a refusal.
    for (const { name } of peers) hosts.ip(name, 'route add default dev eth0');
    hosts.closePort('right', port);
    await Promise.all(peers.map((peer) => peer.start()));
    await hosts.mesh.connected();

    hosts.ip('left', 'addr del 20.30.40.1/24 dev eth0', 'addr add 20.30.40.77/24 dev eth0');
    // The peers may replace their connection without a disconnect, so check that messages still arrive.
    const bare = makeBareRepository(join(hosts.mesh.folder, 'sample.git'), { 'README.md': 'A sample.\n' });
    const { id } = await hosts.mesh.peer('left').json<{ id: string }>(['submit', '--repo', bare, '--prompt', 'Hello']);
    const isKnown = async () => (await hosts.mesh.peer('right').status()).tasks.some((task) => task.id === id);
    await waitFor('the other has heard of the task', isKnown);
  });

  it('on a network with public IPv6 addresses alone meet', async () => {
    await using hosts = await Hosts.create();
    const peers = ['left', 'right'].map((name, index) =>
      hosts.add({ name, args }, {}, { address: `2a01::${index + 1}/64` }),
    );
    await Promise.all(peers.map((peer) => peer.start()));
    await hosts.mesh.connected();
  });

  it('that take no connection say so, with the port to open', async () => {
    await using hosts = await Hosts.create();
    const peers = ['left', 'right'].map((name) => hosts.add({ name, args }));
    for (const { name } of peers) hosts.closePort(name, port);
    await Promise.all(peers.map((peer) => peer.start()));
    const told = (name: string, host: string): string =>
      `heard ${name} (${host}), but it takes no connection on TCP ${port}: allow that port in the firewall there, and check that no VPN or firewall on this PC blocks the local network`;
    const [left, right] = peers as [PeerProcess, PeerProcess];
    await waitFor('both say so', () => peers.every((peer) => peer.log.includes('takes-no-connection')));
    expect(await problems(left)).toEqual([told('right', '10.77.0.2')]);
    expect(await problems(right)).toEqual([told('left', '10.77.0.1')]);
    hosts.openPort('left');
    await hosts.mesh.connected();
    expect(await problems(left)).toEqual([]);
  });

  it('between which large packets get lost say so', async () => {
    await using hosts = await Hosts.create();
    const peers = ['left', 'right'].map((name) => hosts.add({ name, args }));
    for (const { name } of peers) hosts.loseLargePackets(name, 1_300);
    await Promise.all(peers.map((peer) => peer.start()));
    // The proof takes two connections, on which nothing arrives for some seconds.
    await waitFor('both say so', () => peers.every((peer) => peer.log.includes('loses-large-packets')));
    expect(await problems(peers[0] as PeerProcess)).toEqual([expect.stringMatching(/^right .* set a smaller MTU/)]);
  });
});
