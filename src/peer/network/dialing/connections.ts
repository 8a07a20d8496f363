import type { Connection, Stream } from '@libp2p/interface';
import { peerIdFromString } from '@libp2p/peer-id';
import { messageOf } from '../../../base/exit.ts';
import { spawn } from '../../../base/supervisor.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';
import type { Node } from '../node.ts';
import type { Route } from '../streams/neighbour.ts';
import { transferProtocol } from '../streams/transfer.ts';

export const protocol = '/issue-mesh/1';
const closeMs = 300;

/** The open connections to a peer: direct ones first, and the newest first, since an old one may be dead. */
export function connectionsTo(node: Node, peer: PeerId): readonly Connection[] {
  const open = node
    .getConnections(peerIdFromString(peer))
    .filter(({ status }) => status === 'open')
    .reverse();
  return [...open.filter(({ direct }) => direct), ...open.filter(({ direct }) => !direct)];
}

export const hasDirect = (node: Node, peer: PeerId): boolean => connectionsTo(node, peer)[0]?.direct ?? false;

export async function openRoute(node: Node, peer: PeerId): Promise<Route> {
  const [, ...others] = connectionsTo(node, peer);
  const best = bestTo(node, peer);
  try {
    const stream = await best.newStream(protocol, { runOnLimitedConnection: true });
    return { stream, direct: best.direct };
  } catch (error) {
    // A connection that accepts no stream would block the others.
    if (others.length > 0) best.abort(new Error(`takes no stream: ${messageOf(error)}`));
    throw error;
  }
}

export const openTransfer = async (node: Node, peer: PeerId): Promise<Stream> =>
  bestTo(node, peer).newStream(transferProtocol, { runOnLimitedConnection: true });

function bestTo(node: Node, peer: PeerId): Connection {
  const [best] = connectionsTo(node, peer);
  if (best === undefined) throw new Error('not connected');
  return best;
}

export const routeOf = (stream: Stream, { direct }: Connection): Route => ({ stream, direct });

/**
 * Closes gracefully, since recent data may still be in transit, but waits only briefly for a peer that does not answer.
 */
export const closeConnection = (connection: Connection): Promise<void> =>
  connection.close({ signal: AbortSignal.timeout(closeMs) }).catch((error: Error) => connection.abort(error));

export function hangUp(node: Node, peer: PeerId): void {
  for (const connection of connectionsTo(node, peer)) connection.abort(new Error('dismissed'));
}

export function closeRelayed(node: Node, peer: PeerId): void {
  for (const connection of connectionsTo(node, peer)) if (!connection.direct) discard(connection);
}

/** Closes it without waiting. */
export const discard = (connection: Connection): void =>
  spawn('closing a connection', () => closeConnection(connection));
