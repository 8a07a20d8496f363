import { sanitizeLine } from '../base/console-text.ts';
import { usageError } from '../base/exit.ts';
import { clip } from '../base/lines.ts';
import { wslNatWarning } from '../base/systems/wsl.ts';
import { toMultiaddr } from './home/address.ts';
import { HomeError } from './home/errors.ts';
import type { Home } from './home/home.ts';
import { loadIdentity } from './home/identity.ts';
import { decodeJoinCode, type MeshCredentials, maxAddresses, parseKeyPayload } from './home/join-code.ts';
import { joinMesh } from './home/mesh.ts';
import { isDialable } from './network/address.ts';
import { acceptsConnection } from './network/dialing/probe.ts';
import { type Invitation, parseInvitation } from './network/handshake/invitation.ts';
import { sendJoinRequest } from './network/handshake/join-handshake.ts';
import { encodeJoinRequest, parseJoinAnswer } from './network/handshake/messages.ts';

/**
 * Joins a mesh with a join code. If the code is an invitation, contacts the inviting peer to get the mesh key. The
 * addresses in the code may be unreachable, so `address` is an extra address to try and save.
 * @throws HomeError `bad-join-code`, `no-answer`, `other-mesh`.
 */
export async function join(home: Home, code: string, peerName: string, address?: string): ReturnType<typeof joinMesh> {
  const { kind, payload } = decodeJoinCode(code);
  const extraAddresses = address === undefined ? [] : [parseDialableAddress(address)];
  const withExtraAddresses = <T extends Pick<Invitation, 'addresses'>>(target: T): T => ({
    ...target,
    addresses: [...new Set([...extraAddresses, ...target.addresses])].slice(0, maxAddresses),
  });
  if (kind === 'im1') return joinMesh(home, withExtraAddresses(parseKeyPayload(payload)));
  return joinMesh(home, await redeemInvitation(home, withExtraAddresses(parseInvitation(payload)), peerName));
}

function parseDialableAddress(text: string): string {
  const address = toMultiaddr(text).replace(/\/p2p\/\w+$/, '');
  if (isDialable(address)) return address;
  throw usageError(
    `--address '${clip(sanitizeLine(text), 60)}' is not valid: expected an address such as 192.168.1.10:4001`,
  );
}

async function redeemInvitation(home: Home, invitation: Invitation, peerName: string): Promise<MeshCredentials> {
  const { secret, inviter, addresses } = invitation;
  const { privateKey } = await loadIdentity(home);
  const joinOptions = {
    key: secret,
    privateKey,
    buildRequest: () => encodeJoinRequest({ name: peerName, members: [], key: null }),
    expectedPeer: inviter,
  };
  try {
    const { answer } = await Promise.any(addresses.map((address) => sendJoinRequest(address, joinOptions)));
    const { key, members, mesh } = parseJoinAnswer(answer) ?? {};
    if (!key || !members || !mesh) throw new Error('it gave another answer');
    return { ...mesh, ...key, members, addresses: addresses.map((address) => `${address}/p2p/${inviter}`) };
  } catch (cause) {
    throw await diagnoseJoinFailure(addresses, cause);
  }
}

async function diagnoseJoinFailure(addresses: readonly string[], cause: unknown): Promise<HomeError> {
  const advice = 'run `peer invite` there again';
  if (await acceptsConnection(addresses)) {
    const message = `the join code has expired, or was already used: ${advice}`;
    return new HomeError('bad-join-code', 'the join code', message, { cause });
  }
  // Guess from the addresses whether the inviter runs in WSL, which uses 172.16.0.0/12.
  const mayBeWsl = addresses.some((address) => /^\/ip4\/172\.(?:1[6-9]|2\d|3[01])\./.test(address));
  const hint = mayBeWsl ? `. If it runs in WSL: ${wslNatWarning}` : '';
  const addressList = addresses.join(', ');
  const message = `the PC with the code does not answer at ${addressList}: check that its peer runs, and that a firewall lets this PC through${hint}`;
  return new HomeError('no-answer', addressList, message, { cause });
}
