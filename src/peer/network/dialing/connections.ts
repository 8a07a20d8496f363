import type { Connection, Stream } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { messageOf } from '../../../base/exit.ts';
import { spawnJob } from '../../../base/supervisor.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';
import type { MeshNode } from '../node.ts';
import type { Route } from '../streams/neighbour.ts';
import { transferProtocol } from '../streams/transfer.ts';

export const messageProtocol = '/issue-mesh/1';
const closeTimeoutMs = 300;

/**
 * Returns the open connections to a peer: direct before relayed, then newest first, because an old connection may be
 * dead.
 */
export function connectionsTo(node: MeshNode, peer: PeerId): readonly Connection[] {
  const openConnections = node
    .getConnections(peerIdFromString(peer))
    .filter(({ status }) => status === 'open')
    .reverse();
  return [...openConnections.filter(({ direct }) => direct), ...openConnections.filter(({ direct }) => !direct)];
}

export const hasDirectConnection = (node: MeshNode, peer: PeerId): boolean =>
  connectionsTo(node, peer)[0]?.direct ?? false;

/**
 * Opens a message stream on the best connection to the peer. The returned route also says whether that connection is
 * direct.
 */
export async function openRoute(node: MeshNode, peer: PeerId): Promise<Route> {
  const [, ...alternatives] = connectionsTo(node, peer);
  const connection = bestConnectionTo(node, peer);
  try {
    const stream = await connection.newStream(messageProtocol, { runOnLimitedConnection: true });
    return { stream, isDirect: connection.direct };
  } catch (error) {
    // Abort a connection on which no stream can be opened, so that the next call uses one of the alternatives.
    if (alternatives.length > 0) connection.abort(new Error(`takes no stream: ${messageOf(error)}`));
    throw error;
  }
}

export const openTransferStream = async (node: MeshNode, peer: PeerId): Promise<Stream> =>
  bestConnectionTo(node, peer).newStream(transferProtocol, { runOnLimitedConnection: true });

function bestConnectionTo(node: MeshNode, peer: PeerId): Connection {
  const [best] = connectionsTo(node, peer);
  if (best === undefined) throw new Error('not connected');
  return best;
}

export const toRoute = (stream: Stream, { direct }: Connection): Route => ({ stream, isDirect: direct });

/** Closes gracefully, because data may still be in transit. Aborts if the peer does not respond in time. */
export const closeConnection = (connection: Connection): Promise<void> =>
  connection.close({ signal: AbortSignal.timeout(closeTimeoutMs) }).catch((error: Error) => connection.abort(error));

export function abortConnections(node: MeshNode, peer: PeerId): void {
  for (const connection of connectionsTo(node, peer)) connection.abort(new Error('dismissed'));
}

export function closeRelayedConnections(node: MeshNode, peer: PeerId): void {
  for (const connection of connectionsTo(node, peer)) if (!connection.direct) closeInBackground(connection);
}

export const closeInBackground = (connection: Connection): void =>
  spawnJob('closing a connection', () => closeConnection(connection));
