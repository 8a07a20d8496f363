import { usageError } from '../../base/exit.ts';
import { ControlError } from '../../peer/control/client.ts';
import type { MembersJson } from '../../peer/control/schemas/mesh.ts';
import { type Context, clientOf } from '../context.ts';

/**
 * Whether the error means that the peer is too old to support the request. Use this only for invitation and member list
 * requests, which a current peer never answers with `not-found`.
 */
export const isFromOlderPeer = (error: unknown): boolean => error instanceof ControlError && error.code === 'not-found';

export async function fetchMembers(context: Context): Promise<MembersJson> {
  try {
    return await clientOf(context).call('members');
  } catch (error) {
    if (!isFromOlderPeer(error)) throw error;
    throw usageError('the peer on this PC still runs an older version: run `peer restart`');
  }
}
