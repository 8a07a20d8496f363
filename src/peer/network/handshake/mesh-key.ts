import { createHash } from 'node:crypto';

/** Derives a tag that distinguishes meshes on the local network without revealing the key. */
export const meshTag = (meshKey: Uint8Array): string =>
  createHash('sha256').update('issue-mesh mdns\n').update(meshKey).digest('hex').slice(0, 10);

/** Returns the mDNS service name that is specific to this mesh, so that peers of other meshes do not answer. */
export const meshServiceName = (meshKey: Uint8Array): string => `_mesh-${meshTag(meshKey)}._udp.local`;
