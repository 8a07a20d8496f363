import type { PeerId } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { toSocketAddress } from './address.ts';
import type { PeerAnnouncement } from './discovery/mdns.ts';

/** The likely reason why this peer cannot connect to another peer. */
export type ConnectionObstacle =
  /**
   * The remote peer's mDNS announcements arrive, but it accepts no connection. A firewall or VPN on either PC can cause
   * this.
   */
  | { readonly type: 'takes-no-connection'; readonly name: string; readonly host: string; readonly port: number }
  /** Small packets get through to the remote peer, but large packets are lost (an MTU problem). */
  | { readonly type: 'loses-large-packets'; readonly name: string; readonly host: string }
  /** The remote host accepts connections, but the handshake does not complete: one of the PCs is overloaded. */
  | { readonly type: 'slow-to-answer'; readonly name: string; readonly host: string }
  /** No peer of this mesh answers at a user-configured address. */
  | { readonly type: 'no-answer'; readonly address: string }
  /** The local OS blocks sending to the local network. `code` is the error code. */
  | { readonly type: 'sending-refused'; readonly code: string }
  /** Another program holds the mDNS port, so this peer hears no announcement. */
  | { readonly type: 'mdns-port-taken' }
  | { readonly type: 'other-mesh'; readonly mesh: string; readonly host: string }
  /**
   * Another process has this peer's identity. `mustStop` is true if the local process started later, and so has to
   * stop.
   */
  | { readonly type: 'copied-identity'; readonly host: string; readonly mustStop: boolean };

/** The diagnosed reason why a discovered peer is not connected. */
export type ConnectionDiagnosis = 'takes-no-connection' | 'loses-large-packets' | 'slow-to-answer';

/**
 * How long to wait before diagnosing a missing connection. Peers that discover each other normally connect within 2 s.
 */
export const diagnosisDelayMs = 10_000;
/** How long to wait before reporting a slow peer. A slow PC usually connects within this time. */
const slowReportDelayMs = 30_000;
/** A tracked peer or mesh expires after this long without an announcement, because its PC may be switched off. */
const entryTtlMs = 30_000;
const maxUnconnectedPeers = 100;
const maxDuplicateHosts = 5;
const maxOtherMeshes = 5;

/** A peer that announces itself on the local network but is not connected. */
interface UnconnectedPeer {
  readonly peer: PeerId;
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly firstSeenAt: number;
  readonly lastSeenAt: number;
  readonly diagnosis: ConnectionDiagnosis | null;
  /** Null until the first diagnosis. */
  readonly diagnosedAt: number | null;
}

/** An obstacle that is evident from announcements and needs no diagnosis. */
interface ObservedObstacle {
  readonly lastSeenAt: number;
  readonly obstacle: ConnectionObstacle;
}

/** Tracks peers that are discovered but not connected, and why. All times are in ms on the same clock. */
export class ObstacleTracker {
  private readonly unconnectedPeers = new Map<PeerId, UnconnectedPeer>();
  /** Other processes with this peer's identity, by host. */
  private readonly identityDuplicates = new Map<string, ObservedObstacle>();
  /** Keyed by mesh name rather than host: a PC can run several meshes, and a mesh spans many PCs. */
  private readonly otherMeshes = new Map<string, ObservedObstacle>();

  /** Records an announcement from a peer of this mesh that is not connected. */
  recordPeer({ peer, name, host, addresses }: PeerAnnouncement, now: number): void {
    const previous = this.unconnectedPeers.get(peer);
    const port = addresses.map(toSocketAddress).find((socket) => socket !== null)?.port ?? 0;
    const { firstSeenAt, diagnosis, diagnosedAt } = previous ?? {
      firstSeenAt: now,
      diagnosis: null,
      diagnosedAt: null,
    };
    const unconnectedPeer = { peer, name, host, port, firstSeenAt, lastSeenAt: now, diagnosis, diagnosedAt };
    setBounded(this.unconnectedPeers, peer, unconnectedPeer, maxUnconnectedPeers);
  }

  /** Stops tracking the peers for which `isResolved` returns true. */
  removeResolved(isResolved: (peer: PeerId) => boolean): void {
    for (const peer of this.unconnectedPeers.keys()) if (isResolved(peer)) this.unconnectedPeers.delete(peer);
  }

  /**
   * Records an announcement from another mesh. Existing entries are never evicted and keep their first host, because
   * every change would show the user a new warning.
   */
  recordOtherMesh(mesh: string, host: string, now: number): void {
    const existing = this.otherMeshes.get(mesh);
    if (existing === undefined && this.otherMeshes.size >= maxOtherMeshes) return;
    this.otherMeshes.set(mesh, { lastSeenAt: now, obstacle: existing?.obstacle ?? { type: 'other-mesh', mesh, host } });
  }

  recordDuplicate(host: string, mustStop: boolean, now: number): void {
    const obstacle = { type: 'copied-identity', host, mustStop } as const;
    setBounded(this.identityDuplicates, host, { lastSeenAt: now, obstacle }, maxDuplicateHosts);
  }

  /** Removes expired entries, and returns the peers that should have connected by now and are due for a diagnosis. */
  pruneAndListDuePeers(now: number): readonly Pick<UnconnectedPeer, 'peer' | 'host' | 'port'>[] {
    for (const entries of [this.unconnectedPeers, this.identityDuplicates, this.otherMeshes]) {
      for (const [key, { lastSeenAt }] of entries)
        if (now - lastSeenAt >= entryTtlMs) (entries as Map<unknown, unknown>).delete(key);
    }
    return [...this.unconnectedPeers.values()].filter(
      ({ firstSeenAt, lastSeenAt, diagnosedAt }) =>
        lastSeenAt - firstSeenAt >= diagnosisDelayMs && (diagnosedAt === null || now - diagnosedAt >= diagnosisDelayMs),
    );
  }

  recordDiagnosis(peer: PeerId, result: ConnectionDiagnosis, now: number): void {
    const unconnectedPeer = this.unconnectedPeers.get(peer);
    if (unconnectedPeer === undefined) return;
    const reportedDiagnosis =
      result === 'slow-to-answer' && now - unconnectedPeer.firstSeenAt < slowReportDelayMs ? null : result;
    this.unconnectedPeers.set(peer, { ...unconnectedPeer, diagnosis: reportedDiagnosis, diagnosedAt: now });
  }

  /** Returns the current obstacles. Set `includeOtherMeshes` only if this peer may be in the wrong mesh. */
  list(includeOtherMeshes: boolean): readonly ConnectionObstacle[] {
    const observedObstacles = [
      ...this.identityDuplicates.values(),
      ...(includeOtherMeshes ? this.otherMeshes.values() : []),
    ];
    return [
      ...observedObstacles.map(({ obstacle }) => obstacle),
      ...[...this.unconnectedPeers.values()].flatMap(obstacleOf),
    ];
  }
}

function obstacleOf({ diagnosis, name, host, port }: UnconnectedPeer): readonly ConnectionObstacle[] {
  if (diagnosis === null) return [];
  return [
    diagnosis === 'takes-no-connection' ? { type: diagnosis, name, host, port } : { type: diagnosis, name, host },
  ];
}
