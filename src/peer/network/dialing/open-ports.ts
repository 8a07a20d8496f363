import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from '@libp2p/interface';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { type SocketAddress, toSocketAddress } from '../address.ts';
import { findOpenPorts, refusesConnection } from './probe.ts';

const maxTrackedPeers = 1_000;
/**
 * Delays before successive probes. On a busy PC, a killed process's ports can stay open for up to 20 ms after its
 * connections have closed.
 */
const probeDelaysMs = [0, 30, 100];

/**
 * Tracks the ports on which other peers have accepted connections. If all tracked ports of a peer later refuse
 * connections, its process has exited. Ports that were never open are ignored, because their refusal may come from a
 * firewall or router.
 */
export class OpenPorts {
  readonly #portsByPeer = new Map<PeerId, readonly SocketAddress[]>();

  /**
   * Records which ports of the peer's advertised `listenAddresses` are open. Contacts only the host at the other end of
   * the connection.
   */
  async probe({ remotePeer, remoteAddr, direct }: Connection, listenAddresses: readonly string[]): Promise<void> {
    const host = toSocketAddress(remoteAddr.toString())?.host;
    const ports = new Set(listenAddresses.flatMap((address) => toSocketAddress(address)?.port ?? []));
    if (host === undefined || !direct) return;
    const targets = [...ports].map((port) => ({ host, port }));
    const openTargets = await findOpenPorts(targets);
    const peer = remotePeer.toString() as PeerId;
    // Keep ports that were open earlier: the process may exit during this probe.
    const knownPorts = this.#portsByPeer.get(peer) ?? [];
    const wasOpen = (target: SocketAddress) =>
      knownPorts.some((knownPort) => knownPort.host === target.host && knownPort.port === target.port);
    const portsToTrack = targets.filter((target) => openTargets.includes(target) || wasOpen(target));
    setBounded(this.#portsByPeer, peer, portsToTrack, maxTrackedPeers);
  }

  async hasExited(peer: PeerId): Promise<boolean> {
    const knownPorts = this.#portsByPeer.get(peer) ?? [];
    for (const delayMs of probeDelaysMs) {
      await delay(delayMs);
      if (await refusesConnection(knownPorts)) return true;
    }
    return false;
  }
}
