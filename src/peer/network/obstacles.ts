import type { PeerId } from '../../protocol/values/ids.ts';
import { keepNewest } from '../../protocol/values/keep-newest.ts';
import { socketAddress } from './address.ts';
import type { Heard } from './discovery/mdns.ts';

/** Why this peer cannot connect to another one that it has heard, as far as it can tell. */
export type ConnectionObstacle =
  /** Its announcements arrive, but no connection is accepted. A firewall or VPN on either PC can be the cause. */
  | { readonly type: 'takes-no-connection'; readonly name: string; readonly host: string; readonly port: number }
  /** It answers, but nothing larger than a handshake gets through. */
  | { readonly type: 'loses-large-packets'; readonly name: string; readonly host: string }
  /** Its system accepts connections, but the peers do not get to greet each other: one of the PCs is very busy. */
  | { readonly type: 'slow-to-answer'; readonly name: string; readonly host: string }
  /** No peer of this mesh answers at an address that a person gave. */
  | { readonly type: 'no-answer'; readonly address: string }
  /** The system of this PC does not let the peer send to the local network. `code` is its error. */
  | { readonly type: 'sending-refused'; readonly code: string }
  | { readonly type: 'other-mesh'; readonly mesh: string; readonly host: string }
  /** Another process has this peer's identity. The one that was started later must stop. */
  | { readonly type: 'copied-identity'; readonly host: string; readonly mustStop: boolean };

/** What keeps a peer that is heard from being connected. */
export type Hindrance = 'takes-no-connection' | 'loses-large-packets' | 'slow-to-answer';

/** Two peers that hear each other normally connect within two seconds. */
export const patienceMs = 10_000;
/** A slow PC usually connects by itself within this time, so it is not mentioned before. */
const slowMs = 30_000;
/** A peer that has been silent for this long may be off. */
const forgottenMs = 30_000;
const peersKept = 100;
const hostsKept = 5;
const meshesKept = 5;

interface Sighting {
  readonly peer: PeerId;
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** When it was first heard without a link. */
  readonly since: number;
  readonly heardAt: number;
  readonly hindrance: Hindrance | null;
  /** Null until it was examined. */
  readonly examinedAt: number | null;
}

/** An obstacle that is known without a test. */
interface Told {
  readonly heardAt: number;
  readonly obstacle: ConnectionObstacle;
}

/** Records which peers are heard but not connected, and why. All times are in ms on the same clock. */
export class Obstacles {
  private readonly unmet = new Map<PeerId, Sighting>();
  /** Other processes with this peer's identity, by host. */
  private readonly copies = new Map<string, Told>();
  /** By name: several meshes can be on one PC, and one mesh on many PCs. */
  private readonly meshes = new Map<string, Told>();

  /** A peer of the mesh was heard, but there is no link to it. */
  heard({ peer, name, host, addresses }: Heard, now: number): void {
    const before = this.unmet.get(peer);
    const port = addresses.map(socketAddress).find((socket) => socket !== null)?.port ?? 0;
    const { since, hindrance, examinedAt } = before ?? { since: now, hindrance: null, examinedAt: null };
    const sighting = { peer, name, host, port, since, heardAt: now, hindrance, examinedAt };
    keepNewest(this.unmet, peer, sighting, peersKept);
  }

  /** Forgets peers that are connected now, or that must not be connected. */
  forget(isMet: (peer: PeerId) => boolean): void {
    for (const peer of this.unmet.keys()) if (isMet(peer)) this.unmet.delete(peer);
  }

  /**
   * Keeps the first host of each mesh, and never replaces one mesh by another: each change of the list would lead to a
   * new warning.
   */
  heardMesh(mesh: string, host: string, now: number): void {
    const known = this.meshes.get(mesh);
    if (known === undefined && this.meshes.size >= meshesKept) return;
    this.meshes.set(mesh, { heardAt: now, obstacle: known?.obstacle ?? { type: 'other-mesh', mesh, host } });
  }

  heardCopy(host: string, mustStop: boolean, now: number): void {
    const obstacle = { type: 'copied-identity', host, mustStop } as const;
    keepNewest(this.copies, host, { heardAt: now, obstacle }, hostsKept);
  }

  /**
   * Peers that should be connected by now. The caller examines what keeps them apart, and repeats that from time to
   * time.
   */
  overdue(now: number): readonly Pick<Sighting, 'peer' | 'host' | 'port'>[] {
    for (const all of [this.unmet, this.copies, this.meshes]) {
      for (const [key, { heardAt }] of all)
        if (now - heardAt >= forgottenMs) (all as Map<unknown, unknown>).delete(key);
    }
    return [...this.unmet.values()].filter(
      ({ since, heardAt, examinedAt }) =>
        heardAt - since >= patienceMs && (examinedAt === null || now - examinedAt >= patienceMs),
    );
  }

  examined(peer: PeerId, found: Hindrance, now: number): void {
    const sighting = this.unmet.get(peer);
    if (sighting === undefined) return;
    const hindrance = found === 'slow-to-answer' && now - sighting.since < slowMs ? null : found;
    this.unmet.set(peer, { ...sighting, hindrance, examinedAt: now });
  }

  /** Other meshes matter only to a peer that may be in the wrong one. */
  list(withMeshes: boolean): readonly ConnectionObstacle[] {
    const told = [...this.copies.values(), ...(withMeshes ? this.meshes.values() : [])];
    return [...told.map(({ obstacle }) => obstacle), ...[...this.unmet.values()].flatMap(obstacleOf)];
  }
}

function obstacleOf({ hindrance, name, host, port }: Sighting): readonly ConnectionObstacle[] {
  if (hindrance === null) return [];
  return [
    hindrance === 'takes-no-connection' ? { type: hindrance, name, host, port } : { type: hindrance, name, host },
  ];
}
