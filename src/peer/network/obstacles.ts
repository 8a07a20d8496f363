import type { PeerId } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { toSocketAddress } from './address.ts';
import type { PeerAnnouncement } from './discovery/mdns.ts';

/** The likely reason why this peer cannot connect to another peer. */
export type ConnectionObstacle =
  /** The peer's announcements arrive, but it accepts no connection. A firewall or VPN on either PC can cause this. */
  | { readonly type: 'takes-no-connection'; readonly name: string; readonly host: string; readonly port: number }
  /** The peer answers, but nothing larger than a handshake gets through. */
  | { readonly type: 'loses-large-packets'; readonly name: string; readonly host: string }
  /** The peer's host accepts connections, but the hello exchange does not complete: one of the PCs is overloaded. */
  | { readonly type: 'slow-to-answer'; readonly name: string; readonly host: string }
  /** No peer of this mesh answers at a user-configured address. */
  | { readonly type: 'no-answer'; readonly address: string }
  /** The local OS blocks sending to the local network. `code` is the error code. */
  | { readonly type: 'sending-refused'; readonly code: string }
  | { readonly type: 'other-mesh'; readonly mesh: string; readonly host: string }
  /** Another process has this peer's identity. The process that started later must stop. */
  | { readonly type: 'copied-identity'; readonly host: string; readonly mustStop: boolean };

/** The diagnosed reason why a discovered peer is not connected. */
export type ConnectionDiagnosis = 'takes-no-connection' | 'loses-large-packets' | 'slow-to-answer';

/**
 * How long to wait before diagnosing a missing connection. Peers that discover each other normally connect within 2 s.
 */
export const diagnosisDelayMs = 10_000;
/** How long to wait before reporting a slow peer. A slow PC usually connects within this time. */
const slowReportDelayMs = 30_000;
/** An entry expires after this long without an announcement, because its peer may be off. */
const entryTtlMs = 30_000;
const maxPeers = 100;
const maxDuplicateHosts = 5;
const maxMeshes = 5;

interface Sighting {
  readonly peer: PeerId;
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** When the peer was first seen without a link. */
  readonly since: number;
  readonly heardAt: number;
  readonly diagnosis: ConnectionDiagnosis | null;
  /** Null until the first diagnosis. */
  readonly diagnosedAt: number | null;
}

/** An obstacle that is evident from announcements and needs no diagnosis. */
interface ObservedObstacle {
  readonly heardAt: number;
  readonly obstacle: ConnectionObstacle;
}

/** Tracks peers that are discovered but not connected, and why. All times are in ms on the same clock. */
export class ObstacleTracker {
  private readonly unconnected = new Map<PeerId, Sighting>();
  /** Other processes with this peer's identity, by host. */
  private readonly duplicates = new Map<string, ObservedObstacle>();
  /** Other meshes, keyed by name rather than host: a PC can run several meshes, and a mesh spans many PCs. */
  private readonly meshes = new Map<string, ObservedObstacle>();

  /** Records an announcement from a mesh peer that has no link. */
  recordPeer({ peer, name, host, addresses }: PeerAnnouncement, now: number): void {
    const previous = this.unconnected.get(peer);
    const port = addresses.map(toSocketAddress).find((socket) => socket !== null)?.port ?? 0;
    const { since, diagnosis, diagnosedAt } = previous ?? { since: now, diagnosis: null, diagnosedAt: null };
    const sighting = { peer, name, host, port, since, heardAt: now, diagnosis, diagnosedAt };
    setBounded(this.unconnected, peer, sighting, maxPeers);
  }

  /** Removes the peers that are now connected or refused. */
  removeResolved(isResolved: (peer: PeerId) => boolean): void {
    for (const peer of this.unconnected.keys()) if (isResolved(peer)) this.unconnected.delete(peer);
  }

  /**
   * Records another mesh. Keeps each mesh's first host and evicts no mesh to make room, because every change of the
   * list triggers a new warning.
   */
  recordOtherMesh(mesh: string, host: string, now: number): void {
    const existing = this.meshes.get(mesh);
    if (existing === undefined && this.meshes.size >= maxMeshes) return;
    this.meshes.set(mesh, { heardAt: now, obstacle: existing?.obstacle ?? { type: 'other-mesh', mesh, host } });
  }

  recordDuplicate(host: string, mustStop: boolean, now: number): void {
    const obstacle = { type: 'copied-identity', host, mustStop } as const;
    setBounded(this.duplicates, host, { heardAt: now, obstacle }, maxDuplicateHosts);
  }

  /** Removes expired entries, and returns the peers that should have connected by now and are due for a diagnosis. */
  dueForDiagnosis(now: number): readonly Pick<Sighting, 'peer' | 'host' | 'port'>[] {
    for (const entries of [this.unconnected, this.duplicates, this.meshes]) {
      for (const [key, { heardAt }] of entries)
        if (now - heardAt >= entryTtlMs) (entries as Map<unknown, unknown>).delete(key);
    }
    return [...this.unconnected.values()].filter(
      ({ since, heardAt, diagnosedAt }) =>
        heardAt - since >= diagnosisDelayMs && (diagnosedAt === null || now - diagnosedAt >= diagnosisDelayMs),
    );
  }

  recordDiagnosis(peer: PeerId, result: ConnectionDiagnosis, now: number): void {
    const sighting = this.unconnected.get(peer);
    if (sighting === undefined) return;
    const hindrance = result === 'slow-to-answer' && now - sighting.since < slowReportDelayMs ? null : result;
    this.unconnected.set(peer, { ...sighting, diagnosis: hindrance, diagnosedAt: now });
  }

  /** Returns the current obstacles. Set `withMeshes` only if this peer may be in the wrong mesh. */
  list(withMeshes: boolean): readonly ConnectionObstacle[] {
    const observed = [...this.duplicates.values(), ...(withMeshes ? this.meshes.values() : [])];
    return [...observed.map(({ obstacle }) => obstacle), ...[...this.unconnected.values()].flatMap(obstacleOf)];
  }
}

function obstacleOf({ diagnosis, name, host, port }: Sighting): readonly ConnectionObstacle[] {
  if (diagnosis === null) return [];
  return [
    diagnosis === 'takes-no-connection' ? { type: diagnosis, name, host, port } : { type: diagnosis, name, host },
  ];
}
